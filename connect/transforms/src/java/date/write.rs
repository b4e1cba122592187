//! Formats timestamps.

use std::fmt::Write;

use super::calendar::{Date, weekday};
use super::{DateFormat, MONTHS, Part, WEEKDAYS};
use crate::times::MS_PER_DAY;

/// A timestamp split into calendar fields.
struct DateTimeFields {
    days: i64,
    date: Date,
    ms: i64,
}

impl DateFormat {
    /// Formats milliseconds since the Unix epoch.
    pub fn write(&self, ms: i64) -> String {
        let days = ms.div_euclid(MS_PER_DAY);
        let fields =
            DateTimeFields { days, date: Date::from_days(days), ms: ms.rem_euclid(MS_PER_DAY) };
        let mut out = String::with_capacity(self.pattern.len());
        for part in &self.parts {
            match *part {
                Part::Text(c) => out.push(c),
                Part::Field(letter, count) => match fields.name(letter, count) {
                    Some(name) => out.push_str(name),
                    // Writing to a String cannot fail.
                    None => _ = write!(out, "{:0count$}", fields.number(letter, count)),
                },
            }
        }
        out
    }
}

impl DateTimeFields {
    /// Formats a non-numeric field.
    fn name(&self, letter: char, count: usize) -> Option<&'static str> {
        let abbreviate = |name: &'static str| if count < 4 { &name[..3] } else { name };
        Some(match letter {
            'G' if self.date.year > 0 => "AD",
            'G' => "BC",
            'M' | 'L' if count >= 3 => abbreviate(MONTHS[self.date.month as usize - 1]),
            'E' => abbreviate(WEEKDAYS[weekday(self.days) as usize]),
            'a' if self.ms < MS_PER_DAY / 2 => "AM",
            'a' => "PM",
            'z' if count < 4 => "UTC",
            'z' => "Coordinated Universal Time",
            'Z' => "+0000",
            'X' => "Z",
            _ => return None,
        })
    }

    fn number(&self, letter: char, count: usize) -> i64 {
        let DateTimeFields { days, date, ms } = *self;
        let hour = ms / 3_600_000;
        let truncate_year = |year: i64| if count == 2 { year % 100 } else { year };
        // A week begins on Sunday, and belongs to the year in which it ends.
        let saturday = days + 6 - weekday(days);
        match letter {
            'y' => truncate_year(if date.year > 0 { date.year } else { 1 - date.year }),
            'Y' => truncate_year(Date::from_days(saturday).year),
            'M' | 'L' => date.month,
            'w' => (saturday - Date::from_days(saturday).new_year().days()) / 7 + 1,
            'W' => (saturday - Date { day: 1, ..date }.days()) / 7 + 1,
            'D' => days - date.new_year().days() + 1,
            'd' => date.day,
            'F' => (date.day - 1) / 7 + 1,
            'u' => (weekday(days) + 6) % 7 + 1,
            'H' => hour,
            'k' => (hour + 23) % 24 + 1,
            'K' => hour % 12,
            'h' => (hour + 11) % 12 + 1,
            'm' => ms / 60_000 % 60,
            's' => ms / 1000 % 60,
            _ => ms % 1000,
        }
    }
}
