//! The proleptic Gregorian calendar, for years far beyond the four digits that `jiff` covers.
//!
//! The conversions between dates and day numbers are Howard Hinnant's public-domain algorithms
//! `civil_from_days` and `days_from_civil`:
//! <https://howardhinnant.github.io/date_algorithms.html>.

use super::{MICROS_PER_SECOND, SECONDS_PER_DAY, Time, Timestamp, Zone, out_of_range};
use crate::Result;

pub const MONTH_NAMES: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

pub const WEEKDAY_NAMES: [&str; 7] =
    ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];

/// The calendar repeats, with its weekdays, after an era of 400 years.
pub(super) const DAYS_PER_ERA: i64 = 146_097;
/// The days from 0000-03-01 to 1970-01-01. A year that starts in March has its leap day last.
const DAYS_BEFORE_EPOCH: i64 = 719_468;

/// A date as its fields. The year 0 is 1 BC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CivilDate {
    pub year: i32,
    pub month: i32,
    pub day: i32,
}

impl CivilDate {
    pub const EPOCH: Self = Self { year: 1970, month: 1, day: 1 };

    /// Returns the date, or an error if the calendar has no such day.
    pub fn new(year: i32, month: i32, day: i32) -> Result<Self> {
        let date = Self { year, month, day };
        if date.is_valid() { Ok(date) } else { Err(out_of_range("date field value")) }
    }

    pub(super) fn is_valid(self) -> bool {
        (1..=12).contains(&self.month) && (1..=self.days_in_month()).contains(&self.day)
    }

    /// Returns the date that is `days` days after 1970-01-01.
    pub fn from_days(days: i64) -> Self {
        let days = days + DAYS_BEFORE_EPOCH;
        let era = days.div_euclid(DAYS_PER_ERA);
        let day_of_era = days.rem_euclid(DAYS_PER_ERA);
        let leap_days = day_of_era / 1460 - day_of_era / 36_524 + day_of_era / 146_096;
        let year_of_era = (day_of_era - leap_days) / 365;
        let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
        let months_since_march = (5 * day_of_year + 2) / 153;
        let day = day_of_year - (153 * months_since_march + 2) / 5 + 1;
        let month = (months_since_march + 2) % 12 + 1;
        let year = era * 400 + year_of_era + i64::from(month <= 2);
        Self { year: year as i32, month: month as i32, day: day as i32 }
    }

    /// Returns the days since 1970-01-01. A day beyond the month's end counts into later months.
    pub fn days(self) -> i64 {
        let year = i64::from(self.year) - i64::from(self.month <= 2);
        let year_of_era = year.rem_euclid(400);
        let months_since_march = (i64::from(self.month) + 9) % 12;
        let day_of_year = (153 * months_since_march + 2) / 5 + i64::from(self.day) - 1;
        let day_of_era = year_of_era * 365 + year_of_era / 4 - year_of_era / 100 + day_of_year;
        year.div_euclid(400) * DAYS_PER_ERA + day_of_era - DAYS_BEFORE_EPOCH
    }

    pub fn days_in_month(self) -> i32 {
        match self.month {
            2 if self.year % 4 == 0 && (self.year % 100 != 0 || self.year % 400 == 0) => 29,
            2 => 28,
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        }
    }

    /// Returns the day of the year, from 1.
    pub fn day_of_year(self) -> i64 {
        self.days() - Self { month: 1, day: 1, ..self }.days() + 1
    }

    /// Returns the day of the week, from 1 for Monday to 7 for Sunday.
    pub fn iso_weekday(self) -> i64 {
        (self.days() + 3).rem_euclid(7) + 1
    }

    /// Returns the ISO 8601 year and week. A week belongs to the year of its Thursday.
    pub fn iso_week(self) -> (i32, i64) {
        let thursday = Self::from_days(self.days() + 4 - self.iso_weekday());
        (thursday.year, (thursday.day_of_year() - 1) / 7 + 1)
    }

    pub fn add_days(self, days: i64) -> Self {
        Self::from_days(self.days() + days)
    }

    /// Adds months, and returns the last day of the resulting month if that is too short.
    pub(super) fn add_months(self, months: i32) -> Self {
        let total = i64::from(self.year) * 12 + i64::from(self.month) - 1 + i64::from(months);
        let year = total.div_euclid(12) as i32;
        let month = total.rem_euclid(12) as i32 + 1;
        let first = Self { year, month, day: 1 };
        Self { day: self.day.min(first.days_in_month()), ..first }
    }
}

/// The date and time that a wall clock shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CivilDateTime {
    pub date: CivilDate,
    pub time: Time,
}

impl CivilDateTime {
    /// Returns the instant at which a clock with this offset from UTC shows the value.
    pub fn at_offset(self, offset: i32) -> Result<Timestamp> {
        let seconds = self.date.days() * SECONDS_PER_DAY - i64::from(offset);
        let micros = i128::from(seconds) * i128::from(MICROS_PER_SECOND);
        Timestamp::from_micros(micros + i128::from(self.time.0))
    }

    /// Returns the instant at which the clocks of `zone` show the value.
    pub fn in_zone(self, zone: &Zone) -> Result<Timestamp> {
        self.at_offset(zone.offset_of_local(self.seconds()))
    }

    /// Returns the whole seconds since 1970-01-01 00:00 on the same clock.
    fn seconds(self) -> i64 {
        self.date.days() * SECONDS_PER_DAY + self.time.0 / MICROS_PER_SECOND
    }
}
