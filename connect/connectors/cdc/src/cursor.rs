//! Reader of binary messages. Methods return `None` if the message is too short.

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

    pub(crate) fn byte(&mut self) -> Option<u8> {
        self.0.try_get_u8().ok()
    }

    /// Reads a big-endian unsigned integer of up to eight bytes.
    pub(crate) fn big(&mut self, length: usize) -> Option<u64> {
        (length <= self.0.len().min(8)).then(|| self.0.get_uint(length))
    }

    /// Reads a little-endian unsigned integer of up to eight bytes.
    pub(crate) fn little(&mut self, length: usize) -> Option<u64> {
        (length <= self.0.len().min(8)).then(|| self.0.get_uint_le(length))
    }

    /// Reads a NUL-terminated string.
    pub(crate) fn terminated(&mut self) -> Option<String> {
        let text = self.take(self.0.iter().position(|byte| *byte == 0)?)?;
        self.skip(1)?;
        Some(String::from_utf8_lossy(&text).into_owned())
    }

    /// Reads a MySQL length-encoded integer.
    pub(crate) fn packed(&mut self) -> Option<usize> {
        let number = match self.byte()? {
            252 => self.little(2)?,
            253 => self.little(3)?,
            254 => self.little(8)?,
            small => small.into(),
        };
        number.try_into().ok()
    }

    /// Reads bytes prefixed with a [`Cursor::packed`] length.
    pub(crate) fn counted(&mut self) -> Option<Bytes> {
        let length = self.packed()?;
        self.take(length)
    }
}
