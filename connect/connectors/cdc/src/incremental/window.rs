//! Reconciles a chunk with the changes that stream while it is read.

use std::collections::{HashMap, HashSet};

use connect_api::{Type, Value};
use ring::digest::{SHA256, digest};

use super::Chunk;
use super::partial::PartialRow;
use crate::position::LogPosition;
use crate::selection::TableName;
use crate::table::Table;

/// If more rows change before the chunk arrives, it is read again.
const MAX_CHANGED: usize = 1_000_000;
/// Limits the partial rows that are kept before the chunk arrives.
const MAX_PARTIAL: usize = 10_000;

#[derive(Debug, Default)]
pub(crate) struct Window {
    table: Option<TableName>,
    /// The columns that identify a row. If they change, identities cannot be compared.
    columns: Option<Vec<(String, Type)>>,
    changed: HashSet<String>,
    /// The changed rows without a complete record. A chunk that has a `None` row is read again.
    partial: HashMap<String, Option<PartialRow>>,
    /// The chunk and the identities of its rows.
    chunk: Option<(Chunk, HashSet<String>)>,
    is_stale: bool,
}

impl Window {
    pub(crate) fn new(table: Option<TableName>) -> Window {
        Window { table, ..Window::default() }
    }

    /// Records a change, given its old and new row. A truncate has neither.
    pub(crate) fn observe(
        &mut self,
        table: &Table,
        rows: [Option<&[Value]>; 2],
        unsent: Vec<usize>,
    ) {
        if self.is_stale || self.table.as_ref() != Some(table.name()) {
            return;
        }
        self.check_columns(table);
        // Without a key, only the old row is outdated. The new one may equal another row.
        let after = rows[1].filter(|_| !table.identity_columns().is_empty());
        let [old, new] = [rows[0], after].map(|row| row.map(|row| identify(table, row)));
        if old != new
            && let Some(old) = old
        {
            self.record(old, None);
        }
        if let Some((new, row)) = new.zip(after) {
            self.record(new, (!unsent.is_empty()).then(|| PartialRow::new(table, row, unsent)));
        }
        self.is_stale |= rows == [None, None] || self.changed.len() > MAX_CHANGED;
    }

    fn record(&mut self, identity: String, partial: Option<PartialRow>) {
        if self.chunk.as_ref().is_some_and(|(_, chunk_keys)| !chunk_keys.contains(&identity)) {
            return;
        }
        match (partial, self.partial.remove(&identity)) {
            (Some(row), Some(earlier)) => {
                self.partial.insert(identity, earlier.and_then(|earlier| row.merge(earlier)));
            }
            (Some(row), None) if !self.changed.contains(&identity) => {
                let has_capacity = self.chunk.is_some() || self.partial.len() < MAX_PARTIAL;
                self.partial.insert(identity.clone(), has_capacity.then_some(row));
                self.changed.insert(identity);
            }
            _ => _ = self.changed.insert(identity),
        }
    }

    fn check_columns(&mut self, table: &Table) {
        let columns = table.identity_columns();
        self.is_stale |= self.columns.get_or_insert_with(|| columns.to_vec()) != columns;
    }

    pub(crate) fn fill(&mut self, chunk: Chunk) {
        if let Some((table, _)) = chunk.rows.first() {
            self.check_columns(table);
        }
        let chunk_keys = chunk.rows.iter().map(|(table, row)| identify(table, row)).collect();
        self.chunk = Some((chunk, chunk_keys));
    }

    /// Returns the position at which the window closes, once it has its chunk.
    pub(crate) fn watermark(&self) -> Option<&LogPosition> {
        self.chunk.as_ref().map(|(chunk, _)| &chunk.watermark.log_position)
    }

    /// Returns the chunk without the rows that were streamed, or `None` if it must be read again.
    pub(crate) fn close(mut self) -> Option<Chunk> {
        let (mut chunk, _) = self.chunk.filter(|_| !self.is_stale)?;
        for (table, row) in std::mem::take(&mut chunk.rows) {
            let identity = identify(&table, &row);
            let row = match self.partial.remove(&identity) {
                Some(partial) => partial?.complete(&table, &row)?,
                None if self.changed.contains(&identity) => continue,
                None => row,
            };
            chunk.rows.push((table, row));
        }
        Some(chunk)
    }
}

/// Identifies a row by its key, or else by its values, which are hashed because they can be large.
fn identify(table: &Table, row: &[Value]) -> String {
    table
        .identity(row)
        .unwrap_or_else(|| hex::encode(digest(&SHA256, format!("{row:?}").as_bytes())))
}
