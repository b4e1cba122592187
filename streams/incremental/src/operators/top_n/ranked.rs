//! Top-N over the sorted rows of each partition.
//!
//! Each row is stored with the copies that have been emitted for it. A flush reads a changed
//! partition up to the limit, and emits the differences. A row after the last selected one does not
//! change its partition, and is not even stored if the input is append-only.

use std::mem;
use std::ops::{Bound, ControlFlow};

use sql_types::{Result, Timestamp};

use super::ranks::{Candidate, Ranker, Selection, is_beyond};
use crate::operator::{Context, Input, Operator};
use crate::operators::expiry::{Expiry, clear};
use crate::operators::partitions::Partitioning;
use crate::state::{Groups, Key, State, Table, Value};
use crate::{Batch, Direction, Progress, Row, Storage, StoreId};

/// Between flushes, a partition of an append-only input discards its surplus rows after this many
/// insertions, or after as many as it has rows if that is more.
const MIN_ROWS_TO_TRIM: i64 = 64;

#[derive(Debug)]
pub(super) struct Ranked {
    partitioning: Partitioning,
    selection: Selection,
    is_append_only: bool,
    rows: Groups<Candidate>,
    summaries: Table<Summary>,
    expiry: Expiry,
    /// The scan whose changes did not fit in the last batch.
    paused: Option<Scan>,
    partition: Vec<u8>,
    key: Vec<u8>,
}

/// The outcome of a partition's last scan. Only the boundary is stored.
#[derive(Debug, Default)]
struct Summary {
    /// See [`Ranker::boundary`].
    boundary: Key,
    rows: i64,
    /// The number of changes since the scan.
    changes: i64,
}

#[derive(Debug, Default)]
struct Scan {
    partition: Key,
    /// The first key that is left.
    start: Key,
    ranker: Ranker,
}

impl Ranked {
    pub(super) fn new(
        partitioning: Partitioning,
        selection: Selection,
        is_append_only: bool,
        store: StoreId,
    ) -> Self {
        Self {
            selection,
            is_append_only,
            rows: Groups::new(store, 0),
            summaries: Table::new(store, 1),
            expiry: Expiry::new(partitioning.lifetime, store, 2),
            partitioning,
            paused: None,
            partition: Vec::new(),
            key: Vec::new(),
        }
    }

    /// Applies a change whose keys have been set.
    fn apply(&mut self, row: Row<'_>, storage: &mut dyn Storage) -> Result<()> {
        let summary = self.summaries.slot(&self.partition, storage)?;
        let is_surplus = is_beyond(&self.summaries.get(summary).boundary, &self.key);
        if is_surplus && self.is_append_only {
            return Ok(());
        }
        let slot = self.rows.slot(&self.partition, storage)?;
        self.rows.update(slot, &self.key, storage, |it| it.input.add(row.values, row.weight))?;
        if is_surplus {
            return Ok(());
        }
        let summary = self.summaries.get_mut(summary);
        summary.changes += 1;
        if summary.changes == 1 {
            self.expiry.track(row.values, &self.partition)?;
        }
        if self.is_append_only && summary.changes > summary.rows.max(MIN_ROWS_TO_TRIM) {
            let scan = Scan { partition: self.partition[..].into(), ..Scan::default() };
            self.scan(scan, None, storage)?;
        }
        Ok(())
    }

    /// Ranks a partition, discards the rows that cannot return, and emits the changes if there is
    /// an `out`. Returns the rest of the scan if `out` is full.
    fn scan(
        &mut self,
        scan: Scan,
        mut out: Option<&mut Batch>,
        storage: &mut dyn Storage,
    ) -> Result<Option<Scan>> {
        let Scan { partition, start, mut ranker } = scan;
        let selection = self.selection;
        let summary = self.summaries.slot(&partition, storage)?;
        let old_boundary = &self.summaries.get(summary).boundary;
        let slot = self.rows.slot(&partition, storage)?;
        let bounds = (Bound::Included(&start[..]), Bound::Unbounded);
        let mut rest = None;
        let _ = self.rows.scan(slot, bounds, Direction::Ascending, storage, &mut |entry| {
            if !self.is_append_only
                && is_beyond(&ranker.boundary, entry.key())
                && is_beyond(old_boundary, entry.key())
            {
                return Ok(ControlFlow::Break(()));
            }
            let rank = ranker.peek(selection.ranking, entry.key());
            let copies = selection.within_limit(rank, entry.value().input.count);
            if self.is_append_only && copies != entry.value().input.count {
                entry.value_mut().input.count = copies;
            }
            if let Some(out) = &mut out {
                let target = selection.output(rank, copies);
                while entry.value().emitted != target {
                    if out.is_full() {
                        rest = Some(Key::from(entry.key()));
                        return Ok(ControlFlow::Break(()));
                    }
                    entry.value_mut().step(target, selection, out);
                }
            }
            if copies > 0 {
                let row = &entry.value().input.row;
                ranker.advance(selection, &self.partitioning.order, entry.key(), row, copies)?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if let Some(start) = rest {
            return Ok(Some(Scan { partition, start, ranker }));
        }
        *self.summaries.get_mut(summary) =
            Summary { boundary: ranker.boundary, rows: ranker.rows, changes: 0 };
        Ok(None)
    }

    fn next_scan(&mut self) -> Option<Scan> {
        self.paused.take().or_else(|| {
            let slot = self.summaries.next_changed()?;
            Some(Scan { partition: self.summaries.key(slot).into(), ..Scan::default() })
        })
    }
}

impl Operator for Ranked {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            match self.partitioning.set_keys(row.values, &mut self.partition, &mut self.key) {
                Ok(()) => self.apply(row, cx.storage)?,
                Err(error) => cx.failures.row(row, error),
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        while let Some(scan) = self.next_scan() {
            self.paused = self.scan(scan, Some(&mut *out), cx.storage)?;
            if out.is_full() {
                return Ok(Progress::More);
            }
        }
        self.expiry.run(cx, &mut |partition, storage| {
            self.summaries.remove(partition, storage)?;
            clear(&mut self.rows, partition, storage)
        })
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, column)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows, &mut self.summaries, &mut self.expiry.timers]
    }
}

impl Value for Summary {
    fn is_empty(&self) -> bool {
        self.boundary.is_empty()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.boundary);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        Ok(Self { boundary: mem::take(bytes).into(), ..Self::default() })
    }

    fn heap_size(&self) -> usize {
        self.boundary.heap_size()
    }
}
