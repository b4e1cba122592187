//! The two text formats of `bytea`: hexadecimal (`\x6162`) and escaped (`ab\000`).

use super::{hex_byte, invalid_syntax};
use crate::{Error, Result, SqlState, Type};

pub(super) fn parse(text: &str) -> Result<Vec<u8>> {
    match text.strip_prefix("\\x") {
        Some(digits) => parse_hex(digits),
        None => parse_escaped(text),
    }
}

pub(super) fn write(bytes: &[u8], out: &mut String) {
    out.push_str("\\x");
    write_hex(bytes, out);
}

/// Parses pairs of hexadecimal digits, which white space may separate.
pub fn parse_hex(text: &str) -> Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(text.len() / 2);
    let mut digits = text.bytes();
    while let Some(high) = digits.find(|byte| !matches!(byte, b' ' | b'\t' | b'\n' | b'\r')) {
        let byte = digits.next().and_then(|low| hex_byte(high, low)).ok_or_else(|| {
            Error::new(SqlState::InvalidParameterValue, "invalid hexadecimal data").with_value(text)
        })?;
        bytes.push(byte);
    }
    Ok(bytes)
}

/// Parses text in which `\\` is a backslash, and `\` with three octal digits is any byte.
pub fn parse_escaped(text: &str) -> Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(text.len());
    let mut rest = text.as_bytes();
    loop {
        let (byte, tail) = match rest {
            [] => return Ok(bytes),
            [b'\\', b'\\', tail @ ..] => (b'\\', tail),
            [b'\\', high @ b'0'..=b'3', middle @ b'0'..=b'7', low @ b'0'..=b'7', tail @ ..] => {
                ((high - b'0') * 64 + (middle - b'0') * 8 + (low - b'0'), tail)
            }
            [b'\\', ..] => return Err(invalid_syntax(&Type::Bytea, text)),
            [byte, tail @ ..] => (*byte, tail),
        };
        bytes.push(byte);
        rest = tail;
    }
}

/// Appends two lowercase hexadecimal digits per byte.
pub fn write_hex(bytes: &[u8], out: &mut String) {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    out.reserve(bytes.len() * 2);
    for &byte in bytes {
        out.extend([byte >> 4, byte & 15].map(|digit| char::from(DIGITS[usize::from(digit)])));
    }
}

/// Appends the format that [`parse_escaped`] reads.
pub fn write_escaped(bytes: &[u8], out: &mut String) {
    for &byte in bytes {
        match byte {
            b'\\' => out.push_str("\\\\"),
            1..=127 => out.push(char::from(byte)),
            _ => {
                out.push('\\');
                out.extend([6, 3, 0].map(|shift| char::from(b'0' + ((byte >> shift) & 7))));
            }
        }
    }
}
