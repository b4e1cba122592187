//! Time zones.

use std::sync::LazyLock;

use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};

use super::calendar::DAYS_PER_ERA;
use super::{MICROS_PER_SECOND, SECONDS_PER_DAY, Timestamp, abbreviations, input};
use crate::{Error, Result, SqlState, Text};

const MAX_NAME_BYTES: usize = 255;
/// POSIX allows an offset of almost a week.
const MAX_POSIX_HOURS: i32 = 167;
/// The transitions of a POSIX zone that has daylight saving time but no rule.
const DEFAULT_POSIX_RULE: &str = ",M3.2.0,M11.1.0";

/// The starts of the years -9000 and 9000 in Unix time. `jiff` covers the time between them.
const FIRST_LOOKUP_SECOND: i64 = -346_179_744_000;
const LAST_LOOKUP_SECOND: i64 = 221_845_392_000;

/// The bundled rules, so that workers compute the same results whatever their hosts have installed.
static DATABASE: LazyLock<TimeZoneDatabase> = LazyLock::new(TimeZoneDatabase::bundled);
static UTC: Zone = Zone { name: Text::new_static("UTC"), rules: Rules::Fixed(0) };

/// A time zone. The default is UTC.
#[derive(Clone, Debug)]
pub struct Zone {
    name: Text,
    rules: Rules,
}

#[derive(Clone, Debug)]
enum Rules {
    Fixed(i32),
    Varying(TimeZone),
}

/// The name determines the rules, except for a constant offset.
impl PartialEq for Zone {
    fn eq(&self, other: &Self) -> bool {
        match (&self.rules, &other.rules) {
            (Rules::Fixed(left), Rules::Fixed(right)) if left != right => false,
            _ => self.name == other.name,
        }
    }
}

impl Default for Zone {
    fn default() -> Self {
        UTC.clone()
    }
}

impl Zone {
    pub fn utc() -> &'static Self {
        &UTC
    }

    /// Returns a zone without a name that has a constant offset.
    pub fn fixed(offset: i32) -> Self {
        Self { name: Text::default(), rules: Rules::Fixed(offset) }
    }

    /// Parses the setting `TimeZone`, ignoring case.
    ///
    /// The setting is an IANA name such as `Europe/Prague`, a number of hours east of Greenwich, or
    /// a POSIX zone such as `UTC+3` or `+03:00`, whose offset is positive west of Greenwich.
    pub fn parse(text: &str) -> Result<Self> {
        if text.eq_ignore_ascii_case("utc") {
            return Ok(Self::default());
        }
        match text.parse::<f64>() {
            Ok(hours) if hours.fract() == 0.0 => {
                Self::from_name(&format!("<{hours:+03}>{:+03}", -hours))
            }
            _ => Self::from_name(text),
        }
    }

    /// Parses the operand of `AT TIME ZONE`: an abbreviation, an IANA name or a POSIX zone.
    ///
    /// An abbreviation has precedence, so `CET` has no daylight saving time here.
    pub fn parse_argument(text: &str) -> Result<Self> {
        match abbreviations::offset(text)? {
            Some(offset) => Ok(Self { name: text.into(), rules: Rules::Fixed(offset) }),
            None => Self::from_name(text),
        }
    }

    /// Like [`Self::parse_argument`], but a plain offset is positive east of Greenwich.
    pub fn parse_iso_argument(text: &str) -> Result<Self> {
        match input::offset(text) {
            Ok(offset) => Ok(Self::fixed(offset)),
            Err(input::Invalid::Format) if !text.starts_with(|c: char| c.is_ascii_digit()) => {
                Self::parse_argument(text)
            }
            Err(_) => Err(unrecognized(text)),
        }
    }

    /// Returns the zone with an IANA name or a POSIX specification.
    pub(super) fn from_name(text: &str) -> Result<Self> {
        if text.len() > MAX_NAME_BYTES {
            return Err(unrecognized(text));
        }
        if let Ok(zone) = DATABASE.get(text)
            && !zone.is_unknown()
        {
            let name = zone.iana_name().unwrap_or(text).into();
            return Ok(Self { name, rules: Rules::Varying(zone) });
        }
        let name = text.to_ascii_uppercase();
        let (offset, rest) = posix_offset(posix_name(&name).1).ok_or_else(|| unrecognized(text))?;
        if rest.is_empty() {
            return Ok(Self { name: name.into(), rules: Rules::Fixed(-offset) });
        }
        if posix_name(rest).0.is_empty() {
            return Err(unrecognized(text));
        }
        let rule = if rest.contains(',') { "" } else { DEFAULT_POSIX_RULE };
        let zone = TimeZone::posix(&format!("{name}{rule}")).map_err(|_| {
            Error::unsupported("this POSIX time zone", "use an IANA name").with_value(text)
        })?;
        Ok(Self { name: name.into(), rules: Rules::Varying(zone) })
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns whether the offset is the same at all times.
    pub(super) fn is_fixed(&self) -> bool {
        match &self.rules {
            Rules::Fixed(_) => true,
            Rules::Varying(zone) => zone.following(jiff::Timestamp::MIN).next().is_none(),
        }
    }

    /// Returns the offset from UTC at an instant.
    #[inline]
    pub fn offset_at(&self, instant: Timestamp) -> i32 {
        match &self.rules {
            Rules::Fixed(offset) => *offset,
            Rules::Varying(zone) => {
                zone.to_offset(lookup_time(instant.0.div_euclid(MICROS_PER_SECOND))).seconds()
            }
        }
    }

    /// Returns the abbreviation that is in use at an instant, such as `CEST`.
    pub fn abbreviation_at(&self, instant: Timestamp) -> Text {
        match &self.rules {
            Rules::Fixed(_) => posix_name(&self.name).0.into(),
            Rules::Varying(zone) => {
                let time = lookup_time(instant.0.div_euclid(MICROS_PER_SECOND));
                zone.to_offset_info(time).abbreviation().into()
            }
        }
    }

    /// Returns the offset of a local time in seconds since 1970. See [`Timestamp::to_utc`].
    pub(super) fn offset_of_local(&self, seconds: i64) -> i32 {
        let zone = match &self.rules {
            Rules::Fixed(offset) => return *offset,
            Rules::Varying(zone) => zone,
        };
        let local = Offset::UTC.to_datetime(lookup_time(seconds));
        match zone.to_ambiguous_timestamp(local).offset() {
            AmbiguousOffset::Unambiguous { offset } => offset.seconds(),
            AmbiguousOffset::Gap { before, .. } => before.seconds(),
            AmbiguousOffset::Fold { after, .. } => after.seconds(),
        }
    }
}

/// Returns a time in `jiff`'s range that has the same offset as `seconds` in every zone.
///
/// Offsets are constant in the distant past, and repeat with the calendar in the distant future.
fn lookup_time(seconds: i64) -> jiff::Timestamp {
    let era = DAYS_PER_ERA * SECONDS_PER_DAY;
    let seconds = if seconds > LAST_LOOKUP_SECOND {
        LAST_LOOKUP_SECOND - era + (seconds - LAST_LOOKUP_SECOND) % era
    } else {
        seconds.max(FIRST_LOOKUP_SECOND)
    };
    jiff::Timestamp::from_second(seconds).unwrap_or(jiff::Timestamp::UNIX_EPOCH)
}

/// Splits off the abbreviation at the start of a POSIX zone, which may be empty.
fn posix_name(text: &str) -> (&str, &str) {
    if let Some(quoted) = text.strip_prefix('<') {
        return quoted.split_once('>').unwrap_or(("", ""));
    }
    let end = text.find(|c: char| c.is_ascii_digit() || matches!(c, ',' | '+' | '-'));
    text.split_at(end.unwrap_or(text.len()))
}

/// Splits off `[+-]hours[:minutes[:seconds]]`, and returns it in seconds.
fn posix_offset(text: &str) -> Option<(i32, &str)> {
    let mut rest = text.strip_prefix(['+', '-']).unwrap_or(text);
    let mut seconds = 0;
    for (max, length) in [(MAX_POSIX_HOURS, 3600), (59, 60), (60, 1)] {
        let (digits, after) = input::split_digits(rest);
        seconds += digits.parse::<i32>().ok().filter(|&value| value <= max)? * length;
        rest = after;
        match rest.strip_prefix(':') {
            Some(next) if length > 1 => rest = next,
            _ => break,
        }
    }
    Some((if text.starts_with('-') { -seconds } else { seconds }, rest))
}

fn unrecognized(text: &str) -> Error {
    Error::new(SqlState::InvalidParameterValue, "time zone not recognized")
        .with_hint("use an IANA name, such as 'Europe/Prague'")
        .with_value(text)
}
