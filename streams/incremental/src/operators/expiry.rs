//! Removes the state of partitions that can no longer change.
//!
//! A partition is the set of rows that are equal in some columns. It is final when the watermark of
//! one of those columns has passed its value.

use std::ops::ControlFlow;

use sql_types::{Datum, Result};

use crate::operator::Context;
use crate::plan::Stream;
use crate::state::{ALL, Groups, Timers, Value};
use crate::{Direction, Progress, Retention, Storage, StoreId};

/// The number of partitions that one call removes, so that the instance can limit their memory.
pub(crate) const MAX_EXPIRED_PER_CALL: usize = 1024;

/// Whether the partitions of a stream become final.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lifetime {
    /// A partition column with a watermark.
    column: Option<usize>,
}

impl Lifetime {
    pub(crate) fn new(input: &Stream, columns: &[usize]) -> Self {
        Self { column: columns.iter().copied().find(|column| input.watermarks.contains(column)) }
    }

    pub(crate) fn retention(self) -> Retention {
        if self.column.is_some() { Retention::Watermark } else { Retention::Unbounded }
    }
}

/// Removes the state of a partition.
type Remove<'a> = dyn FnMut(&[u8], &mut dyn Storage) -> Result<()> + 'a;

/// Finds the partitions that a watermark has made final.
#[derive(Debug)]
pub(crate) struct Expiry {
    column: Option<usize>,
    pub timers: Timers,
}

impl Expiry {
    pub(crate) fn new(lifetime: Lifetime, store: StoreId, tag: u8) -> Self {
        Self { column: lifetime.column, timers: Timers::new(store, tag) }
    }

    /// Schedules the expiry of a row's partition.
    pub(crate) fn track(&mut self, values: &[Datum], partition: &[u8]) -> Result<()> {
        if let Some(column) = self.column {
            self.timers.set(values[column].as_timestamp()?, partition);
        }
        Ok(())
    }

    /// Calls `remove` for each final partition. The operator must have emitted all its changes.
    pub(crate) fn run(
        &mut self,
        cx: &mut Context<'_>,
        remove: &mut Remove<'_>,
    ) -> Result<Progress> {
        let Some(watermark) = self.column.and_then(|column| cx.watermark(0, column)) else {
            return Ok(Progress::Done);
        };
        for _ in 0..MAX_EXPIRED_PER_CALL {
            let Some((_, partition)) = self.timers.pop_before(watermark, cx.storage)? else {
                return Ok(Progress::Done);
            };
            remove(&partition, cx.storage)?;
        }
        Ok(Progress::More)
    }
}

/// Deletes all entries of a partition.
pub(crate) fn clear<V: Value>(
    rows: &mut Groups<V>,
    partition: &[u8],
    storage: &mut dyn Storage,
) -> Result<()> {
    let slot = rows.slot(partition, storage)?;
    // Cached entries are removed from a vector, which is cheapest at its end.
    let _ = rows.scan(slot, ALL, Direction::Descending, storage, &mut |entry| {
        *entry.value_mut() = V::default();
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(())
}
