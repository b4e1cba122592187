//! Folds the records of a topic into the current rows of a table.

use sql::execute::{Reservation, Scan};
use sql_codec::Record;
use sql_types::{Datum, Result};

use crate::Progress;
use crate::pushdown::KeyFilter;
use crate::rows::RowDecoder;
use crate::scans::{Change, ChangeSink};
use crate::table::{Table, encode_key, stamp};

pub(crate) struct TableScan<'a> {
    scan: &'a Scan<'a>,
    decoder: RowDecoder,
    filter: KeyFilter,
    is_view: bool,
    table: Table<Box<[Datum]>>,
    memory: Reservation<'a>,
    key: Vec<u8>,
}

impl<'a> TableScan<'a> {
    /// `decoder` must decode the columns of the scan, and then the primary key.
    pub(crate) fn new(
        scan: &'a Scan<'a>,
        mut decoder: RowDecoder,
        filter: KeyFilter,
        partitions: i32,
    ) -> Result<Self> {
        decoder.defer_errors();
        let mut table = Table::default();
        table.set_partitions(partitions);
        let is_view = scan.relation.topic_source()?.is_view;
        let memory = scan.budget.reservation();
        Ok(Self { scan, decoder, filter, is_view, table, memory, key: Vec::new() })
    }

    /// Ends the initial load. Fails if it has left a record that cannot be decoded.
    pub(crate) fn settle(&mut self, progress: &Progress) -> Result<()> {
        self.decoder.report_absent_columns(progress, true);
        self.decoder.settle()
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = &[Datum]> {
        self.table.rows().map(AsRef::as_ref)
    }

    /// Applies a record, and passes the resulting changes to `sink`.
    ///
    /// A view's rows are identified by the bytes of their keys. After an edit of its key, the
    /// tombstones of the old keys would otherwise delete the new rows, or could not be decoded.
    pub(crate) fn apply(&mut self, record: &Record<'_>, sink: &mut ChangeSink<'_>) -> Result<()> {
        let Self { scan, decoder, filter, is_view, table, memory, key } = self;
        let mut change = |key: &[u8], new: Option<Box<[Datum]>>| {
            if let Some((old, new)) = table.apply(key, stamp(record), new)
                && old.as_ref() != new
            {
                if let Some(values) = &old {
                    sink(Change::Row { values, weight: -1 })?;
                }
                if let Some(values) = new {
                    sink(Change::Row { values, weight: 1 })?;
                }
            }
            Ok(())
        };
        let view_key = if *is_view { record.key.as_deref() } else { None };
        if let Some(key) = view_key {
            decoder.forget_errors(record);
            if record.value.is_none() {
                change(key, None)?;
                return memory.resize(table.memory_bytes() + decoder.memory_bytes());
            }
        }
        decoder.read(record, |row| {
            let (values, key_values) = row.values.split_at(scan.columns.len());
            if !filter.matches(key_values, key) {
                return Ok(());
            }
            key.clear();
            encode_key(key_values, key);
            change(view_key.unwrap_or(key), row.is_insertion.then(|| values.into()))
        })?;
        memory.resize(table.memory_bytes() + decoder.memory_bytes())
    }
}
