//! The type `time`.

use super::{
    Interval, MICROS_PER_DAY, MICROS_PER_HOUR, MICROS_PER_MINUTE, MICROS_PER_SECOND, input,
    out_of_range, round_micros,
};
use crate::Result;

/// The microseconds since midnight, up to and including 24:00.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Time(pub i64);

impl Time {
    pub const MIDNIGHT: Self = Self(0);

    /// Returns the time with these fields. `micros` includes the seconds, and may be a full minute.
    pub fn new(hour: i64, minute: i64, micros: i64) -> Result<Self> {
        if (0..=24).contains(&hour)
            && (0..60).contains(&minute)
            && (0..=MICROS_PER_MINUTE).contains(&micros)
        {
            let total = hour * MICROS_PER_HOUR + minute * MICROS_PER_MINUTE + micros;
            if total <= MICROS_PER_DAY {
                return Ok(Self(total));
            }
        }
        Err(out_of_range("time field value"))
    }

    /// Parses a time. A date and a time zone in the text are ignored.
    pub fn parse(text: &str) -> Result<Self> {
        input::time(text)
    }

    /// Returns the time of day at `interval` after midnight.
    pub fn from_interval(interval: Interval) -> Self {
        Self(interval.micros.rem_euclid(MICROS_PER_DAY))
    }

    pub fn hour(self) -> i64 {
        self.0 / MICROS_PER_HOUR
    }

    pub fn minute(self) -> i64 {
        self.0 / MICROS_PER_MINUTE % 60
    }

    pub fn second(self) -> i64 {
        self.0 / MICROS_PER_SECOND % 60
    }

    /// Returns the fraction of the second.
    pub fn microsecond(self) -> i64 {
        self.0 % MICROS_PER_SECOND
    }

    /// Adds an interval, and wraps around at midnight.
    pub fn wrapping_add(self, interval: Interval) -> Self {
        Self((self.0 + interval.micros % MICROS_PER_DAY).rem_euclid(MICROS_PER_DAY))
    }

    /// Subtracts an interval, and wraps around at midnight.
    pub fn wrapping_sub(self, interval: Interval) -> Self {
        Self((self.0 - interval.micros % MICROS_PER_DAY).rem_euclid(MICROS_PER_DAY))
    }

    /// Rounds to `digits` digits of a second.
    pub fn round(self, digits: u8) -> Result<Self> {
        let micros = i64::try_from(round_micros(self.0.into(), digits));
        micros.map(Self).map_err(|_| out_of_range("time"))
    }
}
