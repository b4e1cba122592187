//! One window that never ends (Kafka's `UnlimitedWindows`), in Rust.

use super::{FixedWindows, WindowError, Windows};
use crate::Window;

/// One window for each key, which ends at `i64::MAX` and so never closes. Records before its start
/// are in no window.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnlimitedWindows {
    start_ms: i64,
}

impl UnlimitedWindows {
    /// The window starts `start_ms` after 1970. By default it starts at 0.
    pub fn starting_at(start_ms: i64) -> Result<UnlimitedWindows, WindowError> {
        if start_ms < 0 {
            return Err(WindowError::NegativeStart(start_ms));
        }
        Ok(UnlimitedWindows { start_ms })
    }

    pub(super) fn containing(self, timestamp_ms: i64) -> impl Iterator<Item = Window> {
        let window = Window { start_ms: self.start_ms, end_ms: i64::MAX };
        (timestamp_ms >= self.start_ms).then_some(window).into_iter()
    }
}

impl From<UnlimitedWindows> for Windows {
    fn from(windows: UnlimitedWindows) -> Windows {
        Windows::Unlimited(windows)
    }
}

impl FixedWindows for UnlimitedWindows {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::operators::testing::{pipe, written};
    use crate::operators::windows::tests::show;
    use crate::{StreamsBuilder, TestDriver};

    #[test]
    fn accepts_arbitrarily_late_records_after_start() {
        assert_eq!(UnlimitedWindows::starting_at(-1), Err(WindowError::NegativeStart(-1)));
        let builder = StreamsBuilder::new();
        let grouped = builder.stream::<String, String>("in").group_by_key("g");
        let counts = grouped.windowed_by(UnlimitedWindows::starting_at(5).unwrap()).count("c");
        show(&counts);
        counts.to_stream().to("windowed");
        let mut driver = TestDriver::new(builder.build().unwrap()).unwrap();
        pipe(&mut driver, &["k=a@4", "k=b@5", "k=c@9000000000000"]);
        driver.restart().unwrap();
        pipe(&mut driver, &["k=d@6"]);
        let updates = ["1@5", "2@9000000000000", "3@9000000000000"];
        assert_eq!(written(&driver, "out"), updates.map(|u| format!("k[5,{}]={u}", i64::MAX)));
        assert_eq!(driver.written("windowed")[2].key.as_deref(), Some(&b"k\0\0\0\0\0\0\0\x05"[..]));
    }
}
