//! Merges the changes between two flushes into one upsert or deletion per key.

use std::vec;

use indexmap::IndexMap;
use sql_types::{Result, row};

use crate::encoding::row_size;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Properties, Step, Stream};
use crate::state::{Counted, Key};
use crate::{Batch, Progress};

/// The approximate memory of a changed key, without its rows.
const KEY_BYTES: usize = 128;

/// In `input`, `key` must be unique at the end of every flush.
pub(super) fn plan(planner: &mut Planner, input: &Stream, key: &[usize]) -> Stream {
    let properties = Properties::new(&input.columns, input.distribution.clone());
    let step = Step { title: "Net changes", details: String::new(), store: None, properties };
    let columns = key.to_vec();
    planner.add(&[input], step, move || {
        Box::new(NetChanges { columns: columns.clone(), ..NetChanges::default() })
    })
}

#[derive(Debug, Default)]
struct NetChanges {
    columns: Vec<usize>,
    /// The rows whose net weight is not 0, by the exact values of their key. `1.0` and `1.00` can
    /// be different keys of a record.
    changes: IndexMap<Key, Vec<Counted>, foldhash::fast::RandomState>,
    bytes: usize,
    /// The rest of the current flush.
    results: Option<vec::IntoIter<Counted>>,
    key: Vec<u8>,
}

impl NetChanges {
    /// Returns the deletions, and then the upserts. A format may give a deleted key and a new one
    /// the same bytes.
    fn take_results(&mut self) -> Vec<Counted> {
        self.bytes = 0;
        let changes = self.changes.drain(..);
        let results = changes.filter_map(|(_, rows)| rows.into_iter().max_by_key(|row| row.count));
        let (mut deletions, upserts): (Vec<_>, Vec<_>) = results.partition(|row| row.count < 0);
        deletions.extend(upserts);
        deletions
    }
}

impl Operator for NetChanges {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, _: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            self.key.clear();
            for column in &self.columns {
                row::encode(&row.values[*column], &mut self.key);
            }
            let rows = self.changes.entry(self.key[..].into()).or_insert_with(|| {
                self.bytes += KEY_BYTES + self.key.len();
                Vec::with_capacity(2)
            });
            match rows.iter().position(|other| *other.row == *row.values) {
                Some(index) => {
                    rows[index].add(row.values, row.weight);
                    if rows[index].count == 0 {
                        let removed = rows.swap_remove(index);
                        self.bytes = self.bytes.saturating_sub(row_size(&removed.row));
                    }
                }
                None => {
                    let added =
                        rows.push_mut(Counted { row: row.values.into(), count: row.weight });
                    self.bytes += row_size(&added.row);
                }
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, _: &mut Context<'_>) -> Result<Progress> {
        let mut results = self.results.take().unwrap_or_else(|| self.take_results().into_iter());
        while !out.is_full() {
            let Some(Counted { row, count }) = results.next() else { return Ok(Progress::Done) };
            out.push(row, count.signum());
        }
        self.results = Some(results);
        Ok(Progress::More)
    }

    fn buffered_bytes(&self) -> usize {
        self.bytes
    }
}
