//! `UNION`, `INTERSECT` and `EXCEPT`.
//!
//! The last two count the occurrences of each row on both sides, in one aggregate over the union of
//! the sides. Nulls are therefore equal, as in a grouping.

use sql_expr::cast::CastContext;
use sql_expr::{Comparison, Expr, Param, Table};
use sql_types::{Error, Field, Result, Type};
use sqlparser::ast::{self, SetOperator, SetQuantifier};

use super::{Binder, BoundQuery, expr, size};
use crate::plan::{Node, SetCall};
use crate::{Plan, syntax};

impl Binder<'_> {
    /// Binds a chain of set operations. It is as deep as it is long, so this does not recurse on
    /// left operands.
    pub(super) fn set_operations(&mut self, mut body: &ast::SetExpr) -> Result<BoundQuery> {
        let mut operations = Vec::new();
        while let ast::SetExpr::SetOperation { left, op, set_quantifier, right } = body {
            operations.push((op, set_quantifier, right));
            body = left;
        }
        let mut result = self.body(body, &[])?;
        for (operator, quantifier, right) in operations.into_iter().rev() {
            let location = syntax::body_location(right);
            let right = self.body(right, &[])?;
            let plan = self.set_operation(result, operator, quantifier, right);
            result = BoundQuery::new(plan.map_err(|error| error.at(location))?.at(location));
        }
        Ok(result)
    }

    pub(super) fn set_operation(
        &self,
        left: BoundQuery,
        operator: &SetOperator,
        quantifier: &SetQuantifier,
        right: BoundQuery,
    ) -> Result<Plan> {
        let is_all = match quantifier {
            SetQuantifier::All => true,
            SetQuantifier::Distinct | SetQuantifier::None => false,
            SetQuantifier::ByName | SetQuantifier::AllByName | SetQuantifier::DistinctByName => {
                return Err(Error::unsupported("BY NAME", "list the columns in the same order"));
            }
        };
        if left.width == 0 && !is_all {
            return Err(Error::unsupported("a set operation without columns", "select a constant"));
        }
        let types = common_types(&left, &right, &operator.to_string())?;
        let left = self.convert(left, &types)?;
        let right = self.convert(right, &types)?;
        let plan = match operator {
            SetOperator::Union if is_all => union_all(vec![left, right]),
            SetOperator::Union => {
                union_all(vec![without_distinct(left), without_distinct(right)]).distinct()
            }
            SetOperator::Intersect => self.compare_counts(left, right, Counted::Both, is_all)?,
            SetOperator::Except => self.compare_counts(left, right, Counted::LeftOnly, is_all)?,
            SetOperator::Minus => return Err(Error::unsupported("MINUS", "use EXCEPT")),
        };
        size::check_plan(&plan)?;
        Ok(plan)
    }

    pub(super) fn convert(&self, mut query: BoundQuery, types: &[Type]) -> Result<Plan> {
        let unknowns = std::mem::take(&mut query.unknowns);
        let plan = query.unordered();
        if plan.columns.iter().map(|field| &field.ty).eq(types) {
            return Ok(plan);
        }
        let mut exprs = plan.column_exprs();
        for (index, literal) in unknowns {
            exprs[index] = literal;
        }
        let mut fields = plan.columns.clone();
        for ((value, field), ty) in exprs.iter_mut().zip(&mut fields).zip(types) {
            if value.ty != *ty {
                *value = expr::coerce(value.clone(), ty, CastContext::Implicit, &self.context)?;
                *field = Field::new(field.name.clone(), ty.clone());
            }
        }
        Ok(plan.project(exprs).with_columns(fields))
    }

    fn compare_counts(&self, left: Plan, right: Plan, kept: Counted, is_all: bool) -> Result<Plan> {
        let width = left.width();
        let sides = [(left, true), (right, false)];
        let union = Plan::union(sides.map(|(plan, tag)| plan.append([Expr::boolean(tag)])).into());
        let is_left = union.column(width);
        let mut counts = Vec::new();
        for filter in [is_left.clone(), is_left.negated()] {
            let mut count = expr::resolve_aggregate("count", Vec::new(), &self.context)?;
            count.filter = Some(filter);
            counts.push(count);
        }
        let plan = union.aggregate((0..width).collect(), counts);
        let left = plan.column(width);
        let right = plan.column(width + 1);
        let zero = || Expr::literal(0_i64, Type::Int8);
        let is_positive = |count| Expr::compare(Comparison::Gt, count, zero());
        let plan = match (kept, is_all) {
            (Counted::Both, false) => plan.filter(Expr::and([left, right].map(is_positive))),
            (Counted::LeftOnly, false) => {
                let is_absent = Expr::compare(Comparison::Eq, right, zero());
                plan.filter(Expr::and([is_positive(left), is_absent]))
            }
            (Counted::Both, true) => {
                repeat(plan, expr::call("least", vec![left, right], &self.context)?)?
            }
            (Counted::LeftOnly, true) => {
                repeat(plan, expr::operator("-", left, right, &self.context)?)?
            }
        };
        Ok(plan.select(0..width))
    }
}

/// The occurrences of a row that an operation keeps.
#[derive(Clone, Copy)]
enum Counted {
    Both,
    LeftOnly,
}

pub(super) fn common_types(
    left: &BoundQuery,
    right: &BoundQuery,
    construct: &str,
) -> Result<Vec<Type>> {
    if left.width != right.width {
        let message = format!("each {construct} query must have the same number of columns");
        return Err(syntax::syntax_error(message));
    }
    let pairs = column_types(left).into_iter().zip(column_types(right));
    pairs.map(|(left, right)| expr::common_type(&[left, right], construct)).collect()
}

fn column_types(query: &BoundQuery) -> Vec<&Type> {
    let mut types: Vec<_> = query.columns().iter().map(|field| &field.ty).collect();
    for (index, literal) in &query.unknowns {
        types[*index] = &literal.ty;
    }
    types
}

/// Returns the rows of all plans. A chain of unions becomes one operator.
pub(super) fn union_all(plans: Vec<Plan>) -> Plan {
    let plans = match <[Plan; 1]>::try_from(plans) {
        Ok([only]) => return only,
        Err(plans) => plans,
    };
    let mut union = Plan::union(plans);
    if let Node::Union(inputs) = &mut union.node {
        for input in std::mem::take(inputs) {
            match input.node {
                Node::Union(nested) => inputs.extend(nested),
                _ => inputs.push(input),
            }
        }
    }
    union
}

/// Removes a `DISTINCT` that a later one makes redundant.
fn without_distinct(plan: Plan) -> Plan {
    match plan.node {
        Node::Aggregate(aggregate)
            if aggregate.calls.is_empty()
                && !aggregate.keys.is_empty()
                && aggregate.keys.iter().copied().eq(0..aggregate.input.width()) =>
        {
            aggregate.input.with_columns(plan.columns)
        }
        _ => plan,
    }
}

/// Repeats each row `count` times, and appends a column.
fn repeat(plan: Plan, count: Expr) -> Result<Plan> {
    let params = [Param::Exact(Type::Int8), Param::Exact(Type::Int8)];
    let mut overloads = Table::get().overloads("generate_series").into_iter();
    let function = overloads
        .find(|function| function.params == params)
        .ok_or_else(|| Error::internal("generate_series(bigint, bigint) does not exist"))?;
    let args = vec![Expr::literal(1_i64, Type::Int8), count];
    Ok(plan.expand(vec![SetCall { function, args }], false))
}
