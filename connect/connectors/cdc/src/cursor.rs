//! Reader of binary messages. Methods return `None` if the message is too short.
//!
//! As in [`Buf`], integers are big-endian unless the method ends in `_le`.

use bytes::{Buf, Bytes};

#[derive(Clone, Debug)]
pub(crate) struct Cursor(pub(crate) Bytes);

impl Cursor {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn take(&mut self, length: usize) -> Option<Bytes> {
        (length <= self.0.len()).then(|| self.0.split_to(length))
    }

    pub(crate) fn skip(&mut self, length: usize) -> Option<()> {
        (length <= self.0.len()).then(|| self.0.advance(length))
    }

    pub(crate) fn read_u8(&mut self) -> Option<u8> {
        self.0.try_get_u8().ok()
    }

    pub(crate) fn read_u16(&mut self) -> Option<u16> {
        self.0.try_get_u16().ok()
    }

    pub(crate) fn read_u32(&mut self) -> Option<u32> {
        self.0.try_get_u32().ok()
    }

    pub(crate) fn read_u64(&mut self) -> Option<u64> {
        self.0.try_get_u64().ok()
    }

    pub(crate) fn read_u16_le(&mut self) -> Option<u16> {
        self.0.try_get_u16_le().ok()
    }

    pub(crate) fn read_u32_le(&mut self) -> Option<u32> {
        self.0.try_get_u32_le().ok()
    }

    pub(crate) fn read_u64_le(&mut self) -> Option<u64> {
        self.0.try_get_u64_le().ok()
    }

    /// Reads a big-endian unsigned integer of up to eight bytes.
    pub(crate) fn read_uint(&mut self, length: usize) -> Option<u64> {
        (length <= self.0.len().min(8)).then(|| self.0.get_uint(length))
    }

    /// Reads a little-endian unsigned integer of up to eight bytes.
    pub(crate) fn read_uint_le(&mut self, length: usize) -> Option<u64> {
        (length <= self.0.len().min(8)).then(|| self.0.get_uint_le(length))
    }

    /// Reads a NUL-terminated string.
    pub(crate) fn read_cstring(&mut self) -> Option<String> {
        let text = self.take(self.0.iter().position(|byte| *byte == 0)?)?;
        self.skip(1)?;
        Some(String::from_utf8_lossy(&text).into_owned())
    }

    /// Reads a MySQL length-encoded integer.
    pub(crate) fn read_length_encoded_int(&mut self) -> Option<usize> {
        let number = match self.read_u8()? {
            252 => self.read_uint_le(2)?,
            253 => self.read_uint_le(3)?,
            254 => self.read_uint_le(8)?,
            small => small.into(),
        };
        number.try_into().ok()
    }

    /// Reads bytes prefixed with a [`Cursor::read_length_encoded_int`] length.
    pub(crate) fn read_length_prefixed(&mut self) -> Option<Bytes> {
        let length = self.read_length_encoded_int()?;
        self.take(length)
    }
}
