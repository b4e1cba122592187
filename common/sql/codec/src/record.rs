//! A record that is borrowed from a fetch response or from a task's input.

use std::ops::Deref;

use bytes::Bytes;
use protocol::Str;
use protocol::records::{self, EncodedRecord};

/// The input of a [`SourceDecoder`](crate::SourceDecoder).
#[derive(Clone, Copy, Debug, Default)]
pub struct Record<'a> {
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since the Unix epoch, or -1 if the record has no timestamp.
    pub timestamp_ms: i64,
    pub key: Option<Slice<'a>>,
    pub value: Option<Slice<'a>>,
    pub headers: Headers<'a>,
}

impl<'a> Record<'a> {
    /// Borrows a record of a fetched batch, without an allocation or a reference count.
    #[inline]
    pub fn encoded(partition: i32, record: EncodedRecord<'a>) -> Self {
        let slice = |bytes| Slice { bytes, buffer: record.buffer() };
        let (key, value) = record.key_and_value();
        Self {
            partition,
            offset: record.offset(),
            timestamp_ms: record.timestamp(),
            key: key.map(slice),
            value: value.map(slice),
            headers: Headers { decoded: &[], encoded: Some(record) },
        }
    }

    pub fn decoded(partition: i32, record: &'a records::Record) -> Self {
        Self {
            partition,
            offset: record.offset,
            timestamp_ms: record.timestamp,
            key: record.key.as_ref().map(Slice::from),
            value: record.value.as_ref().map(Slice::from),
            headers: record.headers.as_slice().into(),
        }
    }
}

/// A key or a value. It knows its buffer, which the decoders of Avro and Protobuf share.
#[derive(Clone, Copy, Debug)]
pub struct Slice<'a> {
    bytes: &'a [u8],
    buffer: &'a Bytes,
}

impl<'a> Slice<'a> {
    #[inline]
    pub(crate) fn as_bytes(self) -> &'a [u8] {
        self.bytes
    }

    /// Returns the bytes from `start` on, without copying them.
    pub(crate) fn share_from(self, start: usize) -> Bytes {
        self.buffer.slice_ref(&self.bytes[start..])
    }
}

impl<'a> From<&'a Bytes> for Slice<'a> {
    #[inline]
    fn from(buffer: &'a Bytes) -> Self {
        Self { bytes: buffer, buffer }
    }
}

impl Deref for Slice<'_> {
    type Target = [u8];

    #[inline]
    fn deref(&self) -> &[u8] {
        self.bytes
    }
}

/// The headers of a record, in one of two forms.
#[derive(Clone, Copy, Debug, Default)]
pub struct Headers<'a> {
    decoded: &'a [(Str, Option<Bytes>)],
    encoded: Option<EncodedRecord<'a>>,
}

impl<'a> Headers<'a> {
    /// Returns the names and values in order. Names can repeat.
    #[inline]
    pub fn iter(self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> {
        let decoded =
            self.decoded.iter().map(|(name, value)| (name.as_str().as_bytes(), value.as_deref()));
        decoded.chain(self.encoded.into_iter().flat_map(EncodedRecord::headers))
    }
}

impl<'a> From<&'a [(Str, Option<Bytes>)]> for Headers<'a> {
    #[inline]
    fn from(headers: &'a [(Str, Option<Bytes>)]) -> Self {
        Self { decoded: headers, encoded: None }
    }
}
