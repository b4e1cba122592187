//! Parses timestamps. As in Java, out-of-range fields roll over (month 13 is next January) and
//! trailing text is ignored.

use std::time::{SystemTime, UNIX_EPOCH};

use connect_api::DataError;

use super::calendar::Date;
use super::words::{iso_zone, one_of, zone};
use super::{DateFormat, FormatError, MONTHS, Part, WEEKDAYS};
use crate::times::MS_PER_DAY;

/// Two-digit years resolve to at most this many years ago.
const TWO_DIGIT_YEAR_WINDOW: i64 = 80;

struct Fields {
    date: Date,
    has_short_year: bool,
    hour_of_day: Option<i64>,
    hour: i64,
    is_pm: bool,
    minute: i64,
    second: i64,
    ms: i64,
    zone_minutes: i64,
}

impl DateFormat {
    pub(crate) fn check_readable(&self) -> Result<(), FormatError> {
        let has_day = || self.parts.iter().any(|part| matches!(part, Part::Field('d', _)));
        self.parts.iter().try_for_each(|part| match *part {
            Part::Field(letter @ ('G' | 'Y' | 'w' | 'W' | 'D' | 'F' | 'u'), _) => {
                Err(FormatError::Unreadable(letter))
            }
            Part::Field('E', _) if !has_day() => Err(FormatError::Unreadable('E')),
            _ => Ok(()),
        })
    }

    /// Parses `text` into epoch milliseconds.
    pub(crate) fn read(&self, text: &str) -> Result<i64, DataError> {
        self.check_readable().map_err(|e| DataError::new(e.to_string()))?;
        self.fields(text).and_then(Fields::resolve).ok_or_else(|| {
            DataError::new(format!("the string does not match the format {}", self.pattern))
        })
    }

    fn fields(&self, mut text: &str) -> Option<Fields> {
        let mut fields = Fields {
            date: Date::from_days(0),
            has_short_year: false,
            hour_of_day: None,
            hour: 0,
            is_pm: false,
            minute: 0,
            second: 0,
            ms: 0,
            zone_minutes: 0,
        };
        for (index, part) in self.parts.iter().enumerate() {
            text = match *part {
                Part::Text(c) => text.strip_prefix(c)?,
                // Adjacent numeric fields are delimited only by their width.
                Part::Field(letter, count) if is_number(letter, count) => {
                    let is_fixed_width = matches!(self.parts.get(index + 1), Some(Part::Field(next, count)) if is_number(*next, *count));
                    let field_text = if is_fixed_width { text.get(..count)? } else { text };
                    let rest =
                        fields.number(letter, count, field_text.trim_start_matches([' ', '\t']))?;
                    &text[field_text.len() - rest.len()..]
                }
                Part::Field(letter, count) => {
                    fields.name(letter, count, text.trim_start_matches([' ', '\t']))?
                }
            };
        }
        Some(fields)
    }
}

fn is_number(letter: char, count: usize) -> bool {
    !matches!((letter, count), ('M' | 'L', 3..) | ('E' | 'a' | 'z' | 'Z' | 'X', _))
}

impl Fields {
    /// Reads a number; returns the text after it.
    fn number<'a>(&mut self, letter: char, count: usize, text: &'a str) -> Option<&'a str> {
        let unsigned = text.strip_prefix('-').unwrap_or(text);
        let rest = unsigned.trim_start_matches(|c: char| c.is_ascii_digit());
        let digits = &text[..text.len() - rest.len()];
        let number = i64::from(digits.parse::<i32>().ok()?);
        match letter {
            'y' => {
                self.date.year = number;
                self.has_short_year = count <= 2 && digits.len() == 2 && !digits.starts_with('-');
            }
            'M' | 'L' => self.date.month = number,
            'd' => self.date.day = number,
            'H' => self.hour_of_day = Some(number),
            'k' => self.hour_of_day = Some(if number == 24 { 0 } else { number }),
            'K' => self.hour = number,
            'h' => self.hour = if number == 12 { 0 } else { number },
            'm' => self.minute = number,
            's' => self.second = number,
            _ => self.ms = number,
        }
        Some(rest)
    }

    /// Reads a name or a time zone; returns the text after it.
    fn name<'a>(&mut self, letter: char, count: usize, text: &'a str) -> Option<&'a str> {
        let (number, rest) = match letter {
            'M' | 'L' => one_of(&MONTHS, text)?,
            'E' => one_of(&WEEKDAYS, text)?,
            'a' => one_of(&["AM", "PM"], text)?,
            'X' => iso_zone(count, text)?,
            _ => zone(text)?,
        };
        match letter {
            'M' | 'L' => self.date.month = number + 1,
            'E' => {}
            'a' => self.is_pm = number == 1,
            _ => self.zone_minutes = number,
        }
        Some(rest)
    }

    fn resolve(self) -> Option<i64> {
        let hour = self.hour_of_day.unwrap_or(self.hour + 12 * i64::from(self.is_pm));
        let time =
            ((hour * 60 + self.minute - self.zone_minutes) * 60 + self.second) * 1000 + self.ms;
        let in_year =
            |year| Date { year, ..self.date }.days().checked_mul(MS_PER_DAY)?.checked_add(time);
        if !self.has_short_year {
            return in_year(self.date.year);
        }
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let today = Date::from_days(i64::try_from(now.as_millis()).ok()? / MS_PER_DAY);
        let first = Date { year: today.year - TWO_DIGIT_YEAR_WINDOW, ..today };
        let year = first.year + (self.date.year - first.year).rem_euclid(100);
        let is_too_early = year == first.year && in_year(year)? < first.days() * MS_PER_DAY;
        in_year(if is_too_early { year + 100 } else { year })
    }
}
