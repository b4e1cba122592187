//! Column pruning, which also removes the operators that only compute unused columns.
//!
//! Lists of columns are sorted, and use the numbers from before pruning.

use std::mem;

use sql_expr::aggregate::AggregateKind;
use sql_expr::{Body, Expr, ExprKind};
use sql_types::Type;

use crate::Plan;
use crate::plan::{Aggregate, Join, JoinKind, JoinMode, Node, Over, TimeWindow, TopN, WindowShape};
use crate::relation::Definition;

pub(super) fn run(plan: &mut Plan) {
    let all: Vec<_> = (0..plan.width()).collect();
    prune_exactly(plan, &all);
}

/// Leaves only the `needed` columns. The input of an operator that stores rows is pruned this way.
fn prune_exactly(plan: &mut Plan, needed: &[usize]) {
    let kept = prune(plan, needed);
    if kept != needed {
        *plan = plan.take().select(needed.iter().map(|&column| position(&kept, column)));
    }
}

/// Returns the remaining columns, which include the `needed` ones.
fn prune(plan: &mut Plan, needed: &[usize]) -> Vec<usize> {
    if let Some(input) = unless_unused(&mut plan.node, needed) {
        *plan = input;
        return prune(plan, needed);
    }
    let kept = match &mut plan.node {
        Node::Scan { columns, .. } => {
            retain(columns, 0, needed);
            needed.to_vec()
        }
        Node::Values(rows) => {
            for row in rows {
                retain(row, 0, needed);
            }
            needed.to_vec()
        }
        Node::Union(inputs) => {
            inputs.iter_mut().for_each(|input| prune_exactly(input, needed));
            needed.to_vec()
        }
        Node::Join(join) => prune_join(join, needed),
        // The next iteration can read any column.
        Node::Recursive(_) | Node::WorkTable { .. } => {
            plan.inputs_mut().into_iter().for_each(run);
            (0..plan.width()).collect()
        }
        _ => prune_unary(plan, needed),
    };
    retain(&mut plan.columns, 0, &kept);
    if let Node::Aggregate(aggregate) = &mut plan.node
        && let Some(simplified) = without_grouping(aggregate)
    {
        *plan = simplified;
    }
    kept
}

/// Replaces an aggregate that needs no state, such as that of a scalar subquery on a primary key.
fn without_grouping(Aggregate { input, keys, calls }: &mut Aggregate) -> Option<Plan> {
    if keys.is_empty() {
        return calls.is_empty().then(Plan::unit);
    }
    let mut exprs: Vec<_> = keys.iter().map(|&key| input.column(key)).collect();
    for call in calls {
        exprs.push(match (call.function.body, call.args.as_slice(), &call.filter) {
            (Body::Aggregate(AggregateKind::Count), [], None) => Expr::literal(1_i64, Type::Int8),
            (Body::Aggregate(AggregateKind::AnyValue), [value], None) => value.clone(),
            _ => return None,
        });
    }
    input.is_unique(keys).then(|| input.take().project(exprs))
}

/// Takes the input of an operator that returns each of its rows once, and adds no needed column.
fn unless_unused(node: &mut Node, needed: &[usize]) -> Option<Plan> {
    let suffices = |input: &Plan| needed.iter().all(|&column| column < input.width());
    match node {
        Node::Over(over) if suffices(&over.input) => Some(over.input.take()),
        Node::Join(join) if suffices(&join.left) && keeps_left_rows(join) => Some(join.left.take()),
        _ => None,
    }
}

fn keeps_left_rows(join: &Join) -> bool {
    let columns: Vec<_> = join.keys.iter().map(|key| key.right).collect();
    join.kind == JoinKind::Left && join.mode == JoinMode::Regular && join.right.is_unique(&columns)
}

fn prune_unary(plan: &mut Plan, needed: &[usize]) -> Vec<usize> {
    let width = plan.width();
    let input_width = plan.inputs().first().map_or(0, |input| input.width());
    // The operator returns its input's columns if `passes_input`, and then the `added` ones.
    let (passes_input, added) = match &mut plan.node {
        Node::Project { exprs, .. } => (false, retain(exprs, 0, needed)),
        Node::Aggregate(aggregate) => {
            let calls = retain(&mut aggregate.calls, aggregate.keys.len(), needed);
            (false, (0..aggregate.keys.len()).chain(calls).collect())
        }
        Node::Over(over) => (true, retain(&mut over.calls, input_width, needed)),
        Node::TopN(top) => {
            top.has_rank &= needed.contains(&input_width);
            (true, Vec::from_iter(top.has_rank.then_some(input_width)))
        }
        _ => (true, (input_width..width).collect()),
    };

    let mut required: Vec<_> = plan.exprs().iter().flat_map(|expr| expr.columns()).collect();
    required.extend(column_references(&mut plan.node).into_iter().map(|column| *column));
    if passes_input {
        required.extend(needed.iter().filter(|&&column| column < input_width));
    }
    let mut kept = sorted(required);
    let stores_rows = matches!(
        plan.node,
        Node::TopN(_)
            | Node::Over(_)
            | Node::Sort { .. }
            | Node::TimeWindow(TimeWindow { shape: WindowShape::Session { .. }, .. })
    );
    for input in plan.inputs_mut() {
        if stores_rows {
            prune_exactly(input, &kept);
        } else {
            kept = prune(input, &kept);
        }
    }

    for expr in plan.exprs_mut() {
        expr.remap_columns(&|column| position(&kept, column));
    }
    for column in column_references(&mut plan.node) {
        *column = position(&kept, *column);
    }
    if passes_input { [kept, added].concat() } else { added }
}

/// Returns the references of a unary operator to its input's columns, other than in expressions.
fn column_references(node: &mut Node) -> Vec<&mut usize> {
    match node {
        Node::Aggregate(aggregate) => aggregate.keys.iter_mut().collect(),
        Node::TopN(TopN { partition, order, .. }) | Node::Over(Over { partition, order, .. }) => {
            partition.iter_mut().chain(order.iter_mut().map(|key| &mut key.column)).collect()
        }
        Node::Sort { order, .. } => order.iter_mut().map(|key| &mut key.column).collect(),
        Node::TimeWindow(TimeWindow { time, shape, .. }) => match shape {
            WindowShape::Fixed { .. } => vec![time],
            WindowShape::Session { partition, .. } => partition.iter_mut().chain([time]).collect(),
        },
        _ => Vec::new(),
    }
}

fn prune_join(join: &mut Join, needed: &[usize]) -> Vec<usize> {
    let width = join.left.width();
    let mut required = [needed, &join.condition.columns()].concat();
    required.extend(join.keys.iter().flat_map(|key| [key.left, width + key.right]));
    if let JoinMode::Temporal { time } = join.mode {
        required.push(time);
        required.extend(version_columns(&join.right).into_iter().map(|column| width + column));
    }
    if let JoinMode::Dependent { scope } = join.mode {
        for_each_outer(&mut join.right, scope, &mut |column| required.push(*column));
    }
    let kept = sorted(required);
    let (left, right) = kept.split_at(position(&kept, width));
    let right: Vec<_> = right.iter().map(|column| column - width).collect();
    prune_exactly(&mut join.left, left);
    prune_exactly(&mut join.right, &right);

    join.condition.remap_columns(&|column| position(&kept, column));
    for key in &mut join.keys {
        key.left = position(left, key.left);
        key.right = position(&right, key.right);
    }
    if let JoinMode::Temporal { time } = &mut join.mode {
        *time = position(left, *time);
    }
    if let JoinMode::Dependent { scope } = join.mode {
        for_each_outer(&mut join.right, scope, &mut |column| *column = position(left, *column));
    }
    if matches!(join.kind, JoinKind::Semi | JoinKind::Anti) { left.to_vec() } else { kept }
}

/// Visits the column of each reference to the outer row of `scope`.
fn for_each_outer(plan: &mut Plan, scope: usize, visit: &mut dyn FnMut(&mut usize)) {
    plan.rewrite(&mut |operator| {
        for expr in operator.exprs_mut() {
            expr.rewrite(&mut |part| match &mut part.kind {
                ExprKind::Outer { scope: other, column } if *other == scope => visit(column),
                _ => {}
            });
        }
    });
}

/// Returns the columns by which a temporal join tells rows and their versions apart. Unless the
/// input is a table, these are all columns.
fn version_columns(table: &Plan) -> Vec<usize> {
    let all = 0..table.width();
    let Node::Scan { relation, columns } = &table.node else { return all.collect() };
    let Definition::Source(source) = &relation.definition else { return all.collect() };
    let is_version_column = |column: usize| {
        source.primary_key.as_ref().is_some_and(|key| key.contains(&column))
            || source.watermark.is_some_and(|watermark| watermark.column == column)
    };
    all.filter(|&index| is_version_column(columns[index])).collect()
}

/// Keeps the items of the `needed` columns, where the first item is column `first`. Returns their
/// columns.
fn retain<T>(items: &mut Vec<T>, first: usize, needed: &[usize]) -> Vec<usize> {
    let numbered = (first..).zip(mem::take(items));
    let (columns, kept) =
        numbered.filter(|(column, _)| needed.binary_search(column).is_ok()).unzip();
    *items = kept;
    columns
}

fn position(kept: &[usize], column: usize) -> usize {
    kept.partition_point(|&other| other < column)
}

fn sorted(mut columns: Vec<usize>) -> Vec<usize> {
    columns.sort_unstable();
    columns.dedup();
    columns
}
