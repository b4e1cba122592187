//! JSON text of a [`Value`].

pub(crate) mod legacy;
mod read;
mod scanner;
mod write;

use crate::Value;
use crate::value::Fields;

pub(crate) use read::{LayoutReader, read, read_shared};
pub(crate) use write::{write, write_with};

/// The representation of numbers with a fraction or an exponent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Numbers {
    /// They are read as doubles, and decimals are written as ordinary numbers.
    #[default]
    Plain,
    /// They keep their text, and decimals are written so that they are read as decimals again.
    Exact,
}

/// Settings of a [`LayoutReader`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Decoding {
    pub numbers: Numbers,
    /// Other fields are validated, but omitted from the value.
    pub wanted: Fields,
}

/// Rejects the scalars that JSON cannot represent, without serializing `value`.
pub(crate) fn check_scalars(value: &Value) -> Result<(), JsonError> {
    match value {
        Value::Double(double) if !double.is_finite() => {
            Err(JsonError::NotFinite(double.to_string()))
        }
        Value::Bytes(_) => Err(JsonError::Bytes),
        Value::List(elements) => elements.iter().try_for_each(check_scalars),
        Value::Map(map) => map.values().try_for_each(check_scalars),
        _ => Ok(()),
    }
}

/// Maximum nesting depth for reading and writing. Matches `serde_json`.
const MAX_DEPTH: u32 = 127;

#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub(crate) enum JsonError {
    #[error("{0} is not JSON")]
    NotFinite(String),
    #[error("bytes are not JSON: use string(…) on them first")]
    Bytes,
    #[error("the text exceeds {0} bytes")]
    TooLong(usize),
    #[error("it is nested deeper than {MAX_DEPTH}")]
    TooDeep,
}

/// A one in each byte of a word.
const ONES: u64 = u64::MAX / 0xff;

/// The position of the first quote, backslash or control character.
#[inline]
fn end_of_plain_text(bytes: &[u8]) -> Option<usize> {
    end_of_run::<false>(bytes)
}

/// Like [`end_of_plain_text`], but with `ASCII` it also stops at other characters. It looks at eight
/// bytes at a time.
#[inline]
fn end_of_run<const ASCII: bool>(bytes: &[u8]) -> Option<usize> {
    let below = |word: u64, byte: u8| word.wrapping_sub(ONES * u64::from(byte)) & !word;
    let equal = |word: u64, byte: u8| below(word ^ (ONES * u64::from(byte)), 1);
    let find = |word: &[u8; 8]| {
        let word = u64::from_le_bytes(*word);
        let special = equal(word, b'"') | equal(word, b'\\') | below(word, b' ');
        let found = (special | if ASCII { word } else { 0 }) & (ONES << 7);
        (found != 0).then_some(found.trailing_zeros() as usize / 8)
    };
    let Some(last) = bytes.last_chunk() else {
        return bytes
            .iter()
            .position(|b| matches!(b, b'"' | b'\\' | 0..b' ') || (ASCII && !b.is_ascii()));
    };
    for (number, word) in bytes.as_chunks().0.iter().enumerate() {
        if let Some(at) = find(word) {
            return Some(number * 8 + at);
        }
    }
    Some(bytes.len() - 8 + find(last)?)
}
