//! The format of keys or values that are always absent.

use super::{Codec, Format, FormatError};
use crate::{Type, Value};
use bytes::Bytes;

impl Format {
    /// Null, and nothing else (`VoidSerializer`).
    pub fn void() -> Format {
        Format::new(Void)
    }
}

#[derive(Debug)]
struct Void;

impl Codec for Void {
    fn name(&self) -> String {
        "void".to_owned()
    }

    fn type_of(&self) -> Type {
        Type::Null
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        Err(FormatError::Codec(format!(
            "{} bytes are not a valid void: it is always null",
            bytes.len()
        )))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        Err(FormatError::wrong_type(value, self))
    }
}
