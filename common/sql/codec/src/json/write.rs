//! Writes rows as objects. Values are as in `to_json`, except that bytes are Base64.

use std::fmt::Write;

use connect_api::base64;
use sql_types::{Datum, Error, Field, Result, Type, Zone, text};

#[derive(Clone, Debug)]
pub(crate) struct ObjectWriter {
    /// The type of each member, and the text before its value.
    members: Vec<(String, Type)>,
}

impl ObjectWriter {
    pub(crate) fn new(columns: &[Field]) -> Self {
        let members = columns.iter().enumerate().map(|(index, column)| {
            let mut prefix = String::new();
            write_name(index, &column.name, &mut prefix);
            (prefix, column.ty.clone())
        });
        Self { members: members.collect() }
    }

    pub(crate) fn write<'a>(
        &self,
        values: impl Iterator<Item = &'a Datum>,
        zone: &Zone,
        out: &mut String,
    ) -> Result<()> {
        out.push('{');
        for ((prefix, ty), value) in self.members.iter().zip(values) {
            out.push_str(prefix);
            write_value(value, ty, zone, out)?;
        }
        out.push('}');
        Ok(())
    }
}

fn write_name(index: usize, name: &str, out: &mut String) {
    if index > 0 {
        out.push(',');
    }
    write_label(name, out);
}

/// Writes the name of a member and its colon.
pub(super) fn write_label(name: &str, out: &mut String) {
    write_string(name, out);
    out.push(':');
}

fn write_value(value: &Datum, ty: &Type, zone: &Zone, out: &mut String) -> Result<()> {
    match (value, ty) {
        (Datum::Null, _) => out.push_str("null"),
        (Datum::Bool(flag), _) => out.push_str(if *flag { "true" } else { "false" }),
        (Datum::Text(_) | Datum::Char(_), _) => write_string(value.as_text()?, out),
        (Datum::Bytea(bytes), _) => write_string(&base64::encode(bytes), out),
        (Datum::Array(items), Type::Array(element)) => {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                write_value(item, element, zone, out)?;
            }
            out.push(']');
        }
        (Datum::Record(values), Type::Record(fields)) => {
            out.push('{');
            for (index, (value, field)) in values.iter().zip(fields.iter()).enumerate() {
                write_name(index, &field.name, out);
                write_value(value, &field.ty, zone, out)?;
            }
            out.push('}');
        }
        (Datum::Array(_) | Datum::Record(_), _) => {
            return Err(Error::internal(format_args!("a value does not have the type {ty}")));
        }
        _ if is_json(value) => text::write(value, zone, out)?,
        // None of the remaining texts has a character that needs an escape.
        _ => {
            out.push('"');
            match value {
                Datum::Timestamp(local) => local.write_iso(None, out)?,
                Datum::TimestampTz(instant) => instant.write_iso(Some(zone), out)?,
                _ => text::write(value, zone, out)?,
            }
            out.push('"');
        }
    }
    Ok(())
}

/// Returns whether the text of a value is valid JSON.
fn is_json(value: &Datum) -> bool {
    match value {
        Datum::Int2(_) | Datum::Int4(_) | Datum::Int8(_) | Datum::Jsonb(_) => true,
        Datum::Float4(number) => number.is_finite(),
        Datum::Float8(number) => number.is_finite(),
        Datum::Numeric(number) => number.is_finite(),
        _ => false,
    }
}

fn write_string(mut text: &str, out: &mut String) {
    out.push('"');
    // The search stops only at ASCII characters, so these are character boundaries.
    while let Some(end) = json_tokens::end_of_plain_text(text.as_bytes()) {
        out.push_str(&text[..end]);
        match text.as_bytes()[end] {
            b'"' => out.push_str("\\\""),
            b'\\' => out.push_str("\\\\"),
            b'\n' => out.push_str("\\n"),
            b'\r' => out.push_str("\\r"),
            b'\t' => out.push_str("\\t"),
            // Writing to a string cannot fail.
            control => _ = write!(out, "\\u{control:04x}"),
        }
        text = &text[end + 1..];
    }
    out.push_str(text);
    out.push('"');
}
