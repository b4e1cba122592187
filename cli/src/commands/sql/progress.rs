//! The progress bar of a scan.

use sql_session::Progress;

use crate::output;

const BAR_WIDTH: usize = 24;

pub(super) fn line(progress: &Progress) -> String {
    format!(
        "{} {} records, {}",
        bar(progress.offsets_done(), progress.offsets_total()),
        progress.records(),
        output::bytes(progress.bytes())
    )
}

fn bar(done: u64, total: u64) -> String {
    let percent = (u128::from(done.min(total)) * 100).checked_div(total.into()).unwrap_or(0);
    let filled = "#".repeat(percent as usize * BAR_WIDTH / 100);
    format!("[{filled:BAR_WIDTH$}] {percent:3}%")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bar_stays_within_its_bounds() {
        assert_eq!(bar(0, 0), "[                        ]   0%");
        assert_eq!(bar(u64::MAX / 2 + 1, u64::MAX), "[############            ]  50%");
        assert_eq!(bar(7, 5), "[########################] 100%");
    }
}
