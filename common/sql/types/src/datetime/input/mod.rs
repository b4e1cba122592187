//! Parsing of dates, times, timestamps and intervals.
//!
//! [`iso`] reads the common form of a timestamp without allocating. Any other text is split into
//! tokens by [`lexer`], and interpreted by [`decoder`] or [`duration`].

mod decoder;
mod duration;
mod iso;
mod lexer;

use super::{
    CivilDateTime, Interval, IntervalField, MAX_OFFSET_HOURS, MICROS_PER_SECOND, Time, Zone,
};
use crate::{Error, Result, SqlState};

/// The content of a date's or a timestamp's text.
#[derive(Debug)]
pub(super) enum Input {
    Finite(CivilDateTime, Option<Zone>),
    NegInfinity,
    Infinity,
}

/// The reason why a text is invalid.
#[derive(Debug)]
pub(super) enum Invalid {
    Format,
    Field,
    IntervalField,
    Offset,
    Other(Error),
}

impl Invalid {
    #[cold]
    fn into_error(self, type_name: &str, text: &str) -> Error {
        let error = match self {
            Self::Format => Error::new(
                SqlState::InvalidDatetimeFormat,
                format!("invalid input syntax for type {type_name}"),
            ),
            Self::Field => super::out_of_range("date/time field value"),
            Self::IntervalField => {
                Error::new(SqlState::IntervalFieldOverflow, "interval field value out of range")
            }
            Self::Offset => Error::new(
                SqlState::InvalidTimeZoneDisplacementValue,
                "time zone displacement out of range",
            ),
            Self::Other(error) => error,
        };
        error.with_value(text)
    }
}

impl From<Error> for Invalid {
    fn from(error: Error) -> Self {
        Self::Other(error)
    }
}

pub(super) fn date_time(text: &str, type_name: &str) -> Result<Input> {
    if let Some(input) = iso::date_time(text) {
        return Ok(input);
    }
    decoder::date_time(&text.to_ascii_lowercase())
        .map_err(|invalid| invalid.into_error(type_name, text))
}

pub(super) fn time(text: &str) -> Result<Time> {
    if let Some((time, "")) = iso::time(text) {
        return Ok(time);
    }
    decoder::time(&text.to_ascii_lowercase()).map_err(|invalid| invalid.into_error("time", text))
}

pub(super) fn interval(
    text: &str,
    leading: IntervalField,
    last: IntervalField,
) -> Result<Interval> {
    duration::parse(text, leading, last).map_err(|invalid| match invalid {
        Invalid::Field => Invalid::IntervalField.into_error("interval", text),
        _ => invalid.into_error("interval", text),
    })
}

/// Parses an offset from UTC: a sign, and `hours[:minutes[:seconds]]` or `hhmm`.
pub(super) fn offset(text: &str) -> Result<i32, Invalid> {
    let digits = text.strip_prefix(['+', '-']).ok_or(Invalid::Format)?.trim_ascii_start();
    let part = |text| integer::<i32>(text).map_err(|_| Invalid::Offset);
    let (mut hours, mut rest) = part(digits)?;
    let mut minutes = 0;
    let mut seconds = 0;
    if let Some(after) = rest.strip_prefix(':') {
        (minutes, rest) = part(after)?;
        if let Some(after) = rest.strip_prefix(':') {
            (seconds, rest) = part(after)?;
        }
    } else if rest.is_empty() && digits.len() > 2 {
        minutes = hours % 100;
        hours /= 100;
    }
    if hours > MAX_OFFSET_HOURS || minutes >= 60 || seconds >= 60 {
        return Err(Invalid::Offset);
    }
    if !rest.is_empty() {
        return Err(Invalid::Format);
    }
    let magnitude = hours * 3600 + minutes * 60 + seconds;
    Ok(if text.starts_with('-') { -magnitude } else { magnitude })
}

/// Splits off the leading digits.
pub(super) fn split_digits(text: &str) -> (&str, &str) {
    text.split_at(text.bytes().take_while(u8::is_ascii_digit).count())
}

/// Splits off the leading digits as a number, which is 0 if there are none.
fn integer<T: std::str::FromStr + Default>(text: &str) -> Result<(T, &str), Invalid> {
    match split_digits(text) {
        ("", rest) => Ok((T::default(), rest)),
        (digits, rest) => Ok((digits.parse().map_err(|_| Invalid::Field)?, rest)),
    }
}

/// Parses the rest of a number after its integer: nothing, or a point and any digits.
fn fraction(text: &str) -> Result<f64, Invalid> {
    match text.strip_prefix('.').map(split_digits) {
        None if text.is_empty() => Ok(0.0),
        Some(("", "")) => Ok(0.0),
        Some((_, "")) => text.parse().map_err(|_| Invalid::Format),
        _ => Err(Invalid::Format),
    }
}

/// Parses a [`fraction`] of a second as microseconds.
fn fraction_micros(text: &str) -> Result<i64, Invalid> {
    Ok((fraction(text)? * MICROS_PER_SECOND as f64).round_ties_even() as i64)
}

/// The fields of `hours:minutes[:seconds[.fraction]]` or `minutes:seconds.fraction`.
#[derive(Clone, Copy, Debug, Default)]
struct Clock {
    hours: i64,
    minutes: i64,
    /// The seconds and their fraction.
    micros: i64,
}

impl Clock {
    /// Parses a clock. With `prefers_seconds`, two integers are minutes and seconds.
    fn parse(text: &str, prefers_seconds: bool) -> Result<Self, Invalid> {
        let (first, rest) = integer::<i64>(text)?;
        let (second, rest) = integer::<i64>(rest.strip_prefix(':').ok_or(Invalid::Format)?)?;
        let ([hours, minutes, seconds], rest) = match rest.strip_prefix(':') {
            Some(rest) => {
                let (third, rest) = integer(rest)?;
                ([first, second, third], rest)
            }
            None if rest.is_empty() && !prefers_seconds => ([first, second, 0], rest),
            None => ([0, first, second], rest),
        };
        let fraction = fraction_micros(rest)?;
        if minutes > 59 || seconds > 60 {
            return Err(Invalid::Field);
        }
        Ok(Self { hours, minutes, micros: seconds * MICROS_PER_SECOND + fraction })
    }

    fn time(self) -> Result<Time, Invalid> {
        Time::new(self.hours, self.minutes, self.micros).map_err(|_| Invalid::Field)
    }
}
