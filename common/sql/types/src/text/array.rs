//! The text format of arrays: `{1,NULL,"a b"}`.

use std::iter::Peekable;
use std::str::Chars;

use super::{check_size, is_space};
use crate::{Datum, Error, Result, SqlState, Type, Zone};

pub(super) fn parse(text: &str, element: &Type, zone: &Zone) -> Result<Datum> {
    // A malformed array is reported before an invalid element.
    let items = split(text)?;
    let mut bytes = 0;
    let values = items.iter().map(|item| {
        let Some(item) = item else { return Ok(Datum::Null) };
        let value = super::parse(item, element, zone)?;
        // A short text such as `1e131071` can be a large value.
        bytes += value.heap_size();
        check_size(bytes)?;
        Ok(value)
    });
    Ok(Datum::Array(values.collect::<Result<_>>()?))
}

/// Returns the unquoted elements, with `None` for null.
fn split(text: &str) -> Result<Vec<Option<String>>> {
    let malformed = || {
        Error::new(SqlState::InvalidTextRepresentation, "malformed array literal").with_value(text)
    };
    let trimmed = text.trim_matches(is_space);
    if trimmed.starts_with('[') && trimmed.ends_with('}') {
        return Err(Error::unsupported("an array with explicit bounds", "omit the bounds"));
    }
    let content = trimmed.strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    let content = content.ok_or_else(malformed)?.trim_start_matches(is_space);
    if content.starts_with('{') {
        return Err(Error::unsupported("a multidimensional array", "use jsonb for nested lists"));
    }

    let mut items = Vec::new();
    if content.is_empty() {
        return Ok(items);
    }
    let mut chars = content.chars().peekable();
    loop {
        skip_spaces(&mut chars);
        let item = match chars.next_if_eq(&'"') {
            Some(_) => read_quoted(&mut chars).map(Some),
            None => read_unquoted(&mut chars),
        };
        items.push(item.ok_or_else(malformed)?);
        check_size(items.len() * size_of::<Datum>())?;
        skip_spaces(&mut chars);
        match chars.next() {
            None => return Ok(items),
            Some(',') => {}
            Some(_) => return Err(malformed()),
        }
    }
}

fn skip_spaces(chars: &mut Peekable<Chars<'_>>) {
    while chars.next_if(|&next| is_space(next)).is_some() {}
}

fn read_quoted(chars: &mut Peekable<Chars<'_>>) -> Option<String> {
    let mut item = String::new();
    loop {
        match chars.next()? {
            '"' => return Some(item),
            '\\' => item.push(chars.next()?),
            other => item.push(other),
        }
    }
}

/// Returns `None` for a malformed element, and `Some(None)` for null.
fn read_unquoted(chars: &mut Peekable<Chars<'_>>) -> Option<Option<String>> {
    let mut item = String::new();
    let mut trimmed_len = 0;
    let mut has_escape = false;
    while let Some(next) = chars.next_if(|next| !matches!(next, ',' | '"' | '{' | '}')) {
        let is_escape = next == '\\';
        item.push(if is_escape { chars.next()? } else { next });
        has_escape |= is_escape;
        if !is_space(next) {
            trimmed_len = item.len();
        }
    }
    item.truncate(trimmed_len);
    if item.is_empty() {
        return None;
    }
    let is_null = !has_escape && item.eq_ignore_ascii_case("NULL");
    Some((!is_null).then_some(item))
}

pub(super) fn write(items: &[Datum], zone: &Zone, out: &mut String) -> Result<()> {
    let start = out.len();
    let mut text = String::new();
    out.push('{');
    for (index, item) in items.iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        if item.is_null() {
            out.push_str("NULL");
            continue;
        }
        text.clear();
        super::write(item, zone, &mut text)?;
        write_element(&text, out);
        check_size(out.len() - start)?;
    }
    out.push('}');
    Ok(())
}

fn write_element(text: &str, out: &mut String) {
    let is_special = |next: char| matches!(next, '"' | '\\' | '{' | '}' | ',') || is_space(next);
    if !text.is_empty() && !text.eq_ignore_ascii_case("NULL") && !text.contains(is_special) {
        out.push_str(text);
        return;
    }
    out.push('"');
    for next in text.chars() {
        if matches!(next, '"' | '\\') {
            out.push('\\');
        }
        out.push(next);
    }
    out.push('"');
}
