//! Interprets text as an interval: `1 day 2 hours ago`, `1-2 3 4:05:06` or `P1DT2H`.
//!
//! The accepted forms, the limits and the carry rules are those of PostgreSQL 15, which is their
//! source. Each is visible in a result or in an error code:
//!
//! - A number without a unit counts days before hours or a clock, as in `3 4:05`. At the end of the
//!   text, it has the last field of the qualifier.
//! - Each unit can appear once, except in ISO 8601 text.
//! - A fraction of a year is rounded to months. A fraction of a month, a week or a day is carried
//!   into days and microseconds, at 30 days per month and 24 hours per day.
//! - Years, months and days each have 32 bits, and microseconds have 64.
//! - Terms count from right to left. This order decides whether a sum overflows, and which of
//!   several errors is reported.

use super::lexer::{Kind, Token, tokenize};
use super::{Clock, Invalid, fraction, integer, split_digits};
use crate::datetime::{
    DAYS_PER_MONTH, Interval, IntervalField, MICROS_PER_DAY, MICROS_PER_HOUR, MICROS_PER_MINUTE,
    MICROS_PER_SECOND, Unit,
};

const MAX_BYTES: usize = 256;
/// Larger numbers in ISO 8601 text are not exact as floats.
const MAX_ISO_NUMBER: f64 = 1e15;

/// The units that a number of seconds with a fraction sets, and those that a clock sets.
const SECOND_UNITS: u32 = bit(Unit::Second) | bit(Unit::Millisecond) | bit(Unit::Microsecond);
const CLOCK_UNITS: u32 = bit(Unit::Hour) | bit(Unit::Minute) | SECOND_UNITS;

const fn bit(unit: Unit) -> u32 {
    1 << unit as u32
}

pub(super) fn parse(
    text: &str,
    leading: IntervalField,
    last: IntervalField,
) -> Result<Interval, Invalid> {
    let sum = match parse_units(&text.to_ascii_lowercase(), leading, last) {
        Err(Invalid::Format) => parse_iso(text)?,
        result => result?,
    };
    let months = i64::from(sum.years) * 12 + i64::from(sum.months);
    Ok(Interval::new(months, sum.days.into(), sum.micros.into())?)
}

/// A token of the form `1 day 2:03 ago`. Its numbers include their sign.
#[derive(Clone, Copy)]
enum Term {
    Ago,
    Unit(Unit),
    Clock {
        hours: i64,
        micros: i64,
    },
    /// The form `years-months`, as a number of months.
    Months(i64),
    Number {
        whole: i64,
        part: f64,
    },
}

impl Term {
    fn parse(token: &Token<'_>, prefers_seconds: bool) -> Result<Self, Invalid> {
        let text = token.text;
        let sign: i64 = if text.starts_with('-') { -1 } else { 1 };
        let unsigned = text.trim_start_matches(['+', '-']).trim_ascii_start();
        match token.kind {
            Kind::Word if text == "ago" => Ok(Self::Ago),
            Kind::Word => Unit::parse(text).map(Self::Unit).ok_or(Invalid::Format),
            Kind::Clock | Kind::Signed if text.contains(':') => {
                let clock = match Clock::parse(unsigned, prefers_seconds) {
                    Err(_) if token.kind == Kind::Signed => return Err(Invalid::Format),
                    result => result?,
                };
                let micros = clock.minutes * MICROS_PER_MINUTE + clock.micros;
                Ok(Self::Clock { hours: sign * clock.hours, micros: sign * micros })
            }
            _ => Self::parse_number(unsigned, sign),
        }
    }

    fn parse_number(digits: &str, sign: i64) -> Result<Self, Invalid> {
        let narrow = |value: i128| i64::try_from(value).map_err(|_| Invalid::Field);
        let (whole, rest) = integer::<i128>(digits)?;
        let whole = whole * i128::from(sign);
        if let Some(months) = rest.strip_prefix('-') {
            let months = whole.saturating_mul(12).saturating_add(months_part(months, sign)?);
            return Ok(Self::Months(narrow(months)?));
        }
        let part = fraction(rest)? * sign as f64;
        Ok(Self::Number { whole: narrow(whole)?, part })
    }
}

/// Adds up terms from right to left.
struct Terms {
    sum: Sum,
    /// The unit of a number to the left of the terms so far.
    unit: Option<Unit>,
    used_units: u32,
    is_ago: bool,
}

impl Terms {
    fn prepend(&mut self, term: Term) -> Result<(), Invalid> {
        match term {
            Term::Ago => {
                self.is_ago = true;
                self.unit = None;
            }
            Term::Unit(unit) => self.unit = Some(unit),
            Term::Clock { hours, micros } => {
                // As in PostgreSQL, a clock replaces the time from a later fraction of a day.
                self.sum.micros = 0;
                self.sum.add(hours, 0.0, Unit::Hour)?;
                self.sum.add(micros, 0.0, Unit::Microsecond)?;
                self.use_once(CLOCK_UNITS)?;
                self.unit = Some(Unit::Day);
            }
            Term::Months(months) => self.add(months, 0.0, Unit::Month)?,
            Term::Number { whole, part } => {
                self.add(whole, part, self.unit.ok_or(Invalid::Format)?)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, whole: i64, part: f64, unit: Unit) -> Result<(), Invalid> {
        self.sum.add(whole, part, unit)?;
        self.unit = Some(if unit == Unit::Hour { Unit::Day } else { unit });
        self.use_once(if unit == Unit::Second && part != 0.0 { SECOND_UNITS } else { bit(unit) })
    }

    fn use_once(&mut self, units: u32) -> Result<(), Invalid> {
        if self.used_units & units != 0 {
            return Err(Invalid::Format);
        }
        self.used_units |= units;
        Ok(())
    }

    fn finish(self) -> Result<Sum, Invalid> {
        if self.used_units == 0 {
            return Err(Invalid::Format);
        }
        if self.is_ago { self.sum.negated().ok_or(Invalid::Field) } else { Ok(self.sum) }
    }
}

fn parse_units(text: &str, leading: IntervalField, last: IntervalField) -> Result<Sum, Invalid> {
    let prefers_seconds = leading == IntervalField::Minute && last == IntervalField::Second;
    let unit = match last {
        IntervalField::Year => Unit::Year,
        IntervalField::Month => Unit::Month,
        IntervalField::Day => Unit::Day,
        IntervalField::Hour => Unit::Hour,
        IntervalField::Minute => Unit::Minute,
        IntervalField::Second => Unit::Second,
    };
    let mut terms = Terms { sum: Sum::default(), unit: Some(unit), used_units: 0, is_ago: false };
    for token in tokenize(text, MAX_BYTES)?.iter().rev() {
        terms.prepend(Term::parse(token, prefers_seconds)?)?;
    }
    terms.finish()
}

/// Parses the months of `years-months`.
fn months_part(text: &str, sign: i64) -> Result<i128, Invalid> {
    match integer::<i64>(text)? {
        (12.., _) => Err(Invalid::Field),
        (months, "") => Ok((months * sign).into()),
        _ => Err(Invalid::Format),
    }
}

fn parse_iso(text: &str) -> Result<Sum, Invalid> {
    let body = text.strip_prefix('P').filter(|body| !body.is_empty()).ok_or(Invalid::Format)?;
    let mut sum = Sum::default();
    for (index, section) in body.split('T').enumerate() {
        if index == 0 {
            IsoSection::DATE.parse(section, &mut sum)?;
        } else {
            IsoSection::TIME.parse(section, &mut sum)?;
        }
    }
    Ok(sum)
}

/// The syntax of the text before or after the `T` of an ISO 8601 duration.
struct IsoSection {
    /// The letters of the form `1Y2M3D`.
    designators: &'static [(char, Unit)],
    /// The units of the forms `0001-02-03` and `00010203`.
    positions: [Unit; 3],
    separator: char,
    packed_digits: usize,
    /// The unit of a fraction after the packed form.
    packed_fraction: Unit,
}

impl IsoSection {
    const DATE: Self = Self {
        designators: &[('Y', Unit::Year), ('M', Unit::Month), ('W', Unit::Week), ('D', Unit::Day)],
        positions: [Unit::Year, Unit::Month, Unit::Day],
        separator: '-',
        packed_digits: 8,
        packed_fraction: Unit::Day,
    };
    const TIME: Self = Self {
        designators: &[('H', Unit::Hour), ('M', Unit::Minute), ('S', Unit::Second)],
        positions: [Unit::Hour, Unit::Minute, Unit::Second],
        separator: ':',
        packed_digits: 6,
        packed_fraction: Unit::Microsecond,
    };

    fn parse(&self, text: &str, sum: &mut Sum) -> Result<(), Invalid> {
        let mut rest = text;
        while !rest.is_empty() {
            let (whole, part, after) = iso_number(rest)?;
            let found = self.designators.iter().find(|(letter, _)| after.starts_with(*letter));
            match found {
                Some(&(_, unit)) => sum.add(whole, part, unit)?,
                None if rest.len() == text.len() => return self.parse_positional(text, sum),
                None => return Err(Invalid::Format),
            }
            rest = &after[1..];
        }
        Ok(())
    }

    fn parse_positional(&self, text: &str, sum: &mut Sum) -> Result<(), Invalid> {
        if let (whole, part, "") = iso_number(text)?
            && split_digits(text.trim_start_matches('-')).0.len() == self.packed_digits
        {
            let values = [whole / 10_000, whole / 100 % 100, whole % 100];
            for (value, unit) in values.into_iter().zip(self.positions) {
                sum.add(value, 0.0, unit)?;
            }
            return sum.add(0, part, self.packed_fraction);
        }
        let mut rest = text;
        for unit in self.positions {
            let (whole, part, after) = iso_number(rest)?;
            sum.add(whole, part, unit)?;
            if after.is_empty() {
                return Ok(());
            }
            rest = after.strip_prefix(self.separator).ok_or(Invalid::Format)?;
        }
        Err(Invalid::Format)
    }
}

/// Splits off a float, as its integer and its fraction.
fn iso_number(text: &str) -> Result<(i64, f64, &str), Invalid> {
    let mut rest = split_digits(text.strip_prefix('-').unwrap_or(text)).1;
    if let Some(digits) = rest.strip_prefix('.') {
        rest = split_digits(digits).1;
    }
    if let Some(exponent) = rest.strip_prefix(['e', 'E']) {
        rest = split_digits(exponent.strip_prefix(['+', '-']).unwrap_or(exponent)).1;
    }
    let value: f64 = text[..text.len() - rest.len()].parse().map_err(|_| Invalid::Format)?;
    if value.abs() > MAX_ISO_NUMBER {
        return Err(Invalid::Field);
    }
    Ok((value as i64, value.fract(), rest))
}

/// The parts of an interval while it is read. Each must stay in range at every step.
#[derive(Default)]
struct Sum {
    years: i32,
    months: i32,
    days: i32,
    micros: i64,
}

impl Sum {
    /// Adds `whole + part` units. The fraction `part` is carried into smaller units.
    fn add(&mut self, whole: i64, part: f64, unit: Unit) -> Result<(), Invalid> {
        match unit {
            Unit::Microsecond => self.add_micros(whole, part, 1),
            Unit::Millisecond => self.add_micros(whole, part, 1000),
            Unit::Second => self.add_micros(whole, part, MICROS_PER_SECOND),
            Unit::Minute => self.add_micros(whole, part, MICROS_PER_MINUTE),
            Unit::Hour => self.add_micros(whole, part, MICROS_PER_HOUR),
            Unit::Day => self.add_days(whole, part, 1),
            Unit::Week => self.add_days(whole, part, 7),
            Unit::Month => {
                add_product(&mut self.months, whole, 1)?;
                self.add_days(0, part, DAYS_PER_MONTH)
            }
            Unit::Year => self.add_years(whole, part, 1),
            Unit::Decade => self.add_years(whole, part, 10),
            Unit::Century => self.add_years(whole, part, 100),
            Unit::Millennium => self.add_years(whole, part, 1000),
            _ => Err(Invalid::Format),
        }
    }

    fn add_micros(&mut self, whole: i64, part: f64, scale: i64) -> Result<(), Invalid> {
        let exact = part * scale as f64;
        let rounded = if exact.fract().abs() > 0.5 { exact.round() } else { exact.trunc() };
        let micros = whole.checked_mul(scale).and_then(|micros| micros.checked_add(self.micros));
        self.micros =
            micros.and_then(|micros| micros.checked_add(rounded as i64)).ok_or(Invalid::Field)?;
        Ok(())
    }

    fn add_days(&mut self, whole: i64, part: f64, scale: i64) -> Result<(), Invalid> {
        let days = part * scale as f64;
        add_product(&mut self.days, whole, scale)?;
        add_product(&mut self.days, days as i64, 1)?;
        self.add_micros(0, days.fract(), MICROS_PER_DAY)
    }

    fn add_years(&mut self, whole: i64, part: f64, scale: i64) -> Result<(), Invalid> {
        add_product(&mut self.years, whole, scale)?;
        add_product(&mut self.months, (part * scale as f64 * 12.0).round_ties_even() as i64, 1)
    }

    fn negated(&self) -> Option<Self> {
        Some(Self {
            years: self.years.checked_neg()?,
            months: self.months.checked_neg()?,
            days: self.days.checked_neg()?,
            micros: self.micros.checked_neg()?,
        })
    }
}

fn add_product(total: &mut i32, value: i64, scale: i64) -> Result<(), Invalid> {
    let product = i32::try_from(value.saturating_mul(scale)).map_err(|_| Invalid::Field)?;
    *total = total.checked_add(product).ok_or(Invalid::Field)?;
    Ok(())
}
