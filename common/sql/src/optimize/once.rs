//! The rewrites for a query that runs once, which a view cannot use.

use sql_expr::aggregate::AggregateKind;
use sql_expr::{Body, Comparison, Context, Expr, ExprKind, SortKey, Volatility};
use sql_types::{Location, Order, Type};

use crate::Plan;
use crate::plan::{Aggregate, Join, JoinMode, Node, Ranking, Recursive, TopN};

/// Replaces calls such as `now()` by their results, so that the other rules treat them as constants.
pub(super) fn fix_clock(plan: &mut Plan, context: &Context) {
    plan.rewrite(&mut |operator| {
        for expr in operator.exprs_mut() {
            expr.rewrite(&mut |part| {
                if let ExprKind::Call { function, args } = &part.kind
                    && function.volatility == Volatility::Clock
                    && args.is_empty()
                    && let Ok(value) = part.eval(&[], context)
                {
                    part.kind = ExprKind::Literal(value);
                }
            });
        }
    });
}

/// Adds `Limit` and `Materialize`. This runs last, so no other rule sees these operators.
pub(super) fn run(plan: &mut Plan) {
    stop_early(plan);
    materialize_invariants(plan, false, &mut 0);
}

/// Identifies a `LIMIT` of the text. Each reference to a `WITH` query has a copy of its operators.
type Clause = (Option<Location>, u64, Option<u64>);

/// Lets `LIMIT` and `EXISTS` stop their input, and removes sorts of rows that are already sorted.
fn stop_early(plan: &mut Plan) {
    let mut clauses = Vec::<Clause>::new();
    plan.any(&mut |operator| {
        if let Node::TopN(top) = &operator.node {
            clauses.push((operator.location, top.offset, top.limit));
        }
        false
    });
    plan.rewrite(&mut |plan| match &mut plan.node {
        Node::TopN(TopN { input, partition, order, ranking, offset, limit, has_rank: false })
            if partition.is_empty() && *ranking == Ranking::RowNumber =>
        {
            // Copies must have the same rows, but two scans need not return theirs in one order.
            let clause = (plan.location, *offset, *limit);
            let is_copied = clauses.iter().filter(|other| **other == clause).count() > 1;
            if (order.is_empty() && !is_copied) || is_sorted(input, order) {
                let input = Box::new(input.take());
                plan.node = Node::Limit { input, offset: *offset, limit: *limit };
            }
        }
        Node::Sort { input, order } if is_sorted(input, order) => plan.node = input.take().node,
        Node::Project { input, exprs } if exprs.iter().all(only_tests_for_rows) => {
            if let Node::Aggregate(aggregate) = &mut input.node
                && is_row_count(aggregate)
            {
                let input = Box::new(aggregate.input.take());
                *aggregate.input = Plan::new(Node::Limit { input, offset: 0, limit: Some(1) });
            }
        }
        _ => {}
    });
}

/// Returns whether `order` is that in which a set-returning function generates the rows of `plan`.
fn is_sorted(mut plan: &Plan, order: &[SortKey]) -> bool {
    let &[SortKey { mut column, order: Order::ASCENDING }] = order else { return false };
    loop {
        plan = match &plan.node {
            Node::Filter { input, .. } | Node::Limit { input, .. } => input,
            Node::Project { input, exprs } => {
                let Some(source) = exprs[column].as_column() else { return false };
                column = source;
                input
            }
            Node::Expand(expand) => {
                let is_ordinal = expand.has_ordinality && column + 1 == plan.width();
                return is_ordinal && expand.input.has_exactly_one_row();
            }
            _ => return false,
        };
    }
}

fn is_row_count(Aggregate { keys, calls, .. }: &Aggregate) -> bool {
    let [call] = calls.as_slice() else { return false };
    let is_count = matches!(call.function.body, Body::Aggregate(AggregateKind::Count));
    keys.is_empty() && is_count && call.exprs().is_empty()
}

/// Returns whether `expr` reads a count only as `EXISTS` does, by comparing it with zero.
fn only_tests_for_rows(expr: &Expr) -> bool {
    let zero = Expr::literal(0_i64, Type::Int8);
    *expr == Expr::compare(Comparison::Gt, Expr::column(0, Type::Int8), zero)
        || (expr.as_column().is_none() && expr.operands().into_iter().all(only_tests_for_rows))
}

/// Keeps the results of the largest plans that scan a relation, are evaluated repeatedly, and have
/// the same rows each time. `count` is the number of such plans so far.
fn materialize_invariants(plan: &mut Plan, is_repeated: bool, count: &mut usize) {
    if is_repeated && is_invariant(plan, &mut Vec::new(), &mut Vec::new()) {
        if plan.any(&mut |operator| matches!(operator.node, Node::Scan { .. })) {
            materialize_invariants(plan, false, count);
            *count += 1;
            *plan = Plan::new(Node::Materialize { id: *count, input: Box::new(plan.take()) });
        }
        return;
    }
    match &mut plan.node {
        Node::Join(Join {
            left: first, right: repeated, mode: JoinMode::Dependent { .. }, ..
        })
        | Node::Recursive(Recursive { initial: first, step: repeated, .. }) => {
            materialize_invariants(first, is_repeated, count);
            materialize_invariants(repeated, true, count);
        }
        _ => {
            for input in plan.inputs_mut() {
                materialize_invariants(input, is_repeated, count);
            }
        }
    }
}

/// Returns whether `plan` is not volatile, and reads only the outer rows and work tables that it
/// provides itself or that are listed.
fn is_invariant(plan: &Plan, scopes: &mut Vec<usize>, work_tables: &mut Vec<usize>) -> bool {
    let mut is_foreign = |part: &Expr| matches!(part.kind, ExprKind::Outer { scope, .. } if !scopes.contains(&scope));
    let varies = |expr: &Expr| super::scalar::is_volatile(expr) || expr.any(&mut is_foreign);
    if plan.exprs().into_iter().any(varies) {
        return false;
    }
    match &plan.node {
        Node::WorkTable { id, .. } => return work_tables.contains(id),
        Node::Recursive(recursive) => work_tables.push(recursive.id),
        Node::Join(Join { mode: JoinMode::Dependent { scope }, .. }) => scopes.push(*scope),
        _ => {}
    }
    plan.inputs().into_iter().all(|input| is_invariant(input, scopes, work_tables))
}
