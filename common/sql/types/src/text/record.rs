//! The text format of records: `(1,,"a b")`, where an empty field is null.

use std::iter::Peekable;
use std::str::Chars;

use super::{check_size, is_space};
use crate::{Datum, Error, Field, Result, SqlState, Zone};

pub(super) fn parse(text: &str, fields: &[Field], zone: &Zone) -> Result<Datum> {
    if fields.iter().any(|field| field.modifier.is_some()) {
        let feature = "text input of a record whose fields have a length or a precision";
        return Err(Error::unsupported(feature, "build the record with ROW(...)"));
    }
    let malformed = || {
        Error::new(SqlState::InvalidTextRepresentation, "malformed record literal").with_value(text)
    };
    let content = text.trim_matches(is_space).strip_prefix('(').ok_or_else(malformed)?;
    let mut chars = content.chars().peekable();
    let mut values = Vec::with_capacity(fields.len());
    for field in fields {
        if !values.is_empty() && chars.next() != Some(',') {
            return Err(malformed());
        }
        if matches!(chars.peek(), Some(',' | ')')) {
            values.push(Datum::Null);
        } else {
            let item = read_field(&mut chars).ok_or_else(malformed)?;
            values.push(super::parse(&item, &field.ty, zone)?);
        }
    }
    if !chars.eq([')']) {
        return Err(malformed());
    }
    Ok(Datum::Record(values.into()))
}

fn read_field(chars: &mut Peekable<Chars<'_>>) -> Option<String> {
    let mut item = String::new();
    let mut is_quoted = false;
    while is_quoted || !matches!(chars.peek(), Some(',' | ')')) {
        match chars.next()? {
            '\\' => item.push(chars.next()?),
            '"' if is_quoted && chars.peek() == Some(&'"') => item.push(chars.next()?),
            '"' => is_quoted = !is_quoted,
            other => item.push(other),
        }
    }
    Some(item)
}

pub(super) fn write(fields: &[Datum], zone: &Zone, out: &mut String) -> Result<()> {
    let start = out.len();
    let mut text = String::new();
    out.push('(');
    for (index, field) in fields.iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        if field.is_null() {
            continue;
        }
        text.clear();
        super::write(field, zone, &mut text)?;
        write_field(&text, out);
        // Each level of nesting doubles the quotes of the levels inside it.
        check_size(out.len() - start)?;
    }
    out.push(')');
    Ok(())
}

fn write_field(text: &str, out: &mut String) {
    let is_special = |next: char| matches!(next, '"' | '\\' | '(' | ')' | ',') || is_space(next);
    if !text.is_empty() && !text.contains(is_special) {
        out.push_str(text);
        return;
    }
    out.push('"');
    for next in text.chars() {
        if matches!(next, '"' | '\\') {
            out.push(next);
        }
        out.push(next);
    }
    out.push('"');
}
