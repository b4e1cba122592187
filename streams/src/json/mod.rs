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
    /// Whether the payload of a Connect envelope gets the logical types of its schema.
    pub has_envelopes: bool,
    /// Other fields are validated, but omitted from the value.
    pub projection: Fields,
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
