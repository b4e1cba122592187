//! Window functions.
//!
//! Each row is stored in the order of its partition, with the results that were emitted for it. A
//! flush recomputes the rows around each change with the functions of the batch executor, and emits
//! the differences. With bounded frames, `lag` and `lead`, the work depends on the size of the frame
//! and not on that of the partition. Ranks and unbounded frames read the whole partition.
//!
//! One computation reads at most [`span::MAX_ROWS`] rows. If it exceeds that limit or fails, the
//! failure is reported, and the rows that it would have updated are removed from the result until
//! a later change recomputes them.
//!
//! If the rows are ordered by a column with a watermark, and read only a bounded number of earlier
//! ones, `trim` deletes those that no later row can read.

mod member;
mod reach;
mod span;
#[cfg(test)]
mod tests;
mod trim;

use std::collections::BTreeSet;

use sql::Plan;
use sql::plan::Over;
use sql_expr::window::{self, WindowCall, WindowFunction};
use sql_types::{Datum, Result, Timestamp};

use self::member::Member;
use self::reach::Reach;
use self::span::Span;
use self::trim::Trimmer;
use super::expiry::{Expiry, clear};
use super::partitions::Partitioning;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Step, Stream};
use crate::state::{Groups, Key, State};
use crate::{Batch, Progress, Retention};

/// The approximate memory of a change, without the bytes of its keys.
const CHANGE_BYTES: usize = 96;

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &Over) -> Result<Stream> {
    let input = planner.plan(&node.input)?;
    let input = planner.partition(plan, "over", input, &node.partition);
    let partitioning = Partitioning::new(&input, &node.partition, &node.order);
    let reach = Reach::new(&node.calls, &node.order, planner.zone().name() == "UTC");
    let order_watermark =
        if reach.looks_ahead() { None } else { partitioning.order_watermark(&input) };

    let mut properties = input.map(&plan.columns, Some);
    properties.is_append_only = false;
    properties.watermarks = partitioning.partition_watermarks(&input);
    properties.watermarks.extend(order_watermark);
    let mut details: Vec<_> = node.calls.iter().map(|call| name(call).to_owned()).collect();
    details.extend(partitioning.describe(&input));
    if !reach.is_bounded() {
        details.push(format!("recomputes partitions of up to {} rows", span::MAX_ROWS));
    }
    let mut retention = partitioning.lifetime.retention();
    let needs_trimming = reach.is_bounded() && retention == Retention::Unbounded;
    let trimmed_by = if needs_trimming { order_watermark } else { None };
    if trimmed_by.is_some() {
        details.push("keeps the last frame of each partition".to_owned());
        if node.partition.is_empty() {
            retention = Retention::Watermark;
        }
    }
    let store = planner.store(plan, "over", retention);
    let step = Step { title: "Over", details: details.join(", "), store: Some(store), properties };

    let retries_failures = !reach.is_bounded() && order_watermark.is_none();
    let definition =
        Definition { partitioning, calls: node.calls.clone(), reach, retries_failures };
    Ok(planner.add(&[&input], step, move || {
        Box::new(WindowFunctions {
            definition: definition.clone(),
            rows: Groups::new(store, 0),
            expiry: Expiry::new(definition.partitioning.lifetime, store, 1),
            trimmer: Trimmer::new(trimmed_by, store, 2),
            changes: BTreeSet::new(),
            change_bytes: 0,
            paused: None,
            partition: Vec::new(),
            key: Vec::new(),
        })
    }))
}

fn name(call: &WindowCall) -> &'static str {
    match &call.function {
        WindowFunction::Builtin { function, .. } => function.name,
        WindowFunction::Aggregate(call) => call.function.name,
    }
}

#[derive(Clone, Debug)]
struct Definition {
    partitioning: Partitioning,
    calls: Vec<WindowCall>,
    reach: Reach,
    /// Whether any change of a partition recomputes its rows that have no results. That would spread
    /// a failure of a bounded frame to new rows, and it could insert rows behind a watermark.
    retries_failures: bool,
}

impl Definition {
    /// Finds the errors that a row causes on its own, so that they do not remove its neighbors.
    fn check(&self, row: &[Datum], eval: &sql_expr::Context) -> Result<()> {
        for call in &self.calls {
            if let WindowFunction::Builtin { args, .. } = &call.function
                && let Some(value) = args.first()
            {
                // Only other rows may evaluate this argument, as in `lag`.
                value.eval(row, eval)?;
            }
            window::compute(call, &[row], &self.partitioning.order, eval)?;
        }
        Ok(())
    }
}

#[derive(Debug)]
struct WindowFunctions {
    definition: Definition,
    rows: Groups<Member>,
    expiry: Expiry,
    trimmer: Trimmer,
    /// The partition and the key of each changed row.
    changes: BTreeSet<(Key, Key)>,
    change_bytes: usize,
    /// The span whose changes did not fit in the last batch.
    paused: Option<Span>,
    partition: Vec<u8>,
    key: Vec<u8>,
}

impl WindowFunctions {
    fn next_span(&mut self, cx: &mut Context<'_>) -> Result<Option<Span>> {
        if let Some(span) = self.paused.take() {
            return Ok(Some(span));
        }
        while let Some((partition, key)) = self.changes.pop_first() {
            let span = Span::compute(&self.definition, &mut self.rows, partition, &key, cx)?;
            let Some(span) = span else { continue };
            while let Some((partition, key)) = self.changes.first()
                && *partition == span.partition
                && *key <= span.last
            {
                self.changes.pop_first();
            }
            return Ok(Some(span));
        }
        self.change_bytes = 0;
        Ok(None)
    }
}

impl Operator for WindowFunctions {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            let definition = &self.definition;
            let checked = definition.check(row.values, cx.eval).and_then(|()| {
                definition.partitioning.set_keys(row.values, &mut self.partition, &mut self.key)
            });
            if let Err(error) = checked {
                cx.failures.row(row, error);
                continue;
            }
            let slot = self.rows.slot(&self.partition, cx.storage)?;
            self.rows.update(slot, &self.key, cx.storage, |member| {
                member.input.add(row.values, row.weight);
                member.is_changed = true;
            })?;
            self.expiry.track(row.values, &self.partition)?;
            self.trimmer.track(row.values, &self.partition)?;
            if self.changes.insert((self.partition[..].into(), self.key[..].into())) {
                self.change_bytes += CHANGE_BYTES + self.partition.len() + self.key.len();
            }
        }
        Ok(())
    }

    fn flush(&mut self, out: &mut Batch, cx: &mut Context<'_>) -> Result<Progress> {
        while let Some(mut span) = self.next_span(cx)? {
            if span.apply(&mut self.rows, out, cx.storage)? == Progress::More {
                self.paused = Some(span);
                return Ok(Progress::More);
            }
        }
        if self.trimmer.run(&self.definition, &mut self.rows, cx)? == Progress::More {
            return Ok(Progress::More);
        }
        self.expiry.run(cx, &mut |partition, storage| clear(&mut self.rows, partition, storage))
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        cx.watermark(0, column)
    }

    fn states(&mut self) -> Vec<&mut dyn State> {
        vec![&mut self.rows, &mut self.expiry.timers, &mut self.trimmer.timers]
    }

    fn buffered_bytes(&self) -> usize {
        self.change_bytes
    }
}
