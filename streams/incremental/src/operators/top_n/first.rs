//! Deduplication: the first row of each partition of an append-only input.

use std::mem;

use sql::execute::compare_rows;
use sql_types::{Datum, Result, Timestamp};

use crate::encoding::{read_row, row_size, set_key, write_row};
use crate::operator::{Context, Input, Operator};
use crate::operators::expiry::Expiry;
use crate::operators::partitions::Partitioning;
use crate::state::{State, Table, Value};
use crate::{Batch, Progress, StoreId};

#[derive(Debug)]
pub(super) struct First {
    partitioning: Partitioning,
    rank: Option<Datum>,
    winners: Table<Winner>,
    expiry: Expiry,
    key: Vec<u8>,
}

#[derive(Debug, Default)]
struct Winner {
    row: Option<Box<[Datum]>>,
    /// Whether `row` has yet to be emitted. Not stored.
    is_new: bool,
    /// The emitted row that has yet to be retracted. Not stored.
    replaced: Option<Box<[Datum]>>,
}

impl First {
    pub(super) fn new(partitioning: Partitioning, has_rank: bool, store: StoreId) -> Self {
        Self {
            rank: has_rank.then_some(Datum::Int8(1)),
            winners: Table::new(store, 0),
            expiry: Expiry::new(partitioning.lifetime, store, 1),
            partitioning,
            key: Vec::new(),
        }
    }
}

impl Operator for First {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            if let Err(error) = set_key(&mut self.key, row.values, &self.partitioning.columns) {
                cx.failures.row(row, error);
                continue;
            }
            let slot = self.winners.slot(&self.key, cx.storage)?;
            match &self.winners.get(slot).row {
                Some(first) => {
                    if compare_rows(&self.partitioning.order, first, row.values).is_le() {
                        continue;
                    }
                }
                None => self.expiry.track(row.values, &self.key)?,
            }
            self.winners.get_mut(slot).replace(row.values);
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        while let Some(slot) = self.winners.next_changed() {
            let winner = self.winners.get_mut(slot);
            if let Some(row) = winner.replaced.take() {
                out.push(row.into_iter().chain(self.rank.clone()), -1);
            }
            if mem::take(&mut winner.is_new)
                && let Some(row) = &winner.row
            {
                out.push(row.iter().cloned().chain(self.rank.clone()), 1);
            }
            if out.is_full() {
                return Ok(Progress::More);
            }
        }
        self.expiry.run(cx, &mut |partition, storage| self.winners.remove(partition, storage))
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, column)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.winners, &mut self.expiry.timers]
    }
}

impl Winner {
    fn replace(&mut self, values: &[Datum]) {
        if !mem::replace(&mut self.is_new, true) {
            self.replaced = self.row.take();
        }
        match &mut self.row {
            Some(row) => row.clone_from_slice(values),
            None => self.row = Some(values.into()),
        }
    }
}

impl Value for Winner {
    fn is_empty(&self) -> bool {
        self.row.is_none()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        write_row(self.row.as_deref().unwrap_or_default(), bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        Ok(Self { row: Some(read_row(bytes)?), ..Self::default() })
    }

    fn heap_size(&self) -> usize {
        self.row.as_deref().map_or(0, row_size)
    }
}
