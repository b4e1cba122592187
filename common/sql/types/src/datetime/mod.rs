//! Dates, times, timestamps, intervals and time zones.
//!
//! The calendar is the proleptic Gregorian one. Text follows PostgreSQL's default settings:
//! `DateStyle` is `ISO, MDY` and `IntervalStyle` is `postgres`. An offset from UTC is a number of
//! seconds, which is positive east of Greenwich.
//!
//! Values count from 1970, as Kafka's timestamps do, whereas PostgreSQL counts from 2000. The last
//! timestamp is therefore in the year 294246 instead of 294276.

mod abbreviations;
mod calendar;
mod date;
mod input;
mod interval;
mod output;
#[cfg(test)]
mod tests;
mod time;
mod timestamp;
mod unit;
mod zone;

pub use calendar::{CivilDate, CivilDateTime, MONTH_NAMES, WEEKDAY_NAMES};
pub use date::Date;
pub use interval::{Interval, IntervalField};
pub use time::Time;
pub use timestamp::Timestamp;
pub use unit::Unit;
pub use zone::Zone;

use crate::{Error, SqlState};

pub const MICROS_PER_SECOND: i64 = 1_000_000;
pub const MICROS_PER_MINUTE: i64 = 60 * MICROS_PER_SECOND;
pub const MICROS_PER_HOUR: i64 = 60 * MICROS_PER_MINUTE;
pub const MICROS_PER_DAY: i64 = 24 * MICROS_PER_HOUR;
pub const SECONDS_PER_DAY: i64 = 86_400;
/// The length of a month where an interval's months are converted to days.
pub const DAYS_PER_MONTH: i64 = 30;
/// The Julian day number of 1970-01-01. Day 0, in 4714 BC, is the first valid date.
pub const EPOCH_JULIAN_DAY: i64 = 2_440_588;
/// The largest number of hours in a numeric offset from UTC.
pub const MAX_OFFSET_HOURS: i32 = 15;

/// Reports that `what`, such as a timestamp or one of its fields, is out of range.
#[cold]
pub fn out_of_range(what: &str) -> Error {
    Error::new(SqlState::DatetimeFieldOverflow, format!("{what} out of range"))
}

/// Rounds microseconds to `digits` digits of a second, with halves away from zero.
fn round_micros(micros: i128, digits: u8) -> i128 {
    let step = 10_i128.pow(6_u32.saturating_sub(digits.into()));
    (micros + micros.signum() * (step / 2)) / step * step
}
