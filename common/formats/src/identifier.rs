//! Names in Avro and Protobuf: ASCII letters, digits and `_`, and no digit first.

use std::fmt::Write;

use crate::format::FormatError;

/// The name of a field, or one part of the name of a type.
pub(crate) fn simple(name: &str, should_scrub: bool) -> Result<String, FormatError> {
    let scrubbed = scrub(name);
    if name.is_empty() {
        Err(FormatError::schema("the format does not allow an empty name"))
    } else if should_scrub || scrubbed == name {
        Ok(scrubbed)
    } else {
        Err(FormatError::schema(format!(
            "the format does not allow the name \"{name}\"; rename it, or set scrub.invalid.names=true"
        )))
    }
}

pub(crate) fn dotted(
    name: &str,
    part: impl Fn(&str) -> Result<String, FormatError>,
) -> Result<String, FormatError> {
    Ok(name.split('.').map(part).collect::<Result<Vec<_>, _>>()?.join("."))
}

/// The namespace, which may be empty, and the rest.
pub(crate) fn split(full_name: &str) -> (&str, &str) {
    full_name.rsplit_once('.').unwrap_or(("", full_name))
}

/// Scrubs a name as Confluent's converters do: form-encodes it, then replaces remaining symbols
/// with `_`.
pub(crate) fn scrub(name: &str) -> String {
    let mut scrubbed = String::with_capacity(name.len());
    if name.starts_with(|first: char| first.is_ascii_digit()) {
        scrubbed.push('x');
    }
    for byte in name.bytes() {
        match byte {
            b'_' | b' ' | b'-' | b'.' | b'*' => scrubbed.push('_'),
            _ if byte.is_ascii_alphanumeric() => scrubbed.push(byte.into()),
            _ => _ = write!(scrubbed, "_{byte:02X}"),
        }
    }
    scrubbed
}
