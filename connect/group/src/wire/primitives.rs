//! Numbers, strings and byte strings of Kafka's protocol. `what` names the field for an error.

use super::WireError;

const NULL: i32 = -1;

#[derive(Default)]
pub(super) struct Writer(Vec<u8>);

impl Writer {
    pub(super) fn i16(&mut self, value: i16) {
        self.0.extend(value.to_be_bytes());
    }

    pub(super) fn i32(&mut self, value: i32) {
        self.0.extend(value.to_be_bytes());
    }

    pub(super) fn i64(&mut self, value: i64) {
        self.0.extend(value.to_be_bytes());
    }

    pub(super) fn length(&mut self, length: usize, what: &'static str) -> Result<(), WireError> {
        self.i32(i32::try_from(length).map_err(|_| WireError::TooLarge(what))?);
        Ok(())
    }

    pub(super) fn string(&mut self, text: &str, what: &'static str) -> Result<(), WireError> {
        self.i16(i16::try_from(text.len()).map_err(|_| WireError::TooLarge(what))?);
        self.0.extend(text.as_bytes());
        Ok(())
    }

    pub(super) fn nullable_bytes(
        &mut self,
        bytes: Option<&[u8]>,
        what: &'static str,
    ) -> Result<(), WireError> {
        match bytes {
            Some(bytes) => {
                self.length(bytes.len(), what)?;
                self.0.extend(bytes);
            }
            None => self.i32(NULL),
        }
        Ok(())
    }

    pub(super) fn finish(self) -> Vec<u8> {
        self.0
    }
}

pub(super) struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    /// Creates a reader positioned after the version header.
    pub(super) fn versioned(bytes: &'a [u8]) -> Result<Self, WireError> {
        let mut reader = Reader(bytes);
        if reader.i16("the version")? < 0 {
            return Err(WireError::Negative("the version"));
        }
        Ok(reader)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn array<const N: usize>(&mut self, what: &'static str) -> Result<[u8; N], WireError> {
        let (first, rest) = self.0.split_first_chunk().ok_or(WireError::Truncated(what))?;
        self.0 = rest;
        Ok(*first)
    }

    fn take(&mut self, length: usize, what: &'static str) -> Result<&'a [u8], WireError> {
        self.0.split_off(..length).ok_or(WireError::Truncated(what))
    }

    pub(super) fn i16(&mut self, what: &'static str) -> Result<i16, WireError> {
        self.array(what).map(i16::from_be_bytes)
    }

    pub(super) fn i32(&mut self, what: &'static str) -> Result<i32, WireError> {
        self.array(what).map(i32::from_be_bytes)
    }

    pub(super) fn i64(&mut self, what: &'static str) -> Result<i64, WireError> {
        self.array(what).map(i64::from_be_bytes)
    }

    /// The length of an array or of bytes; `None` for null.
    pub(super) fn length(&mut self, what: &'static str) -> Result<Option<usize>, WireError> {
        match self.i32(what)? {
            NULL => Ok(None),
            length => usize::try_from(length).map(Some).map_err(|_| WireError::Negative(what)),
        }
    }

    pub(super) fn string(&mut self, what: &'static str) -> Result<&'a str, WireError> {
        let length = usize::try_from(self.i16(what)?).map_err(|_| WireError::Negative(what))?;
        str::from_utf8(self.take(length, what)?).map_err(|_| WireError::NotUtf8(what))
    }

    pub(super) fn nullable_bytes(
        &mut self,
        what: &'static str,
    ) -> Result<Option<&'a [u8]>, WireError> {
        self.length(what)?.map(|length| self.take(length, what)).transpose()
    }
}
