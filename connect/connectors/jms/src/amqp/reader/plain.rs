//! The types of AMQP that become one of Connect's.

use connect_api::Value;
use protocol::Str;

use super::{Reader, malformed};
use crate::error::Failure;

impl Reader<'_> {
    /// A number without a sign becomes a wider one. A decimal, and text that is not UTF-8, become
    /// bytes.
    pub(super) fn plain(&mut self, code: u8, width: usize) -> Result<Value, Failure> {
        Ok(match code {
            0x40 => Value::Null,
            0x41 | 0x42 => Value::Boolean(code == 0x41),
            0x56 => Value::Boolean(self.fixed()? != [0]),
            0x51 => Value::Int8(i8::from_be_bytes(self.fixed()?)),
            0x50 => Value::Int16(u8::from_be_bytes(self.fixed()?).into()),
            0x61 => Value::Int16(i16::from_be_bytes(self.fixed()?)),
            0x54 => Value::Int32(i8::from_be_bytes(self.fixed()?).into()),
            0x60 => Value::Int32(u16::from_be_bytes(self.fixed()?).into()),
            0x71 => Value::Int32(i32::from_be_bytes(self.fixed()?)),
            0x43 => Value::Int64(0),
            0x52 => Value::Int64(u8::from_be_bytes(self.fixed()?).into()),
            0x55 => Value::Int64(i8::from_be_bytes(self.fixed()?).into()),
            0x70 => Value::Int64(u32::from_be_bytes(self.fixed()?).into()),
            0x81 | 0x83 => Value::Int64(i64::from_be_bytes(self.fixed()?)),
            0x72 => Value::Float32(f32::from_be_bytes(self.fixed()?)),
            0x82 => Value::Float64(f64::from_be_bytes(self.fixed()?)),
            0x73 => {
                let letter = char::from_u32(u32::from_be_bytes(self.fixed()?));
                Value::String(letter.unwrap_or(char::REPLACEMENT_CHARACTER).to_string().into())
            }
            0x74 | 0x84 | 0x94 => Value::Bytes(self.bytes(1 << ((code >> 4) - 5))?),
            0xa0 | 0xb0 | 0xa1 | 0xb1 | 0xa3 | 0xb3 => {
                let size = self.number(width)? as usize;
                let bytes = self.bytes(size)?;
                let text = (code & 1 == 1).then(|| Str::from_utf8(bytes.clone()).ok()).flatten();
                text.map_or(Value::Bytes(bytes), Value::String)
            }
            _ => return Err(malformed(&format!("{code:#04x} is not a known type code"))),
        })
    }
}
