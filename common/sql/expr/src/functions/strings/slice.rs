//! Functions that address text by the positions of its characters, which start at 1.

use std::ops::Range;

use sql_types::{Datum, Error, Result, SqlState};

use super::Builder;
use crate::Args;

/// Converts a count, which is 0 if it is negative.
pub(crate) fn clamp_count(count: i64) -> usize {
    usize::try_from(count.max(0)).unwrap_or(usize::MAX)
}

pub(crate) fn int4(value: usize) -> Result<Datum> {
    i32::try_from(value).map(Datum::Int4).map_err(|_| Error::out_of_range("integer"))
}

/// Splits `text` after `count` characters, or at its end.
fn split_chars(text: &str, count: usize) -> (&str, &str) {
    let offset = text.char_indices().nth(count).map_or(text.len(), |(offset, _)| offset);
    text.split_at(offset)
}

fn negative_length() -> Error {
    Error::new(SqlState::SubstringError, "negative substring length not allowed")
}

/// Returns the indexes that `substr(value, start[, count])` selects. They may exceed the value.
pub(crate) fn substr_range(args: Args<'_>) -> Result<Range<usize>> {
    let start = args[1].as_integer()? - 1;
    let end = match args.get(2).map(|count| count.as_integer()).transpose()? {
        None => i64::MAX,
        Some(..0) => return Err(negative_length()),
        Some(count) => start + count,
    };
    Ok(clamp_count(start)..clamp_count(end))
}

/// Returns the length of the prefix that `overlay(value, new, start[, count])` keeps, and the index
/// of the suffix that it keeps. The two overlap if the count is negative.
pub(crate) fn overlay_bounds(args: Args<'_>, new_len: usize) -> Result<(usize, usize)> {
    let start = args[2].as_int4()?;
    let count = match args.get(3) {
        Some(count) => count.as_int4()?,
        None => int4(new_len)?.as_int4()?,
    };
    if start <= 0 {
        return Err(negative_length());
    }
    let end = start.checked_add(count).ok_or_else(|| Error::out_of_range("integer"))?;
    Ok((clamp_count(i64::from(start) - 1), clamp_count(i64::from(end) - 1)))
}

pub(super) fn substr(args: Args<'_>) -> Result<Datum> {
    let range = substr_range(args)?;
    let (_, rest) = split_chars(args[0].as_text()?, range.start);
    Ok(split_chars(rest, range.len()).0.into())
}

pub(super) fn overlay(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let new = args[1].as_text()?;
    let (prefix, suffix) = overlay_bounds(args, new.chars().count())?;
    Builder::concat(&[split_chars(text, prefix).0, new, split_chars(text, suffix).1])
}

pub(super) fn left(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let count = match args[1].as_integer()? {
        count @ 0.. => clamp_count(count),
        count => text.chars().count().saturating_sub(clamp_count(-count)),
    };
    Ok(split_chars(text, count).0.into())
}

pub(super) fn right(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let skipped = match args[1].as_int4()? {
        count @ 0.. => text.chars().count().saturating_sub(clamp_count(i64::from(count))),
        // PostgreSQL's negation wraps, so the smallest integer skips nothing.
        count => clamp_count(i64::from(count.wrapping_neg())),
    };
    Ok(split_chars(text, skipped).1.into())
}

pub(super) fn position(args: Args<'_>) -> Result<Datum> {
    let found = args[0].as_text()?.split_once(args[1].as_text()?);
    int4(found.map_or(0, |(before, _)| before.chars().count() + 1))
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Side {
    Left,
    Right,
}

pub(super) fn pad(args: Args<'_>, side: Side) -> Result<Datum> {
    let width = clamp_count(args[1].as_integer()?);
    let fill = args.get(2).map_or(Ok(" "), |fill| fill.as_text())?;
    let (text, _) = split_chars(args[0].as_text()?, width);
    let (before, after) = match side {
        Side::Left => ("", text),
        Side::Right => (text, ""),
    };
    let mut out = Builder::default();
    out.push_str(before)?;
    out.pad(fill, width - text.chars().count())?;
    out.push_str(after)?;
    Ok(out.finish())
}
