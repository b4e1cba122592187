//! [`FileWriter`]: from values to the bytes of one file.

use std::fmt::Debug;

use bytes::Bytes;
use connect_api::{DataError, Schema, SchemaAndValue};

use crate::FileError;

/// A writer for one file. The file is the concatenated output of [`take`](Self::take),
/// [`flush`](Self::flush) and finally [`finish`](Self::finish), in call order.
#[derive(Debug)]
pub struct FileWriter {
    encoder: Box<dyn FormatEncoder>,
    /// Encoded bytes not yet taken.
    ready: Vec<u8>,
    records: u64,
    size: u64,
    /// Once a block is lost, the file must not be completed.
    failure: Option<FileError>,
}

/// Format-specific encoding. A block is the unit of compression: an Avro or gzip block, or a
/// Parquet row group.
pub(crate) trait FormatEncoder: Debug + Send + Sync {
    /// Adds a value to the block and returns its size. Changes nothing on error.
    fn add(&mut self, value: &SchemaAndValue) -> Result<usize, DataError>;

    fn is_block_full(&self) -> bool;

    /// Appends any pending header and the block, if non-empty. Frees the block's memory.
    fn end_block(&mut self, out: &mut Vec<u8>) -> Result<(), FileError>;

    fn end_file(self: Box<Self>, _out: &mut Vec<u8>) -> Result<(), FileError> {
        Ok(())
    }

    fn memory(&self) -> usize;
}

impl FileWriter {
    pub(crate) fn new(encoder: Box<dyn FormatEncoder>) -> FileWriter {
        FileWriter { encoder, ready: Vec::new(), records: 0, size: 0, failure: None }
    }

    /// Adds a value. It is copied, so the writer keeps no fetched batch alive.
    ///
    /// # Errors
    /// If the format cannot represent the value, or its schema differs from the file's. The file is
    /// unchanged.
    pub fn write(&mut self, value: &SchemaAndValue) -> Result<(), DataError> {
        self.size += self.encoder.add(value)? as u64;
        self.records += 1;
        if self.encoder.is_block_full() {
            self.end_block();
        }
        Ok(())
    }

    /// Returns the number of values written.
    pub fn records(&self) -> u64 {
        self.records
    }

    /// Returns the encoded size before compression, which depends only on the values.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns the approximate memory usage in bytes. After [`FileWriter::flush`], only Parquet's
    /// footer metadata remains: a few hundred bytes per column and row group.
    pub fn memory(&self) -> usize {
        self.ready.capacity() + self.encoder.memory()
    }

    /// Returns the number of bytes that [`FileWriter::take`] would return.
    pub fn ready(&self) -> usize {
        self.ready.len()
    }

    /// Takes the bytes of completed blocks and row groups, if any.
    ///
    /// # Errors
    /// If compression or encoding failed. The file is then unusable.
    pub fn take(&mut self) -> Result<Bytes, FileError> {
        match &self.failure {
            Some(failure) => Err(failure.clone()),
            None => Ok(into_exact_bytes(std::mem::take(&mut self.ready))),
        }
    }

    /// Ends the block or row group, frees its memory, and takes all bytes so far. Small row groups
    /// make a Parquet file large and slow to query, so flush the writers that hold most.
    ///
    /// # Errors
    /// As [`FileWriter::take`].
    pub fn flush(&mut self) -> Result<Bytes, FileError> {
        self.end_block();
        self.take()
    }

    /// Ends the file, and returns the bytes that were not taken yet.
    ///
    /// # Errors
    /// As [`FileWriter::take`].
    pub fn finish(mut self) -> Result<Bytes, FileError> {
        self.end_block();
        self.failure.map_or(Ok(()), Err)?;
        self.encoder.end_file(&mut self.ready)?;
        Ok(into_exact_bytes(self.ready))
    }

    fn end_block(&mut self) {
        if let Err(failure) = self.encoder.end_block(&mut self.ready) {
            self.failure.get_or_insert(failure);
        }
    }
}

/// Converts to `Bytes` without spare capacity.
fn into_exact_bytes(bytes: Vec<u8>) -> Bytes {
    bytes.into_boxed_slice().into()
}

/// Checks that a value matches `schema`. A tombstone matches any nullable schema.
pub(crate) fn check_schema(
    schema: Option<&Schema>,
    value: &SchemaAndValue,
) -> Result<(), DataError> {
    if value.schema.as_ref() == schema || *value == SchemaAndValue::NULL {
        return Ok(());
    }
    Err(DataError::new("the value has another schema than the file"))
}
