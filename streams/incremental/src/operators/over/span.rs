//! Recomputes the part of a partition around a change.
//!
//! ```text
//! ... | context | affected | changed row | affected | context | ...
//! ```
//!
//! An *affected* row reads a changed row, and an affected row reads the *context*. Only unchanged
//! rows separate a row from the nearest changed one, so their distance is the same before and after
//! the changes. It is therefore enough to walk outward from each changed row.

use std::ops::{Bound, ControlFlow};
use std::{iter, vec};

use sql::execute::compare_peers;
use sql_expr::window;
use sql_types::{Datum, Error, Result, SqlState};

use super::Definition;
use super::member::Member;
use super::reach::Distance;
use crate::operator::Context;
use crate::state::{Counted, Groups, Key, Value};
use crate::{Batch, Direction, Progress, Storage};

/// The limits of the rows that are read for one computation. With an unbounded frame, these are all
/// rows of the partition.
pub(super) const MAX_ROWS: u64 = 100_000;
const MAX_BYTES: usize = 256 << 20;
/// With bounded frames, a long series of changes is split into spans of at least this many rows.
const MIN_ROWS_TO_SPLIT: u64 = 1024;

/// The new results of consecutive rows.
#[derive(Debug)]
pub(super) struct Span {
    pub partition: Key,
    /// The start of the rows that have yet to be updated.
    start: Bound<Key>,
    pub last: Key,
    /// The remaining results of each call, or `None` if they could not be computed.
    results: Option<Vec<vec::IntoIter<Datum>>>,
}

impl Span {
    /// Computes the span around the row with this key, if that row has changed.
    pub(super) fn compute(
        definition: &Definition,
        rows: &mut Groups<Member>,
        partition: Key,
        key: &[u8],
        cx: &mut Context<'_>,
    ) -> Result<Option<Self>> {
        let slot = rows.slot(&partition, cx.storage)?;
        let mut changed = None;
        let bounds = (Bound::Included(key), Bound::Included(key));
        let _ = rows.scan(slot, bounds, Direction::Ascending, cx.storage, &mut |entry| {
            changed = entry.value().is_changed.then(|| entry.value().input.row.clone());
            Ok(ControlFlow::Break(()))
        })?;
        let Some(changed) = changed else { return Ok(None) };

        let eval = cx.eval;
        let mut before =
            Walk::new(definition, Direction::Descending, key, &changed, Size::default());
        let bounds = (Bound::Unbounded, Bound::Excluded(key));
        let _ = rows.scan(slot, bounds, Direction::Descending, cx.storage, &mut |entry| {
            Ok(before.visit(entry.key(), entry.value(), eval))
        })?;
        let mut after = Walk::new(definition, Direction::Ascending, key, &changed, before.size);
        let bounds = (Bound::Included(key), Bound::Unbounded);
        let _ = rows.scan(slot, bounds, Direction::Ascending, cx.storage, &mut |entry| {
            Ok(after.visit(entry.key(), entry.value(), eval))
        })?;

        let results = match evaluate(definition, &before, &after, eval) {
            Ok(results) => Some(results),
            Err(error) => {
                cx.failures.result(&changed, error);
                None
            }
        };
        let start = Bound::Included(before.last_affected);
        Ok(Some(Self { partition, start, last: after.last_affected, results }))
    }

    /// Stores the results and emits their changes.
    pub(super) fn apply(
        &mut self,
        rows: &mut Groups<Member>,
        out: &mut Batch,
        storage: &mut dyn Storage,
    ) -> Result<Progress> {
        let slot = rows.slot(&self.partition, storage)?;
        let start = self.start.clone();
        let bounds = (start.as_ref().map(|key| &key[..]), Bound::Included(&self.last[..]));
        let flow = rows.scan(slot, bounds, Direction::Ascending, storage, &mut |entry| {
            let results = match &mut self.results {
                Some(calls) => take_results(calls, entry.value().copies()),
                None => Vec::new(),
            };
            if entry.value().is_changed || entry.value().results != results {
                entry.value_mut().set_results(results, out);
            }
            if !out.is_full() {
                return Ok(ControlFlow::Continue(()));
            }
            self.start = Bound::Excluded(entry.key().into());
            Ok(ControlFlow::Break(()))
        })?;
        Ok(if flow.is_break() { Progress::More } else { Progress::Done })
    }
}

/// Returns the results of each call, from the first affected row on.
fn evaluate(
    definition: &Definition,
    before: &Walk<'_>,
    after: &Walk<'_>,
    eval: &sql_expr::Context,
) -> Result<Vec<vec::IntoIter<Datum>>> {
    if after.size.is_too_large() {
        let message = format!(
            "a window function reads more than {MAX_ROWS} rows or {MAX_BYTES} bytes of a partition"
        );
        return Err(Error::new(SqlState::ProgramLimitExceeded, message)
            .with_hint("partition by more columns, use a smaller frame, or filter on the rank"));
    }
    let rows: Vec<&[Datum]> = (before.rows.iter().rev().chain(&after.rows))
        .flat_map(|it| iter::repeat_n(&it.row[..], it.count as usize))
        .collect();
    let context: usize = before.rows[before.affected..].iter().map(|it| it.count as usize).sum();
    let mut results = Vec::new();
    for call in &definition.calls {
        let mut values = window::compute(call, &rows, &definition.partitioning.order, eval)?;
        values.drain(..context);
        results.push(values.into_iter());
    }
    Ok(results)
}

/// Takes the results for the copies of one row.
fn take_results(calls: &mut [vec::IntoIter<Datum>], copies: u64) -> Vec<Counted> {
    let mut results: Vec<Counted> = Vec::with_capacity(1);
    for _ in 0..copies {
        let row: Box<[Datum]> = calls.iter_mut().filter_map(Iterator::next).collect();
        match results.last_mut() {
            Some(last) if last.row == row => last.count += 1,
            _ => results.push(Counted { row, count: 1 }),
        }
    }
    results
}

#[derive(Clone, Copy, Default)]
struct Size {
    rows: u64,
    bytes: usize,
}

impl Size {
    fn is_too_large(self) -> bool {
        self.rows > MAX_ROWS || self.bytes > MAX_BYTES
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Affected,
    /// Another changed row extends the span.
    Context,
    /// Other changed rows are left to the next span.
    LastContext,
}

/// Collects the rows on one side of a change.
struct Walk<'a> {
    definition: &'a Definition,
    direction: Direction,
    phase: Phase,
    /// The last changed row, or in the context the last affected row.
    origin: Vec<Datum>,
    previous: Vec<Datum>,
    /// The rows after `origin` so far, and the peer groups up to `previous`.
    distance: Distance,
    /// The rows that have copies. They are incomplete if `size` is too large.
    rows: Vec<Counted>,
    /// The number of `rows` that are affected. They come first.
    affected: usize,
    last_affected: Key,
    /// The size of the span, which includes the other side.
    size: Size,
    rows_to_split: u64,
}

impl<'a> Walk<'a> {
    fn new(
        definition: &'a Definition,
        direction: Direction,
        key: &[u8],
        changed: &[Datum],
        size: Size,
    ) -> Self {
        Self {
            definition,
            direction,
            phase: Phase::Affected,
            origin: changed.to_vec(),
            previous: changed.to_vec(),
            distance: Distance::default(),
            rows: Vec::new(),
            affected: 0,
            last_affected: key.into(),
            size,
            // A span is at least as long as its context, so that rows are not read many times.
            rows_to_split: size.rows.saturating_add(size.rows.max(MIN_ROWS_TO_SPLIT)),
        }
    }

    fn visit(&mut self, key: &[u8], member: &Member, eval: &sql_expr::Context) -> ControlFlow<()> {
        let row = &member.input.row[..];
        let reach = &self.definition.reach;
        if self.phase != Phase::LastContext && self.is_changed(member) {
            if !reach.is_bounded() || self.size.rows < self.rows_to_split {
                self.phase = Phase::Affected;
                self.collect(key, member);
                self.restart_at_previous();
                return ControlFlow::Continue(());
            }
            if self.phase == Phase::Affected {
                self.restart_at_previous();
            }
            self.phase = Phase::LastContext;
        }
        if member.copies() == 0 {
            return ControlFlow::Continue(());
        }

        let order = &self.definition.partitioning.order;
        let new_groups = u64::from(compare_peers(order, &self.previous, row).is_ne());
        self.distance.groups += new_groups;
        let is_forward = self.direction == Direction::Ascending;
        let back = if is_forward { Direction::Descending } else { Direction::Ascending };
        if self.phase == Phase::Affected
            && !reach.includes(row, &self.origin, back, self.distance, eval)
        {
            self.phase = Phase::Context;
            self.restart_at_previous();
            self.distance.groups = new_groups;
        }
        if self.phase != Phase::Affected {
            // A span that has failed needs no context, but it still takes in the later changes.
            let is_useless = self.size.is_too_large() && !is_forward;
            if is_useless || !reach.includes(&self.origin, row, self.direction, self.distance, eval)
            {
                return ControlFlow::Break(());
            }
        }
        self.collect(key, member);
        self.distance.rows = self.distance.rows.saturating_add(member.copies());
        ControlFlow::Continue(())
    }

    fn is_changed(&self, member: &Member) -> bool {
        let has_failed = member.copies() > 0 && member.results.is_empty();
        let is_retried = self.definition.retries_failures && !self.size.is_too_large();
        member.is_changed || (has_failed && is_retried)
    }

    fn restart_at_previous(&mut self) {
        self.origin.clone_from(&self.previous);
        self.distance = Distance::default();
    }

    fn collect(&mut self, key: &[u8], member: &Member) {
        self.previous.clone_from_slice(&member.input.row);
        self.size.rows = self.size.rows.saturating_add(member.copies());
        self.size.bytes = self.size.bytes.saturating_add(member.input.heap_size());
        if member.copies() > 0 && !self.size.is_too_large() {
            self.rows.push(member.input.clone());
        }
        if self.phase == Phase::Affected {
            self.affected = self.rows.len();
            self.last_affected = key.into();
        }
    }
}
