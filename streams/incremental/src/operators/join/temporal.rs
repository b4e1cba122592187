//! Joins each left row with the version of a table's row that was valid at the left row's time.
//!
//! A left row waits until the table's watermark has passed its time, so that its version is final.
//! If left rows can be retracted, it also waits for its own watermark. The result is append-only.
//! A version is removed when both watermarks have passed the next version of its key.

use std::mem;
use std::ops::{Bound, ControlFlow};

use sql::Plan;
use sql::plan::{Join, Node};
use sql::relation::Definition;
use sql_types::{Datum, Error, Result, Timestamp};

use super::matcher::Matcher;
use super::{Budget, Side, details};
use crate::encoding::{
    read_integer, read_row, row_size, set_key, time_key, write_integer, write_row,
};
use crate::operator::{Context, Input, Operator};
use crate::operators::source;
use crate::plan::{Planner, Properties, Step, Stream};
use crate::state::{ALL, Counted, Groups, State, Timers, Value};
use crate::{Batch, Direction, Progress, Retention, Row, StoreId};

/// The number of waiting rows that are taken from the state at a time.
const RELEASED_ROWS: usize = 256;

/// `time` is the left column of `FOR SYSTEM_TIME AS OF`.
pub(super) fn plan(planner: &mut Planner, plan: &Plan, node: &Join, time: usize) -> Result<Stream> {
    let left = planner.plan(&node.left)?;
    let time_field = &node.left.columns[time];
    if !left.watermarks.contains(&time) {
        return Err(Error::unsupported(
            format!("FOR SYSTEM_TIME AS OF \"{}\" without a watermark", time_field.name),
            "declare WATERMARK FOR the column in its source, or use a regular join",
        ));
    }
    let Some(versions) = source::versions(planner, &node.right)? else {
        return Err(Error::unsupported(
            "FOR SYSTEM_TIME AS OF a column for a relation without versions",
            "join a table that has a PRIMARY KEY and a WATERMARK, or use a regular join",
        ));
    };
    if versions.stream.columns[versions.time].ty != time_field.ty {
        return Err(Error::unsupported(
            "FOR SYSTEM_TIME AS OF a column whose type differs from that of the table's watermark",
            "declare both columns as timestamp, or both as timestamptz",
        ));
    }
    let (left_keys, rest) = split_primary_key(node).ok_or_else(|| {
        Error::unsupported(
            "FOR SYSTEM_TIME AS OF a column without equalities for the table's primary key",
            "compare each column of the key by = with a left value of exactly its type",
        )
    })?;

    let pairs: Vec<_> = left_keys.iter().copied().zip(versions.key.iter().copied()).collect();
    let (left, right) = planner.copartition(plan, left, versions.stream, &pairs);
    let config = Config {
        matcher: Matcher::new(node, rest.full_condition()),
        left_keys,
        left_time: time,
        is_left_append_only: left.is_append_only,
        right_keys: versions.key,
        right_time: versions.time,
        right_width: node.right.width(),
    };
    let store = planner.store(plan, "temporal-join", Retention::Unbounded);
    let properties = Properties {
        is_append_only: true,
        watermarks: vec![time],
        ..Properties::new(&plan.columns, left.distribution.clone())
    };
    let details = format!("{}, as of {}", details(node), time_field.name);
    let step = Step { title: "Temporal join", details, store: Some(store), properties };
    let inputs = [&left, &right];
    Ok(planner.add(&inputs, step, move || Box::new(TemporalJoin::new(config.clone(), store))))
}

/// Returns the left columns that equal those of the table's primary key, and the join without these
/// equalities.
fn split_primary_key(node: &Join) -> Option<(Vec<usize>, Join)> {
    let Node::Scan { relation, columns } = &node.right.node else { return None };
    let Definition::Source(table) = &relation.definition else { return None };
    let mut rest = node.clone();
    let mut left_keys = Vec::new();
    for column in table.primary_key.as_ref()? {
        let index = rest.keys.iter().position(|key| columns[key.right] == *column)?;
        left_keys.push(rest.keys.remove(index).left);
    }
    Some((left_keys, rest))
}

#[derive(Clone, Debug)]
struct Config {
    matcher: Matcher,
    left_keys: Vec<usize>,
    left_time: usize,
    is_left_append_only: bool,
    right_keys: Vec<usize>,
    right_time: usize,
    /// The number of the table's columns, with which a right row starts.
    right_width: usize,
}

/// The change of a table's key at one time.
#[derive(Debug, Default)]
enum Version {
    #[default]
    Unchanged,
    Deleted,
    Row(Box<[Datum]>),
}

/// The stored form is the change's weight, followed by the row if there is one.
impl Value for Version {
    fn is_empty(&self) -> bool {
        matches!(self, Self::Unchanged)
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        match self {
            Self::Unchanged => write_integer(0, bytes),
            Self::Deleted => write_integer(-1, bytes),
            Self::Row(row) => {
                write_integer(1, bytes);
                write_row(row, bytes);
            }
        }
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        match read_integer(bytes)? {
            -1 => Ok(Self::Deleted),
            1 => read_row(bytes).map(Self::Row),
            _ => Err(Error::corrupted("version")),
        }
    }

    fn heap_size(&self) -> usize {
        match self {
            Self::Unchanged | Self::Deleted => 0,
            Self::Row(row) => row_size(row),
        }
    }
}

#[derive(Debug)]
struct TemporalJoin {
    config: Config,
    /// The versions of each primary key, by time.
    versions: Groups<Version>,
    /// The time and the primary key of each version whose predecessor has yet to be removed.
    version_times: Timers,
    /// The left rows of each time.
    waiting: Groups<Counted>,
    waiting_times: Timers,
    /// The time of which only some rows have been released.
    releasing: Option<Timestamp>,
    key: Vec<u8>,
}

impl TemporalJoin {
    fn new(config: Config, store: StoreId) -> Self {
        Self {
            config,
            versions: Groups::new(store, 0),
            version_times: Timers::new(store, 1),
            waiting: Groups::new(store, 2),
            waiting_times: Timers::new(store, 3),
            releasing: None,
            key: Vec::new(),
        }
    }

    /// Returns the lower of the two watermarks.
    fn horizon(&self, cx: &Context<'_>) -> Option<Timestamp> {
        let left = cx.watermark(Side::Left.port(), self.config.left_time);
        left.min(cx.watermark(Side::Right.port(), self.config.right_time))
    }

    /// Returns the time before which the results of left rows are final.
    fn final_before(&self, cx: &Context<'_>) -> Option<Timestamp> {
        if self.config.is_left_append_only {
            cx.watermark(Side::Right.port(), self.config.right_time)
        } else {
            self.horizon(cx)
        }
    }

    fn push_left(&mut self, row: Row<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        let time = row.values[self.config.left_time].as_timestamp()?;
        if Some(time) < self.final_before(cx) {
            return self.join(row, time, out, cx);
        }
        let slot = self.waiting.slot(&time_key(time), cx.storage)?;
        self.key.clear();
        self.waiting.add(slot, &mut self.key, row.values, row.weight, cx.storage)?;
        self.waiting_times.set(time, &[]);
        Ok(())
    }

    /// Stores a version. It replaces an earlier one with the same time.
    fn push_right(&mut self, row: Row<'_>, cx: &mut Context<'_>) -> Result<()> {
        if let Err(error) = set_key(&mut self.key, row.values, &self.config.right_keys) {
            cx.failures.row(row, error);
            return Ok(());
        }
        let time = row.values[self.config.right_time].as_timestamp()?;
        let values = &row.values[..self.config.right_width];
        let version = if row.weight > 0 { Version::Row(values.into()) } else { Version::Deleted };
        let slot = self.versions.slot(&self.key, cx.storage)?;
        self.versions.update(slot, &time_key(time), cx.storage, |stored| *stored = version)?;
        self.version_times.set(time, &self.key);
        if row.weight < 0 {
            return Ok(());
        }
        // The time of a deletion is an estimate. One that arrived before this row must not hide it.
        let start = time_key(time);
        let later = (Bound::Excluded(&start[..]), Bound::Unbounded);
        let _ =
            self.versions.scan(slot, later, Direction::Ascending, cx.storage, &mut |entry| {
                if !matches!(entry.value(), Version::Deleted) {
                    return Ok(ControlFlow::Break(()));
                }
                *entry.value_mut() = Version::Unchanged;
                Ok(ControlFlow::Continue(()))
            })?;
        Ok(())
    }

    /// Emits the result of a left row. A null key finds no version, because the table has none.
    fn join(
        &mut self,
        row: Row<'_>,
        time: Timestamp,
        out: &mut Batch,
        cx: &mut Context<'_>,
    ) -> Result<()> {
        if let Err(error) = set_key(&mut self.key, row.values, &self.config.left_keys) {
            cx.failures.row(row, error);
            return Ok(());
        }
        let matcher = &mut self.config.matcher;
        let slot = self.versions.slot(&self.key, cx.storage)?;
        let last = time_key(time);
        let bounds = (Bound::Unbounded, Bound::Included(&last[..]));
        let mut has_match = false;
        let _ =
            self.versions.scan(slot, bounds, Direction::Descending, cx.storage, &mut |entry| {
                if let Version::Row(version) = entry.value() {
                    let pair = (row.values, &version[..]);
                    has_match = matcher.pair(pair, row.weight, out, cx.eval, cx.failures);
                }
                Ok(ControlFlow::Break(()))
            })?;
        matcher.single(Side::Left, row.values, has_match, row.weight, out);
        Ok(())
    }

    /// Joins the waiting rows whose results have become final.
    fn release(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        let Some(limit) = self.final_before(cx) else { return Ok(Progress::Done) };
        let mut budget = Budget::default();
        let mut rows = Vec::new();
        while budget.spend() && !out.is_full() {
            if self.releasing.is_none() {
                let timer = self.waiting_times.pop_before(limit, cx.storage)?;
                self.releasing = timer.map(|(time, _)| time);
            }
            let Some(time) = self.releasing else { return Ok(Progress::Done) };
            let slot = self.waiting.slot(&time_key(time), cx.storage)?;
            let flow =
                self.waiting.scan(slot, ALL, Direction::Descending, cx.storage, &mut |entry| {
                    rows.push(mem::take(entry.value_mut()));
                    let has_capacity = budget.spend() && rows.len() < RELEASED_ROWS;
                    Ok(if has_capacity {
                        ControlFlow::Continue(())
                    } else {
                        ControlFlow::Break(())
                    })
                })?;
            if flow.is_continue() {
                self.releasing = None;
            }
            for Counted { row, count } in rows.drain(..).filter(|counted| counted.count > 0) {
                self.join(Row { values: &row, weight: count, origin: None }, time, out, cx)?;
            }
        }
        Ok(Progress::More)
    }

    /// Removes the versions that no later left row can see.
    fn expire(&mut self, cx: &mut Context<'_>) -> Result<Progress> {
        let Some(horizon) = self.horizon(cx) else { return Ok(Progress::Done) };
        let mut budget = Budget::default();
        while budget.spend() {
            let Some((time, key)) = self.version_times.pop_before(horizon, cx.storage)? else {
                return Ok(Progress::Done);
            };
            let slot = self.versions.slot(&key, cx.storage)?;
            let last = time_key(time);
            let bounds = (Bound::Unbounded, Bound::Included(&last[..]));
            // Earlier timers have left at most one older version. It stays if the timer's own
            // version was a deletion that has been removed.
            let mut is_replaced = false;
            let _ = self.versions.scan(
                slot,
                bounds,
                Direction::Descending,
                cx.storage,
                &mut |entry| {
                    if mem::replace(&mut is_replaced, true)
                        || matches!(entry.value(), Version::Deleted)
                    {
                        *entry.value_mut() = Version::Unchanged;
                    }
                    Ok(ControlFlow::Continue(()))
                },
            )?;
        }
        Ok(Progress::More)
    }
}

impl Operator for TemporalJoin {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            match Side::of_port(input.port) {
                Side::Left => self.push_left(row, out, cx)?,
                Side::Right => self.push_right(row, cx)?,
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        // The released rows can need versions that are about to expire.
        match self.release(out, cx)? {
            Progress::Done => self.expire(cx),
            Progress::More => Ok(Progress::More),
        }
    }

    fn watermark(&self, _: usize, cx: &Context<'_>) -> Option<Timestamp> {
        self.horizon(cx)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![
            &mut self.versions,
            &mut self.version_times,
            &mut self.waiting,
            &mut self.waiting_times,
        ]
    }
}
