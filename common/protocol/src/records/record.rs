use std::ops::Range;

use bytes::Bytes;

use super::builder::{HEADER_OVERHEAD, RECORD_OVERHEAD};
use super::encoded::Entry;
use super::varint::Cursor;
use super::{Batch, EncodedRecords, RecordsError, TimestampType};
use crate::Str;

/// Maximum number of headers for which memory is preallocated.
const PREALLOCATED_HEADERS: usize = 16;
/// Size of an empty record, which bounds the record count that a header can claim.
const MIN_RECORD_BYTES: usize = 7;

/// One decoded record. Key, value and headers share the batch's memory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    /// Offset in the partition.
    pub offset: i64,
    /// Milliseconds since 1970.
    pub timestamp: i64,
    /// The key; `None` is Kafka's null.
    pub key: Option<Bytes>,
    /// The value; `None` is Kafka's null (a tombstone in a compacted topic).
    pub value: Option<Bytes>,
    /// Name and value of each header, in order; names may repeat.
    pub headers: Vec<(Str, Option<Bytes>)>,
}

impl Record {
    /// Decodes the key, value and headers at the cursor, which reads `body`.
    #[inline]
    pub(super) fn decode(
        offset: i64,
        timestamp: i64,
        c: &mut Cursor<'_>,
        body: &Bytes,
    ) -> Result<Self, &'static str> {
        let (key, value, count) = fields(c)?;
        let slice = |span: Span| span.map(|range| body.slice(range));
        let mut headers = Vec::with_capacity(count.min(PREALLOCATED_HEADERS));
        for _ in 0..count {
            let (name, value) = header(c)?;
            let name = Str::from_utf8(body.slice(name.clone()))
                .unwrap_or_else(|_| Str::copy(&String::from_utf8_lossy(&body[name])));
            headers.push((name, slice(value)));
        }
        check_end(c)?;
        Ok(Self { offset, timestamp, key: slice(key), value: slice(value), headers })
    }
}

/// Decodes the records of one batch, see [`super::Batch::records`]. Ends after an error.
#[derive(Debug, Clone)]
pub struct RecordIter {
    batch: Batch,
    body: Bytes,
    pos: usize,
    index: i32,
}

impl RecordIter {
    pub(super) fn new(batch: Batch, body: Bytes) -> Self {
        Self { batch, body, pos: 0, index: 0 }
    }

    /// Validates and returns up to `max` records, at least one, without decoding them. The records
    /// that precede a malformed one are returned before its error.
    pub fn next_encoded(&mut self, max: usize) -> Option<Result<EncodedRecords, RecordsError>> {
        let remaining = usize::try_from(self.batch.header().record_count - self.index).ok()?;
        let count = Some(remaining.min(max.max(1))).filter(|count| *count > 0)?;
        let mut entries = Vec::with_capacity(count.min(self.body.len() / MIN_RECORD_BYTES));
        for _ in 0..count {
            match self.scan() {
                Ok(entry) => entries.push(entry),
                Err(reason) if entries.is_empty() => return Some(Err(self.fail(reason))),
                Err(_) => break,
            }
        }
        Some(Ok(EncodedRecords::new(self.batch.clone(), self.body.clone(), entries)))
    }

    /// Returns the next record's offset and timestamp, and a cursor over the rest of that record.
    #[inline]
    fn open(&self) -> Result<(i64, i64, Cursor<'_>), &'static str> {
        let mut outer = Cursor::new(&self.body, self.pos);
        let length = outer.length().ok_or("its length is past the end of the batch")?;
        let mut c = Cursor::new(&self.body[..outer.position() + length], outer.position());
        c.byte().ok_or("no attributes")?;
        let timestamp_delta = c.varlong().ok_or("bad timestamp")?;
        let offset_delta = c.varint().ok_or("bad offset")?;
        let header = self.batch.header();
        let timestamp = match header.timestamp_type() {
            TimestampType::CreateTime => header.base_timestamp.wrapping_add(timestamp_delta),
            TimestampType::LogAppendTime => header.max_timestamp,
        };
        Ok((header.base_offset.wrapping_add(offset_delta.into()), timestamp, c))
    }

    #[inline]
    fn decode(&mut self) -> Result<Record, &'static str> {
        let (offset, timestamp, mut c) = self.open()?;
        let record = Record::decode(offset, timestamp, &mut c, &self.body)?;
        self.pos = c.position();
        self.index += 1;
        Ok(record)
    }

    fn scan(&mut self) -> Result<Entry, &'static str> {
        let (offset, timestamp, mut c) = self.open()?;
        let start = c.position();
        let (key, value, count) = fields(&mut c)?;
        let len = |span: Span| span.map_or(0, |range| range.len());
        let headers_at = c.position();
        let mut bound = RECORD_OVERHEAD + len(key) + len(value);
        for _ in 0..count {
            let (name, value) = header(&mut c)?;
            bound += HEADER_OVERHEAD + name.len() + len(value);
        }
        check_end(&c)?;
        self.pos = c.position();
        self.index += 1;
        Ok(Entry { offset, timestamp, start, headers_at, end: self.pos, bound })
    }

    #[cold]
    fn fail(&mut self, reason: &'static str) -> RecordsError {
        let index = std::mem::replace(&mut self.index, self.batch.header().record_count);
        RecordsError::Record { index, reason }
    }
}

impl Iterator for RecordIter {
    type Item = Result<Record, RecordsError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.index >= self.batch.header().record_count {
            return None;
        }
        Some(self.decode().map_err(|reason| self.fail(reason)))
    }
}

/// Position of a nullable field in a batch's body.
pub(super) type Span = Option<Range<usize>>;

/// Reads the key, the value and the number of headers.
#[inline]
fn fields(c: &mut Cursor<'_>) -> Result<(Span, Span, usize), &'static str> {
    let key = nullable(c).ok_or("bad key")?;
    let value = nullable(c).ok_or("bad value")?;
    let count = c.varint().and_then(|n| usize::try_from(n).ok()).ok_or("bad header count")?;
    Ok((key, value, count))
}

/// Reads the name and value of a header.
#[inline]
pub(super) fn header(c: &mut Cursor<'_>) -> Result<(Range<usize>, Span), &'static str> {
    let name = nullable(c).flatten().ok_or("bad header key length")?;
    Ok((name, nullable(c).ok_or("bad header value")?))
}

#[inline]
pub(super) fn nullable(c: &mut Cursor<'_>) -> Option<Span> {
    let Some(len) = c.nullable_length()? else { return Some(None) };
    let start = c.position();
    c.skip(len)?;
    Some(Some(start..start + len))
}

#[inline]
fn check_end(c: &Cursor<'_>) -> Result<(), &'static str> {
    if c.remaining() == 0 { Ok(()) } else { Err("its length is not that of its parts") }
}
