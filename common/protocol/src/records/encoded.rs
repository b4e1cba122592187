//! Records that are copied from one batch to another without being decoded.

use bytes::Bytes;

use super::header::{CODEC_MASK, TRANSACTIONAL};
use super::record::{header, nullable};
use super::varint::Cursor;
use super::{Batch, Record};

/// Location of a validated record in its batch's body.
#[derive(Debug, Clone)]
pub(super) struct Entry {
    pub(super) offset: i64,
    pub(super) timestamp: i64,
    /// Position of the key's length. From here on, the encoding is the same in every batch.
    pub(super) start: usize,
    pub(super) headers_at: usize,
    pub(super) end: usize,
    pub(super) bound: usize,
}

/// Validated records of one batch, in Kafka's encoding. See [`super::RecordIter::next_encoded`].
#[derive(Debug, Clone)]
pub struct EncodedRecords {
    batch: Batch,
    /// The decompressed records.
    body: Bytes,
    entries: Vec<Entry>,
}

impl EncodedRecords {
    pub(super) fn new(batch: Batch, body: Bytes, entries: Vec<Entry>) -> Self {
        Self { batch, body, entries }
    }

    pub(super) fn batch(&self) -> &Batch {
        &self.batch
    }

    /// Returns the number of records.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether there are no records.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Iterates over the records.
    #[inline]
    pub fn iter(&self) -> impl ExactSizeIterator<Item = EncodedRecord<'_>> + Clone {
        self.entries.iter().map(|entry| EncodedRecord { entry, body: &self.body })
    }

    /// Visits the records in order, and removes those that `keep` rejects.
    pub fn retain(&mut self, mut keep: impl FnMut(EncodedRecord<'_>) -> bool) {
        self.entries.retain(|entry| keep(EncodedRecord { entry, body: &self.body }));
    }

    /// Returns the original batch if producing it is equivalent to producing these records: none
    /// was removed here or by compaction, and the timestamps are the producer's.
    pub fn whole_batch(&self) -> Option<&Batch> {
        let header = self.batch.header();
        let last = self.entries.last()?;
        let offsets = self.entries.iter().map(|entry| entry.offset);
        let is_whole = header.attributes & !(CODEC_MASK | TRANSACTIONAL) == 0
            && usize::try_from(header.record_count) == Ok(self.len())
            && last.end == self.body.len()
            && offsets.eq(header.base_offset..header.next_offset())
            && self.entries.iter().map(|entry| entry.timestamp).max() == Some(header.max_timestamp);
        is_whole.then_some(&self.batch)
    }
}

/// A view of one of [`EncodedRecords`].
#[derive(Debug, Clone, Copy)]
pub struct EncodedRecord<'a> {
    entry: &'a Entry,
    body: &'a Bytes,
}

impl<'a> EncodedRecord<'a> {
    /// Returns the offset in the partition.
    pub fn offset(self) -> i64 {
        self.entry.offset
    }

    /// Returns the timestamp in milliseconds since the Unix epoch.
    pub fn timestamp(self) -> i64 {
        self.entry.timestamp
    }

    /// Returns the record's [`super::BatchBuilder::record_bound`].
    pub fn size_bound(self) -> usize {
        self.entry.bound
    }

    /// Returns the key and the value without sharing or copying them.
    #[inline]
    pub fn key_and_value(self) -> (Option<&'a [u8]>, Option<&'a [u8]>) {
        let fields = &self.body[self.entry.start..self.entry.headers_at];
        let mut c = Cursor::new(fields, 0);
        let key = nullable(&mut c).flatten();
        let value = nullable(&mut c).flatten();
        (key.map(|key| &fields[key]), value.map(|value| &fields[value]))
    }

    /// Returns the buffer that holds the key, the value and the headers, for [`Bytes::slice_ref`].
    #[inline]
    pub fn buffer(self) -> &'a Bytes {
        self.body
    }

    /// Iterates over the names and values of the headers.
    #[inline]
    pub fn headers(self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> {
        let headers = &self.body[self.entry.headers_at..self.entry.end];
        let mut c = Cursor::new(headers, 0);
        std::iter::from_fn(move || header(&mut c).ok())
            .map(|(name, value)| (&headers[name], value.map(|value| &headers[value])))
    }

    /// Decodes the record.
    pub fn decode(self) -> Record {
        let Entry { offset, timestamp, start, end, .. } = *self.entry;
        Record::decode(offset, timestamp, &mut Cursor::new(&self.body[..end], start), self.body)
            .expect("the same parser validated these bytes")
    }

    /// Returns the encoded key, value and headers.
    pub(super) fn content(self) -> &'a [u8] {
        &self.body[self.entry.start..self.entry.end]
    }
}
