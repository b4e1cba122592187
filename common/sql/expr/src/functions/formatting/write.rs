//! `to_char` for timestamps and intervals.

use std::fmt::Write;

use sql_types::datetime::{
    CivilDate, DAYS_PER_MONTH, EPOCH_JULIAN_DAY, MICROS_PER_HOUR, MICROS_PER_MINUTE,
    MICROS_PER_SECOND, MONTH_NAMES, WEEKDAY_NAMES,
};
use sql_types::{Error, Interval, Result, SqlState};

use super::ordinal_suffix;
use super::template::{Case, Field, Item, Items, Pattern};
use crate::functions::datetime::{Moment, ordinal};

const ROMAN_MONTHS: [&str; 12] =
    ["I", "II", "III", "IV", "V", "VI", "VII", "VIII", "IX", "X", "XI", "XII"];
/// The lengths of the longest month or weekday, and of the longest Roman month.
const NAME_WIDTH: usize = 9;
const ROMAN_WIDTH: usize = 4;

pub(super) fn timestamp(moment: Moment<'_>, template: &str) -> Result<String> {
    let local = moment.civil();
    let value = Value {
        year: ordinal(local.date.year.into(), 1).abs(),
        month: local.date.month.into(),
        day: local.date.day.into(),
        day_of_year: local.date.day_of_year(),
        micros: local.time.0,
        calendar: Some((local.date, moment)),
    };
    value.format(template)
}

pub(super) fn interval(interval: Interval, template: &str) -> Result<String> {
    let months = i64::from(interval.months);
    let value = Value {
        year: months / 12,
        month: months % 12,
        day: interval.days.into(),
        day_of_year: months * DAYS_PER_MONTH + i64::from(interval.days),
        micros: interval.micros,
        calendar: None,
    };
    value.format(template)
}

/// The fields of a timestamp, or those of an interval, which can be negative.
struct Value<'a> {
    year: i64,
    month: i64,
    day: i64,
    day_of_year: i64,
    micros: i64,
    /// An interval has no place in the calendar.
    calendar: Option<(CivilDate, Moment<'a>)>,
}

impl Value<'_> {
    fn format(&self, template: &str) -> Result<String> {
        let mut out = String::with_capacity(template.len());
        for item in Items::new(template) {
            match item {
                Item::Field(field) => self.write(field, &mut out)?,
                Item::Separator(c) | Item::Literal(c) => out.push(c),
            }
        }
        Ok(out)
    }

    fn write(&self, field: Field, out: &mut String) -> Result<()> {
        let hours = self.micros / MICROS_PER_HOUR;
        match field.pattern {
            Pattern::Hour12 => number(field, if hours % 12 == 0 { 12 } else { hours % 12 }, 2, out),
            Pattern::Hour24 => number(field, hours, 2, out),
            Pattern::Minute => number(field, self.micros / MICROS_PER_MINUTE % 60, 2, out),
            Pattern::Second => number(field, self.micros / MICROS_PER_SECOND % 60, 2, out),
            Pattern::Fraction(digits) => {
                let value = self.micros % MICROS_PER_SECOND / 10_i64.pow(6 - digits);
                padded(value, digits as usize, field.ordinal, out);
            }
            Pattern::SecondOfDay => number(field, self.micros / MICROS_PER_SECOND, 1, out),
            Pattern::Meridiem => {
                field.case.write(field.indicators()[usize::from(hours % 24 >= 12)], out);
            }
            Pattern::Year(digits) => year(field, self.year, digits, out),
            Pattern::YearWithComma => {
                padded(self.year / 1000, 1, None, out);
                out.push(',');
                padded(self.year % 1000, 3, field.ordinal, out);
            }
            Pattern::Century => {
                let century = match self.calendar {
                    Some((date, _)) => ordinal(date.year.into(), 100),
                    None => self.year / 100,
                };
                number(field, century, 2, out);
            }
            Pattern::Quarter if self.month == 0 => {}
            Pattern::Quarter => number(field, (self.month - 1) / 3 + 1, 1, out),
            Pattern::Month => number(field, self.month, 2, out),
            Pattern::WeekOfYear => fixed_width(field, (self.day_of_year - 1) / 7 + 1, 2, out),
            Pattern::WeekOfMonth => number(field, (self.day - 1) / 7 + 1, 1, out),
            Pattern::Day => fixed_width(field, self.day, 2, out),
            Pattern::DayOfYear => fixed_width(field, self.day_of_year, 3, out),
            Pattern::FixedFormat => {}
            Pattern::Era => {
                let is_bc = self.date(field)?.year <= 0;
                field.case.write(field.indicators()[usize::from(is_bc)], out);
            }
            Pattern::MonthName => name(field, self.month_name(field, &MONTH_NAMES)?, out),
            Pattern::MonthAbbreviation => {
                field.case.write(&self.month_name(field, &MONTH_NAMES)?[..3], out);
            }
            Pattern::RomanMonth => {
                let numeral = self.month_name(field, &ROMAN_MONTHS)?;
                text(field.case, numeral, if field.is_fill_mode { 0 } else { ROMAN_WIDTH }, out);
            }
            Pattern::WeekdayName => name(field, self.weekday_name(field)?, out),
            Pattern::WeekdayAbbreviation => field.case.write(&self.weekday_name(field)?[..3], out),
            Pattern::Weekday => number(field, self.date(field)?.iso_weekday() % 7 + 1, 1, out),
            Pattern::IsoWeekday => number(field, self.date(field)?.iso_weekday(), 1, out),
            Pattern::IsoWeek => number(field, self.date(field)?.iso_week().1, 2, out),
            Pattern::IsoYear(digits) => {
                let (iso_year, _) = self.date(field)?.iso_week();
                year(field, ordinal(iso_year.into(), 1).abs(), digits, out);
            }
            Pattern::IsoDayOfYear => {
                let date = self.date(field)?;
                number(field, (date.iso_week().1 - 1) * 7 + date.iso_weekday(), 3, out);
            }
            Pattern::JulianDay => {
                number(field, self.date(field)?.days() + EPOCH_JULIAN_DAY, 1, out);
            }
            Pattern::ZoneAbbreviation
            | Pattern::OffsetHours
            | Pattern::OffsetMinutes
            | Pattern::Offset => zone(field, self.calendar(field)?.1, out),
        }
        Ok(())
    }

    fn calendar(&self, field: Field) -> Result<(CivilDate, Moment<'_>)> {
        self.calendar.ok_or_else(|| not_for_intervals(field))
    }

    fn date(&self, field: Field) -> Result<CivilDate> {
        Ok(self.calendar(field)?.0)
    }

    fn month_name(&self, field: Field, names: &[&'static str; 12]) -> Result<&'static str> {
        Ok(names[self.date(field)?.month as usize - 1])
    }

    fn weekday_name(&self, field: Field) -> Result<&'static str> {
        Ok(WEEKDAY_NAMES[self.date(field)?.iso_weekday() as usize - 1])
    }
}

fn zone(field: Field, moment: Moment<'_>, out: &mut String) {
    let offset = i64::from(moment.offset());
    let sign = if offset < 0 { '-' } else { '+' };
    let hours = offset.abs() / 3600;
    let minutes = offset.abs() / 60 % 60;
    match (field.pattern, moment.zone) {
        (Pattern::OffsetMinutes, _) => padded(minutes, 2, None, out),
        (Pattern::OffsetHours, _) => {
            out.push(sign);
            padded(hours, 2, None, out);
        }
        (Pattern::Offset, _) => {
            out.push(sign);
            number(Field { ordinal: None, ..field }, hours, 2, out);
            if offset % 3600 != 0 {
                out.push(':');
                padded(minutes, 2, None, out);
            }
        }
        (_, Some(zone)) => {
            let case = if field.case == Case::Lower { Case::Lower } else { Case::Capitalized };
            case.write(&zone.abbreviation_at(moment.value), out);
        }
        (_, None) => {}
    }
}

fn year(field: Field, year: i64, digits: u32, out: &mut String) {
    let value = if digits == 4 { year } else { year % 10_i64.pow(digits) };
    let sign_width = usize::from(year < 0 && digits > 1);
    fixed_width(field, value, digits as usize + sign_width, out);
}

/// Writes a number with at least `digits` digits, unless the field is in fill mode.
fn number(field: Field, value: i64, digits: usize, out: &mut String) {
    fixed_width(field, value, digits + usize::from(value < 0), out);
}

/// Like [`number`], but a minus sign counts toward the width.
fn fixed_width(field: Field, value: i64, width: usize, out: &mut String) {
    padded(value, if field.is_fill_mode { 0 } else { width }, field.ordinal, out);
}

fn padded(value: i64, width: usize, ordinal: Option<Case>, out: &mut String) {
    let start = out.len();
    // Writing to a string cannot fail.
    let _ = write!(out, "{value:0width$}");
    if let Some(case) = ordinal {
        let suffix = ordinal_suffix(&out[start..]);
        case.write(suffix, out);
    }
}

fn name(field: Field, name: &str, out: &mut String) {
    let is_padded = !field.is_fill_mode && !field.is_translated;
    text(field.case, name, if is_padded { NAME_WIDTH } else { 0 }, out);
}

fn text(case: Case, text: &str, width: usize, out: &mut String) {
    case.write(text, out);
    out.extend((text.len()..width).map(|_| ' '));
}

fn not_for_intervals(field: Field) -> Error {
    let feature = format!("the pattern {} for an interval", field.keyword);
    match field.pattern {
        Pattern::RomanMonth
        | Pattern::IsoWeek
        | Pattern::IsoYear(_)
        | Pattern::IsoDayOfYear
        | Pattern::JulianDay => Error::unsupported(feature, "add the interval to a date"),
        _ => Error::new(SqlState::InvalidDatetimeFormat, format!("{feature} is invalid")),
    }
}
