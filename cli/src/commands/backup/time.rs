//! Parses and formats the times of restore points.

use jiff::Timestamp;
use jiff::civil::DateTime;

const EXAMPLE: &str = "2026-01-31T14:30:00Z";

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TimeError {
    #[error(
        "it needs a time of day and a zone: end it with Z for UTC, or an offset such as +01:00"
    )]
    NoZone,
    #[error("expected a time with Z or a numeric offset, such as {EXAMPLE}")]
    Malformed,
}

/// Parses an RFC 3339 time to Unix milliseconds. The seconds are optional, a space may replace the `T`
/// or precede the offset, and `UTC` may replace the `Z`.
pub(crate) fn parse(text: &str) -> Result<i64, TimeError> {
    let text = text.to_ascii_uppercase();
    let mut words: Vec<&str> = text.split_whitespace().collect();
    if let [date, time, ..] = words.as_slice()
        && !date.contains('T')
        && time.starts_with(|c: char| c.is_ascii_digit())
    {
        words.insert(1, "T");
    }
    let text = words.concat();
    let text = match text.strip_suffix("UTC").or_else(|| text.strip_suffix("GMT")) {
        // Go prints both an offset and a name.
        Some(time) => format!("{}Z", time.strip_suffix("+0000").unwrap_or(time)),
        None => text,
    };
    match text.parse::<Timestamp>() {
        Ok(time) => Ok(time.as_millisecond()),
        Err(_) if text.parse::<DateTime>().is_ok() => Err(TimeError::NoZone),
        Err(_) => Err(TimeError::Malformed),
    }
}

/// Formats a Unix time with its milliseconds, so that `--time` with this text selects the same point.
pub(crate) fn format(time_ms: i64) -> String {
    let time = Timestamp::from_millisecond(time_ms);
    time.map_or_else(|_| time_ms.to_string(), |time| format!("{time:.3}"))
}

/// Returns the seconds since a Unix time, or 0 if it is in the future.
pub(crate) fn age_seconds(time_ms: i64) -> i64 {
    Timestamp::now().as_millisecond().saturating_sub(time_ms).max(0) / 1000
}

/// Formats a duration, such as `2 h 5 min`.
pub(crate) fn duration(seconds: i64) -> String {
    let minutes = seconds / 60;
    let hours = seconds / 3600;
    let days = seconds / 86_400;
    match seconds {
        ..120 => format!("{seconds} s"),
        120..3600 => format!("{minutes} min"),
        3600..86_400 => format!("{hours} h {} min", minutes % 60),
        _ => format!("{days} d {} h", hours % 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn accepts_the_usual_forms_of_a_time_with_a_zone() {
        for text in [
            EXAMPLE,
            "2026-01-31t14:30z",
            " 2026-01-31 14:30:00.000Z ",
            "2026-01-31 14:30 UTC",
            "2026-01-31T14:30:00 GMT",
            "2026-01-31T15:30:00+01:00",
            "2026-01-31 15:30:00 +0100",
            "2026-01-31 09:30-05",
            "2026-01-31 14:30:00 +0000 UTC",
            "20260131T143000Z",
        ] {
            assert_eq!(
                parse(text).map(format).as_deref(),
                Ok("2026-01-31T14:30:00.000Z"),
                "{text}"
            );
        }
    }

    #[test]
    fn rejects_a_time_without_a_zone() {
        for text in ["2026-01-31T14:30:00", "2026-01-31 14:30", "2026-01-31"] {
            assert_eq!(parse(text), Err(TimeError::NoZone), "{text}");
        }
        for text in ["", "now", "1769869800000", "2026-01-31 14:30 CST", "2026-02-31T00:00Z"] {
            assert_eq!(parse(text), Err(TimeError::Malformed), "{text}");
        }
    }

    #[test]
    fn formats_durations() {
        assert_eq!(
            [119, 120, 7500, 90_000].map(duration),
            ["119 s", "2 min", "2 h 5 min", "1 d 1 h"]
        );
    }
}
