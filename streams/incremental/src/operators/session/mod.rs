//! Assigns rows to session windows.
//!
//! An insertion can extend or merge sessions, and a retraction can shorten or split one. A flush
//! then replaces every row of those sessions, because each row carries its session's bounds. With
//! `EMIT ON WINDOW CLOSE`, a row is instead emitted once, when the watermark passes its session's
//! end. In both cases, that watermark deletes the session.

mod rows;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use sql::Plan;
use sql::execute::window_micros;
use sql::plan::{TimeWindow, WindowShape};
use sql_types::{Datum, Error, Result, SqlState, Timestamp};

use self::rows::{Pass, SessionRows, Shape};
use super::expiry::MAX_EXPIRED_PER_CALL;
use crate::encoding::set_key;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Step, Stream, names};
use crate::state::{Key, State, Table, Timers};
use crate::{Batch, Progress, Retention, Row, Storage};

/// The approximate memory of a change.
const CHANGE_BYTES: usize = 64;

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &TimeWindow) -> Result<Stream> {
    let WindowShape::Session { gap, partition } = &node.shape else {
        return Err(Error::internal("a fixed window is not a session"));
    };
    let input = planner.plan(&node.input)?;
    let input = planner.partition(plan, "session", input, partition);
    let time = &input.columns[node.time];
    let shape = Shape { gap: window_micros(*gap)?, ty: time.ty.clone() };
    let has_watermark = input.watermarks.contains(&node.time);
    let emits_on_close = has_watermark && planner.emits_on_close();

    let mut properties = input.map(&plan.columns, Some);
    properties.is_append_only = emits_on_close;
    // An open session can have started at any time, so only `window_end` has a watermark.
    properties.watermarks = if has_watermark { vec![input.columns.len() + 1] } else { Vec::new() };
    let retention = if has_watermark { Retention::Watermark } else { Retention::Unbounded };
    let store = planner.store(plan, "session", retention);
    let mut details = format!("{}, gap {gap}", time.name);
    if !partition.is_empty() {
        details = format!("{details}, partition by ({})", names(&input.columns, partition));
    }
    let step = Step { title: "Session", details, store: Some(store), properties };

    let columns = partition.clone();
    let time = node.time;
    Ok(planner.add(&[&input], step, move || {
        Box::new(Sessions {
            columns: columns.clone(),
            time,
            gap: shape.gap,
            has_watermark,
            emits_on_close,
            rows: SessionRows::new(shape.clone(), store, 0),
            deadlines: Table::new(store, 1),
            timers: Timers::new(store, 2),
            changes: BTreeSet::new(),
            paused: None,
            partition: Vec::new(),
        })
    }))
}

#[derive(Debug)]
struct Sessions {
    /// The partition columns.
    columns: Vec<usize>,
    time: usize,
    gap: i64,
    has_watermark: bool,
    emits_on_close: bool,
    rows: SessionRows,
    /// The time of each partition's current timer. No session of the partition ends before it.
    deadlines: Table<Option<i64>>,
    timers: Timers,
    /// Partitions and times. The session of the first row from each time on may have changed.
    changes: BTreeSet<(Key, i64)>,
    /// The pass whose changes did not fit in the last batch.
    paused: Option<Pass>,
    partition: Vec<u8>,
}

impl Sessions {
    /// Sets the key of a row's partition, and returns its time. An error belongs to the row.
    fn locate(&mut self, values: &[Datum]) -> Result<Timestamp> {
        set_key(&mut self.partition, values, &self.columns)?;
        let time = values[self.time].as_timestamp()?;
        if time.is_finite() && Timestamp(time.0.saturating_add(self.gap)).is_finite() {
            return Ok(time);
        }
        Err(Error::new(SqlState::DatetimeFieldOverflow, "timestamp out of range for a window"))
    }

    fn add(
        &mut self,
        row: Row<'_>,
        time: Timestamp,
        out: &mut Batch,
        storage: &mut dyn Storage,
    ) -> Result<()> {
        self.rows.add(&self.partition, time, row, out, storage)?;
        // A retraction also changes the session of the preceding row, which then ends sooner.
        let earliest = if row.weight < 0 { time.0.saturating_sub(self.gap) } else { time.0 };
        if !self.emits_on_close {
            self.changes.insert((self.partition[..].into(), time.0));
            if row.weight < 0 {
                self.changes.insert((self.partition[..].into(), earliest));
            }
        }
        if self.has_watermark {
            let end = earliest + self.gap;
            let slot = self.deadlines.slot(&self.partition, storage)?;
            if self.deadlines.get(slot).is_none_or(|deadline| end < deadline) {
                *self.deadlines.get_mut(slot) = Some(end);
                self.timers.set(Timestamp(end), &self.partition);
            }
        }
        Ok(())
    }

    fn next_pass(&mut self, cx: &mut Context<'_>) -> Result<Option<Pass>> {
        if let Some(pass) = self.paused.take() {
            return Ok(Some(pass));
        }
        while let Some((partition, time)) = self.changes.pop_first() {
            let Some(session) = self.rows.find(&partition, time, cx.storage)? else { continue };
            while let Some((other, time)) = self.changes.first()
                && *other == partition
                && *time <= session.last
            {
                self.changes.pop_first();
            }
            return Ok(Some(Pass::new(partition, session, false)));
        }
        Ok(None)
    }

    /// Handles a timer, and returns the pass that closes a session, if one is final.
    fn fire(
        &mut self,
        time: Timestamp,
        partition: Key,
        watermark: Timestamp,
        storage: &mut dyn Storage,
    ) -> Result<Option<Pass>> {
        let slot = self.deadlines.slot(&partition, storage)?;
        if *self.deadlines.get(slot) != Some(time.0) {
            return Ok(None);
        }
        let session = self.rows.find(&partition, i64::MIN, storage)?;
        let deadline = session.map(|session| session.last + self.gap);
        if deadline != Some(time.0) {
            self.deadlines.replace(slot, deadline, storage)?;
        }
        let Some(session) = session else { return Ok(None) };
        // If this session closes now, the timer fires again and finds the next one.
        let end = Timestamp(session.last + self.gap);
        self.timers.set(end, &partition);
        Ok((end < watermark).then(|| Pass::new(partition, session, true)))
    }
}

impl Operator for Sessions {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            if row.values[self.time].is_null() {
                out.push(row.values.iter().cloned().chain([Datum::Null, Datum::Null]), row.weight);
                continue;
            }
            match self.locate(row.values) {
                Ok(time) => self.add(row, time, out, cx.storage)?,
                Err(error) => cx.failures.row(row, error),
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let watermark = cx.watermark(0, self.time).unwrap_or(Timestamp::NEG_INFINITY);
        for _ in 0..MAX_EXPIRED_PER_CALL {
            let mut pass = self.next_pass(cx)?;
            if pass.is_none() {
                let Some((time, partition)) = self.timers.pop_before(watermark, cx.storage)? else {
                    return Ok(Progress::Done);
                };
                pass = self.fire(time, partition, watermark, cx.storage)?;
            }
            let Some(mut pass) = pass else { continue };
            if self.rows.apply(&mut pass, out, cx.storage)? == Progress::More {
                self.paused = Some(pass);
                break;
            }
        }
        Ok(Progress::More)
    }

    /// A row at the watermark extends a session that ends there, but none that ends earlier.
    fn watermark(&self, _column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, self.time)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows.groups, &mut self.deadlines, &mut self.timers]
    }

    fn buffered_bytes(&self) -> usize {
        self.changes.len() * (CHANGE_BYTES + self.partition.len())
    }
}
