//! The functions that take a regular expression. Each has the text and the pattern first.

use std::cell::RefMut;
use std::ops::Range;

use sql_types::text::check_size;
use sql_types::{Datum, Error, Result, SqlState};

use super::regex::{Flags, Pattern, Search};
use super::similar;
use crate::functions::strings::{Builder, clamp_count, int4};
use crate::{Args, Rows};

/// Returns the flags argument at `index`, which is empty if it is omitted.
fn letters(args: Args<'_>, index: usize) -> Result<&str> {
    args.values.get(index).map_or(Ok(""), |letters| letters.as_text())
}

fn compile<'a>(args: Args<'a>, letters: &str) -> Result<RefMut<'a, Pattern>> {
    args.context.regexes.get(args[1].as_text()?, Flags::parse(letters)?)
}

/// Compiles the pattern of a function that does not accept the flag `g`.
fn compile_single(args: Args<'_>, flags_index: usize) -> Result<RefMut<'_, Pattern>> {
    let letters = letters(args, flags_index)?;
    if letters.contains('g') {
        let message = "this function does not support the \"global\" option";
        return Err(Error::new(SqlState::InvalidParameterValue, message));
    }
    compile(args, letters)
}

/// Returns the integer argument at `index`, or `min` if it is omitted.
fn parameter(args: Args<'_>, index: usize, name: &str, min: i64) -> Result<usize> {
    match args.get(index).map_or(Ok(min), |value| value.as_integer())? {
        value if value < min => Err(invalid_parameter(name)),
        value => Ok(clamp_count(value)),
    }
}

fn invalid_parameter(name: &str) -> Error {
    Error::new(SqlState::InvalidParameterValue, format!("invalid value for parameter \"{name}\""))
}

/// Returns the byte offset of the character position at `index`. It may exceed the text.
fn start_offset(args: Args<'_>, index: usize) -> Result<usize> {
    let text = args[0].as_text()?;
    let mut offsets = text.char_indices().map(|(offset, _)| offset).chain([text.len()]);
    Ok(offsets.nth(parameter(args, index, "start", 1)? - 1).unwrap_or(usize::MAX))
}

fn slice(text: &str, range: Option<Range<usize>>) -> Datum {
    range.and_then(|range| text.get(range)).into()
}

pub(super) fn is_match(args: Args<'_>, letters: &str) -> Result<bool> {
    Ok(compile(args, letters)?.is_match(args[0].as_text()?))
}

pub(super) fn like(args: Args<'_>) -> Result<Datum> {
    Ok(compile_single(args, 2)?.is_match(args[0].as_text()?).into())
}

pub(super) fn count(args: Args<'_>) -> Result<Datum> {
    let start = start_offset(args, 2)?;
    let mut pattern = compile_single(args, 3)?;
    let mut search = pattern.search(args[0].as_text()?, start);
    let mut count = 0;
    while search.next_match()?.is_some() {
        count += 1;
    }
    int4(count)
}

/// Returns a group of the match with this number. Without groups, group 1 is the whole match.
fn locate(
    pattern: &mut Pattern,
    text: &str,
    start: usize,
    number: usize,
    group: usize,
) -> Result<Option<Range<usize>>> {
    let is_whole = group == 0 || (group == 1 && pattern.group_count() == 0);
    let mut search = pattern.search(text, start);
    match search.nth_match(number)? {
        Some(found) if !is_whole => Ok(search.groups(found)?.into_iter().nth(group).flatten()),
        found => Ok(found),
    }
}

pub(super) fn instr(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let start = start_offset(args, 2)?;
    let number = parameter(args, 3, "n", 1)?;
    let is_end = match parameter(args, 4, "endoption", 0)? {
        0 => false,
        1 => true,
        _ => return Err(invalid_parameter("endoption")),
    };
    let group = parameter(args, 6, "subexpr", 0)?;
    let mut pattern = compile_single(args, 5)?;
    let found = locate(&mut pattern, text, start, number, group)?;
    let before = found.and_then(|found| text.get(..if is_end { found.end } else { found.start }));
    int4(before.map_or(0, |before| before.chars().count() + 1))
}

pub(super) fn substr(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let start = start_offset(args, 2)?;
    let number = parameter(args, 3, "n", 1)?;
    let group = parameter(args, 5, "subexpr", 0)?;
    let mut pattern = compile_single(args, 4)?;
    Ok(slice(text, locate(&mut pattern, text, start, number, group)?))
}

/// Evaluates `substring(text FROM regex)` and `substring(text SIMILAR pattern ESCAPE escape)`.
pub(super) fn substring(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let regex = match args.get(2) {
        Some(escape) => &similar::to_regex(args[1].as_text()?, escape.as_text()?)?,
        None => args[1],
    };
    let mut pattern = args.context.regexes.get(regex.as_text()?, Flags::default())?;
    Ok(slice(text, locate(&mut pattern, text, 0, 1, 1)?))
}

/// Returns the groups of the next match as an array, or the whole match if there are no groups.
fn next_array(search: &mut Search<'_>, text: &str) -> Result<Option<Datum>> {
    let Some(found) = search.next_match()? else { return Ok(None) };
    let groups = search.groups(found)?;
    let skipped = usize::from(groups.len() > 1);
    check_size(groups.iter().skip(skipped).flatten().map(Range::len).sum())?;
    let items = groups.into_iter().skip(skipped).map(|group| slice(text, group));
    Ok(Some(Datum::Array(items.collect())))
}

pub(super) fn first_match(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let mut pattern = compile_single(args, 2)?;
    Ok(next_array(&mut pattern.search(text, 0), text)?.unwrap_or_default())
}

pub(super) fn matches(args: Args<'_>) -> Result<Rows> {
    let text = args[0].as_text()?;
    let letters = letters(args, 2)?;
    let mut pattern = compile(args, letters)?;
    let mut search = pattern.search(text, 0);
    let mut rows = Vec::new();
    let mut bytes = 0;
    while let Some(row) = next_array(&mut search, text)? {
        bytes += row.heap_size();
        check_size(bytes)?;
        rows.push(row);
        if !letters.contains('g') {
            break;
        }
    }
    Ok(Box::new(rows.into_iter().map(Ok)))
}

/// Returns the text between matches. An empty match splits only between two characters, and not
/// directly after another match.
pub(super) fn split(args: Args<'_>) -> Result<Vec<Datum>> {
    let text = args[0].as_text()?;
    let mut pattern = compile_single(args, 2)?;
    let mut search = pattern.search(text, 0);
    let mut fields = Vec::new();
    let mut field_start = 0;
    while let Some(found) = search.next_match()? {
        if found.start < text.len() && found.end > field_start {
            fields.push(slice(text, Some(field_start..found.start)));
            check_size(fields.len() * size_of::<Datum>())?;
            field_start = found.end;
        }
    }
    fields.push(slice(text, Some(field_start..text.len())));
    Ok(fields)
}

pub(super) fn split_to_table(args: Args<'_>) -> Result<Rows> {
    Ok(Box::new(split(args)?.into_iter().map(Ok)))
}

/// Evaluates `regexp_replace(text, pattern, replacement[, flags])`.
pub(super) fn replace(args: Args<'_>) -> Result<Datum> {
    let letters = letters(args, 3)?;
    replace_matches(args, letters, 0, usize::from(!letters.contains('g')))
}

/// Evaluates `regexp_replace(text, pattern, replacement, start[, n[, flags]])`.
pub(super) fn replace_from(args: Args<'_>) -> Result<Datum> {
    let start = start_offset(args, 3)?;
    let number = if args.len() > 4 { parameter(args, 4, "n", 0)? } else { 1 };
    replace_matches(args, letters(args, 5)?, start, number)
}

/// Replaces the match with this number, or all matches if it is 0.
fn replace_matches(args: Args<'_>, letters: &str, start: usize, number: usize) -> Result<Datum> {
    let text = args[0].as_text()?;
    let replacement = args[2].as_text()?;
    let mut pattern = compile(args, letters)?;
    let mut search = pattern.search(text, start);
    let mut out = Builder::default();
    let mut copied = 0;
    while let Some(found) = search.nth_match(number)? {
        out.push_str(&text[copied..found.start])?;
        copied = found.end;
        search.spend(replacement.len())?;
        expand(replacement, &mut search, text, found, &mut out)?;
        if number > 0 {
            break;
        }
    }
    out.push_str(&text[copied..])?;
    Ok(out.finish())
}

/// Appends `replacement`, in which `\1` to `\9` are groups and `\&` is the whole match.
fn expand(
    mut replacement: &str,
    search: &mut Search<'_>,
    text: &str,
    found: Range<usize>,
    out: &mut Builder,
) -> Result<()> {
    let mut groups = Vec::new();
    while let Some((literal, escaped)) = replacement.split_once('\\') {
        out.push_str(literal)?;
        let inserted = match escaped.bytes().next() {
            Some(digit @ b'1'..=b'9') => {
                if groups.is_empty() {
                    groups = search.groups(found.clone())?;
                }
                let group = groups.get(usize::from(digit - b'0')).cloned().flatten();
                group.map_or("", |group| &text[group])
            }
            Some(b'&') => &text[found.clone()],
            Some(b'\\') => "\\",
            _ => {
                out.push('\\')?;
                replacement = escaped;
                continue;
            }
        };
        out.push_str(inserted)?;
        replacement = &escaped[1..];
    }
    out.push_str(replacement)
}
