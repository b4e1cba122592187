//! Shared allocations for the small parts of outgoing records.

use crate::serdes::write_json;
use crate::{Format, FormatError, Serde, Value};
use bytes::{Bytes, BytesMut};

const CHUNK_BYTES: usize = 4096;

/// A part keeps its whole chunk alive, so this suits only bytes that are dropped once sent.
#[derive(Debug, Default)]
pub(crate) struct Arena(BytesMut);

impl Arena {
    /// Returns what `fill` writes, which is expected to be at most `max_bytes`.
    #[inline]
    pub(crate) fn build(&mut self, max_bytes: usize, fill: impl FnOnce(&mut BytesMut)) -> Bytes {
        if max_bytes > CHUNK_BYTES / 4 {
            let mut buffer = BytesMut::with_capacity(max_bytes);
            fill(&mut buffer);
            return buffer.freeze();
        }
        if self.0.capacity() < max_bytes {
            self.0 = BytesMut::with_capacity(CHUNK_BYTES);
        }
        fill(&mut self.0);
        self.0.split().freeze()
    }

    #[inline]
    pub(crate) fn copy(&mut self, bytes: &[u8]) -> Bytes {
        self.build(bytes.len(), |out| out.extend_from_slice(bytes))
    }

    /// Like [`Format::write`].
    #[inline]
    pub(crate) fn write(
        &mut self,
        format: &Format,
        value: &Value,
    ) -> Result<Option<Bytes>, FormatError> {
        match (format.serde(), value) {
            (Serde::Long, Value::Int(int)) => Ok(Some(self.copy(&int.to_be_bytes()))),
            (Serde::Json, value) if !value.is_null() => {
                Ok(Some(write_json(value, format.decoding().numbers, |text| self.copy(text))?))
            }
            _ => format.write(value),
        }
    }
}
