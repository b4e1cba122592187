//! Rust types as keys and values.

use crate::{Format, Serde, Value, Window, Windowed};
use bytes::Bytes;
use protocol::{Str, TextKind};

/// A type that keys and values can have.
pub trait Datum: Sized + Send + Sync + 'static {
    /// The serde used in topics.
    const SERDE: Serde;

    /// Returns the format. Override this if it is not a plain serde.
    fn format() -> Format {
        Self::SERDE.into()
    }

    /// For [`crate::Windowed`] keys: the format of the key without its window.
    fn format_within_window() -> Option<Format> {
        None
    }

    fn from_value(value: &Value) -> Result<Self, DatumError>;

    fn into_value(self) -> Value;
}

/// A key or value that is null, or of another type than the closure takes.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("{found} where {expected} is expected")]
pub struct DatumError {
    found: String,
    expected: &'static str,
}

impl DatumError {
    #[cold]
    pub(crate) fn new(found: &Value, expected: &'static str) -> DatumError {
        DatumError { found: found.type_of().to_string(), expected }
    }
}

fn error<T>(value: &Value, expected: &'static str) -> Result<T, DatumError> {
    Err(DatumError::new(value, expected))
}

impl Datum for String {
    const SERDE: Serde = Serde::String;

    #[inline]
    fn from_value(value: &Value) -> Result<String, DatumError> {
        match value {
            Value::String(text) => Ok(text.as_str().to_owned()),
            other => error(other, "a string"),
        }
    }

    #[inline]
    fn into_value(self) -> Value {
        Value::from(self)
    }
}

/// A zero-copy string.
impl Datum for Str {
    const SERDE: Serde = Serde::String;

    #[inline]
    fn from_value(value: &Value) -> Result<Str, DatumError> {
        match value {
            Value::String(text) => Ok(text.clone().with_kind(TextKind::Text)),
            other => error(other, "a string"),
        }
    }

    #[inline]
    fn into_value(self) -> Value {
        Value::String(self.with_kind(TextKind::Text))
    }
}

impl Datum for i64 {
    const SERDE: Serde = Serde::Long;

    #[inline]
    fn from_value(value: &Value) -> Result<i64, DatumError> {
        match value {
            Value::Int(value) => Ok(*value),
            other => error(other, "a long"),
        }
    }

    #[inline]
    fn into_value(self) -> Value {
        Value::Int(self)
    }
}

impl Datum for f64 {
    const SERDE: Serde = Serde::Double;

    #[inline]
    fn from_value(value: &Value) -> Result<f64, DatumError> {
        match &*value.operand() {
            Value::Double(value) => Ok(*value),
            other => error(other, "a double"),
        }
    }

    #[inline]
    fn into_value(self) -> Value {
        Value::Double(self)
    }
}

impl Datum for bool {
    const SERDE: Serde = Serde::Boolean;

    #[inline]
    fn from_value(value: &Value) -> Result<bool, DatumError> {
        match value {
            Value::Bool(value) => Ok(*value),
            other => error(other, "a boolean"),
        }
    }

    #[inline]
    fn into_value(self) -> Value {
        Value::Bool(self)
    }
}

impl Datum for Bytes {
    const SERDE: Serde = Serde::Bytes;

    #[inline]
    fn from_value(value: &Value) -> Result<Bytes, DatumError> {
        match value {
            Value::Bytes(bytes) => Ok(bytes.clone()),
            other => error(other, "bytes"),
        }
    }

    #[inline]
    fn into_value(self) -> Value {
        Value::Bytes(self)
    }
}

/// Any JSON value.
impl Datum for Value {
    const SERDE: Serde = Serde::Json;

    #[inline]
    fn from_value(value: &Value) -> Result<Value, DatumError> {
        Ok(value.clone())
    }

    #[inline]
    fn into_value(self) -> Value {
        self
    }
}

/// A nullable value.
impl<T: Datum> Datum for Option<T> {
    const SERDE: Serde = T::SERDE;

    fn format() -> Format {
        T::format()
    }

    fn format_within_window() -> Option<Format> {
        T::format_within_window()
    }

    #[inline]
    fn from_value(value: &Value) -> Result<Option<T>, DatumError> {
        if value.is_null() { Ok(None) } else { T::from_value(value).map(Some) }
    }

    #[inline]
    fn into_value(self) -> Value {
        self.map_or(Value::Null, T::into_value)
    }
}

impl<K: Datum> Datum for Windowed<K> {
    const SERDE: Serde = Serde::Json;

    /// Uses the session format, which encodes both bounds of any window.
    fn format() -> Format {
        Format::session_windowed(K::format())
    }

    fn format_within_window() -> Option<Format> {
        Some(K::format())
    }

    fn from_value(value: &Value) -> Result<Windowed<K>, DatumError> {
        let (key, window) =
            Window::split_key(value).ok_or_else(|| DatumError::new(value, "a windowed key"))?;
        Ok(Windowed { key: K::from_value(key)?, window })
    }

    fn into_value(self) -> Value {
        self.window.with_key(self.key.into_value())
    }
}
