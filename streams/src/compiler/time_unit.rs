//! Warns of event times that appear not to be in milliseconds.
//!
//! They are neither converted nor rejected, because a relative or simulated clock can have the same
//! values.

use std::sync::Once;

/// Checks the results of one timestamp expression, and logs the first suspicious one.
#[derive(Debug)]
pub(crate) struct TimeUnitCheck {
    /// The expression's path in the spec.
    path: String,
    warning: Once,
}

impl TimeUnitCheck {
    pub(crate) fn new(path: String) -> TimeUnitCheck {
        TimeUnitCheck { path, warning: Once::new() }
    }

    #[inline]
    pub(crate) fn check(&self, time_ms: i64) {
        if let Some(advice) = advice(time_ms) {
            self.warning.call_once(|| {
                tracing::warn!("{}: a time is read as milliseconds, and {advice}", self.path);
            });
        }
    }
}

/// The ranges of units cover at least the years 1973 to 2262.
fn advice(time_ms: i64) -> Option<&'static str> {
    match time_ms {
        19_700_101..21_000_101 => {
            Some("is in 1970; if it is a date such as 20250301, use parseTime(string(…), '%Y%m%d')")
        }
        100_000_000..10_000_000_000 => {
            Some("is in 1970; if it is in seconds, use timestamp(int(…))")
        }
        100_000_000_000_000..100_000_000_000_000_000 => {
            Some("is after the year 5000; if it is in microseconds, use int(…) / 1000")
        }
        100_000_000_000_000_000.. => {
            Some("is after the year 5000; if it is in nanoseconds, use int(…) / 1000000")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recognizes_other_units() {
        for seconds in [200_000_000, 1_740_787_200, 4_000_000_000] {
            assert!(advice(seconds).unwrap().contains("in seconds"));
            assert_eq!(advice(seconds * 1_000), None);
            assert!(advice(seconds * 1_000_000).unwrap().contains("in microseconds"));
            assert!(advice(seconds * 1_000_000_000).unwrap().contains("in nanoseconds"));
        }
        assert!(advice(20_250_301).unwrap().contains("a date"));
        assert_eq!([0, 60_000, 86_400_000].map(advice), [None; 3]);
    }
}
