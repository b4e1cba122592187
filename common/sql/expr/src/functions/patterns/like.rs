//! `LIKE` and `ILIKE`.

use sql_types::text::check_size;
use sql_types::{Datum, Error, Result, SqlState};

use super::budget::Budget;
use crate::Args;
use crate::functions::strings::to_lower;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Mode {
    Bytes,
    Utf8,
    AsciiIgnoringCase,
}

pub(super) fn like(args: Args<'_>) -> Result<bool> {
    match args[0] {
        Datum::Bytea(bytes) => is_match(bytes, args[1].as_bytea()?, Mode::Bytes),
        text => is_match(text.as_text()?.as_bytes(), args[1].as_text()?.as_bytes(), Mode::Utf8),
    }
}

pub(super) fn ilike(args: Args<'_>) -> Result<bool> {
    let text = args[0].as_text()?;
    let pattern = args[1].as_text()?;
    if text.is_ascii() && pattern.is_ascii() {
        return is_match(text.as_bytes(), pattern.as_bytes(), Mode::AsciiIgnoringCase);
    }
    let text: String = text.chars().map(to_lower).collect();
    let pattern: String = pattern.chars().map(to_lower).collect();
    is_match(text.as_bytes(), pattern.as_bytes(), Mode::Utf8)
}

impl Mode {
    /// Returns `text` without its first character, if it has one.
    fn skip(self, text: &[u8]) -> Option<&[u8]> {
        let len = match self {
            Self::Utf8 => text.first()?.leading_ones().max(1) as usize,
            Self::Bytes | Self::AsciiIgnoringCase => 1,
        };
        text.get(len..)
    }

    fn is_equal(self, left: u8, right: u8) -> bool {
        left == right || (self == Self::AsciiIgnoringCase && left.eq_ignore_ascii_case(&right))
    }
}

/// Matches in at most quadratic time: after a mismatch, only the latest `%` takes more text,
/// because it can absorb whatever an earlier one could.
///
/// As in PostgreSQL, an escape at the end of the pattern is an error only if matching reaches it.
fn is_match(mut text: &[u8], mut pattern: &[u8], mode: Mode) -> Result<bool> {
    let mut budget = Budget::default();
    // The text and the pattern that follow the latest `%`.
    let mut retry = None;
    while let [next, text_rest @ ..] = text {
        budget.spend(1)?;
        match pattern {
            [b'%', ..] => {
                while let [wildcard @ (b'%' | b'_'), rest @ ..] = pattern {
                    if *wildcard == b'_' {
                        let Some(skipped) = mode.skip(text) else { return Ok(false) };
                        text = skipped;
                    }
                    pattern = rest;
                }
                match pattern {
                    [] => return Ok(true),
                    [b'\\'] => return Err(trailing_escape()),
                    _ => retry = Some((text, pattern)),
                }
                continue;
            }
            [b'_', rest @ ..] => {
                text = mode.skip(text).unwrap_or_default();
                pattern = rest;
                continue;
            }
            [b'\\'] => return Err(trailing_escape()),
            [b'\\', literal, rest @ ..] | [literal, rest @ ..] => {
                if mode.is_equal(*literal, *next) {
                    text = text_rest;
                    pattern = rest;
                    continue;
                }
            }
            [] => {}
        }
        let Some((retry_text, retry_pattern)) = retry else { return Ok(false) };
        text = mode.skip(retry_text).unwrap_or_default();
        pattern = retry_pattern;
        retry = Some((text, pattern));
    }
    Ok(pattern.iter().all(|&byte| byte == b'%'))
}

fn trailing_escape() -> Error {
    Error::new(SqlState::InvalidEscapeSequence, "LIKE pattern must not end with escape character")
}

/// Returns the only unit of an `ESCAPE` clause, or `None` if the clause is empty.
pub(super) fn escape_unit<T>(mut units: impl Iterator<Item = T>) -> Result<Option<T>> {
    let escape = units.next();
    if units.next().is_some() {
        let error = Error::new(SqlState::InvalidEscapeSequence, "invalid escape string");
        return Err(error.with_hint("use one character, or none"));
    }
    Ok(escape)
}

pub(super) fn escape_text(args: Args<'_>) -> Result<Datum> {
    let escape = escape_unit(args[1].as_text()?.chars())?;
    let pattern = String::from_iter(replace_escape(args[0].as_text()?.chars(), escape));
    check_size(pattern.len())?;
    Ok(pattern.into())
}

pub(super) fn escape_bytes(args: Args<'_>) -> Result<Datum> {
    let escape = escape_unit(args[1].as_bytea()?.iter().copied())?;
    let pattern = replace_escape(args[0].as_bytea()?.iter().copied(), escape);
    check_size(pattern.len())?;
    Ok(pattern.into())
}

/// Rewrites a pattern of characters or bytes so that its escape is the backslash.
fn replace_escape<T>(pattern: impl Iterator<Item = T>, escape: Option<T>) -> Vec<T>
where
    T: Copy + Eq + From<u8>,
{
    let backslash = T::from(b'\\');
    let mut out = Vec::new();
    let mut is_escaped = false;
    for unit in pattern {
        if is_escaped {
            out.push(unit);
            is_escaped = false;
        } else if Some(unit) == escape {
            out.push(backslash);
            is_escaped = true;
        } else if unit == backslash {
            out.extend([backslash; 2]);
        } else {
            out.push(unit);
        }
    }
    out
}
