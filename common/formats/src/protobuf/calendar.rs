//! Converts between epoch days and calendar dates.
//!
//! Years are counted from March here, which puts the leap day last.

/// The days from 0000-03-01 to 1970-01-01.
const EPOCH: i64 = 719_468;

fn march_first(year: i64) -> i64 {
    365 * year + year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400) - EPOCH
}

/// The days of a year before a month. The months from March repeat 31, 30, 31, 30, 31.
fn days_before(month: i64) -> i64 {
    (153 * month + 2) / 5
}

/// `days` must fit in 32 bits.
pub(super) fn date(days: i64) -> [i64; 3] {
    let guess = ((days + EPOCH) * 400).div_euclid(146_097) + 1;
    let year = guess - i64::from(march_first(guess) > days);
    let within = days - march_first(year);
    let month = (5 * within + 2) / 153;
    [year + i64::from(month >= 10), (month + 2) % 12 + 1, within - days_before(month) + 1]
}

/// None if there is no such day.
pub(super) fn days(given: [i64; 3]) -> Option<i64> {
    let [year @ -10_000_000..10_000_000, month @ 1..=12, day @ 1..=31] = given else { return None };
    let days = march_first(year - i64::from(month < 3)) + days_before((month + 9) % 12) + day - 1;
    (date(days) == given).then_some(days)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_dates_correspond() {
        assert_eq!([0, 19_782, -719_162].map(date), [[1970, 1, 1], [2024, 2, 29], [1, 1, 1]]);
        assert_eq!([[1900, 2, 29], [0, 0, 0], [2024, 4, 31]].map(days), [None; 3]);
        for day in (-75_000..75_000).chain([i32::MIN.into(), i32::MAX.into()]) {
            assert_eq!(days(date(day)), Some(day));
        }
    }
}
