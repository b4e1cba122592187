//! The function `format`, whose specifiers are `%[position$][-][width]type`.

use sql_types::{Datum, Error, Result, SqlState, Type, Zone, text};

use super::Builder;
use crate::Args;
use crate::quote;

pub(super) fn format(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok(Datum::Null);
    }
    let rest = args[0].as_text()?;
    let mut formatter = Formatter { rest, values: args.values, next: 1, zone: args.zone() };
    let mut out = Builder::default();
    while let Some((literal, rest)) = formatter.rest.split_once('%') {
        out.push_str(literal)?;
        formatter.rest = rest;
        if formatter.eat('%') {
            out.push('%')?;
        } else {
            formatter.write_specifier(&mut out)?;
        }
    }
    out.push_str(formatter.rest)?;
    Ok(out.finish())
}

struct Formatter<'a> {
    /// The part of the template that has not been read.
    rest: &'a str,
    values: &'a [&'a Datum],
    /// The argument that a specifier without a position uses.
    next: usize,
    zone: &'a Zone,
}

enum Width {
    Fixed(i32),
    /// `*`, with the position of its argument.
    Argument(Option<i32>),
}

impl<'a> Formatter<'a> {
    fn write_specifier(&mut self, out: &mut Builder) -> Result<()> {
        let position = self.position()?;
        let mut has_minus = false;
        while self.eat('-') {
            has_minus = true;
        }
        let width = if self.eat('*') {
            Width::Argument(self.position()?)
        } else {
            Width::Fixed(self.number()?.unwrap_or(0))
        };
        let Some(kind) = ['s', 'I', 'L'].into_iter().find(|&kind| self.eat(kind)) else {
            let error = invalid("unrecognized or unterminated format() specifier");
            return Err(error.with_hint("use %s, %I or %L, or %% for a percent sign"));
        };

        let width = self.resolve(width)?;
        let value = self.argument(position)?;
        let converted = self.convert(kind, value)?;
        let columns = width.checked_abs().ok_or_else(|| Error::out_of_range("format() width"))?;
        let padding = (columns as usize).saturating_sub(converted.chars().count());
        if has_minus || width < 0 {
            out.push_str(&converted)?;
            out.pad(" ", padding)
        } else {
            out.pad(" ", padding)?;
            out.push_str(&converted)
        }
    }

    fn convert(&self, kind: char, value: &Datum) -> Result<String> {
        match (kind, value) {
            ('I', Datum::Null) => {
                let message = "null values cannot be formatted as an SQL identifier";
                Err(Error::new(SqlState::NullValueNotAllowed, message))
            }
            ('L', Datum::Null) => Ok("NULL".to_owned()),
            (_, Datum::Null) => Ok(String::new()),
            ('I', _) => Ok(quote::identifier(&text::to_string(value, self.zone)?)),
            ('L', _) => Ok(quote::literal(&text::to_string(value, self.zone)?)),
            _ => text::to_string(value, self.zone),
        }
    }

    fn resolve(&mut self, width: Width) -> Result<i32> {
        match width {
            Width::Fixed(width) => Ok(width),
            Width::Argument(position) => match self.argument(position)? {
                Datum::Null => Ok(0),
                value => {
                    let digits = text::to_string(value, self.zone)?;
                    text::parse(&digits, &Type::Int4, self.zone)?.as_int4()
                }
            },
        }
    }

    fn argument(&mut self, position: Option<i32>) -> Result<&'a Datum> {
        let index = position.map_or(self.next, |position| position as usize);
        self.next = index + 1;
        self.values.get(index).copied().ok_or_else(|| invalid("too few arguments for format()"))
    }

    /// Reads `n$`, or nothing.
    fn position(&mut self) -> Result<Option<i32>> {
        let start = self.rest;
        match self.number()? {
            Some(0) if self.eat('$') => Err(invalid("format() numbers its arguments from 1")),
            Some(position) if self.eat('$') => Ok(Some(position)),
            _ => {
                self.rest = start;
                Ok(None)
            }
        }
    }

    fn number(&mut self) -> Result<Option<i32>> {
        let len = self.rest.bytes().take_while(u8::is_ascii_digit).count();
        let (digits, rest) = self.rest.split_at(len);
        self.rest = rest;
        if digits.is_empty() {
            return Ok(None);
        }
        digits.parse().map(Some).map_err(|_| Error::out_of_range("number in format()"))
    }

    fn eat(&mut self, expected: char) -> bool {
        let rest = self.rest.strip_prefix(expected);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}

fn invalid(message: &str) -> Error {
    Error::new(SqlState::InvalidParameterValue, message)
}
