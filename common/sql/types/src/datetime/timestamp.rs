//! The types `timestamp` and `timestamptz`.

use std::ops::Range;

use super::input::{self, Input};
use super::{
    CivilDate, CivilDateTime, Date, EPOCH_JULIAN_DAY, Interval, MICROS_PER_DAY, MICROS_PER_SECOND,
    Time, Zone, out_of_range, round_micros,
};
use crate::{Error, Result, SqlState};

/// The finite values: from 4714-11-24 BC to the end of the year 294246.
const VALID: Range<i128> = midnight(-EPOCH_JULIAN_DAY)..midnight(106_751_982);
/// The end of the year 294276, and of PostgreSQL's timestamps.
const POSTGRES_END: i128 = midnight(106_762_940);
/// 2000-01-01. PostgreSQL rounds the distance from it, which decides the direction of ties.
const POSTGRES_EPOCH: i128 = midnight(10_957);

const fn midnight(days: i64) -> i128 {
    days as i128 * MICROS_PER_DAY as i128
}

/// The microseconds since 1970-01-01 00:00: in UTC for a `timestamptz`, and otherwise in no zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timestamp(pub i64);

impl Timestamp {
    pub const NEG_INFINITY: Self = Self(i64::MIN);
    pub const INFINITY: Self = Self(i64::MAX);

    /// Returns the finite timestamp that is `micros` after 1970-01-01, if it is in range.
    #[inline]
    pub fn from_micros(micros: i128) -> Result<Self> {
        if VALID.contains(&micros) { Ok(Self(micros as i64)) } else { Err(range_error(micros)) }
    }

    /// Converts Unix time.
    pub fn from_seconds(seconds: f64) -> Result<Self> {
        if seconds.is_nan() {
            return Err(Error::new(SqlState::DatetimeFieldOverflow, "timestamp cannot be NaN"));
        }
        if seconds.is_infinite() {
            return Ok(if seconds < 0.0 { Self::NEG_INFINITY } else { Self::INFINITY });
        }
        let scale = MICROS_PER_SECOND as f64;
        let micros = ((seconds - POSTGRES_EPOCH as f64 / scale) * scale).round_ties_even();
        Self::from_micros((micros as i128).saturating_add(POSTGRES_EPOCH))
    }

    /// Parses a `timestamp`. A time zone in the text is ignored.
    pub fn parse(text: &str) -> Result<Self> {
        match input::date_time(text, "timestamp")? {
            Input::Finite(local, _) => local.at_offset(0),
            Input::NegInfinity => Ok(Self::NEG_INFINITY),
            Input::Infinity => Ok(Self::INFINITY),
        }
    }

    /// Parses a `timestamptz`. `zone` applies unless the text has a time zone.
    pub fn parse_tz(text: &str, zone: &Zone) -> Result<Self> {
        match input::date_time(text, "timestamp with time zone")? {
            Input::Finite(local, given) => local.in_zone(given.as_ref().unwrap_or(zone)),
            Input::NegInfinity => Ok(Self::NEG_INFINITY),
            Input::Infinity => Ok(Self::INFINITY),
        }
    }

    #[inline]
    pub fn is_finite(self) -> bool {
        self != Self::NEG_INFINITY && self != Self::INFINITY
    }

    /// Returns the fields of a finite timestamp on a clock with this offset from UTC.
    pub fn civil(self, offset: i32) -> CivilDateTime {
        let micros = self.0.rem_euclid(MICROS_PER_DAY) + i64::from(offset) * MICROS_PER_SECOND;
        let days = self.0.div_euclid(MICROS_PER_DAY) + micros.div_euclid(MICROS_PER_DAY);
        let time = Time(micros.rem_euclid(MICROS_PER_DAY));
        CivilDateTime { date: CivilDate::from_days(days), time }
    }

    /// Returns the fields of a finite instant on the clocks of `zone`.
    pub fn civil_in(self, zone: &Zone) -> CivilDateTime {
        self.civil(zone.offset_at(self))
    }

    /// Converts an instant to the local time of `zone`.
    pub fn to_local(self, zone: &Zone) -> Result<Self> {
        self.add_micros(i64::from(zone.offset_at(self)) * MICROS_PER_SECOND)
    }

    /// Converts a local time of `zone` to an instant.
    ///
    /// A time that the clocks skip has the offset from before the transition, and a time that they
    /// repeat has the offset from after it. Both rules choose the later of two instants.
    pub fn to_utc(self, zone: &Zone) -> Result<Self> {
        let offset = zone.offset_of_local(self.0.div_euclid(MICROS_PER_SECOND));
        self.add_micros(-i64::from(offset) * MICROS_PER_SECOND)
    }

    pub fn date(self) -> Result<Date> {
        match self {
            Self::NEG_INFINITY => Ok(Date::NEG_INFINITY),
            Self::INFINITY => Ok(Date::INFINITY),
            Self(micros) => Date::from_days(micros.div_euclid(MICROS_PER_DAY)),
        }
    }

    /// Returns the time of day, which an infinity does not have.
    pub fn time(self) -> Option<Time> {
        self.is_finite().then_some(Time(self.0.rem_euclid(MICROS_PER_DAY)))
    }

    #[inline]
    pub fn add_micros(self, micros: i64) -> Result<Self> {
        if !self.is_finite() {
            return Ok(self);
        }
        Self::from_micros(i128::from(self.0) + i128::from(micros))
    }

    /// Adds an interval to a `timestamp`.
    pub fn checked_add(self, interval: Interval) -> Result<Self> {
        self.checked_add_in(interval, Zone::utc())
    }

    /// Adds an interval to a `timestamptz`. Months and days keep the time of day in `zone`.
    pub fn checked_add_in(self, interval: Interval, zone: &Zone) -> Result<Self> {
        if !self.is_finite() {
            return Ok(self);
        }
        let mut sum = self;
        if interval.months != 0 {
            let mut local = sum.civil_in(zone);
            local.date = local.date.add_months(interval.months);
            sum = local.in_zone(zone)?;
        }
        if interval.days != 0 {
            let mut local = sum.civil_in(zone);
            local.date = local.date.add_days(interval.days.into());
            sum = local.in_zone(zone)?;
        }
        sum.add_micros(interval.micros)
    }

    /// Returns the time since `earlier`, with each 24 hours as a day.
    pub fn since(self, earlier: Self) -> Result<Interval> {
        if !self.is_finite() || !earlier.is_finite() {
            let message = "cannot subtract infinite timestamps";
            return Err(Error::new(SqlState::DatetimeFieldOverflow, message));
        }
        let micros = self.0.checked_sub(earlier.0).ok_or_else(|| out_of_range("interval"))?;
        Interval::from_micros(micros).justify_hours()
    }

    /// Rounds to `digits` digits of a second.
    pub fn round(self, digits: u8) -> Result<Self> {
        if !self.is_finite() {
            return Ok(self);
        }
        let distance = i128::from(self.0) - POSTGRES_EPOCH;
        Self::from_micros(POSTGRES_EPOCH + round_micros(distance, digits))
    }
}

#[cold]
fn range_error(micros: i128) -> Error {
    if (VALID.end..POSTGRES_END).contains(&micros) {
        return Error::unsupported("a timestamp after the year 294246", "use 'infinity'");
    }
    out_of_range("timestamp")
}
