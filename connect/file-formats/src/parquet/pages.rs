//! The pages of one chunk, decompressed and checked within limits before the crate `parquet`
//! decodes them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use ::parquet::basic::Compression;
use ::parquet::column::page::{Page, PageMetadata, PageReader};
use ::parquet::errors::{ParquetError, Result};
use ::parquet::file::metadata::ColumnChunkMetaData;
use ::parquet::file::serialized_reader::SerializedPageReader;
use ::parquet::schema::types::ColumnDescPtr;
use bytes::Bytes;

use super::delta;
use crate::{FileError, compression};

/// Memory limit for the pages of one batch of rows, including decoded data.
const MAX_BATCH_BYTES: usize = 512 << 20;

/// Maximum size of a decoded entry.
const ENTRY_BYTES: usize = 36;

type Decompress = fn(&[u8]) -> Result<Vec<u8>, FileError>;

pub(super) struct Pages {
    /// Treats the chunk as uncompressed.
    reader: SerializedPageReader<Bytes>,
    decompress: Option<Decompress>,
    column: ColumnDescPtr,
    /// Memory used by all columns' pages for the current batch.
    memory_used: Arc<AtomicUsize>,
}

impl Pages {
    /// `bytes` contains only the chunk.
    pub(super) fn new(
        chunk: &ColumnChunkMetaData,
        bytes: Bytes,
        memory_used: Arc<AtomicUsize>,
    ) -> Result<Pages, FileError> {
        let decompress: Option<Decompress> = match chunk.compression() {
            Compression::UNCOMPRESSED => None,
            Compression::SNAPPY => Some(compression::unsnappy),
            Compression::GZIP(_) => Some(compression::gunzip),
            Compression::ZSTD(_) => Some(compression::unzstd),
            Compression::LZ4_RAW => Some(compression::unlz4),
            _ => {
                let codec = chunk.compression_codec();
                return Err(FileError::Unsupported(format!("it is compressed with {codec:?}")));
            }
        };
        let column = chunk.column_descr_ptr();
        let reader = ColumnChunkMetaData::builder(column.clone())
            .set_total_compressed_size(bytes.len() as i64)
            .build()
            .and_then(|metadata| SerializedPageReader::new(Arc::new(bytes), &metadata, 0, None))
            .map_err(FileError::damaged)?;
        Ok(Pages { reader, decompress, column, memory_used })
    }

    fn open(&self, mut page: Page) -> Result<Page, FileError> {
        if let Some(decompress) = self.decompress {
            decompress_page(&mut page, decompress)?;
        }
        // Other pages decode at most one entry per row of the batch.
        let is_fully_decoded =
            page.is_dictionary_page() || self.column.max_rep_level() > 0 || delta::is_used(&page);
        let entries = if is_fully_decoded { page.num_values() as usize } else { 0 };
        self.reserve_memory(
            entries.saturating_mul(ENTRY_BYTES).saturating_add(page.buffer().len()),
        )?;
        let strings = delta::string_bytes(&page, &self.column)
            .ok_or_else(|| FileError::damaged("a page states more strings than it has"))?;
        self.reserve_memory(strings.try_into().unwrap_or(usize::MAX))?;
        Ok(page)
    }

    fn reserve_memory(&self, bytes: usize) -> Result<(), FileError> {
        if self.memory_used.fetch_add(bytes, Ordering::Relaxed).saturating_add(bytes)
            > MAX_BATCH_BYTES
        {
            return Err(FileError::too_large("the data decoded in one step", MAX_BATCH_BYTES));
        }
        Ok(())
    }
}

fn decompress_page(page: &mut Page, decompress: Decompress) -> Result<(), FileError> {
    // Levels in v2 data pages are never compressed.
    let (buffer, levels_length) = match page {
        Page::DataPageV2 { is_compressed: false, .. } => return Ok(()),
        Page::DataPageV2 { buf, def_levels_byte_len, rep_levels_byte_len, .. } => {
            (buf, *def_levels_byte_len as usize + *rep_levels_byte_len as usize)
        }
        Page::DataPage { buf, .. } | Page::DictionaryPage { buf, .. } => (buf, 0),
    };
    *buffer = match buffer.split_at_checked(levels_length) {
        None => return Err(FileError::damaged("a page is shorter than its levels")),
        Some((_, [])) => return Ok(()),
        Some(([], compressed)) => decompress(compressed)?.into(),
        Some((levels, compressed)) => [levels, &decompress(compressed)?].concat().into(),
    };
    Ok(())
}

impl PageReader for Pages {
    fn get_next_page(&mut self) -> Result<Option<Page>> {
        let page = self.reader.get_next_page()?.map(|page| self.open(page));
        page.transpose().map_err(|error| ParquetError::External(Box::new(error)))
    }

    fn peek_next_page(&mut self) -> Result<Option<PageMetadata>> {
        self.reader.peek_next_page()
    }

    fn skip_next_page(&mut self) -> Result<()> {
        self.reader.skip_next_page()
    }
}

impl Iterator for Pages {
    type Item = Result<Page>;

    fn next(&mut self) -> Option<Result<Page>> {
        self.get_next_page().transpose()
    }
}
