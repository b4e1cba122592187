//! `GROUP BY`, `DISTINCT` and aggregates without keys.
//!
//! The operator updates a group's state for each row. In a flush, it emits one net change for each
//! group whose result differs from the previous one.
//!
//! ```text
//! rows ─► [slices] ─► [pre-aggregate] ─► exchange ─► [windows] ─► aggregate
//! ```
//!
//! Rows are pre-aggregated if the state of each call has a fixed size. Slices apply to hopping
//! windows.
//!
//! If a key has a watermark, a group is final once the watermark passes it. Its state is then
//! deleted, and its row stays in the view. `EMIT ON WINDOW CLOSE` delays the row until then.
//!
//! * `calls`: how each call is computed, and its input values.
//! * `summary`: the state that a group holds itself; `collections`: the state that grows with rows.
//! * `group`: a stored group; `operator`: the operator that owns the groups.
//! * `partial`: pre-aggregation; `windows`: time windows among the keys.

mod calls;
mod collections;
mod group;
mod operator;
mod partial;
mod summary;
mod windows;

use std::sync::Arc;

use sql::Plan;
use sql::plan::Aggregate;
use sql_types::Result;

use self::calls::{Calls, Form};
use self::operator::{Aggregator, Config};
use self::windows::WindowKeys;
use crate::Retention;
use crate::plan::{Planner, Properties, Step, Stream, list, names};

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &Aggregate) -> Result<Stream> {
    let window_keys = WindowKeys::find(node);
    let hop = window_keys.as_ref().filter(|window_keys| window_keys.overlap());
    let mut input = match hop {
        Some(hop) => planner.plan(&hop.sliced(&node.input))?,
        None => planner.plan(&node.input)?,
    };
    let calls = Arc::new(Calls::new(node, input.is_append_only)?);

    let mut keys = node.keys.clone();
    let mut form = Form::Rows;
    if !calls.has_collections() && (hop.is_some() || !input.is_partitioned_by(&keys)) {
        input = partial::plan(planner, &input, node, &calls);
        keys = (0..keys.len()).collect();
        form = Form::Partials;
    }
    let role = match form {
        Form::Rows => "aggregate",
        Form::Partials => "aggregate-partials",
    };
    if let Some(hop) = hop {
        // All windows of a slice are in one task, so the slice crosses the exchange once.
        let role = format!("{role}-slices");
        input = planner.partition(plan, &role, input, &hop.other_keys(&keys));
        input = hop.plan_windows(planner, &input, &keys);
    } else {
        input = planner.partition(plan, role, input, &keys);
    }

    let position = |column: usize| keys.iter().position(|key| *key == column);
    let kept = input.map(&plan.columns, position);
    // Groups close by one key. Holding them back must not break the watermark of another.
    let close_together = kept.watermarks.len() == 1
        || window_keys.is_some_and(|window_keys| window_keys.are_bounds(&kept.watermarks));
    let time = kept.watermarks.iter().min().map(|position| keys[*position]);
    let emits_on_close = planner.emits_on_close() && time.is_some() && close_together;
    let never_changes = calls.is_append_only && calls.all.is_empty() && !keys.is_empty();
    let properties = Properties {
        is_append_only: emits_on_close || never_changes,
        unique_key: Some((0..keys.len()).collect()),
        ..kept
    };

    let retention = match time {
        Some(_) => Retention::Watermark,
        None if keys.is_empty() && !calls.has_collections() => Retention::Constant,
        None => Retention::Unbounded,
    };
    let store = planner.store(plan, "aggregate", retention);
    let title = if emits_on_close { "Aggregate on close" } else { "Aggregate" };
    let step = Step { title, details: details(node), store: Some(store), properties };
    let config = Config { calls, keys, time, form, emits_on_close };
    Ok(planner.add(&[&input], step, move || Box::new(Aggregator::new(config.clone(), store))))
}

/// Describes the calls and the keys for `EXPLAIN`.
fn details(node: &Aggregate) -> String {
    let calls = list(&node.calls);
    if node.keys.is_empty() {
        return calls;
    }
    let keys = names(&node.input.columns, &node.keys);
    format!("{calls} by ({keys})").trim_start().to_owned()
}

#[cfg(test)]
mod tests;
