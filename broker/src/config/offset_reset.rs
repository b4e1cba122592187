//! The values of `share.auto.offset.reset`.

use std::str::FromStr;

use jiff::SpanRelativeTo;
use jiff::fmt::temporal::SpanParser;

use super::error::ValueError;

/// The position at which a share group starts in a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OffsetReset {
    Earliest,
    Latest,
    /// The first record that is at most this old.
    ByDuration {
        ms: i64,
    },
}

impl FromStr for OffsetReset {
    type Err = ValueError;

    fn from_str(text: &str) -> Result<Self, ValueError> {
        match text {
            "earliest" => Ok(Self::Earliest),
            "latest" => Ok(Self::Latest),
            _ => {
                let ms = text.strip_prefix("by_duration:").and_then(duration_ms);
                Ok(Self::ByDuration { ms: ms.ok_or(ValueError::OffsetReset)? })
            }
        }
    }
}

fn duration_ms(iso_8601: &str) -> Option<i64> {
    let span = SpanParser::new().parse_span(iso_8601).ok().filter(|span| !span.is_negative())?;
    span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?.as_millis().try_into().ok()
}
