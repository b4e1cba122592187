//! Rows that never change: they are not retracted, and do not count their matches.
//!
//! New rows go to a [`Log`], where those of an interval join usually expire. If the log grows too
//! large, its oldest rows are *spilled*: the rows of one group and time become a *run*, which is one
//! entry in storage. The key of a run within its group is its time, followed by a counter.

use std::mem;
use std::ops::{Bound, ControlFlow, RangeInclusive};

use sql_types::{Datum, Error, Result, Timestamp, row};

use super::Budget;
use super::index::{Change, Rows, StoredRow, Visited};
use super::timed::{TimeBounds, TimedGroups};
use crate::encoding::{read_integer, read_length, time_key, write_integer, write_row};
use crate::state::log::{Entry, Log, Position};
use crate::state::{Key, State, Table, Usage, Value};
use crate::{Direction, Progress, Row, Storage, StoreId};

/// A task reads its whole log when it starts, even if its memory limit has since been lowered.
const MAX_LOG_BYTES: usize = 32 << 20;
/// The least fraction of the log that is removed at a time, which amortizes the pass over its index.
const MIN_REMOVED_FRACTION: f64 = 0.25;
/// A run is closed at this size, because a scan reads many runs at a time.
const RUN_BYTES: usize = 4 << 10;

/// Encoded rows, each of which is a count and the values.
#[derive(Debug, Default)]
struct Run(Vec<u8>);

impl Value for Run {
    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(&self.0);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        Ok(Self(mem::take(bytes).to_vec()))
    }

    fn heap_size(&self) -> usize {
        self.0.capacity()
    }
}

/// A summary of all runs that were ever written.
#[derive(Clone, Copy, Debug, Default)]
struct Spilled {
    runs: i64,
    /// `None` if there has been no run.
    max_time: Option<Timestamp>,
}

impl Value for Spilled {
    fn is_empty(&self) -> bool {
        self.runs == 0
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        write_integer(self.runs, bytes);
        write_integer(self.max_time.map_or(0, |time| time.0), bytes);
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let runs = read_integer(bytes)?;
        Ok(Self { runs, max_time: Some(Timestamp(read_integer(bytes)?)) })
    }

    fn heap_size(&self) -> usize {
        0
    }
}

/// The place after the row at which a scan broke.
#[derive(Debug)]
enum Suspended {
    InRun { key: Key, offset: usize },
    InLog(Position),
}

#[derive(Debug)]
pub(super) struct AppendedRows {
    expires: bool,
    log: Log,
    runs: TimedGroups<Run>,
    /// It has one entry.
    spilled: Table<Spilled>,
    /// The last horizon. Earlier rows in the log need not be spilled.
    horizon: Option<Timestamp>,
    /// While it is set, no row is spilled, because the scan could miss or repeat it.
    suspended: Option<Suspended>,
    /// Buffers for one row.
    encoded: Vec<u8>,
    decoded: Vec<Datum>,
}

impl AppendedRows {
    pub(super) fn new(expires: bool, store: StoreId, tag: u8) -> Self {
        Self {
            expires,
            runs: TimedGroups::new(store, tag),
            spilled: Table::new(store, tag + 2),
            log: Log::new(store, tag + 3),
            horizon: None,
            suspended: None,
            encoded: Vec::new(),
            decoded: Vec::new(),
        }
    }

    /// Visits the spilled rows, from `offset` in the run with `key` if `start` is given.
    fn scan_runs(
        &mut self,
        group: &[u8],
        times: &RangeInclusive<Timestamp>,
        start: Option<(&[u8], usize)>,
        storage: &mut dyn Storage,
        visit: &mut dyn FnMut(StoredRow<'_>) -> Visited,
    ) -> Result<ControlFlow<()>> {
        let slot = self.spilled.slot(&[], storage)?;
        if self.spilled.get(slot).max_time < Some(*times.start()) {
            return Ok(ControlFlow::Continue(()));
        }
        let times = TimeBounds::new(times);
        let bounds = (start.map_or(times.start(), |(key, _)| Bound::Included(key)), times.end());
        let mut skipped_bytes = start.map_or(0, |(_, offset)| offset);
        let slot = self.runs.groups.slot(group, storage)?;
        self.runs.groups.scan(slot, bounds, Direction::Ascending, storage, &mut |entry| {
            let Run(run) = entry.value();
            let mut rest = &run[mem::take(&mut skipped_bytes)..];
            while !rest.is_empty() {
                if visit(read_row(&mut rest, &mut self.decoded)?).flow.is_break() {
                    let offset = run.len() - rest.len();
                    self.suspended = Some(Suspended::InRun { key: entry.key().into(), offset });
                    return Ok(ControlFlow::Break(()));
                }
            }
            Ok(ControlFlow::Continue(()))
        })
    }

    /// Moves at least `fraction` of the log to runs.
    fn spill(&mut self, fraction: f64, storage: &mut dyn Storage) -> Result<()> {
        let blocks = self.log.prefix_of(fraction.max(MIN_REMOVED_FRACTION));
        let removed = self.log.remove(blocks, storage)?;
        let mut entries = removed.entries().peekable();
        let mut previous_group = None;
        while let Some(first) = entries.next().transpose()? {
            if Some(first.time) < self.horizon {
                continue;
            }
            let mut run = first.value.to_vec();
            let continues = |next: &Result<Entry<'_>>| {
                next.as_ref().is_ok_and(|next| next.group == first.group && next.time == first.time)
            };
            while run.len() < RUN_BYTES
                && let Some(next) = entries.next_if(continues)
            {
                run.extend_from_slice(next?.value);
            }
            if self.expires && previous_group.replace(first.group) != Some(first.group) {
                self.runs.timers.set(first.time, first.group);
            }
            self.add_run(first.group, first.time, Run(run), storage)?;
        }
        // Eviction can follow the last write-back before a commit.
        self.write_back_runs(storage)
    }

    fn add_run(
        &mut self,
        group: &[u8],
        time: Timestamp,
        run: Run,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        let slot = self.spilled.slot(&[], storage)?;
        let spilled = self.spilled.get_mut(slot);
        spilled.runs += 1;
        spilled.max_time = spilled.max_time.max(Some(time));
        let key = [time_key(time), spilled.runs.to_be_bytes()];
        self.runs.groups.insert(group, key.as_flattened(), run, storage)
    }

    fn write_back_runs(&mut self, storage: &mut dyn Storage) -> Result<()> {
        self.runs.groups.write_back(storage)?;
        self.runs.timers.write_back(storage)?;
        self.spilled.write_back(storage)
    }
}

/// Decodes a row into `values`.
#[inline]
fn read_row<'a>(bytes: &mut &[u8], values: &'a mut Vec<Datum>) -> Result<StoredRow<'a>> {
    let count = read_integer(bytes)?;
    values.clear();
    for _ in 0..read_length(bytes)? {
        values.push(row::decode(bytes)?);
    }
    Ok(StoredRow { values, count, matches: 0 })
}

impl Rows for AppendedRows {
    fn add(
        &mut self,
        group: &[u8],
        time: Option<Timestamp>,
        row: Row<'_>,
        storage: &mut dyn Storage,
    ) -> Result<Change> {
        self.suspended = None;
        self.log.load(storage)?;
        self.encoded.clear();
        write_integer(row.weight, &mut self.encoded);
        write_row(row.values, &mut self.encoded);
        let time = time.unwrap_or(Timestamp(0));
        self.log.append(Entry { group, time, value: &self.encoded }, storage)?;
        if self.log.usage().bytes > MAX_LOG_BYTES {
            self.spill(MIN_REMOVED_FRACTION, storage)?;
        }
        Ok(Change { weight: row.weight, presence: 1, matches: 0, is_stored: true })
    }

    fn set_matches(&mut self, _: &[u8], _: i64, _: &mut dyn Storage) -> Result<()> {
        Err(Error::internal("a join tracks rows that cannot count their matches"))
    }

    fn scan(
        &mut self,
        group: &[u8],
        times: RangeInclusive<Timestamp>,
        resumes: bool,
        storage: &mut dyn Storage,
        visit: &mut dyn FnMut(StoredRow<'_>) -> Visited,
    ) -> Result<()> {
        let suspended = self.suspended.take();
        if times.is_empty() {
            return Ok(());
        }
        self.log.load(storage)?;
        let mut start = Bound::Included(Position::first_at(*times.start()));
        let flow = match &suspended {
            Some(Suspended::InLog(position)) if resumes => {
                start = Bound::Excluded(*position);
                ControlFlow::Continue(())
            }
            Some(Suspended::InRun { key, offset }) if resumes => {
                self.scan_runs(group, &times, Some((key, *offset)), storage, visit)?
            }
            _ => self.scan_runs(group, &times, None, storage, visit)?,
        };
        if flow.is_break() {
            return Ok(());
        }
        let end = Bound::Included(Position::last_at(*times.end()));
        for found in self.log.range(group, (start, end)) {
            let (position, mut value) = found?;
            if visit(read_row(&mut value, &mut self.decoded)?).flow.is_break() {
                self.suspended = Some(Suspended::InLog(position));
                break;
            }
        }
        Ok(())
    }

    fn expire(
        &mut self,
        horizon: Timestamp,
        budget: &mut Budget,
        storage: &mut dyn Storage,
        _: &mut dyn FnMut(StoredRow<'_>) -> ControlFlow<()>,
    ) -> Result<Progress> {
        self.horizon = Some(horizon);
        self.log.load(storage)?;
        let (fraction, blocks) = self.log.prefix_before(horizon);
        if fraction >= MIN_REMOVED_FRACTION {
            self.log.remove(blocks, storage)?;
        }
        self.runs.expire(horizon, budget, storage, &mut |_| ControlFlow::Continue(()))
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![self]
    }
}

impl State for AppendedRows {
    fn usage(&self) -> Usage {
        self.log.usage() + self.runs.groups.usage() + self.runs.timers.usage()
    }

    fn write_back(&mut self, storage: &mut dyn Storage) -> Result<()> {
        // A flush never interrupts a row.
        self.suspended = None;
        self.log.write_back(storage)?;
        self.write_back_runs(storage)
    }

    fn evict(&mut self, max_bytes: usize, storage: &mut dyn Storage) -> Result<()> {
        let log_bytes = self.log.usage().bytes;
        let cached_bytes = self.usage().bytes - log_bytes;
        let max_log_bytes = max_bytes - cached_bytes.min(max_bytes / 2);
        if log_bytes > max_log_bytes && self.suspended.is_none() {
            self.spill(1.0 - max_log_bytes as f64 / log_bytes as f64, storage)?;
        }
        let max_cached_bytes = max_bytes.saturating_sub(self.log.usage().bytes);
        self.runs.timers.evict(max_cached_bytes / 4, storage)?;
        self.runs.groups.evict(max_cached_bytes - self.runs.timers.usage().bytes, storage)
    }
}
