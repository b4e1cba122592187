//! Reads the Parquet footer, which holds the schema and row group locations.

use std::panic::{AssertUnwindSafe, catch_unwind};

use ::parquet::errors::ParquetError;
use ::parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader};
use connect_formats::avro::Avro;

use super::assemble::Node;
use super::interpret::interpret;
use super::{MAGIC, SCHEMA_KEY, nesting};
use crate::FileError;

const MAX_FOOTER_BYTES: usize = 32 << 20;

/// After the footer: its length and the magic bytes.
const TRAILER_BYTES: usize = 8;

/// Metadata key under which Java's parquet-avro stores the schema.
const JAVA_SCHEMA_KEY: &str = "parquet.avro.schema";

#[derive(Debug)]
pub(super) struct Footer {
    pub(super) metadata: ParquetMetaData,
    pub(super) root: Node,
}

/// Returns the number of trailing bytes that the footer occupies, given the file's tail.
pub(super) fn length(tail: &[u8]) -> Result<usize, FileError> {
    let length_bytes = tail.strip_suffix(MAGIC).and_then(<[u8]>::last_chunk);
    let length_bytes =
        length_bytes.ok_or_else(|| FileError::damaged("it does not end as a Parquet file does"))?;
    match u32::from_le_bytes(*length_bytes) as usize {
        length if length > MAX_FOOTER_BYTES => {
            Err(FileError::too_large("the footer", MAX_FOOTER_BYTES))
        }
        length => Ok(length + TRAILER_BYTES),
    }
}

impl Footer {
    /// Parses the last [`length`] bytes of the file.
    pub(super) fn parse(avro: &Avro, bytes: &[u8]) -> Result<Footer, FileError> {
        let bytes = &bytes[..bytes.len().saturating_sub(TRAILER_BYTES)];
        nesting::check(bytes)?;
        let metadata = catch_panic(|| ParquetMetaDataReader::decode_metadata(bytes))?;
        let file = metadata.file_metadata();
        let mut entries = file.key_value_metadata().into_iter().flatten();
        let writer_schema =
            entries.find(|entry| [SCHEMA_KEY, JAVA_SCHEMA_KEY].contains(&entry.key.as_str()));
        let writer_schema =
            writer_schema.and_then(|entry| avro.sequence_decoder(entry.value.as_ref()?).ok());
        if !file.schema().is_group() {
            return Err(FileError::damaged("its schema has no columns"));
        }
        let root = interpret(
            file.schema(),
            writer_schema.as_ref().and_then(|writer_schema| writer_schema.schema()),
        )?;
        let matches_schema = |group: &::parquet::file::metadata::RowGroupMetaData| {
            group.num_rows() >= 0 && group.num_columns() == root.columns.len()
        };
        if !metadata.row_groups().iter().all(matches_schema) {
            return Err(FileError::damaged("a row group does not fit the schema"));
        }
        Ok(Footer { metadata, root })
    }
}

/// Runs a `parquet` decoder, catching the panics that some corrupt input causes.
pub(super) fn catch_panic<T>(
    decode: impl FnOnce() -> Result<T, ParquetError>,
) -> Result<T, FileError> {
    match catch_unwind(AssertUnwindSafe(decode)) {
        Ok(Ok(decoded)) => Ok(decoded),
        Ok(Err(ParquetError::External(error))) => {
            Err(error.downcast().map_or_else(FileError::damaged, |file_error| *file_error))
        }
        Ok(Err(error)) => Err(FileError::damaged(error)),
        Err(_) => Err(FileError::damaged("a page or the footer cannot be decoded")),
    }
}
