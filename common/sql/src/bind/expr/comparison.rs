//! Comparisons of values and of rows.

use sql_expr::{Comparison, Expr, ExprKind, When};
use sql_types::{Error, Result, SqlState, Type};
use sqlparser::ast;

use super::call::plain_arguments;
use super::duplication::share;
use super::literal::{fields_of, record};
use super::operator::{Comparable, comparison, operator};
use super::{Context, ExprBinder, SubqueryKind, resolve_unknown};
use crate::syntax::{self, syntax_error};

/// An operand of a comparison.
///
/// Two row constructors are compared field by field, where a null makes the result null. Any other
/// records are compared as values, where null equals null.
#[derive(Clone)]
pub(super) enum Operand {
    Value(Expr),
    Row(Vec<Expr>),
}

impl Operand {
    pub(super) fn into_value(self) -> Expr {
        match self {
            Self::Value(value) => value,
            Self::Row(fields) => record(fields),
        }
    }

    pub(super) fn into_fields(self) -> Vec<Expr> {
        match self {
            Self::Value(value) => vec![value],
            Self::Row(fields) => fields,
        }
    }

    pub(super) fn parts_mut(&mut self) -> &mut [Expr] {
        match self {
            Self::Value(value) => std::slice::from_mut(value),
            Self::Row(fields) => fields,
        }
    }

    pub(super) fn compare(
        symbol: &str,
        left: Self,
        right: Self,
        context: &Context,
    ) -> Result<Expr> {
        match (left, right) {
            (Self::Row(left), Self::Row(right)) => compare_rows(symbol, left, right, context),
            (left, right) => operator(symbol, left.into_value(), right.into_value(), context),
        }
    }
}

/// Compares two rows field by field. Rows of one field may use any operator that returns `boolean`.
pub(crate) fn compare_rows(
    symbol: &str,
    mut left: Vec<Expr>,
    mut right: Vec<Expr>,
    context: &Context,
) -> Result<Expr> {
    check_lengths(&left, &right)?;
    let comparison = comparison(symbol);
    if comparison.is_none() && left.len() > 1 {
        let feature = format!("operator {symbol} between rows");
        return Err(Error::unsupported(feature, "apply it to each field"));
    }
    let is_ordering =
        left.len() > 1 && !matches!(comparison, Some(Comparison::Eq | Comparison::Ne));
    let shared = share(left.iter_mut().chain(&mut right).collect(), 1 + usize::from(is_ordering));
    let mut tests = Vec::new();
    for (left, right) in left.into_iter().zip(right) {
        let test = operator(symbol, left, right, context)?;
        if test.ty != Type::Bool {
            let message = format!("row comparison must yield type boolean, not type {}", test.ty);
            return Err(Error::new(SqlState::DatatypeMismatch, message));
        }
        tests.push(test);
    }
    Ok(shared.finish(match comparison {
        _ if is_ordering => first_unequal(tests)?,
        Some(Comparison::Ne) => Expr::or(tests),
        _ => Expr::and(tests),
    }))
}

fn check_lengths(left: &[Expr], right: &[Expr]) -> Result<()> {
    if left.len() != right.len() {
        let (left, right) = (left.len(), right.len());
        return Err(syntax_error(format!("cannot compare {left} column(s) with {right}")));
    }
    if left.is_empty() {
        return Err(Error::unsupported("a comparison of empty rows", "compare at least one field"));
    }
    Ok(())
}

/// Returns the first of the comparisons whose operands are unequal or null, or else the last one.
fn first_unequal(mut tests: Vec<Expr>) -> Result<Expr> {
    let invalid = || Error::internal("a row comparison does not consist of comparisons");
    let otherwise = Box::new(tests.pop().ok_or_else(invalid)?);
    let mut branches = Vec::new();
    for result in tests {
        let ExprKind::Compare { left, right, .. } = &result.kind else { return Err(invalid()) };
        let is_equal = Expr::compare(Comparison::Eq, (**left).clone(), (**right).clone());
        let condition = Expr::not_distinct(is_equal, Expr::boolean(true)).negated();
        branches.push(When { condition, result });
    }
    Ok(Expr::new(ExprKind::Case { branches, otherwise }, Type::Bool))
}

/// Returns the fields of `(a, b)` or `ROW(a, b)`.
fn row_constructor(expr: &ast::Expr) -> Option<Vec<&ast::Expr>> {
    match syntax::unnested(expr) {
        ast::Expr::Tuple(items) => Some(items.iter().collect()),
        ast::Expr::Function(call) if syntax::fold_parts(&call.name) == ["row"] => {
            plain_arguments(call)
        }
        _ => None,
    }
}

impl ExprBinder<'_> {
    pub(super) fn operand(&mut self, expr: &ast::Expr) -> Result<Operand> {
        match row_constructor(expr) {
            Some(items) => self.row_fields(items).map(Operand::Row),
            None => self.bind(expr).map(Operand::Value),
        }
    }

    /// Binds the right operand. After a row, a subquery can have several columns.
    pub(super) fn operand_against(&mut self, left: &Operand, right: &ast::Expr) -> Result<Operand> {
        match (left, syntax::unnested(right)) {
            (Operand::Row(_), ast::Expr::Subquery(query)) => {
                let row = self.subquery(query, SubqueryKind::Row)?;
                Ok(Operand::Row(fields_of(row)))
            }
            _ => self.operand(right),
        }
    }

    pub(super) fn between(
        &mut self,
        value: &ast::Expr,
        low: &ast::Expr,
        high: &ast::Expr,
        is_negated: bool,
    ) -> Result<Expr> {
        let operands = [self.operand(value)?, self.operand(low)?, self.operand(high)?];
        let test = between(operands, false, self.context())?;
        Ok(if is_negated { test.negated() } else { test })
    }

    pub(super) fn between_symmetric(&mut self, args: &[&ast::Expr]) -> Result<Expr> {
        let [value, low, high] = args else {
            return Err(syntax_error("BETWEEN SYMMETRIC requires three operands"));
        };
        let operands = [self.operand(value)?, self.operand(low)?, self.operand(high)?];
        between(operands, true, self.context())
    }

    pub(super) fn not_distinct(&mut self, left: &ast::Expr, right: &ast::Expr) -> Result<Expr> {
        let left = self.operand(left)?;
        let right = self.operand(right)?;
        not_distinct(left, right, self.context())
    }

    /// Binds `IS NULL` or `IS NOT NULL`. For a record, the test must hold for each field.
    pub(super) fn null_test(&mut self, value: &ast::Expr, is_null: bool) -> Result<Expr> {
        let mut value = resolve_unknown(self.bind(value)?);
        let test =
            |value: Expr| if is_null { value.null_test() } else { value.null_test().negated() };
        let copies = match (&value.kind, &value.ty) {
            (ExprKind::Record(_), _) => 1,
            (_, Type::Record(fields)) if !fields.is_empty() => fields.len(),
            _ => return Ok(test(value)),
        };
        let shared = share(vec![&mut value], copies);
        Ok(shared.finish(Expr::and(fields_of(value).into_iter().map(test))))
    }

    /// Binds `IS TRUE`, `IS FALSE`, or for `None`, `IS UNKNOWN`.
    pub(super) fn truth_test(&mut self, value: &ast::Expr, expected: Option<bool>) -> Result<Expr> {
        let value = self.bind_as(value, &Type::Bool, "IS TRUE, IS FALSE or IS UNKNOWN")?;
        Ok(match expected {
            Some(expected) => Expr::not_distinct(value, Expr::boolean(expected)),
            None => value.null_test(),
        })
    }
}

fn between(mut operands: [Operand; 3], is_symmetric: bool, context: &Context) -> Result<Expr> {
    let parts = operands.iter_mut().flat_map(Operand::parts_mut).collect();
    let shared = share(parts, if is_symmetric { 4 } else { 2 });
    let [value, low, high] = &operands;
    let within = |low: &Operand, high: &Operand| -> Result<Expr> {
        let above = Operand::compare(">=", value.clone(), low.clone(), context)?;
        let below = Operand::compare("<=", value.clone(), high.clone(), context)?;
        Ok(Expr::and([above, below]))
    };
    let ascending = within(low, high)?;
    Ok(shared.finish(if is_symmetric {
        Expr::or([ascending, within(high, low)?])
    } else {
        ascending
    }))
}

fn not_distinct(left: Operand, right: Operand, context: &Context) -> Result<Expr> {
    let (left, right) = match (left, right) {
        (Operand::Row(left), Operand::Row(right)) => (left, right),
        (left, right) => (vec![left.into_value()], vec![right.into_value()]),
    };
    check_lengths(&left, &right)?;
    let mut tests = Vec::new();
    for (left, right) in left.into_iter().zip(right) {
        let comparable = Comparable::resolve("=", &left.ty, &right.ty)?;
        let (left, right) = comparable.coerce(left, right, context)?;
        tests.push(Expr::not_distinct(left, right));
    }
    Ok(Expr::and(tests))
}
