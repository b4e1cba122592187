//! Keeps filters from removing the watermark that an operator needs.
//!
//! A filter on the current time retracts rows of any age, so its result has no watermark. A
//! correlated filter becomes a join, which usually has none either. Below a window's aggregate or
//! an interval join, both would keep that operator's state from expiring.

use sql_expr::{Comparison, Expr, ExprKind, Volatility};
use sql_types::Type;

use super::scalar;
use crate::Plan;
use crate::plan::{Expand, Join, JoinMode, Node, Over, TimeWindow, TopN, WindowShape};
use crate::relation::Definition;

/// Removes and returns the conjuncts that must stay above `plan`.
pub(super) fn hold_back(plan: &Plan, conjuncts: &mut Vec<Expr>) -> Vec<Expr> {
    let mut held = Vec::new();
    if !conjuncts.iter().any(removes_watermark) || !needs_watermark(plan, conjuncts) {
        return held;
    }
    for conjunct in std::mem::take(conjuncts) {
        let is_guarded = !held.is_empty() && scalar::can_fail(&conjunct);
        if is_guarded || removes_watermark(&conjunct) {
            held.push(conjunct);
        } else {
            conjuncts.push(conjunct);
        }
    }
    held
}

fn removes_watermark(conjunct: &Expr) -> bool {
    conjunct.volatility() == Volatility::Clock
        || conjunct.any(&mut |part| matches!(part.kind, ExprKind::Outer { .. }))
}

/// Returns whether the root of `plan` depends on a watermark, or on an input that only appends.
/// `conjuncts` filter its result, and can become part of a join's condition.
fn needs_watermark(plan: &Plan, conjuncts: &[Expr]) -> bool {
    let has_event_time =
        |input: &Plan, keys: &[usize]| keys.iter().any(|key| is_event_time(input, *key));
    match &plan.node {
        Node::Aggregate(aggregate) => has_event_time(&aggregate.input, &aggregate.keys),
        Node::TopN(TopN { input, partition, .. }) | Node::Over(Over { input, partition, .. }) => {
            has_event_time(input, partition)
        }
        Node::TimeWindow(TimeWindow { input, time, shape: WindowShape::Session { .. } }) => {
            is_event_time(input, *time)
        }
        Node::Join(join) => match join.mode {
            JoinMode::Regular => is_interval_join(join, conjuncts),
            JoinMode::Temporal { .. } => true,
            JoinMode::Dependent { scope } => is_correlated_by_time(join, scope),
        },
        _ => false,
    }
}

/// Returns whether a subquery reads an event time of the outer row. It can then become an interval
/// join. If it does not, a later pass moves the filters on.
fn is_correlated_by_time(join: &Join, scope: usize) -> bool {
    let mut is_outer_time = |part: &Expr| match part.kind {
        ExprKind::Outer { scope: other, column } => {
            other == scope && is_event_time(&join.left, column)
        }
        _ => false,
    };
    join.right.any(&mut |plan| plan.exprs().into_iter().any(|expr| expr.any(&mut is_outer_time)))
}

/// Returns whether the event times of the inputs are equal or compared twice. With a single bound,
/// one input never expires, and filters on the current time are the only limit of its state.
fn is_interval_join(join: &Join, conjuncts: &[Expr]) -> bool {
    let width = join.left.width();
    let mut bounds = 0;
    let on = scalar::conjuncts(&join.condition);
    for conjunct in on.into_iter().chain(conjuncts) {
        let ExprKind::Compare { comparison, .. } = &conjunct.kind else { continue };
        let [left, right] = conjunct.columns()[..] else { continue };
        let Some(right) = right.checked_sub(width) else { continue };
        if left < width && is_event_time(&join.left, left) && is_event_time(&join.right, right) {
            bounds += if *comparison == Comparison::Eq { 2 } else { 1 };
        }
    }
    bounds >= 2
}

/// Returns whether a column is a time that derives from the watermark column of a source. Some
/// operators on the way may still lose the watermark.
fn is_event_time(mut plan: &Plan, mut column: usize) -> bool {
    loop {
        if !matches!(plan.columns[column].ty, Type::Timestamp | Type::TimestampTz) {
            return false;
        }
        let origin = match &plan.node {
            Node::Scan { relation, columns } => match &relation.definition {
                Definition::View(view) => Some((&view.plan, columns[column])),
                Definition::System => None,
                Definition::Source(source) => {
                    let is_declared =
                        source.watermark.is_some_and(|it| it.column == columns[column]);
                    return is_declared && source.primary_key.is_none();
                }
            },
            Node::Project { input, exprs } => match exprs[column].columns()[..] {
                [only] => Some((&**input, only)),
                _ => None,
            },
            Node::Filter { input, condition } => {
                scalar::is_immutable(condition).then_some((&**input, column))
            }
            Node::TimeWindow(TimeWindow { input, time, .. }) => {
                Some((&**input, if column < input.width() { column } else { *time }))
            }
            Node::Aggregate(aggregate) => {
                aggregate.keys.get(column).map(|key| (&*aggregate.input, *key))
            }
            Node::Join(join) => Some(match column.checked_sub(join.left.width()) {
                Some(column) => (&*join.right, column),
                None => (&*join.left, column),
            }),
            Node::Sort { input, .. }
            | Node::Expand(Expand { input, .. })
            | Node::TopN(TopN { input, .. })
            | Node::Over(Over { input, .. }) => {
                (column < input.width()).then_some((&**input, column))
            }
            Node::Union(inputs) => inputs.first().map(|input| (input, column)),
            Node::Values(_)
            | Node::Recursive(_)
            | Node::WorkTable { .. }
            | Node::Limit { .. }
            | Node::Materialize { .. } => None,
        };
        let Some(origin) = origin else { return false };
        (plan, column) = origin;
    }
}
