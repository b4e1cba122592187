//! Subqueries in expressions, which become joins.
//!
//! `EXISTS`, `IN`, `ANY` and `ALL` all ask whether a test is true for any row. As a conjunct of a
//! filter, that is a semi or an anti join. Elsewhere, an aggregate reduces the subquery to exactly
//! one row, which an inner join appends to each row. The other kinds of subqueries do the same.

use std::rc::Rc;

use sql_expr::{Comparison, Expr, ExprKind, Quantifier, When};
use sql_types::{Datum, Error, Field, Location, Result, Type};
use sqlparser::ast;

use super::columns::{Derivation, Derived};
use super::expr::{self, SubqueryKind};
use super::scope::Clause;
use super::stage::{self, Stage};
use super::{Binder, BoundQuery, find_volatile, is_volatile, namespace, size};
use crate::plan::{JoinKind, Node};
use crate::{Plan, syntax};

/// A subquery of a select list, which `GROUP BY` or `ORDER BY` can repeat.
pub(super) struct BoundSubquery {
    query: ast::Query,
    kind: SubqueryKind,
    result: Expr,
}

impl BoundSubquery {
    fn is_repeated_by(&self, query: &ast::Query, kind: &SubqueryKind) -> bool {
        let is_same_kind = match (&self.kind, kind) {
            (
                SubqueryKind::Quantified { quantifier, operator, operands },
                SubqueryKind::Quantified { quantifier: other, operator: symbol, operands: values },
            ) => quantifier == other && operator == symbol && operands == values,
            (own, other) => std::mem::discriminant(own) == std::mem::discriminant(other),
        };
        is_same_kind && self.query == *query
    }
}

impl Binder<'_> {
    pub(super) fn bind_subquery(&mut self, query: &ast::Query, kind: SubqueryKind) -> Result<Expr> {
        let clause = self.block.clause;
        if matches!(clause, Clause::Generated | Clause::Constant(_)) {
            let feature = format!("a subquery in {}", clause.name());
            return Err(Error::unsupported(feature, "use an expression without one"));
        }
        // `WHERE` binds its subquery again, to reject the aggregates of this block in it.
        let mut earlier = self.block.subqueries.iter();
        if let Some(earlier) = earlier.find(|earlier| earlier.is_repeated_by(query, &kind))
            && clause != Clause::Where
        {
            return Ok(earlier.result.clone());
        }
        let bound = self.query(query)?;
        let is_repeatable = clause.is_output() && find_volatile(&bound.plan).is_none();
        let result = self.subquery_result(bound, &kind)?;
        if is_repeatable {
            let subquery = BoundSubquery { query: query.clone(), kind, result: result.clone() };
            self.block.subqueries.push(subquery);
        }
        Ok(result)
    }

    fn subquery_result(&mut self, query: BoundQuery, kind: &SubqueryKind) -> Result<Expr> {
        if matches!(kind, SubqueryKind::Scalar | SubqueryKind::Array) && query.width != 1 {
            return Err(syntax::syntax_error("subquery must return only one column"));
        }
        match kind {
            SubqueryKind::Scalar => self.scalar(query.unordered()),
            SubqueryKind::Row => {
                let plan = query.unordered();
                let record = namespace::record(plan.columns.clone(), plan.column_exprs());
                self.scalar(plan.project(vec![record]))
            }
            SubqueryKind::Array => self.array(query),
            SubqueryKind::Exists => {
                let plan = query.plan.project(Vec::new());
                self.any(Derivation::Any { plan, ids: Vec::new(), test: Expr::boolean(true) })
            }
            SubqueryKind::Quantified { quantifier, operator, operands } => {
                self.quantified(query.unordered(), *quantifier, operator, operands)
            }
        }
    }

    fn scalar(&mut self, plan: Plan) -> Result<Expr> {
        if has_one_row(&plan) {
            return self.single_value(plan);
        }
        let count = expr::resolve_aggregate("count", Vec::new(), &self.context)?;
        let value = expr::resolve_aggregate("any_value", vec![plan.column(0)], &self.context)?;
        let plan = plan.aggregate(Vec::new(), vec![count, value]);
        let fields = plan.columns.clone();
        let args = self.derive(Derivation::Row(plan), fields, self.level())?;
        // The check is outside the join, so that it fails only for rows that evaluate the subquery.
        expr::call("single_row", args, &self.context)
    }

    fn array(&mut self, query: BoundQuery) -> Result<Expr> {
        let BoundQuery { plan, order, .. } = query;
        let element = plan.column(0);
        if element.ty.element().is_some() {
            return Err(Error::unsupported("an array of arrays", "use jsonb_agg()"));
        }
        let mut call = expr::resolve_aggregate("array_agg", vec![element], &self.context)?;
        call.order = order.iter().map(|key| (plan.column(key.column), key.order)).collect();
        let array = self.single_value(plan.aggregate(Vec::new(), vec![call]))?;
        let ty = array.ty.clone();
        let empty = Expr::literal(Datum::Array(Vec::new().into()), ty.clone());
        Ok(Expr::new(ExprKind::Coalesce(vec![array, empty]), ty))
    }

    /// Returns the value of a plan with exactly one row and one column.
    fn single_value(&mut self, plan: Plan) -> Result<Expr> {
        let field = plan.columns[0].clone();
        self.derive_one(Derivation::Row(plan), field, self.level())
    }

    fn quantified(
        &mut self,
        plan: Plan,
        quantifier: Quantifier,
        operator: &str,
        operands: &[Expr],
    ) -> Result<Expr> {
        if operands.len() != plan.width() {
            let amount = if operands.len() < plan.width() { "many" } else { "few" };
            return Err(syntax::syntax_error(format!("subquery has too {amount} columns")));
        }
        if operands.iter().any(is_volatile) {
            let feature = "comparing a volatile function with the rows of a subquery";
            return Err(Error::unsupported(feature, "call the function in a subquery in FROM"));
        }
        let ids = self.columns.add_internal(&plan.columns);
        let row = ids.iter().map(|&id| self.columns.expr(id)).collect();
        let test = expr::compare_rows(operator, operands.to_vec(), row, &self.context)?;
        match quantifier {
            Quantifier::Any => self.any(Derivation::Any { plan, ids, test }),
            Quantifier::All => {
                self.any(Derivation::Any { plan, ids, test: negate(test) }).map(Expr::negated)
            }
        }
    }

    fn any(&mut self, derivation: Derivation) -> Result<Expr> {
        self.derive_one(derivation, Field::new("exists", Type::Bool), self.level())
    }

    /// Keeps the rows for which `condition` is true.
    pub(super) fn filter(
        &mut self,
        stage: &mut Stage,
        mut condition: Expr,
        location: Option<Location>,
    ) -> Result<()> {
        stage.replace_keys(&mut condition);
        // The plain conjuncts come first, because they can protect a subquery from errors.
        let (mut conjuncts, plain): (Vec<_>, Vec<_>) = (condition.into_conjuncts().into_iter())
            .partition(|conjunct| !self.missing_subqueries(stage, conjunct).is_empty());
        if !plain.is_empty() {
            conjuncts.insert(0, Expr::and(plain));
        }
        for conjunct in conjuncts {
            self.filter_conjunct(stage, conjunct).map_err(|error| error.at(location))?;
            stage.plan.location = location.or(stage.plan.location);
        }
        Ok(())
    }

    fn filter_conjunct(&mut self, stage: &mut Stage, conjunct: Expr) -> Result<()> {
        let mut operand = &conjunct;
        let mut is_negated = false;
        while let ExprKind::Not(inner) = &operand.kind {
            operand = inner;
            is_negated = !is_negated;
        }
        let missing = operand.as_column().filter(|&id| !stage.has(id));
        let derived = missing.and_then(|id| self.columns.derived(id)).cloned();
        if let Some(derived) = derived
            && let Derivation::Any { plan, ids, test } = &derived.derivation
        {
            let right = Stage::new(self.correlate(stage, plan)?, ids.clone());
            let mut test = test.clone();
            self.prepare(stage, &mut test)?;
            // `NOT IN` is not true if any comparison is true or null.
            return if is_negated {
                self.join(stage, JoinKind::Anti, right, is_not_false(test))
            } else {
                self.join(stage, JoinKind::Semi, right, test)
            };
        }
        let condition = self.lower(stage, conjunct)?;
        stage.plan = stage.plan.take().filter(condition);
        size::check_plan(&stage.plan)
    }

    /// Returns the subqueries of `expr` whose results `stage` lacks.
    pub(super) fn missing_subqueries(&self, stage: &Stage, expr: &Expr) -> Vec<Rc<Derived>> {
        let missing = expr.columns().into_iter().filter(|&id| !stage.has(id));
        let derived = missing.filter_map(|id| self.columns.derived(id));
        derived.filter(|derived| derived.derivation.subquery().is_some()).cloned().collect()
    }

    /// Appends the result of a subquery to each row.
    pub(super) fn join_subquery(&mut self, stage: &mut Stage, derived: &Derived) -> Result<()> {
        let plan = match &derived.derivation {
            Derivation::Row(plan) => self.correlate(stage, plan)?,
            Derivation::Any { plan, ids, test } => {
                let plan = self.correlate(stage, plan)?;
                let mut test = test.clone();
                self.prepare(stage, &mut test)?;
                self.any_row(plan, stage::resolve(test, ids))?
            }
            // An aggregate of an enclosing block is an outer reference like any other column.
            _ => return Ok(()),
        };
        let right = Stage::new(plan, derived.outputs.clone());
        self.join(stage, JoinKind::Inner, right, Expr::boolean(true))
    }

    /// Returns a copy of a subquery's plan, after checking that it reads only grouped columns.
    fn correlate(&mut self, stage: &mut Stage, plan: &Plan) -> Result<Plan> {
        for id in stage::unresolved(plan) {
            self.provide(stage, id).map_err(|error| error.at(plan.location))?;
        }
        self.budget.copy(plan)
    }

    /// Returns a plan with one row: true if `test` is true for any row, else null if it is null for
    /// any, else false.
    fn any_row(&self, plan: Plan, test: Expr) -> Result<Plan> {
        let count = expr::resolve_aggregate("count", Vec::new(), &self.context)?;
        let is_positive = |column| {
            let zero = Expr::literal(0_i64, Type::Int8);
            Expr::compare(Comparison::Gt, Expr::column(column, Type::Int8), zero)
        };
        if test == Expr::boolean(true) {
            return Ok(plan.aggregate(Vec::new(), vec![count]).project(vec![is_positive(0)]));
        }
        // The test is true or null for the remaining rows, so counting its values counts matches.
        let plan = plan.filter(is_not_false(test.clone())).project(vec![test]);
        let matches = expr::resolve_aggregate("count", vec![plan.column(0)], &self.context)?;
        let branches = vec![
            When { condition: is_positive(0), result: Expr::boolean(true) },
            When { condition: is_positive(1), result: Expr::null(Type::Bool) },
        ];
        let result = ExprKind::Case { branches, otherwise: Box::new(Expr::boolean(false)) };
        let plan = plan.aggregate(Vec::new(), vec![matches, count]);
        Ok(plan.project(vec![Expr::new(result, Type::Bool)]))
    }
}

fn has_one_row(plan: &Plan) -> bool {
    match &plan.node {
        Node::Values(rows) => rows.len() == 1,
        Node::Aggregate(aggregate) => aggregate.keys.is_empty(),
        Node::Project { input, .. } => has_one_row(input),
        _ => false,
    }
}

/// Returns `NOT test`. `<> ALL` thereby has the same plan as `NOT IN`.
fn negate(test: Expr) -> Expr {
    match test.kind {
        ExprKind::Compare { comparison: Comparison::Ne, left, right } => {
            Expr::compare(Comparison::Eq, *left, *right)
        }
        _ => test.negated(),
    }
}

/// Returns `test IS NOT FALSE`, in the form from which the optimizer extracts join keys.
fn is_not_false(test: Expr) -> Expr {
    if test == Expr::boolean(true) {
        return test;
    }
    Expr::new(ExprKind::Coalesce(vec![test, Expr::boolean(true)]), Type::Bool)
}
