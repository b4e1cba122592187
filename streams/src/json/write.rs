//! JSON serializer.

use super::{JsonError, MAX_DEPTH, Numbers};
use crate::Value;
use crate::value::{Logical, NumberText};
use json_tokens::end_of_plain_text;
use std::cell::Cell;
use std::fmt;

/// Largest buffer that is kept for the next value.
const MAX_BUFFER_BYTES: usize = 64 * 1024;

thread_local! {
    static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Serializes `value` to at most `max_bytes`. Shared parts are written once per reference.
pub(crate) fn write(value: &Value, max_bytes: usize) -> Result<Vec<u8>, JsonError> {
    write_with(value, max_bytes, Numbers::Plain, <[u8]>::to_vec)
}

/// Serializes `value` into a reused buffer, and passes the text to `keep`.
#[inline]
pub(crate) fn write_with<T>(
    value: &Value,
    max_bytes: usize,
    numbers: Numbers,
    keep: impl FnOnce(&[u8]) -> T,
) -> Result<T, JsonError> {
    let mut writer = Writer { out: BUFFER.take(), max_bytes, numbers };
    writer.value(value, 0)?;
    let kept = keep(&writer.out);
    if writer.out.capacity() <= MAX_BUFFER_BYTES {
        writer.out.clear();
        BUFFER.set(writer.out);
    }
    Ok(kept)
}

struct Writer {
    out: Vec<u8>,
    max_bytes: usize,
    numbers: Numbers,
}

impl Writer {
    /// `depth` counts the lists and maps around the value.
    fn value(&mut self, value: &Value, depth: u32) -> Result<(), JsonError> {
        match value {
            Value::Null => self.raw(b"null"),
            Value::Bool(true) => self.raw(b"true"),
            Value::Bool(false) => self.raw(b"false"),
            Value::Int(value) => self.raw(itoa::Buffer::new().format(*value).as_bytes()),
            Value::Double(value) if value.is_finite() => self.scalar(value),
            Value::Double(value) => Err(JsonError::NotFinite(value.to_string())),
            Value::String(text) => match (NumberText::of(value), self.numbers) {
                (None, _) => self.string(text),
                (Some(_), Numbers::Exact) => self.raw(text.as_bytes()),
                _ if Logical::of(value).is_some() => self.value(&value.raw(), depth),
                (Some(number), Numbers::Plain) => self.raw(number.as_str().as_bytes()),
            },
            Value::Bytes(_) => Err(JsonError::Bytes),
            Value::List(_) | Value::Map(_) if depth >= MAX_DEPTH => Err(JsonError::TooDeep),
            Value::List(elements) => {
                self.out.push(b'[');
                for (i, element) in elements.iter().enumerate() {
                    self.comma(i);
                    self.value(element, depth + 1)?;
                }
                self.raw(b"]")
            }
            Value::Map(map) => {
                self.out.push(b'{');
                for (i, (key, value)) in map.iter().enumerate() {
                    self.comma(i);
                    self.string(key)?;
                    self.out.push(b':');
                    self.value(value, depth + 1)?;
                }
                self.raw(b"}")
            }
        }
    }

    #[inline]
    fn comma(&mut self, index: usize) {
        if index > 0 {
            self.out.push(b',');
        }
    }

    #[inline]
    fn raw(&mut self, text: &[u8]) -> Result<(), JsonError> {
        self.out.extend_from_slice(text);
        self.check_length()
    }

    #[inline]
    fn string(&mut self, text: &str) -> Result<(), JsonError> {
        if end_of_plain_text(text.as_bytes()).is_some() {
            return self.scalar(text);
        }
        self.out.push(b'"');
        self.out.extend_from_slice(text.as_bytes());
        self.raw(b"\"")
    }

    fn scalar<T: serde::Serialize + ?Sized>(&mut self, scalar: &T) -> Result<(), JsonError> {
        // Writing a scalar to a vector cannot fail.
        let _ = serde_json::to_writer(&mut self.out, scalar);
        self.check_length()
    }

    #[inline]
    fn check_length(&self) -> Result<(), JsonError> {
        if self.out.len() > self.max_bytes {
            return Err(JsonError::TooLong(self.max_bytes));
        }
        Ok(())
    }
}

/// Formats as JSON for messages and test reports. Bytes are shown as `b"…"`.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("null"),
            Value::Bytes(bytes) => write!(f, "b\"{}\"", bytes.escape_ascii()),
            other => match write(other, usize::MAX) {
                Ok(json) => f.write_str(&String::from_utf8_lossy(&json)),
                Err(_) => write!(f, "{other:?}"),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Map;
    use protocol::Str;

    #[test]
    fn matches_serde_json() {
        let map = Map::from([
            (Str::from("ž\"\n"), Value::list(vec![1.into(), 1.5.into(), 100.0.into(), "x".into()])),
            (Str::from("a"), Value::list(vec![Value::Null, true.into(), false.into()])),
            (Str::from("b"), Value::Map(std::sync::Arc::default())),
        ]);
        let value = Value::Map(std::sync::Arc::new(map));
        let written = write(&value, 1000).unwrap();
        assert_eq!(String::from_utf8(written).unwrap(), serde_json::to_string(&value).unwrap());
    }

    #[test]
    fn write_depth_limit_matches_read_limit() {
        let deepest = (0..MAX_DEPTH).fold(Value::Int(1), |inner, _| Value::list(vec![inner]));
        assert_eq!(crate::json::read(&write(&deepest, 1000).unwrap()).unwrap(), deepest);
        assert_eq!(write(&Value::list(vec![deepest]), 1000), Err(JsonError::TooDeep));
    }

    #[test]
    fn shared_strings_count_toward_size_limit() {
        let text = Value::from("x".repeat(1000));
        let value = Value::list(vec![text; 1_000_000]);
        assert_eq!(write(&value, 10_000), Err(JsonError::TooLong(10_000)));
    }
}
