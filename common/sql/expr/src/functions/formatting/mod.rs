//! `to_char`, `to_date` and `to_timestamp`, which write and read text by a template.

mod number;
mod number_template;
mod read;
mod template;
#[cfg(test)]
mod tests;
mod write;

use sql_types::{Date, Datum, Error, Result, SqlState};

use super::datetime::Moment;
use super::{DATE, FLOAT4, FLOAT8, INT4, INT8, INTERVAL, NUMERIC, TEXT, TIMESTAMP, TIMESTAMPTZ};
use crate::Args;
use crate::table::Category;

/// A pattern expands to a few bytes, so this also bounds the size of a result.
const MAX_TEMPLATE_BYTES: usize = 1 << 16;

pub(super) fn register(category: &mut Category) {
    category
        .add("to_char", "Formats a timestamp or an interval by a template.")
        .example(
            "to_char(timestamp '2024-07-19 17:05', 'Dy DD Mon HH12:MI am')",
            "Fri 19 Jul 05:05 pm",
        )
        .scalar(&[TIMESTAMP, TEXT], TEXT, format_time)
        .scalar(&[TIMESTAMPTZ, TEXT], TEXT, format_time)
        .scalar(&[INTERVAL, TEXT], TEXT, format_time);
    let entry = category
        .add("to_char", "Formats a number by a template.")
        .example("to_char(-1234.5, 'FM9,999.00')", "-1,234.50");
    for ty in [INT4, INT8, FLOAT4, FLOAT8, NUMERIC] {
        entry.scalar(&[ty, TEXT], TEXT, |args| {
            Ok(number::format(args[0], template_of(args)?)?.into())
        });
    }
    category
        .add("to_date", "Parses a date by a template.")
        .example("to_date('19 Jul 2024', 'DD Mon YYYY')", "2024-07-19")
        .scalar(&[TEXT, TEXT], DATE, |args| {
            let (local, _) = read::parse(args[0].as_text()?, template_of(args)?)?;
            Ok(Date::from_days(local.date.days())?.into())
        });
    category
        .add("to_timestamp", "Parses an instant by a template.")
        .example("to_timestamp('19/07/2024 17:05', 'DD/MM/YYYY HH24:MI')", "2024-07-19 17:05:00+00")
        .scalar(&[TEXT, TEXT], TIMESTAMPTZ, |args| {
            let (local, zone) = read::parse(args[0].as_text()?, template_of(args)?)?;
            Ok(Datum::TimestampTz(local.in_zone(zone.as_ref().unwrap_or(args.zone()))?))
        });
}

fn template_of(args: Args<'_>) -> Result<&str> {
    let template = args.values[1].as_text()?;
    if template.len() > MAX_TEMPLATE_BYTES {
        let message = format!("a format template is longer than {MAX_TEMPLATE_BYTES} bytes");
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(template)
}

fn format_time(args: Args<'_>) -> Result<Datum> {
    let template = template_of(args)?;
    if template.is_empty() {
        return Ok(Datum::Null);
    }
    if let Datum::Interval(interval) = args[0] {
        return Ok(write::interval(*interval, template)?.into());
    }
    let moment = Moment::new(args[0], args.zone())?;
    if !moment.value.is_finite() {
        return Ok(Datum::Null);
    }
    Ok(write::timestamp(moment, template)?.into())
}

/// Removes a keyword, which is given in uppercase, if the text starts with it in either case.
fn strip_keyword<'a>(text: &'a str, keyword: &str) -> Option<&'a str> {
    let (start, rest) = text.split_at_checked(keyword.len())?;
    let lowercase = keyword.bytes().map(|byte| byte.to_ascii_lowercase());
    (start == keyword || start.bytes().eq(lowercase)).then_some(rest)
}

/// Returns the English ordinal suffix of a number, such as `nd` for `22`.
fn ordinal_suffix(digits: &str) -> &'static str {
    match digits.as_bytes() {
        [.., b'1', _] => "th",
        [.., b'1'] => "st",
        [.., b'2'] => "nd",
        [.., b'3'] => "rd",
        _ => "th",
    }
}

/// The unread part of a template, which knows whether it is inside double quotes.
struct Cursor<'a> {
    rest: &'a str,
    is_quoted: bool,
}

impl<'a> Cursor<'a> {
    fn new(template: &'a str) -> Self {
        Self { rest: template, is_quoted: false }
    }

    /// Consumes the quotes that come next.
    fn skip_quotes(&mut self) {
        while let Some(rest) = self.rest.strip_prefix('"') {
            self.rest = rest;
            self.is_quoted = !self.is_quoted;
        }
    }

    /// Consumes a keyword outside quotes, and returns whether it was there.
    fn accept(&mut self, keyword: &str) -> bool {
        if self.is_quoted {
            return false;
        }
        let rest = strip_keyword(self.rest, keyword);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    /// Consumes one character. A backslash escapes a quote, or any character inside quotes.
    fn literal(&mut self) -> Option<char> {
        if let Some(escaped) = self.rest.strip_prefix('\\')
            && (escaped.starts_with('"') || (self.is_quoted && !escaped.is_empty()))
        {
            self.rest = escaped;
        }
        let mut chars = self.rest.chars();
        let next = chars.next();
        self.rest = chars.as_str();
        next
    }
}
