//! Calendar periods in local time.

use crate::Window;
use jiff::civil::{Date, Time};
use jiff::tz::TimeZone;
use jiff::{SignedDuration, Span, Timestamp};

const DAY_MS: i64 = 86_400_000;

/// The period of calendar windows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CalendarUnit {
    Day,
    /// Starts on Monday, as in ISO 8601.
    Week,
    Month,
    Quarter,
    Year,
}

impl CalendarUnit {
    /// Returns the name, which is part of a store's layout id.
    pub(super) fn name(self) -> &'static str {
        match self {
            CalendarUnit::Day => "day",
            CalendarUnit::Week => "week",
            CalendarUnit::Month => "month",
            CalendarUnit::Quarter => "quarter",
            CalendarUnit::Year => "year",
        }
    }

    /// Returns the shortest and longest length, apart from daylight saving time.
    pub(super) fn lengths_ms(self) -> [i64; 2] {
        let days = match self {
            CalendarUnit::Day => [1, 1],
            CalendarUnit::Week => [7, 7],
            CalendarUnit::Month => [28, 31],
            CalendarUnit::Quarter => [90, 92],
            CalendarUnit::Year => [365, 366],
        };
        days.map(|days| days * DAY_MS)
    }

    /// Returns the first day and the length of the period that contains `date`.
    fn period(self, date: Date) -> Option<(Date, Span)> {
        let months = |count: i8| {
            let first = Date::new(date.year(), (date.month() - 1) / count * count + 1, 1).ok()?;
            Some((first, Span::new().months(count)))
        };
        match self {
            CalendarUnit::Day => Some((date, Span::new().days(1))),
            CalendarUnit::Week => {
                let since_monday = Span::new().days(date.weekday().to_monday_zero_offset());
                Some((date.checked_sub(since_monday).ok()?, Span::new().weeks(1)))
            }
            CalendarUnit::Month => months(1),
            CalendarUnit::Quarter => months(3),
            CalendarUnit::Year => months(12),
        }
    }

    /// Returns the window that contains `time_ms`, or `None` if it is out of range.
    pub(super) fn containing(
        self,
        zone: &TimeZone,
        offset_ms: i64,
        time_ms: i64,
    ) -> Option<Window> {
        let offset = SignedDuration::from_millis(offset_ms);
        let local = zone.to_datetime(Timestamp::from_millisecond(time_ms).ok()?);
        let (first, length) = self.period(local.checked_sub(offset).ok()?.date())?;
        let start_ms = |periods: i64| {
            let day = first.checked_add(length.checked_mul(periods).ok()?).ok()?;
            let start = day.to_datetime(Time::midnight()).checked_add(offset).ok()?;
            Some(zone.to_timestamp(start).ok()?.as_millisecond())
        };
        let window =
            |index| Some(Window { start_ms: start_ms(index)?, end_ms: start_ms(index + 1)? });
        // If clocks change at a boundary, the local time can point to an adjacent period.
        let mut candidates = [0, -1, 1].into_iter().filter_map(window);
        candidates
            .find(|window| (0..=time_ms).contains(&window.start_ms) && time_ms < window.end_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::CalendarUnit::{Day, Month, Quarter, Week, Year};
    use super::*;

    #[test]
    fn windows_cover_time_without_gaps_or_overlaps() {
        for name in ["Europe/Prague", "America/Havana", "Australia/Lord_Howe", "Pacific/Apia"] {
            let zone = TimeZone::get(name).unwrap();
            let units = [Day, Week, Month, Quarter, Year].into_iter();
            for (unit, offset_ms) in units.flat_map(|unit| [(unit, 0), (unit, 9_000_000)]) {
                let at = |time_ms| unit.containing(&zone, offset_ms, time_ms).expect(name);
                let mut window = at(1_330_000_000_000);
                while window.end_ms < 1_400_000_000_000 {
                    let next = at(window.end_ms);
                    assert_eq!((at(window.end_ms - 1), next.start_ms), (window, window.end_ms));
                    assert_eq!(at(next.start_ms + 2_000_000), next);
                    window = next;
                }
            }
        }
    }
}
