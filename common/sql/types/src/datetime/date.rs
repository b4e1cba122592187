//! The type `date`.

use super::input::{self, Input};
use super::{CivilDate, EPOCH_JULIAN_DAY, MICROS_PER_DAY, Timestamp, out_of_range};
use crate::{Error, Result, SqlState};

/// The last valid date, 5874897-12-31.
const LAST_DAY: i64 = 2_145_042_905;

/// The days since 1970-01-01.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date(pub i32);

impl Date {
    pub const NEG_INFINITY: Self = Self(i32::MIN);
    pub const INFINITY: Self = Self(i32::MAX);

    /// Returns the finite date that is `days` days after 1970-01-01, if it is in range.
    pub fn from_days(days: i64) -> Result<Self> {
        if !(-EPOCH_JULIAN_DAY..=LAST_DAY).contains(&days) {
            return Err(out_of_range("date"));
        }
        Ok(Self(days as i32))
    }

    /// Parses a date. A time and a time zone in the text are ignored.
    pub fn parse(text: &str) -> Result<Self> {
        match input::date_time(text, "date")? {
            Input::Finite(local, _) => Self::from_days(local.date.days()),
            Input::NegInfinity => Ok(Self::NEG_INFINITY),
            Input::Infinity => Ok(Self::INFINITY),
        }
    }

    pub fn is_finite(self) -> bool {
        self != Self::NEG_INFINITY && self != Self::INFINITY
    }

    /// Returns the fields of a finite date.
    pub fn civil(self) -> CivilDate {
        CivilDate::from_days(self.0.into())
    }

    /// Returns the midnight at which the date starts.
    pub fn timestamp(self) -> Result<Timestamp> {
        match self {
            Self::NEG_INFINITY => Ok(Timestamp::NEG_INFINITY),
            Self::INFINITY => Ok(Timestamp::INFINITY),
            Self(days) => Timestamp::from_micros(i128::from(days) * i128::from(MICROS_PER_DAY)),
        }
    }

    pub fn add_days(self, days: i64) -> Result<Self> {
        if !self.is_finite() {
            return Ok(self);
        }
        Self::from_days(days.saturating_add(self.0.into()))
    }

    pub fn days_since(self, earlier: Self) -> Result<i32> {
        if !self.is_finite() || !earlier.is_finite() {
            let message = "cannot subtract infinite dates";
            return Err(Error::new(SqlState::DatetimeFieldOverflow, message));
        }
        self.0.checked_sub(earlier.0).ok_or_else(|| out_of_range("date"))
    }
}
