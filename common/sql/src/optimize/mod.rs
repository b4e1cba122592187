//! Rewrites a plan into an equivalent one that does less work and stores less.
//!
//! The optimizer has rules but no statistics. A view's plan decides the layout of its stored state,
//! so the same statement must always give the same plan. Every join of a view stores both inputs,
//! so the rules aim at joins that have keys, and at inputs with few rows and columns.
//!
//! # Invariants
//!
//! - The result has the same columns and rows, except that ties which the query leaves open can be
//!   broken differently.
//! - An expression that can fail stays behind the conditions that precede it. The exception is the
//!   one that PostgreSQL makes: a condition on one input of a join is evaluated before the join.
//! - A condition on the current time remains a separate conjunct, and is a `Filter` unless it
//!   belongs to the condition of an outer, a semi or an anti join. It stays above the operators
//!   that need a watermark.
//! - Nothing is added to the right input of a temporal join.

mod derive;
mod event_time;
mod fold;
mod keys;
mod not_in;
mod once;
mod project;
mod prune;
mod pushdown;
mod reorder;
pub(crate) mod scalar;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

use sql_expr::Context;
use sql_types::Result;

use self::fold::OnError;
pub(crate) use self::keys::inline_keys;
pub(crate) use self::project::materialize;
pub(crate) use self::pushdown::push_filters;
use crate::Plan;
use crate::plan::Node;

/// Decorrelates and optimizes the plan of a query that runs once.
///
/// # Errors
///
/// Fails as [`run`] does.
pub(crate) fn query(mut plan: Plan, context: &Context) -> Result<Plan> {
    once::fix_clock(&mut plan, context);
    let mut plan = run(crate::decorrelate::where_possible(plan)?, context)?;
    once::run(&mut plan);
    Ok(plan)
}

/// Optimizes a plan with the rules that also hold for views.
///
/// # Errors
///
/// Fails with the error of a constant expression that PostgreSQL would evaluate when planning.
pub(crate) fn run(mut plan: Plan, context: &Context) -> Result<Plan> {
    let columns = plan.columns.clone();
    remove_inner_sorts(&mut plan, true);
    inline_keys(&mut plan);

    // A constant that nothing reads is not an error, so pruning precedes folding.
    prune::run(&mut plan);
    fold::run(&mut plan, context, OnError::Fail)?;
    project::merge(&mut plan);
    push_filters(&mut plan);
    fold::run(&mut plan, context, OnError::Defer)?;

    // These two need the conditions at their joins, and leave conditions to be moved again.
    not_in::run(&mut plan);
    reorder::run(&mut plan);
    push_filters(&mut plan);

    keys::extract(&mut plan);
    prune::run(&mut plan);
    project::merge(&mut plan);
    fold::run(&mut plan, context, OnError::Defer)?;
    plan.name_computed_columns();
    Ok(plan.with_columns(columns))
}

/// Removes each `Sort` that does not order the result.
fn remove_inner_sorts(plan: &mut Plan, is_result: bool) {
    if !is_result && let Node::Sort { input, .. } = &mut plan.node {
        *plan = input.take();
        return remove_inner_sorts(plan, false);
    }
    let is_result = is_result && matches!(plan.node, Node::Project { .. } | Node::Filter { .. });
    for input in plan.inputs_mut() {
        remove_inner_sorts(input, is_result);
    }
}

/// Returns the number of operators of a plan.
pub(crate) fn size(plan: &Plan) -> usize {
    1 + plan.inputs().into_iter().map(size).sum::<usize>()
}

pub(crate) fn has_volatile(plan: &Plan) -> bool {
    plan.any(&mut |operator| operator.exprs().into_iter().any(scalar::is_volatile))
}
