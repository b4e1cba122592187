//! The type `interval`.
//!
//! Multiplication and division follow the carry rules of PostgreSQL 15, because they decide the
//! result: `interval '1 month' * 1.55` is `1 mon 16 days 12:00:00`.
//!
//! - Each part is scaled separately, in double precision.
//! - A fraction of a month becomes days, at 30 days per month. A fraction of a day becomes seconds,
//!   at 24 hours per day. Both are rounded to six decimal places.
//! - If these fractions add up to a whole day, it counts as a day. The scaled time never does.
//! - The time is rounded to microseconds, with ties to even.

use std::cmp::Ordering;

use super::{
    DAYS_PER_MONTH, MICROS_PER_DAY, MICROS_PER_HOUR, MICROS_PER_MINUTE, MICROS_PER_SECOND,
    SECONDS_PER_DAY, input, out_of_range, round_micros,
};
use crate::{Error, Result};

/// A duration in three independent parts, because months and days vary in length.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Interval {
    pub months: i32,
    pub days: i32,
    pub micros: i64,
}

/// A field in the qualifier of an interval literal, as in `INTERVAL '1-2' YEAR TO MONTH`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum IntervalField {
    Year,
    Month,
    Day,
    Hour,
    Minute,
    Second,
}

impl Interval {
    /// Returns the interval with these parts, if each is in range.
    pub fn new(months: i64, days: i64, micros: i128) -> Result<Self> {
        match (months.try_into(), days.try_into(), micros.try_into()) {
            (Ok(months), Ok(days), Ok(micros)) => Ok(Self { months, days, micros }),
            _ => Err(out_of_range("interval")),
        }
    }

    pub const fn from_micros(micros: i64) -> Self {
        Self { months: 0, days: 0, micros }
    }

    /// Parses PostgreSQL's, the SQL standard's or ISO 8601's syntax.
    pub fn parse(text: &str) -> Result<Self> {
        Self::parse_with_fields(text, IntervalField::Second, None)
    }

    /// Parses the text of `INTERVAL 'text' leading [TO last]`.
    ///
    /// The last field is the unit of a number without one, and smaller fields are discarded.
    pub fn parse_with_fields(
        text: &str,
        leading: IntervalField,
        last: Option<IntervalField>,
    ) -> Result<Self> {
        let last = last.unwrap_or(leading);
        let parsed = input::interval(text, leading, last)?;
        let Self { months, micros, .. } = parsed;
        Ok(match last {
            IntervalField::Year => Self { months: months - months % 12, days: 0, micros: 0 },
            IntervalField::Month => Self { months, days: 0, micros: 0 },
            IntervalField::Day => Self { micros: 0, ..parsed },
            IntervalField::Hour => Self { micros: micros - micros % MICROS_PER_HOUR, ..parsed },
            IntervalField::Minute => Self { micros: micros - micros % MICROS_PER_MINUTE, ..parsed },
            IntervalField::Second => parsed,
        })
    }

    /// Returns the length in microseconds, with 30 days in a month and 24 hours in a day.
    pub fn span(&self) -> i128 {
        let days = i64::from(self.months) * DAYS_PER_MONTH + i64::from(self.days);
        i128::from(days) * i128::from(MICROS_PER_DAY) + i128::from(self.micros)
    }

    pub fn sql_cmp(&self, other: &Self) -> Ordering {
        self.span().cmp(&other.span())
    }

    pub fn checked_add(self, other: Self) -> Result<Self> {
        Self::new(
            i64::from(self.months) + i64::from(other.months),
            i64::from(self.days) + i64::from(other.days),
            i128::from(self.micros) + i128::from(other.micros),
        )
    }

    pub fn checked_sub(self, other: Self) -> Result<Self> {
        Self::new(
            i64::from(self.months) - i64::from(other.months),
            i64::from(self.days) - i64::from(other.days),
            i128::from(self.micros) - i128::from(other.micros),
        )
    }

    pub fn checked_neg(self) -> Result<Self> {
        Self::default().checked_sub(self)
    }

    pub fn checked_mul(self, factor: f64) -> Result<Self> {
        self.scale(&|part| part * factor)
    }

    pub fn checked_div(self, divisor: f64) -> Result<Self> {
        if divisor == 0.0 {
            return Err(Error::division_by_zero());
        }
        self.scale(&|part| part / divisor)
    }

    /// Scales each part, and carries fractions of months into days and of days into the time.
    fn scale(self, scale: &dyn Fn(f64) -> f64) -> Result<Self> {
        let months = scale(self.months.into());
        let days = scale(self.days.into());
        let valid = f64::from(i32::MIN)..-f64::from(i32::MIN);
        if !valid.contains(&months) || !valid.contains(&days) {
            return Err(out_of_range("interval"));
        }
        // Rounding keeps a third of a month from becoming slightly less than ten days.
        let round = |value: f64| (value * 1e6).round_ties_even() / 1e6;
        let day_length = SECONDS_PER_DAY as f64;
        let month_days = round(months.fract() * DAYS_PER_MONTH as f64);
        let seconds = round((days.fract() + month_days - month_days.trunc()) * day_length);
        let whole_days = days.trunc() + month_days.trunc() + (seconds / day_length).trunc();
        let micros = scale(self.micros as f64) + seconds % day_length * MICROS_PER_SECOND as f64;
        Self::new(months as i64, whole_days as i64, micros.round_ties_even() as i128)
    }

    /// Converts each 24 hours to a day, and gives the days and the time the same sign.
    pub fn justify_hours(self) -> Result<Self> {
        let (days, micros) = carry(self.days.into(), self.micros, MICROS_PER_DAY);
        Self::new(self.months.into(), days, micros.into())
    }

    /// Converts each 30 days to a month, and gives the months and the days the same sign.
    pub fn justify_days(self) -> Result<Self> {
        let (months, days) = carry(self.months.into(), self.days.into(), DAYS_PER_MONTH);
        Self::new(months, days, self.micros.into())
    }

    /// Converts hours to days and days to months, and gives all parts the same sign.
    pub fn justify(self) -> Result<Self> {
        let days = i64::from(self.months) * DAYS_PER_MONTH + i64::from(self.days);
        let (days, micros) = carry(days, self.micros, MICROS_PER_DAY);
        Self::new(days / DAYS_PER_MONTH, days % DAYS_PER_MONTH, micros.into())
    }

    /// Rounds to `digits` digits of a second.
    pub fn round(self, digits: u8) -> Result<Self> {
        Self::new(self.months.into(), self.days.into(), round_micros(self.micros.into(), digits))
    }
}

/// Rewrites `high * radix + low` so that `low` is less than `radix` and has the sign of `high`.
fn carry(high: i64, low: i64, radix: i64) -> (i64, i64) {
    let high = high + low / radix;
    let low = low % radix;
    if high.signum() * low.signum() < 0 {
        return (high - high.signum(), low + high.signum() * radix);
    }
    (high, low)
}
