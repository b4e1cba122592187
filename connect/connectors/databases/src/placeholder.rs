//! Placeholders for large (TOAST) values that an update did not change.
//!
//! A source writes the form that fits the column's schema, and a sink recognizes all forms.

use connect_api::Value;
use connect_api::config::ConfigProblem;
use md5::{Digest, Md5};

/// The configuration key of sources and sinks.
pub const KEY: &str = "unavailable.value.placeholder";

/// The default of [`KEY`].
pub const DEFAULT: &str = "__debezium_unavailable_value";

/// A header that names a field whose null stands for an unchanged value. A number has no form
/// that a consumer could tell from data.
pub const NULL_FIELD_HEADER: &str = "__vltava.unavailable";

/// The header of an insert that results from a key change.
pub const OLD_KEY_HEADER: &str = "__debezium.oldkey";

/// Parses the value of [`KEY`], which is text, or `hex:` followed by digits.
///
/// # Errors
/// If the digits are invalid.
pub fn parse(setting: &str) -> Result<Vec<u8>, ConfigProblem> {
    let Some(digits) = setting.strip_prefix("hex:") else { return Ok(setting.into()) };
    hex::decode(digits)
        .map_err(|_| ConfigProblem::invalid(KEY, "pairs of hexadecimal digits have to follow hex:"))
}

/// The forms of one placeholder.
#[derive(Clone, Debug)]
pub struct Placeholder {
    raw: Vec<u8>,
    pub bytes: Value,
    pub text: Value,
    /// A name-based (version 3) UUID.
    pub uuid: Value,
    /// A map from the text to itself.
    pub map: Value,
    /// The map as JSON.
    pub json: Value,
}

impl Placeholder {
    pub fn new(raw: &[u8]) -> Placeholder {
        let text = String::from_utf8_lossy(raw);
        let mut id: [u8; 16] = Md5::digest(raw).into();
        (id[6], id[8]) = (id[6] & 0x0f | 0x30, id[8] & 0x3f | 0x80);
        Placeholder {
            raw: raw.to_vec(),
            bytes: Value::Bytes(raw.to_vec().into()),
            text: Value::string(&text),
            uuid: Value::string(&crate::uuid(&id)),
            map: Value::Map(vec![(Value::string(&text), Value::string(&text))]),
            json: Value::string(&serde_json::json!({ &*text: text }).to_string()),
        }
    }

    /// Returns an array of items like `sample`. A number holds one byte of the placeholder. Any
    /// other item holds one bit: `sample` for 1, and null for 0.
    pub fn array(&self, sample: &Value) -> Value {
        let numbers: Option<_> = self.raw.iter().map(|byte| number(sample, *byte)).collect();
        let item = |is_set| if is_set { sample.clone() } else { Value::Null };
        Value::Array(numbers.unwrap_or_else(|| self.bits().map(item).collect()))
    }

    /// Returns whether `value` is one of the forms, or an array with one as its only item.
    pub fn matches(&self, value: &Value) -> bool {
        let Value::Array(items) = value else {
            return [&self.text, &self.bytes, &self.uuid, &self.map, &self.json].contains(&value);
        };
        let is_byte = |(item, byte): (&Value, &u8)| number(item, *byte).as_ref() == Some(item);
        matches!(&items[..], [only] if self.matches(only))
            || (items.len() == self.raw.len() && items.iter().zip(&self.raw).all(is_byte))
            || items.iter().map(|item| !item.is_null()).eq(self.bits())
    }

    fn bits(&self) -> impl Iterator<Item = bool> {
        self.raw.iter().flat_map(|byte| (0..8).rev().map(move |bit| (byte >> bit) & 1 == 1))
    }
}

/// Converts a byte to the type of `sample`, if that is a number.
fn number(sample: &Value, byte: u8) -> Option<Value> {
    Some(match sample {
        Value::Int16(_) => Value::Int16(byte.into()),
        Value::Int32(_) => Value::Int32(byte.into()),
        Value::Int64(_) => Value::Int64(byte.into()),
        Value::Float32(_) => Value::Float32(byte.into()),
        Value::Float64(_) => Value::Float64(byte.into()),
        _ => return None,
    })
}
