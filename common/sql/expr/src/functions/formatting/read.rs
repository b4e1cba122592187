//! `to_date` and `to_timestamp`.
//!
//! Matching is lenient unless the template has `FX`: spaces around fields are skipped, a separator
//! matches any separator or none, and the input may end before the template does.

use sql_types::datetime::{
    CivilDate, CivilDateTime, EPOCH_JULIAN_DAY, MAX_OFFSET_HOURS, MICROS_PER_SECOND, MONTH_NAMES,
    WEEKDAY_NAMES, out_of_range,
};
use sql_types::{Error, Result, SqlState, Time, Zone};

use super::template::{Field, Item, Items, Pattern, is_separator, is_space};

/// Returns the date and time in `text`, and its zone if the template has one.
pub(super) fn parse(text: &str, template: &str) -> Result<(CivilDateTime, Option<Zone>)> {
    let mut reader = Reader { text, rest: text, ..Reader::default() };
    let parsed = reader.read(template).and_then(|()| reader.fields.resolve());
    parsed.map_err(|error| error.with_value(text))
}

fn invalid(message: impl Into<String>) -> Error {
    Error::new(SqlState::InvalidDatetimeFormat, message)
}

fn invalid_value(field: Field) -> Error {
    invalid(format!("invalid value for {}", field.keyword))
}

fn field_out_of_range() -> Error {
    out_of_range("date/time field value")
}

#[derive(Default)]
struct Reader<'a> {
    text: &'a str,
    rest: &'a str,
    is_fixed: bool,
    /// The characters that were skipped since the last field, beyond those in the template.
    surplus: isize,
    fields: Fields,
}

impl Reader<'_> {
    fn read(&mut self, template: &str) -> Result<()> {
        let mut items = Items::new(template).peekable();
        let mut is_first = true;
        while !self.rest.is_empty()
            && let Some(item) = items.next()
        {
            match item {
                Item::Field(Field { pattern: Pattern::FixedFormat, .. }) => self.is_fixed = true,
                Item::Field(field) => {
                    self.skip_spaces();
                    self.field(field, is_delimited(field, items.peek()))?;
                    self.surplus = 0;
                    self.skip_spaces();
                }
                Item::Separator(_) | Item::Literal(_) => {
                    if is_first {
                        self.skip_spaces();
                    }
                    self.literal(matches!(item, Item::Separator(_)));
                }
            }
            is_first = false;
        }
        Ok(())
    }

    fn skip_spaces(&mut self) {
        if !self.is_fixed {
            let rest = self.rest.trim_start_matches(is_space);
            self.surplus += (self.rest.len() - rest.len()) as isize;
            self.rest = rest;
        }
    }

    fn skip_char(&mut self) {
        self.rest = self.rest.strip_prefix(|_: char| true).unwrap_or_default();
    }

    fn literal(&mut self, expects_separator: bool) {
        let consumes =
            if expects_separator { self.rest.starts_with(is_separator) } else { self.surplus <= 0 };
        if consumes || self.is_fixed {
            self.skip_char();
        } else {
            self.surplus -= 1;
        }
    }

    fn field(&mut self, field: Field, is_delimited: bool) -> Result<()> {
        self.fields.check_calendar(field.pattern)?;
        let start = self.rest.len();
        let mut number = |digits: usize| self.number(field, digits, is_delimited);
        let value = match field.pattern {
            Pattern::Hour12
            | Pattern::Hour24
            | Pattern::Minute
            | Pattern::Second
            | Pattern::Month
            | Pattern::Day
            | Pattern::WeekOfYear
            | Pattern::IsoWeek
            | Pattern::OffsetMinutes => number(2)?,
            Pattern::DayOfYear
            | Pattern::SecondOfDay
            | Pattern::Weekday
            | Pattern::IsoWeekday
            | Pattern::Quarter
            | Pattern::JulianDay => number(field.keyword.len())?,
            Pattern::Year(digits) | Pattern::IsoYear(digits) => {
                let year = number(digits as usize)?;
                let is_partial = digits < 4 && start - self.rest.len() < 4;
                if is_partial { nearest_to_2020(year) } else { year }
            }
            Pattern::Fraction(digits) => {
                let value = number(digits as usize)?;
                // `MS` reads at most three digits as a fraction, and more as milliseconds.
                let limit = if field.keyword == "MS" { 3 } else { 6 };
                let len = (start - self.rest.len()).min(limit);
                value * 10_i64.pow(6 - len as u32)
            }
            Pattern::OffsetHours => {
                self.fields.offset_sign = Some(self.offset_sign());
                self.number(field, 2, is_delimited)?
            }
            Pattern::Meridiem | Pattern::Era => self.name(field, &field.indicators(), None)?,
            Pattern::MonthName => self.name(field, &MONTH_NAMES, None)? + 1,
            Pattern::MonthAbbreviation => self.name(field, &MONTH_NAMES, Some(3))? + 1,
            Pattern::WeekdayName => self.name(field, &WEEKDAY_NAMES, None)? + 1,
            Pattern::WeekdayAbbreviation => self.name(field, &WEEKDAY_NAMES, Some(3))? + 1,
            _ => {
                let feature = format!("the pattern {} in to_date or to_timestamp", field.keyword);
                return Err(Error::unsupported(feature, "use YYYY, MM and DD, or TZH and TZM"));
            }
        };
        self.fields.set(field, value)
    }

    /// Reads a number, which has exactly `digits` characters unless something delimits it.
    fn number(&mut self, field: Field, digits: usize, is_delimited: bool) -> Result<i64> {
        let text = self.rest.trim_start_matches(is_space);
        let sign_len = usize::from(text.starts_with(['+', '-']));
        let mut len = sign_len + text.bytes().skip(sign_len).take_while(u8::is_ascii_digit).count();
        if !is_delimited {
            if len < digits {
                return Err(invalid_value(field));
            }
            len = digits;
        }
        if len == sign_len {
            return Err(invalid_value(field));
        }
        let (number, rest) = text.split_at(len);
        let value: i32 = number.parse().map_err(|_| field_out_of_range())?;
        self.rest = rest;
        if field.ordinal.is_some() {
            self.skip_char();
            self.skip_char();
        }
        Ok(value.into())
    }

    /// Reads one of `names`, or its first `len` letters, and returns its index.
    fn name(&mut self, field: Field, names: &[&str], len: Option<usize>) -> Result<i64> {
        for (index, name) in (0..).zip(names) {
            let name = &name[..len.unwrap_or(name.len())];
            if let Some((start, rest)) = self.rest.split_at_checked(name.len())
                && start.eq_ignore_ascii_case(name)
            {
                self.rest = rest;
                return Ok(index);
            }
        }
        Err(invalid_value(field))
    }

    fn offset_sign(&mut self) -> i64 {
        let is_negative = if self.rest.starts_with(['+', '-', ' ']) {
            let is_negative = self.rest.starts_with('-');
            self.skip_char();
            is_negative
        } else {
            // A separator of the template may have consumed the sign.
            self.surplus > 0 && self.text[..self.text.len() - self.rest.len()].ends_with('-')
        };
        if is_negative { -1 } else { 1 }
    }
}

/// Returns whether a number may have any length, because no other number follows it directly.
fn is_delimited(field: Field, next: Option<&Item>) -> bool {
    if field.is_fill_mode || field.ordinal.is_some() {
        return true;
    }
    match next {
        None => true,
        Some(Item::Separator(c) | Item::Literal(c)) => !c.is_ascii_digit(),
        Some(Item::Field(next)) => matches!(
            next.pattern,
            Pattern::Meridiem
                | Pattern::Era
                | Pattern::MonthName
                | Pattern::MonthAbbreviation
                | Pattern::RomanMonth
                | Pattern::WeekdayName
                | Pattern::WeekdayAbbreviation
                | Pattern::ZoneAbbreviation
                | Pattern::OffsetHours
                | Pattern::Offset
                | Pattern::FixedFormat
        ),
    }
}

fn nearest_to_2020(year: i64) -> i64 {
    match year {
        ..70 | 100..520 => year + 2000,
        70..100 => year + 1900,
        520..1000 => year + 1000,
        _ => year,
    }
}

/// The values that were read. As in PostgreSQL, 0 is the same as an absent field.
#[derive(Default)]
struct Fields {
    year: i64,
    is_bc: i64,
    month: i64,
    day: i64,
    day_of_year: i64,
    week: i64,
    /// From 1 for Monday.
    weekday: i64,
    julian_day: i64,
    hour: i64,
    is_pm: i64,
    minute: i64,
    second: i64,
    second_of_day: i64,
    micros: i64,
    offset_hours: i64,
    offset_minutes: i64,
    offset_sign: Option<i64>,
    has_12_hours: bool,
    /// Whether the fields are those of an ISO 8601 week date, once a pattern has decided it.
    is_week_date: Option<bool>,
}

impl Fields {
    fn check_calendar(&mut self, pattern: Pattern) -> Result<()> {
        let is_week_date = match pattern {
            Pattern::IsoYear(_) | Pattern::IsoWeek | Pattern::IsoWeekday => true,
            Pattern::Year(_)
            | Pattern::Month
            | Pattern::MonthName
            | Pattern::MonthAbbreviation
            | Pattern::WeekOfYear
            | Pattern::Day
            | Pattern::DayOfYear
            | Pattern::Weekday => false,
            _ => return Ok(()),
        };
        if *self.is_week_date.get_or_insert(is_week_date) != is_week_date {
            return Err(invalid("a template cannot mix Gregorian and ISO week date patterns"));
        }
        Ok(())
    }

    fn set(&mut self, field: Field, value: i64) -> Result<()> {
        self.has_12_hours |= matches!(field.pattern, Pattern::Hour12 | Pattern::Meridiem);
        if field.pattern == Pattern::OffsetMinutes {
            self.offset_sign.get_or_insert(1);
        }
        let slot = match field.pattern {
            Pattern::Year(_) | Pattern::IsoYear(_) => &mut self.year,
            Pattern::Era => &mut self.is_bc,
            Pattern::Month | Pattern::MonthName | Pattern::MonthAbbreviation => &mut self.month,
            Pattern::Day => &mut self.day,
            Pattern::DayOfYear => &mut self.day_of_year,
            Pattern::WeekOfYear | Pattern::IsoWeek => &mut self.week,
            Pattern::IsoWeekday | Pattern::WeekdayName | Pattern::WeekdayAbbreviation => {
                &mut self.weekday
            }
            Pattern::JulianDay => &mut self.julian_day,
            Pattern::Hour12 | Pattern::Hour24 => &mut self.hour,
            Pattern::Meridiem => &mut self.is_pm,
            Pattern::Minute => &mut self.minute,
            Pattern::Second => &mut self.second,
            Pattern::SecondOfDay => &mut self.second_of_day,
            Pattern::Fraction(_) => &mut self.micros,
            Pattern::OffsetHours => &mut self.offset_hours,
            Pattern::OffsetMinutes => &mut self.offset_minutes,
            // A quarter or a Gregorian weekday does not identify a date.
            _ => return Ok(()),
        };
        if *slot != 0 && *slot != value {
            return Err(invalid(format!("conflicting values for {}", field.keyword)));
        }
        *slot = value;
        Ok(())
    }

    fn resolve(&self) -> Result<(CivilDateTime, Option<Zone>)> {
        let hour = self.hour()?;
        let date = self.date()?;
        let minute = or_else(self.minute, self.second_of_day / 60 % 60);
        let second = or_else(self.second, self.second_of_day % 60);
        if hour > 23 || !(0..60).contains(&second) || !(0..MICROS_PER_SECOND).contains(&self.micros)
        {
            return Err(field_out_of_range());
        }
        let time = Time::new(hour, minute, second * MICROS_PER_SECOND + self.micros)?;
        Ok((CivilDateTime { date, time }, self.zone()?))
    }

    fn hour(&self) -> Result<i64> {
        let hour = or_else(self.hour, self.second_of_day / 3600);
        if !self.has_12_hours {
            return Ok(hour);
        }
        if !(1..=12).contains(&hour) {
            return Err(invalid("the hour is invalid for the 12-hour clock")
                .with_hint("use HH24, or an hour between 1 and 12"));
        }
        Ok(hour % 12 + 12 * self.is_pm)
    }

    fn date(&self) -> Result<CivilDate> {
        let narrow = |value: i64| i32::try_from(value).map_err(|_| field_out_of_range());
        let year = if self.is_bc == 0 { self.year } else { -self.year };
        let year = narrow(year + i64::from(year < 0))?;
        let mut base = CivilDate { year, month: 1, day: 1 };
        let mut day_of_year = self.day_of_year;
        if self.julian_day != 0 {
            base = CivilDate::from_days(self.julian_day - EPOCH_JULIAN_DAY);
        }
        if self.week != 0 && self.is_week_date == Some(true) {
            // January 4 is always in the first week.
            let anchor = CivilDate { month: 1, day: 4, ..base };
            let weekday = self.weekday.clamp(1, 7);
            base = anchor.add_days((self.week - 1) * 7 + weekday - anchor.iso_weekday());
        } else if self.week != 0 {
            day_of_year = (self.week - 1) * 7 + 1;
        }
        let mut month = narrow(or_else(self.month, base.month.into()))?;
        let mut day = narrow(or_else(self.day, base.day.into()))?;
        if day_of_year != 0 && (month <= 1 || day <= 1) {
            if base.year == 0 && self.is_bc == 0 {
                return Err(invalid("cannot calculate a day of the year without a year"));
            }
            let found = CivilDate { month: 1, day: 1, ..base }.add_days(day_of_year - 1);
            if found.year != base.year {
                return Err(field_out_of_range());
            }
            month = if month <= 1 { found.month } else { month };
            day = if day <= 1 { found.day } else { day };
        }
        // Without a year, PostgreSQL lets a day beyond the month's end count into the next month.
        if self.year == 0 && self.julian_day == 0 && (1..=31).contains(&day) {
            return Ok(CivilDate::new(base.year, month, 1)?.add_days(i64::from(day) - 1));
        }
        CivilDate::new(base.year, month, day)
    }

    fn zone(&self) -> Result<Option<Zone>> {
        let Some(sign) = self.offset_sign else {
            return Ok(None);
        };
        if !(0..=i64::from(MAX_OFFSET_HOURS)).contains(&self.offset_hours)
            || !(0..60).contains(&self.offset_minutes)
        {
            let message = "time zone displacement out of range";
            return Err(Error::new(SqlState::InvalidTimeZoneDisplacementValue, message));
        }
        let seconds = sign * (self.offset_hours * 3600 + self.offset_minutes * 60);
        Ok(Some(Zone::fixed(seconds as i32)))
    }
}

/// Returns a field, or `default` if it is absent.
fn or_else(field: i64, default: i64) -> i64 {
    if field == 0 { default } else { field }
}
