//! [`FileReader`]: from the bytes of one file to values.

use std::fmt::Debug;
use std::ops::Range;

use bytes::{Bytes, BytesMut};
use connect_api::{Schema, SchemaAndValue};

use crate::FileError;

/// Read size, unless a block is larger.
pub(crate) const CHUNK_BYTES: usize = 1 << 20;

/// Maximum size of a line, Avro block or Parquet page, compressed or not.
pub(crate) const MAX_BLOCK_BYTES: usize = 64 << 20;

/// The result of [`FileReader::read`].
#[derive(Clone, Debug, PartialEq)]
pub enum Next {
    Value(SchemaAndValue),
    /// The caller must pass these bytes to [`FileReader::supply`]. The range is non-empty and
    /// within the file.
    Needs(Range<u64>),
    End,
}

/// A sans-I/O file reader. It requests byte ranges, repeating a request until it is supplied.
#[derive(Debug)]
pub struct FileReader {
    decoder: Box<dyn FormatDecoder>,
    requested: Option<Range<u64>>,
    to_skip: u64,
    failure: Option<FileError>,
}

/// Format-specific decoding.
pub(crate) trait FormatDecoder: Debug + Send {
    /// Reads the next value after skipping `to_skip` values, decrementing the counter.
    fn read(&mut self, to_skip: &mut u64) -> Result<Next, FileError>;

    /// Takes exactly the bytes that `read` has asked for.
    fn supply(&mut self, bytes: Bytes);

    fn schema(&self) -> Option<&Schema>;
}

impl FileReader {
    pub(crate) fn new(decoder: Box<dyn FormatDecoder>) -> FileReader {
        FileReader { decoder, requested: None, to_skip: 0, failure: None }
    }

    /// Skips `values` values. Fully skipped blocks are not decoded, and fully skipped row groups
    /// are not requested.
    pub fn skip(&mut self, values: u64) {
        self.to_skip = self.to_skip.saturating_add(values);
    }

    /// Returns the next value, or requests more input.
    ///
    /// # Errors
    /// When the file is damaged or not supported. Every further call returns the same error.
    pub fn read(&mut self) -> Result<Next, FileError> {
        if let Some(failure) = &self.failure {
            return Err(failure.clone());
        }
        if let Some(range) = &self.requested {
            return Ok(Next::Needs(range.clone()));
        }
        let next = self.decoder.read(&mut self.to_skip);
        match &next {
            Ok(Next::Needs(range)) => self.requested = Some(range.clone()),
            Ok(_) => {}
            Err(failure) => self.failure = Some(failure.clone()),
        }
        next
    }

    /// Supplies the requested bytes. Any other input fails the next [`FileReader::read`].
    pub fn supply(&mut self, bytes: Bytes) {
        match self.requested.take() {
            Some(range) if range.end - range.start == bytes.len() as u64 => {
                self.decoder.supply(bytes);
            }
            _ => self.failure = Some(FileError::damaged("its length has changed")),
        }
    }

    /// Returns the schema of an Avro or Parquet file. Always available once `read` has returned a
    /// value or EOF.
    pub fn schema(&self) -> Option<&Schema> {
        self.decoder.schema()
    }
}

/// Buffer of unconsumed input for a sequentially read file.
#[derive(Debug)]
pub(crate) struct Window {
    pub(crate) bytes: Bytes,
    /// File offset of the end of `bytes`.
    position: u64,
    length: u64,
}

impl Window {
    pub(crate) fn new(length: u64) -> Window {
        Window { bytes: Bytes::new(), position: 0, length }
    }

    /// Requests a chunk, or more if needed to buffer `min_bytes` bytes. Returns `None` at EOF.
    pub(crate) fn request(&self, min_bytes: usize) -> Option<Next> {
        let more = min_bytes.saturating_sub(self.bytes.len()).max(CHUNK_BYTES);
        let end = self.position.saturating_add(more as u64).min(self.length);
        (self.position < end).then_some(Next::Needs(self.position..end))
    }

    pub(crate) fn supply(&mut self, more: Bytes) {
        self.position += more.len() as u64;
        self.bytes = if self.bytes.is_empty() {
            more
        } else {
            let mut joined = BytesMut::with_capacity(self.bytes.len() + more.len());
            joined.extend_from_slice(&self.bytes);
            joined.extend_from_slice(&more);
            joined.freeze()
        };
    }
}
