//! Kafka's UUID format, which is serialized as a string.

use super::{Codec, Format, FormatError};
use crate::{Type, Value};
use bytes::Bytes;
use protocol::Str;

pub(super) const UUID_BYTES: usize = 36;

impl Format {
    /// 36 characters (`UUIDSerializer`). They are read and written in lower case.
    pub fn uuid() -> Format {
        Format::new(Uuid)
    }
}

#[derive(Debug)]
struct Uuid;

impl Codec for Uuid {
    fn is_narrow(&self) -> bool {
        true
    }

    fn name(&self) -> String {
        "uuid".to_owned()
    }

    fn type_of(&self) -> Type {
        Type::String
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        let text = Str::from_utf8(to_lowercase(bytes.clone())?);
        text.map(Value::String).map_err(|error| FormatError::Codec(error.to_string()))
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let text = value.as_text().ok_or_else(|| FormatError::wrong_type(value, self))?;
        to_lowercase(text.clone().into_bytes())
    }
}

fn to_lowercase(text: Bytes) -> Result<Bytes, FormatError> {
    let is_valid_byte = |(at, byte): (usize, &u8)| match at {
        8 | 13 | 18 | 23 => *byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    if text.len() != UUID_BYTES || !text.iter().enumerate().all(is_valid_byte) {
        let message = "the text is not a uuid, such as 123e4567-e89b-12d3-a456-426614174000";
        return Err(FormatError::Codec(message.to_owned()));
    }
    let has_uppercase = text.iter().any(u8::is_ascii_uppercase);
    Ok(if has_uppercase { text.to_ascii_lowercase().into() } else { text })
}
