//! The general method, which evaluates a subquery for a *domain*: the distinct values of the outer
//! columns that it reads.
//!
//! The domain is joined to the leaves of the subquery, and its columns become keys of the operators
//! above. Joins on these columns match nulls, since a null is an outer value like any other.

use std::collections::BTreeMap;

use sql_expr::window::{Bound, Frame, Units, WindowCall, WindowFunction, WindowKind};
use sql_expr::{Body, Expr, ExprKind, SortKey};
use sql_types::{Error, Order, Result, SqlState, Type};

use super::{Lifted, MAX_COPIED_OPERATORS, Outer, Rewriter, regular_join};
use crate::Plan;
use crate::optimize::{self, scalar};
use crate::plan::{Join, JoinKind, JoinMode, Node, Ranking};

/// The expressions over an outer row that give its row of the domain.
#[derive(Debug)]
pub(super) struct Link(Vec<Expr>);

impl Link {
    /// Joins the outer rows with `results`, which are a subquery's columns after those of the
    /// domain. Neither `condition` nor the result has the domain's columns.
    pub(super) fn join(self, left: Plan, kind: JoinKind, results: Plan, condition: Expr) -> Plan {
        let width = left.width();
        let count = self.0.len();
        let keys = self.0.into_iter().zip(width..).map(|(value, column)| {
            let domain = Expr::column(column, value.ty.clone());
            Expr::not_distinct(value, domain)
        });
        let skip_domain = |column| if column < width { column } else { column + count };
        let condition = Expr::and(keys.chain([scalar::remapped(condition, &skip_domain)]));
        let joined = regular_join(left, kind, results, condition);
        let columns = (0..width).chain(width + count..joined.width());
        joined.select(columns)
    }
}

impl Rewriter<'_> {
    pub(super) fn join_through_domain(
        &mut self,
        mut left: Plan,
        kind: JoinKind,
        mut right: Plan,
        condition: Expr,
    ) -> Result<Plan> {
        let (domain, link) = self.domain(&mut left, &mut right)?;
        let results = self.apply(domain, right)?;
        Ok(link.join(left, kind, results, condition))
    }

    /// Builds the domain of `right`, whose references then use the domain's column numbers.
    pub(super) fn domain(&mut self, left: &mut Plan, right: &mut Plan) -> Result<(Outer, Link)> {
        reject_volatile(right)?;
        let scope = self.scope;
        // For each outer column, whether the subquery can tell equal values apart.
        let mut references = BTreeMap::<usize, bool>::new();
        right.any(&mut |operator| {
            for expr in operator.exprs() {
                expr.any(&mut |part| {
                    if let Some(column) = scope.column(part) {
                        let is_column = |other: &Expr| scope.column(other) == Some(column);
                        *references.entry(column).or_default() |=
                            scalar::observes_representation(expr, &is_column);
                    }
                    false
                });
            }
            false
        });
        let columns: Vec<_> = references.keys().copied().collect();
        right.rewrite(&mut |operator| {
            for expr in operator.exprs_mut() {
                expr.rewrite(&mut |part| {
                    if let Some(column) = scope.column(part) {
                        let column = columns.partition_point(|&other| other < column);
                        part.kind = ExprKind::Outer { scope: scope.0, column };
                    }
                });
            }
        });

        let values = self.copy_columns(left, &columns)?;
        let mut exprs = values.column_exprs();
        // The text keeps values such as `1.0` and `1.00` in separate rows of the domain.
        for (index, _) in references.values().enumerate().filter(|(_, is_exact)| **is_exact) {
            exprs.push(scalar::cast(values.column(index), Type::Text));
        }
        let link = exprs.iter().map(|e| scalar::remapped(e.clone(), &|index| columns[index]));
        let link = Link(link.collect());
        Ok((Outer { plan: values.project(exprs).distinct(), is_domain: true }, link))
    }

    pub(super) fn apply_union(&mut self, domain: Plan, inputs: Vec<Plan>) -> Result<Plan> {
        let inputs = inputs.into_iter().map(|input| self.apply_to_copy(&domain, input));
        Ok(Plan::union(inputs.collect::<Result<_>>()?))
    }

    pub(super) fn apply_cases(&mut self, domain: &Plan, cases: [Lifted; 3]) -> Result<Plan> {
        let mut inputs = Vec::new();
        for case in cases {
            self.charge(case.plan())?;
            inputs.push(case.join(self.copy(domain)?, JoinKind::Inner, Expr::boolean(true)));
        }
        Ok(Plan::union(inputs))
    }

    /// Adds the domain to each input that is correlated or whose rows are kept without a match.
    pub(super) fn apply_join(&mut self, domain: Plan, join: Join) -> Result<Plan> {
        let Join { kind, left, right, mut condition, mut mode, .. } = join;
        let count = domain.width();
        let left_width = left.width();
        let right_width = right.width();
        let in_right = self.scope.is_in(&right) || matches!(kind, JoinKind::Right | JoinKind::Full);
        let in_left = self.scope.is_in(&left)
            || !matches!(kind, JoinKind::Inner | JoinKind::Right)
            || !in_right;
        if let JoinMode::Temporal { time } = &mut mode {
            if in_right {
                let feature = "an outer reference in the table of FOR SYSTEM_TIME AS OF";
                return Err(Error::unsupported(feature, "move the reference to the ON clause"));
            }
            *time += count;
        }
        let left = if in_left { self.apply_to_copy(&domain, *left)? } else { *left };
        let right = if in_right { self.apply_to_copy(&domain, *right)? } else { *right };

        // The first columns of the left input, of the right input, and of each copy of the domain.
        let left_start = left.width() - left_width;
        let right_start = left.width() + right.width() - right_width;
        let right_domain = left.width();
        let any_domain = if in_left { 0 } else { right_domain };
        let position = |column: usize| match column.checked_sub(count) {
            None => any_domain + column,
            Some(column) if column < left_width => left_start + column,
            Some(column) => right_start + column - left_width,
        };
        self.scope.bind(&mut condition, count);
        condition.remap_columns(&position);
        let in_right_copy = |value: &Expr| scalar::remapped(value.clone(), &|c| c + right_domain);
        let mut exprs = domain.column_exprs();
        if in_left && in_right {
            let keys = exprs.iter().map(|key| Expr::not_distinct(key.clone(), in_right_copy(key)));
            condition = Expr::and(keys.chain([condition]));
        }
        for expr in &mut exprs {
            if kind == JoinKind::Full {
                expr.kind = ExprKind::Coalesce(vec![expr.clone(), in_right_copy(expr)]);
            } else if kind == JoinKind::Right || !in_left {
                *expr = in_right_copy(expr);
            }
        }
        let joined = left.join(kind, right, condition, mode);
        let columns = (left_start..right_domain).chain(right_start..joined.width());
        exprs.extend(columns.map(|column| joined.column(column)));
        Ok(joined.project(exprs))
    }

    fn apply_to_copy(&mut self, domain: &Plan, right: Plan) -> Result<Plan> {
        let plan = self.copy(domain)?;
        self.apply(Outer { plan, is_domain: true }, right)
    }

    /// Returns a plan with the same set of values as these columns of `plan`. It omits
    /// operators that only add other columns, such as those of earlier subqueries.
    fn copy_columns(&mut self, plan: &mut Plan, columns: &[usize]) -> Result<Plan> {
        let suffices = |input: &Plan| columns.iter().all(|&column| column < input.width());
        match &mut plan.node {
            Node::Project { input, exprs } => {
                let sources = columns.iter().map(|&column| exprs[column].as_column());
                if let Some(sources) = sources.collect::<Option<Vec<_>>>() {
                    return self.copy_columns(input, &sources);
                }
            }
            Node::Join(join) if suffices(&join.left) && keeps_left_rows(join) => {
                return self.copy_columns(&mut join.left, columns);
            }
            Node::Over(over) if suffices(&over.input) => {
                return self.copy_columns(&mut over.input, columns);
            }
            _ => {}
        }
        reject_volatile(plan)?;
        fix_ties(plan)?;
        Ok(self.copy(plan)?.select(columns.iter().copied()))
    }

    fn copy(&mut self, plan: &Plan) -> Result<Plan> {
        self.charge(plan)?;
        Ok(plan.clone())
    }

    /// Accounts for a copy of `plan`.
    fn charge(&mut self, plan: &Plan) -> Result<()> {
        *self.copy_budget =
            self.copy_budget.checked_sub(optimize::size(plan)).ok_or_else(|| {
                let message = format!(
                    "the correlated subqueries need more than {MAX_COPIED_OPERATORS} operators"
                );
                Error::new(SqlState::StatementTooComplex, message)
                    .with_hint("move a part of the query into a materialized view")
            })?;
        Ok(())
    }
}

fn keeps_left_rows(join: &Join) -> bool {
    let always_matches = scalar::is_true(&join.condition) && join.right.has_exactly_one_row();
    join.kind == JoinKind::Left || (join.kind == JoinKind::Inner && always_matches)
}

fn reject_volatile(plan: &Plan) -> Result<()> {
    if optimize::has_volatile(plan) {
        let feature =
            "a volatile function in this correlated subquery or in the rows that it reads";
        return Err(Error::unsupported(feature, "rewrite the subquery as a join"));
    }
    Ok(())
}

/// Makes the order of tied rows explicit. The plan and its copy must have the same rows, but are
/// pruned differently, after which their remaining columns would break ties differently.
fn fix_ties(plan: &mut Plan) -> Result<()> {
    plan.inputs_mut().into_iter().try_for_each(fix_ties)?;
    let (input, partition, order, can_extend) = match &mut plan.node {
        Node::TopN(top) if top.ranking == Ranking::RowNumber => {
            (&top.input, &top.partition, &mut top.order, true)
        }
        Node::Over(over) if over.calls.iter().any(depends_on_ties) => {
            let can_extend = over.calls.iter().all(ignores_peers);
            (&over.input, &over.partition, &mut over.order, can_extend)
        }
        _ => return Ok(()),
    };
    let used: Vec<_> = order.iter().map(|key| key.column).chain(partition.clone()).collect();
    if input.is_unique(&used) {
        return Ok(());
    }
    if !can_extend {
        let feature = "this correlated subquery over window functions whose order can have ties";
        return Err(Error::unsupported(
            feature,
            "move the window functions into a materialized view",
        ));
    }
    let added = (0..input.width()).filter(|column| !used.contains(column));
    order.extend(added.map(|column| SortKey { column, order: Order::ASCENDING }));
    Ok(())
}

fn window_kind(call: &WindowCall) -> Option<WindowKind> {
    let WindowFunction::Builtin { function, .. } = &call.function else { return None };
    let Body::Window(kind) = function.body else { return None };
    Some(kind)
}

/// Returns whether the order among peers affects the result.
fn depends_on_ties(call: &WindowCall) -> bool {
    use WindowKind::{CumeDist, DenseRank, PercentRank, Rank};
    match window_kind(call) {
        Some(kind) => !matches!(kind, Rank | DenseRank | PercentRank | CumeDist),
        None => call.frame.units == Units::Rows,
    }
}

/// Returns whether more columns in the order only decide the order among peers.
fn ignores_peers(call: &WindowCall) -> bool {
    use WindowKind::{CumeDist, DenseRank, FirstValue, Lag, Lead, Ntile, PercentRank, Rank};
    let Frame { units, start, end } = &call.frame;
    match (window_kind(call), start, end) {
        (Some(Rank | DenseRank | PercentRank | CumeDist), ..) => false,
        (Some(WindowKind::RowNumber | Ntile | Lag | Lead), ..)
        | (Some(FirstValue), Bound::UnboundedPreceding, Bound::CurrentRow)
        | (_, Bound::UnboundedPreceding, Bound::UnboundedFollowing) => true,
        _ => *units == Units::Rows,
    }
}
