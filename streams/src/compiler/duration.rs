//! Duration parsing.

use super::{Compiler, StepCompiler};
use std::time::Duration;

const SECONDS_PER_DAY: u64 = 24 * 60 * 60;

/// Parses a CEL duration in whole milliseconds, optionally preceded by days.
pub(crate) fn parse(text: &str) -> Option<Duration> {
    let (days, rest) = match text.trim().split_once('d') {
        Some((days, "")) => (days, "0"),
        Some(parts) => parts,
        None => ("0", text.trim()),
    };
    let days = Duration::from_secs(days.parse::<u64>().ok()?.checked_mul(SECONDS_PER_DAY)?);
    let rest =
        crate::cel::parse_duration(rest).filter(|rest| rest.subsec_nanos() % 1_000_000 == 0)?;
    days.checked_add(rest).filter(|sum| i64::try_from(sum.as_millis()).is_ok())
}

fn invalid_duration(text: &str) -> String {
    format!(
        "`{text}` is not a duration in whole milliseconds: write it like 500ms, 30s, 5m, 1h30m or 7d"
    )
}

impl Compiler<'_> {
    pub(crate) fn duration(&mut self, text: &str, path: String) -> Option<Duration> {
        parse(text).or_else(|| {
            self.report(path, invalid_duration(text));
            None
        })
    }
}

impl StepCompiler<'_, '_> {
    /// Parses a duration whose milliseconds fit in an `i64`.
    pub(crate) fn duration(&mut self, text: &str, field: &str) -> Option<Duration> {
        parse(text).or_else(|| self.reject(field, invalid_duration(text)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_units() {
        for (text, ms) in [
            ("500ms", 500),
            (" 1.5s\r\n", 1500),
            ("0", 0),
            ("2d", 172_800_000),
            ("1d1m", 86_460_000),
        ] {
            assert_eq!(parse(text), Some(Duration::from_millis(ms)), "{text}");
        }
        for text in ["", "5", "-1s", "1d-1s", "1M", "d", "1.5ms", "1 minute", "999999999999d"] {
            assert_eq!(parse(text), None, "{text}");
        }
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..200 {
            let [d, h, m, s, ms] = [(); 5].map(|()| rng.u64(..2000));
            let expected = Duration::from_millis((((d * 24 + h) * 60 + m) * 60 + s) * 1000 + ms);
            assert_eq!(parse(&format!("{d}d{h}h{m}m{s}s{ms}ms")), Some(expected));
        }
    }
}
