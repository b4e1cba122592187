//! Converts between epoch days and calendar dates.
//!
//! `jiff` ends at the year 9999, so dates are shifted by whole cycles of the Gregorian calendar.

use jiff::SignedDuration;
use jiff::civil::{self, Date};

const EPOCH: Date = civil::date(1970, 1, 1);
const CYCLE_YEARS: i64 = 400;
const CYCLE_DAYS: i64 = 146_097;

/// Returns the year, month and day.
pub(super) fn date(days: i64) -> [i64; 3] {
    let date = EPOCH.saturating_add(SignedDuration::from_hours(days.rem_euclid(CYCLE_DAYS) * 24));
    let year = i64::from(date.year()) + days.div_euclid(CYCLE_DAYS) * CYCLE_YEARS;
    [year, date.month().into(), date.day().into()]
}

/// Returns `None` if there is no such day.
pub(super) fn days([year, month, day]: [i64; 3]) -> Option<i64> {
    let year_of_cycle = year.rem_euclid(CYCLE_YEARS).try_into().ok()?;
    let date = Date::new(year_of_cycle, month.try_into().ok()?, day.try_into().ok()?).ok()?;
    let cycles = i64::from(i32::try_from(year).ok()?).div_euclid(CYCLE_YEARS);
    Some(cycles * CYCLE_DAYS + date.duration_since(EPOCH).as_hours() / 24)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_dates_round_trip() {
        assert_eq!([0, 19_782, -719_162].map(date), [[1970, 1, 1], [2024, 2, 29], [1, 1, 1]]);
        assert_eq!([[1900, 2, 29], [0, 0, 0], [2024, 4, 31]].map(days), [None; 3]);
        for day in (-75_000..75_000).chain([i32::MIN.into(), i32::MAX.into()]) {
            assert_eq!(days(date(day)), Some(day));
        }
    }
}
