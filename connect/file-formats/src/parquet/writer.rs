//! Writes a Parquet file, buffering each row group by column and recording its location for the
//! footer.

use std::sync::Arc;

use ::parquet::errors::Result as Encoded;
use ::parquet::file::metadata::{
    ColumnChunkMetaData, FileMetaData, KeyValue, ParquetMetaData, ParquetMetaDataWriter,
    RowGroupMetaData,
};
use ::parquet::file::writer::{SerializedRowGroupWriter, TrackedWrite};
use connect_api::{DataError, SchemaAndValue};

use super::column::{Column, Levels};
use super::plan::{Plan, unsupported_schema};
use super::{MAGIC, SCHEMA_KEY, chunk};
use crate::FileError;
use crate::writer::{FormatEncoder, check_schema};

const ROW_GROUP_BYTES: usize = 8 << 20;

/// Memory used by a chunk's metadata, including an estimate for statistics.
const CHUNK_MEMORY: usize = size_of::<ColumnChunkMetaData>() + 128;

#[derive(Debug)]
pub(crate) struct Writer {
    plan: Arc<Plan>,
    /// Empty between two row groups.
    columns: Vec<Column>,
    rows: usize,
    size: usize,
    /// Current file length.
    position: i64,
    row_groups: Vec<RowGroupMetaData>,
}

impl Writer {
    pub(crate) fn new(plan: Arc<Plan>) -> Writer {
        Writer { plan, columns: Vec::new(), rows: 0, size: 0, position: 0, row_groups: Vec::new() }
    }

    fn write_row_group(&mut self, columns: Vec<Column>, out: &mut Vec<u8>) -> Encoded<()> {
        let Plan { columns: schema, properties, .. } = &*self.plan;
        let mut out = TrackedWrite::new(out);
        let index = self.row_groups.len().try_into()?;
        let mut group = SerializedRowGroupWriter::new(
            schema.clone(),
            properties.clone(),
            &mut out,
            index,
            None,
        );
        for column in columns {
            if let Some(mut writer) = group.next_column()? {
                chunk::write(column, writer.untyped())?;
                writer.close()?;
            }
        }
        let mut group = Arc::unwrap_or_clone(group.close()?).into_builder();
        let chunks = group.take_columns().into_iter();
        let chunks = chunks.map(|chunk| chunk::metadata_at(chunk, self.position));
        let group = group.set_column_metadata(chunks.collect::<Encoded<_>>()?);
        self.row_groups.push(group.set_file_offset(self.position).build()?);
        self.position += out.bytes_written() as i64;
        out.into_inner().map(drop)
    }
}

impl FormatEncoder for Writer {
    fn add(&mut self, value: &SchemaAndValue) -> Result<usize, DataError> {
        check_schema(Some(&self.plan.schema), value)?;
        if self.columns.is_empty() {
            self.columns = self.plan.columns.columns().iter().map(|c| Column::new(c)).collect();
        }
        let shredded = self.plan.root.shred(&value.value, Levels::default(), 0, &mut self.columns);
        let size = shredded.map_err(|error| {
            self.columns.iter_mut().for_each(|column| column.truncate(self.rows));
            unsupported_schema(error)
        })?;
        self.rows += 1;
        self.size += size;
        Ok(size)
    }

    fn is_block_full(&self) -> bool {
        self.size >= ROW_GROUP_BYTES
    }

    fn end_block(&mut self, out: &mut Vec<u8>) -> Result<(), FileError> {
        if self.position == 0 {
            out.extend_from_slice(MAGIC);
            self.position = MAGIC.len() as i64;
        }
        let columns = std::mem::take(&mut self.columns);
        self.size = 0;
        if std::mem::take(&mut self.rows) == 0 {
            return Ok(());
        }
        self.write_row_group(columns, out).map_err(FileError::unwritable)
    }

    fn end_file(self: Box<Self>, out: &mut Vec<u8>) -> Result<(), FileError> {
        let Plan { columns, properties, avro_schema, .. } = &*self.plan;
        let file = FileMetaData::new(
            properties.writer_version().as_num(),
            self.row_groups.iter().map(RowGroupMetaData::num_rows).sum(),
            Some(properties.created_by().to_owned()),
            avro_schema.clone().map(|text| vec![KeyValue::new(SCHEMA_KEY.to_owned(), text)]),
            columns.clone(),
            None,
        );
        let footer = ParquetMetaData::new(file, self.row_groups);
        ParquetMetaDataWriter::new(out, &footer).finish().map_err(FileError::unwritable)
    }

    fn memory(&self) -> usize {
        let chunks = self.row_groups.len() * self.plan.columns.num_columns();
        self.columns.iter().map(Column::memory).sum::<usize>() + chunks * CHUNK_MEMORY
    }
}
