//! Pulls the correlated parts of a subquery to its root.

use sql_expr::{Expr, SortKey};
use sql_types::Type;

use super::{Scope, filter, regular_join};
use crate::Plan;
use crate::optimize::materialize;
use crate::optimize::scalar::{self, Equality};
use crate::plan::{Aggregate, Join, JoinKind, JoinMode, Node, Over, TopN};

/// A subquery as an uncorrelated plan, followed by a filter and a projection.
#[derive(Clone, Debug)]
pub(super) struct Lifted {
    scope: Scope,
    plan: Plan,
    /// Conjuncts over the columns of `plan` and the outer row. All are correlated.
    conditions: Vec<Expr>,
    /// The subquery's columns, over the columns of `plan` and the outer row.
    outputs: Vec<Expr>,
}

impl Lifted {
    /// Returns `None` if an operator is in the way.
    pub(super) fn new(plan: &Plan, scope: Scope) -> Option<Self> {
        if !scope.is_in(plan) {
            return Some(Self::uncorrelated(plan.clone(), scope));
        }
        if plan.exprs().into_iter().any(scalar::is_volatile) {
            return None;
        }
        let mut lifted = match &plan.node {
            Node::Values(rows) => {
                let [row] = rows.as_slice() else { return None };
                Self { outputs: row.clone(), ..Self::uncorrelated(Plan::unit(), scope) }
            }
            Node::Project { input, exprs } => {
                let input = Self::new(input, scope)?;
                Self { outputs: scalar::substitute(exprs, &input.outputs)?, ..input }
            }
            Node::Filter { input, condition } => Self::new(input, scope)?.filter(condition)?,
            Node::Sort { input, .. } => Self::new(input, scope)?,
            Node::Join(join) if join.mode == JoinMode::Regular => Self::inner_join(join, scope)?,
            Node::Aggregate(aggregate) if !aggregate.keys.is_empty() => {
                Self::aggregate(aggregate, scope)?
            }
            Node::TopN(top) => Self::new(&top.input, scope)?.top_n(top)?,
            Node::Over(over) => Self::new(&over.input, scope)?.over(over)?,
            _ => return None,
        };
        lifted.plan = lifted.plan.at(plan.location);
        Some(lifted)
    }

    /// Groups by the correlated columns too. An aggregate without keys loses its row for an empty
    /// input.
    pub(super) fn aggregate(aggregate: &Aggregate, scope: Scope) -> Option<Self> {
        let mut input = Self::new(&aggregate.input, scope)?;
        let mut calls = aggregate.calls.clone();
        input.translate(calls.iter_mut().flat_map(|call| call.exprs_mut()))?;
        let (keys, _) = input.partition(&aggregate.keys, &[])?;
        let position = |column| keys.iter().position(|&key| key == column).unwrap_or(column);
        let conditions = input.conditions.into_iter().map(|c| scalar::remapped(c, &position));
        let conditions = conditions.collect();
        let added_keys = aggregate.keys.len()..keys.len();
        let plan = input.plan.aggregate(keys, calls);
        let mut outputs = plan.column_exprs();
        outputs.drain(added_keys);
        Some(Self { scope, plan, conditions, outputs })
    }

    /// Joins the outer rows with the subquery, on a condition over the columns of both.
    pub(super) fn join(self, left: Plan, kind: JoinKind, condition: Expr) -> Plan {
        let Self { scope, mut plan, conditions, outputs } = self;
        let width = left.width();
        let mut exprs = left.column_exprs();
        exprs.extend(outputs.into_iter().map(|output| scope.bound(output, width)));
        let mut conditions: Vec<_> =
            conditions.into_iter().map(|c| scope.bound(c, width)).collect();
        for conjunct in scalar::replace_columns(condition, &exprs).into_conjuncts() {
            let can_fail = scalar::can_fail(&conjunct);
            conditions.push(if can_fail { guard(&conditions, conjunct) } else { conjunct });
        }

        let is_computed = |expr: &Expr| expr.as_column().is_none_or(|column| column < width);
        if kind == JoinKind::Left && exprs.iter().skip(width).any(is_computed) {
            // A computed column is not null in a padded row, unless it tests for a match.
            let is_match = Expr::column(width + plan.width(), Type::Bool);
            plan = plan.append([Expr::boolean(true)]);
            for expr in exprs.iter_mut().skip(width).filter(|expr| is_computed(expr)) {
                *expr = scalar::guarded(is_match.clone(), expr.clone());
            }
        }
        let joined = regular_join(left, kind, plan, Expr::and(conditions));
        if matches!(kind, JoinKind::Semi | JoinKind::Anti) { joined } else { joined.project(exprs) }
    }

    /// Splits the condition of `IN`, which also accepts nulls, into disjoint cases. The first has a
    /// key, and the others only apply to nulls. All read the same columns and break ties alike.
    pub(super) fn null_cases(&self) -> Option<[Self; 3]> {
        if self.conditions.iter().any(|condition| self.correlation(condition).is_some()) {
            return None;
        }
        let mut conditions = self.conditions.iter().enumerate();
        let (index, test) =
            conditions.find_map(|(index, c)| Some((index, Equality::unless_null(c)?.to_expr())))?;
        let equality = self.correlation(&test)?;
        let inner_is_null = equality.left.clone().null_test();
        let outer_is_null = equality.right.clone().null_test();
        let only_outer_is_null = Expr::and([inner_is_null.clone().negated(), outer_is_null]);
        Some([test, inner_is_null, only_outer_is_null].map(|condition| {
            let mut case = self.clone();
            case.conditions[index] = condition;
            case
        }))
    }

    pub(super) fn plan(&self) -> &Plan {
        &self.plan
    }

    fn uncorrelated(plan: Plan, scope: Scope) -> Self {
        Self { scope, outputs: plan.column_exprs(), plan, conditions: Vec::new() }
    }

    fn filter(mut self, condition: &Expr) -> Option<Self> {
        let mut local = Vec::new();
        for conjunct in scalar::substitute_one(condition, &self.outputs)?.into_conjuncts() {
            if self.is_local(&conjunct) {
                local.push(conjunct);
                continue;
            }
            // The part that only reads the outer row is evaluated for the same rows as before.
            let inner = self.correlation(&conjunct).map_or(&conjunct, |equality| equality.left);
            let can_fail = !inner.columns().is_empty() && scalar::can_fail(inner);
            let needs_guard = can_fail || !self.scope.is_in_expr(&conjunct);
            let conjunct = if needs_guard { guard(&self.conditions, conjunct) } else { conjunct };
            self.conditions.push(conjunct);
        }
        self.plan = filter(self.plan, Expr::and(local));
        Some(self)
    }

    /// Lifts a join within the subquery.
    fn inner_join(join: &Join, scope: Scope) -> Option<Self> {
        let mut left = Self::new(&join.left, scope)?;
        let width = left.plan.width();
        let shift = |expr| scalar::remapped(expr, &|column| column + width);
        if join.kind == JoinKind::Inner {
            let right = Self::new(&join.right, scope)?;
            left.conditions.extend(right.conditions.into_iter().map(shift));
            left.outputs.extend(right.outputs.into_iter().map(shift));
            left.plan = regular_join(left.plan, join.kind, right.plan, Expr::boolean(true));
            return left.filter(&join.condition);
        }
        if matches!(join.kind, JoinKind::Right | JoinKind::Full) || scope.is_in(&join.right) {
            return None;
        }
        left.outputs.extend(join.right.column_exprs().into_iter().map(shift));
        let mut condition = join.condition.clone();
        left.translate([&mut condition])?;
        if join.kind != JoinKind::Left {
            left.outputs.truncate(join.left.width());
        }
        left.plan = regular_join(left.plan, join.kind, (*join.right).clone(), condition);
        Some(left)
    }

    fn top_n(mut self, top: &TopN) -> Option<Self> {
        let (partition, order) = self.partition(&top.partition, &top.order)?;
        let width = self.plan.width();
        let top = TopN { input: Box::new(self.plan), partition, order, ..*top };
        self.plan = Plan::new(Node::TopN(top));
        self.outputs.extend(self.plan.column_exprs().into_iter().skip(width));
        Some(self)
    }

    fn over(mut self, over: &Over) -> Option<Self> {
        let mut calls = over.calls.clone();
        self.translate(calls.iter_mut().flat_map(|call| call.exprs_mut()))?;
        let (partition, order) = self.partition(&over.partition, &over.order)?;
        let width = self.plan.width();
        self.plan = self.plan.over(partition, order, calls);
        self.outputs.extend(self.plan.column_exprs().into_iter().skip(width));
        Some(self)
    }

    /// Returns the keys and the order of an operator as columns of `plan`. The keys are followed by
    /// the columns that the conditions equate with the outer row, and read from then on.
    fn partition(
        &mut self,
        keys: &[usize],
        order: &[SortKey],
    ) -> Option<(Vec<usize>, Vec<SortKey>)> {
        let columns = order.iter().map(|key| key.column).chain(keys.iter().copied());
        let mut exprs: Vec<_> = columns.map(|column| self.outputs[column].clone()).collect();
        if !exprs.iter().all(|expr| self.is_local(expr)) {
            return None;
        }
        let original = std::mem::take(&mut self.conditions);
        let mut equalities = Vec::new();
        for condition in &original {
            let equality = self.correlation(condition);
            if equality.is_none() && !condition.columns().is_empty() {
                return None;
            }
            exprs.extend(equality.map(|equality| equality.left.clone()));
            equalities.push(equality);
        }

        let columns = materialize(&mut self.plan, exprs);
        let (sorted, partition) = columns.split_at(order.len());
        let mut correlated = partition.iter().skip(keys.len());
        for (condition, equality) in original.iter().zip(equalities) {
            self.conditions.push(match equality {
                Some(equality) => {
                    Equality { left: &self.plan.column(*correlated.next()?), ..equality }.to_expr()
                }
                None => condition.clone(),
            });
        }
        let order = order.iter().zip(sorted).map(|(key, &column)| SortKey { column, ..*key });
        Some((partition.to_vec(), order.collect()))
    }

    /// Returns the equality of an expression over `plan`, on the left, with one over the outer row.
    fn correlation<'a>(&self, condition: &'a Expr) -> Option<Equality<'a>> {
        Equality::of(condition)?.oriented(|inner, outer| {
            !inner.columns().is_empty()
                && !self.scope.is_in_expr(inner)
                && outer.columns().is_empty()
        })
    }

    /// Rewrites expressions over the subquery's columns to read `plan`, if they are local.
    fn translate<'a>(&self, exprs: impl IntoIterator<Item = &'a mut Expr>) -> Option<()> {
        for expr in exprs {
            *expr = scalar::substitute_one(expr, &self.outputs).filter(|e| self.is_local(e))?;
        }
        Some(())
    }

    /// Returns whether `expr` can be evaluated for all rows of `plan`, before the conditions.
    fn is_local(&self, expr: &Expr) -> bool {
        !self.scope.is_in_expr(expr) && (self.conditions.is_empty() || !scalar::can_fail(expr))
    }
}

/// Makes a conjunct depend on the first of the preceding ones, so that it stays in the condition of
/// the join, instead of becoming a key or a filter that is evaluated for all rows of an input.
fn guard(preceding: &[Expr], conjunct: Expr) -> Expr {
    match preceding.first() {
        Some(first) => scalar::guarded(first.clone(), conjunct),
        None => conjunct,
    }
}
