//! Replaces dependent joins, which evaluate a subquery for each row, with ordinary operators.
//!
//! Joins are replaced from the innermost to the outermost. References to a scope further out count
//! as constants until the turn of that scope. Each join uses the first method that applies:
//!
//! 1. Operators that work row by row, such as projections and set-returning functions, are applied
//!    to the left rows directly.
//! 2. [`lift`] pulls the correlated conditions up into an ordinary join. An equality passes an
//!    aggregate, a `LIMIT` or a window function by becoming one of its keys.
//! 3. [`domain`] computes the subquery once for all distinct values of the outer columns, and joins
//!    the result back. This is the general method of Neumann and Kemper, "Unnesting Arbitrary
//!    Queries" (2015).
//!
//! The first two store less, and the third evaluates expressions only for the rows that the
//! original query reaches. So an expression that can fail keeps method 2 from passing an operator.

mod domain;
mod lift;
#[cfg(test)]
mod tests;

use std::mem;

use sql_expr::aggregate::{self, AggregateCall};
use sql_expr::{Comparison, Context, Expr, ExprKind, Param, Table, When};
use sql_types::{Error, Result, SqlState, Type};

use self::lift::Lifted;
use crate::Plan;
use crate::optimize::{self, scalar};
use crate::plan::{Aggregate, Join, JoinKind, JoinMode, Node, Over, SetCall};
use crate::plan::{TimeWindow, TopN, WindowShape};

/// The number of operators that one plan may gain by copying outer queries.
const MAX_COPIED_OPERATORS: usize = 1000;

/// The treatment of a join that no method can replace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fallback {
    Reject,
    NestedLoops,
}

/// Returns an equivalent plan without dependent joins and `Outer` expressions.
pub(crate) fn run(plan: Plan) -> Result<Plan> {
    decorrelate(plan, Fallback::Reject)
}

/// Replaces the dependent joins that a method applies to. Only a query can run the others.
pub(crate) fn where_possible(plan: Plan) -> Result<Plan> {
    decorrelate(plan, Fallback::NestedLoops)
}

fn decorrelate(mut plan: Plan, fallback: Fallback) -> Result<Plan> {
    if !plan.any(&mut is_dependent_join) {
        return Ok(plan);
    }
    let columns = plan.columns.clone();
    // A subquery must only see the rows that the other conditions of its query accept.
    optimize::inline_keys(&mut plan);
    optimize::push_filters(&mut plan);
    let mut copy_budget = MAX_COPIED_OPERATORS;
    replace_joins(&mut plan, fallback, &mut copy_budget)?;
    Ok(plan.with_columns(columns))
}

fn is_dependent_join(plan: &Plan) -> bool {
    matches!(plan.node, Node::Join(Join { mode: JoinMode::Dependent { .. }, .. }))
}

fn replace_joins(plan: &mut Plan, fallback: Fallback, copy_budget: &mut usize) -> Result<()> {
    for input in plan.inputs_mut() {
        replace_joins(input, fallback, copy_budget)?;
    }
    let Node::Join(join) = &mut plan.node else { return Ok(()) };
    let JoinMode::Dependent { scope } = join.mode else { return Ok(()) };
    let location = plan.location;
    let mut rewriter = Rewriter { scope: Scope(scope), copy_budget };
    // No method passes an operator that evaluates its input repeatedly.
    let mut is_obstacle = |operator: &Plan| {
        let repeats = is_dependent_join(operator) || matches!(operator.node, Node::Recursive(_));
        repeats && Scope(scope).is_in(operator)
    };
    if fallback == Fallback::NestedLoops && join.right.any(&mut is_obstacle) {
        return Ok(());
    }
    let original = (fallback == Fallback::NestedLoops).then(|| join.clone());
    let condition = scalar::take(&mut join.condition);
    let result = rewriter.join(join.left.take(), join.kind, join.right.take(), condition);
    match (result, original) {
        (Ok(replacement), _) => {
            *plan = replacement.with_columns(mem::take(&mut plan.columns)).at(location);
        }
        (Err(error), Some(original)) if error.state() != SqlState::InternalError => {
            *join = original;
        }
        (Err(error), _) => return Err(error.at(location)),
    }
    Ok(())
}

/// The scope of the join that is being replaced.
#[derive(Clone, Copy, Debug)]
struct Scope(usize);

impl Scope {
    /// Returns the outer column that `expr` is.
    fn column(self, expr: &Expr) -> Option<usize> {
        match expr.kind {
            ExprKind::Outer { scope, column } if scope == self.0 => Some(column),
            _ => None,
        }
    }

    fn is_in_expr(self, expr: &Expr) -> bool {
        expr.any(&mut |part| self.column(part).is_some())
    }

    fn is_in(self, plan: &Plan) -> bool {
        plan.any(&mut |operator| operator.exprs().into_iter().any(|expr| self.is_in_expr(expr)))
    }

    /// Adapts an expression of the subquery to rows that begin with the `width` outer columns.
    fn bind(self, expr: &mut Expr, width: usize) {
        expr.rewrite(&mut |part| {
            if let Some(column) = part.as_column().map(|c| c + width).or(self.column(part)) {
                part.kind = ExprKind::Column(column);
            }
        });
    }

    fn bound(self, mut expr: Expr, width: usize) -> Expr {
        self.bind(&mut expr, width);
        expr
    }
}

/// The rows for which a subquery is evaluated.
#[derive(Debug)]
struct Outer {
    plan: Plan,
    /// Whether the rows are distinct, so that their columns can identify one evaluation.
    is_domain: bool,
}

struct Rewriter<'a> {
    scope: Scope,
    copy_budget: &'a mut usize,
}

impl Rewriter<'_> {
    fn join(
        &mut self,
        left: Plan,
        kind: JoinKind,
        mut right: Plan,
        condition: Expr,
    ) -> Result<Plan> {
        if matches!(kind, JoinKind::Semi | JoinKind::Anti) && scalar::is_true(&condition) {
            right = existence_test(right);
        }
        if !self.scope.is_in(&right) {
            return Ok(regular_join(left, kind, right, condition));
        }
        if matches!(kind, JoinKind::Right | JoinKind::Full) {
            return Err(Error::internal("a right or full join depends on its left input"));
        }
        let is_outer_expand =
            kind == JoinKind::Left && scalar::is_true(&condition) && pad_expand(&mut right);
        if kind == JoinKind::Inner || is_outer_expand || right.has_exactly_one_row() {
            let width = left.width();
            let pairs = self.apply(Outer { plan: left, is_domain: false }, right)?;
            return Ok(match_pairs(pairs, width, kind, condition));
        }
        match Lifted::new(&right, self.scope) {
            Some(lifted) => Ok(lifted.join(left, kind, condition)),
            None => self.join_through_domain(left, kind, right, condition),
        }
    }

    /// Returns each outer row together with each row that `right` has for it.
    fn apply(&mut self, outer: Outer, mut right: Plan) -> Result<Plan> {
        let always = Expr::boolean(true);
        if !self.scope.is_in(&right) {
            return Ok(regular_join(outer.plan, JoinKind::Inner, right, always));
        }
        match &mut right.node {
            Node::Project { .. }
            | Node::Expand(_)
            | Node::TimeWindow(TimeWindow { shape: WindowShape::Fixed { .. }, .. }) => {
                return self.apply_unary(outer, right);
            }
            Node::Sort { input, .. } => return self.apply(outer, input.take()),
            Node::Values(rows) => return self.apply_values(outer.plan, mem::take(rows)),
            Node::Aggregate(aggregate) if aggregate.keys.is_empty() => {
                return self.apply_total(outer.plan, aggregate);
            }
            _ => {}
        }
        if let Some(lifted) = Lifted::new(&right, self.scope) {
            if outer.is_domain
                && let Some(cases) = lifted.null_cases()
            {
                return self.apply_cases(&outer.plan, cases);
            }
            return Ok(lifted.join(outer.plan, JoinKind::Inner, always));
        }
        match right.node {
            Node::Filter { .. } => self.apply_unary(outer, right),
            _ if !outer.is_domain => {
                self.join_through_domain(outer.plan, JoinKind::Inner, right, always)
            }
            Node::Join(join) => Ok(self.apply_join(outer.plan, join)?.at(right.location)),
            Node::Union(inputs) => self.apply_union(outer.plan, inputs),
            _ => self.apply_unary(outer, right),
        }
    }

    /// Applies the input of `right`, and then the operator, for which the outer columns become
    /// leading columns and leading keys. An operator with keys requires a domain.
    fn apply_unary(&mut self, outer: Outer, mut right: Plan) -> Result<Plan> {
        let width = outer.plan.width();
        let outer_columns = outer.plan.column_exprs();
        let Some(input) = right.inputs_mut().pop() else {
            return Err(Error::internal("a correlated operator has no input"));
        };
        *input = self.apply(outer, input.take())?;
        for expr in right.exprs_mut() {
            self.scope.bind(expr, width);
        }
        let extend = |keys: &mut Vec<usize>| {
            *keys = (0..width).chain(keys.iter().map(|column| column + width)).collect();
        };
        match &mut right.node {
            Node::Project { exprs, .. } => *exprs = [outer_columns, mem::take(exprs)].concat(),
            Node::Aggregate(aggregate) => extend(&mut aggregate.keys),
            Node::TopN(TopN { partition, order, .. })
            | Node::Over(Over { partition, order, .. }) => {
                extend(partition);
                order.iter_mut().for_each(|key| key.column += width);
            }
            Node::TimeWindow(TimeWindow { time, shape, .. }) => {
                *time += width;
                if let WindowShape::Session { partition, .. } = shape {
                    extend(partition);
                }
            }
            _ => {}
        }
        Ok(Plan::new(right.node).at(right.location))
    }

    /// Repeats each outer row with the number of each row of `VALUES`, which selects its values.
    fn apply_values(&self, outer: Plan, mut rows: Vec<Vec<Expr>>) -> Result<Plan> {
        let width = outer.width();
        rows.iter_mut().flatten().for_each(|expr| self.scope.bind(expr, width));
        let last = rows.pop().unwrap_or_default();
        if rows.is_empty() {
            return Ok(outer.append(last));
        }
        let params = [Param::Exact(Type::Int8), Param::Exact(Type::Int8)];
        let mut overloads = Table::get().overloads("generate_series").into_iter();
        let function = overloads.find(|function| function.params == params);
        let function = function.ok_or_else(|| Error::internal("generate_series is missing"))?;
        let number = |index: usize| Expr::literal(index as i64, Type::Int8);
        let mut exprs = outer.column_exprs();
        for (column, otherwise) in last.into_iter().enumerate() {
            let branch = |(index, row): (usize, &Vec<Expr>)| {
                let current = Expr::column(width, Type::Int8);
                let condition = Expr::compare(Comparison::Eq, current, number(index));
                When { condition, result: row[column].clone() }
            };
            let branches = rows.iter().enumerate().map(branch).collect();
            let ty = otherwise.ty.clone();
            exprs.push(Expr::new(ExprKind::Case { branches, otherwise: Box::new(otherwise) }, ty));
        }
        let series = SetCall { function, args: vec![number(0), number(rows.len())] };
        Ok(outer.expand(vec![series], false).project(exprs))
    }

    /// Applies an aggregate without keys. It gains keys, so an outer row can be left without a
    /// group, and then gets the results for an empty input.
    fn apply_total(&mut self, mut outer: Plan, aggregate: &mut Aggregate) -> Result<Plan> {
        let width = outer.width();
        let always = Expr::boolean(true);
        let joined = if let Some(lifted) = Lifted::aggregate(aggregate, self.scope) {
            lifted.join(outer, JoinKind::Left, always)
        } else {
            let mut right = aggregate.input.take().aggregate(Vec::new(), aggregate.calls.clone());
            let (domain, link) = self.domain(&mut outer, &mut right)?;
            let groups = self.apply_unary(domain, right)?;
            link.join(outer, JoinKind::Left, groups, always)
        };
        let mut exprs = joined.column_exprs();
        for (result, call) in exprs.iter_mut().skip(width).zip(&aggregate.calls) {
            restore_empty_result(result, call)?;
        }
        Ok(joined.project(exprs))
    }
}

/// An aggregate that has a value for no rows, such as `count`, is never null.
fn restore_empty_result(result: &mut Expr, call: &AggregateCall) -> Result<()> {
    let empty = aggregate::compute(call, &[], &Context::default())?;
    if !empty.is_null() {
        let operands = vec![result.clone(), Expr::literal(empty, call.ty.clone())];
        result.kind = ExprKind::Coalesce(operands);
    }
    Ok(())
}

fn regular_join(left: Plan, kind: JoinKind, right: Plan, condition: Expr) -> Plan {
    if kind == JoinKind::Inner && right.node == Plan::unit().node {
        return filter(left, condition);
    }
    left.join(kind, right, condition, JoinMode::Regular)
}

fn filter(plan: Plan, condition: Expr) -> Plan {
    if scalar::is_true(&condition) { plan } else { plan.filter(condition) }
}

/// Completes a join from its pairs of rows. Unless the join is inner or the condition is true, each
/// left row is in exactly one pair.
fn match_pairs(pairs: Plan, width: usize, kind: JoinKind, condition: Expr) -> Plan {
    match kind {
        JoinKind::Semi => filter(pairs, condition).select(0..width),
        JoinKind::Anti => {
            let is_match = Expr::not_distinct(condition, Expr::boolean(true));
            pairs.filter(is_match.negated()).select(0..width)
        }
        JoinKind::Left if !scalar::is_true(&condition) => {
            let is_match = Expr::column(pairs.width(), Type::Bool);
            let mut exprs = pairs.column_exprs();
            for expr in exprs.iter_mut().skip(width) {
                *expr = scalar::guarded(is_match.clone(), expr.clone());
            }
            pairs.append([condition]).project(exprs)
        }
        _ => filter(pairs, condition),
    }
}

/// Removes the operators at the root that do not affect whether there are any rows.
fn existence_test(mut plan: Plan) -> Plan {
    loop {
        plan = match &mut plan.node {
            Node::Project { input, .. } | Node::Sort { input, .. } => input.take(),
            Node::Over(over) => over.input.take(),
            Node::Aggregate(aggregate) if !aggregate.keys.is_empty() => aggregate.input.take(),
            Node::TopN(top) if top.offset == 0 && top.limit != Some(0) => top.input.take(),
            _ => return plan,
        };
    }
}

/// If `plan` only returns the results of set-returning functions for one row, makes it return a row
/// of nulls instead of no rows.
fn pad_expand(plan: &mut Plan) -> bool {
    fn pad(plan: &mut Plan, outputs: Vec<usize>) -> bool {
        match &mut plan.node {
            Node::Project { input, exprs } => {
                let sources = outputs.into_iter().map(|column| exprs[column].as_column());
                sources.collect::<Option<_>>().is_some_and(|sources| pad(input, sources))
            }
            Node::Expand(expand) => {
                let are_results = outputs.iter().all(|&column| column >= expand.input.width());
                let can_pad = are_results && expand.input.has_exactly_one_row();
                expand.is_outer |= can_pad;
                can_pad
            }
            _ => false,
        }
    }
    let outputs = (0..plan.width()).collect();
    pad(plan, outputs)
}
