//! `IN`, `ANY` and `ALL`.

use sql_expr::{Expr, ExprKind, Quantifier};
use sql_types::{Error, Result, SqlState, Type};
use sqlparser::ast;

use super::coercion::{array_type, coerce_implicitly, element_type};
use super::comparison::Operand;
use super::duplication::share;
use super::operator::Operator;
use super::overload::coerce_all;
use super::{Context, ExprBinder, SubqueryKind, common_type};
use crate::syntax::syntax_error;

impl ExprBinder<'_> {
    pub(super) fn quantified(
        &mut self,
        quantifier: Quantifier,
        left: &ast::Expr,
        op: &ast::BinaryOperator,
        right: &ast::Expr,
    ) -> Result<Expr> {
        let operator = op.to_string();
        let left = self.operand(left)?;
        if let ast::Expr::Subquery(query) = right {
            let operands = left.into_fields();
            return self
                .subquery(query, SubqueryKind::Quantified { quantifier, operator, operands });
        }
        let array = self.bind(right)?;
        over_array(quantifier, &operator, left.into_value(), array, self.context())
    }

    pub(super) fn membership(
        &mut self,
        value: &ast::Expr,
        target: &ast::InTarget,
        is_negated: bool,
    ) -> Result<Expr> {
        let value = self.operand(value)?;
        match target {
            ast::InTarget::Subquery(query) => {
                let kind = SubqueryKind::Quantified {
                    quantifier: Quantifier::Any,
                    operator: "=".to_owned(),
                    operands: value.into_fields(),
                };
                let test = self.subquery(query, kind)?;
                Ok(if is_negated { test.negated() } else { test })
            }
            ast::InTarget::List(list) => {
                let mut items = Vec::new();
                for item in list {
                    items.push(self.operand(item)?);
                }
                in_list(value, items, is_negated, self.context())
            }
            _ => Err(syntax_error("IN requires a list or a subquery")),
        }
    }
}

/// Returns `value symbol ANY (array)` or `ALL`.
fn over_array(
    quantifier: Quantifier,
    symbol: &str,
    mut value: Expr,
    mut array: Expr,
    context: &Context,
) -> Result<Expr> {
    let wrong_type = |requirement: &str| {
        Error::new(SqlState::WrongObjectType, format!("ANY and ALL require {requirement}"))
    };
    let element = match &array.ty {
        Type::Unknown => &array.ty,
        other => element_type(other).ok_or_else(|| wrong_type("an array on the right side"))?,
    };
    let operator = Operator::resolve(symbol, &value.ty, element)?;
    let (left, right) = operator.params()?;
    let element = if *element == Type::Unknown { right.clone() } else { element.clone() };
    value = coerce_implicitly(value, left, context)?;
    array = coerce_implicitly(array, &array_type(element.clone())?, context)?;
    let predicate =
        operator.apply(Expr::column(0, left.clone()), Expr::column(1, element), context)?;
    if predicate.ty != Type::Bool {
        return Err(wrong_type("an operator that yields boolean"));
    }
    let [value, array, predicate] = [value, array, predicate].map(Box::new);
    Ok(Expr::new(ExprKind::Quantified { quantifier, value, array, predicate }, Type::Bool))
}

/// Lowers `IN (list)` as PostgreSQL does, because that decides the types: several items that read
/// no column form an array of their common type with the value, and the others are compared singly.
fn in_list(
    mut value: Operand,
    items: Vec<Operand>,
    is_negated: bool,
    context: &Context,
) -> Result<Expr> {
    let (quantifier, symbol) =
        if is_negated { (Quantifier::All, "<>") } else { (Quantifier::Any, "=") };
    let (mut array, mut others) = split_constants(&value, items, context)?;
    let copies = others.len() + usize::from(array.is_some());
    let mut parts: Vec<_> = value.parts_mut().iter_mut().collect();
    parts.extend(others.iter_mut().flat_map(Operand::parts_mut));
    parts.extend(array.iter_mut().flat_map(Expr::operands_mut));
    let shared = share(parts, copies);
    let mut tests = Vec::new();
    if let Some(array) = array {
        tests.push(over_array(quantifier, symbol, value.clone().into_value(), array, context)?);
    }
    for item in others {
        tests.push(Operand::compare(symbol, value.clone(), item, context)?);
    }
    Ok(shared.finish(if is_negated { Expr::and(tests) } else { Expr::or(tests) }))
}

/// Returns the array of the items that read no column, if they form one, and the remaining items.
fn split_constants(
    value: &Operand,
    items: Vec<Operand>,
    context: &Context,
) -> Result<(Option<Expr>, Vec<Operand>)> {
    let Operand::Value(value) = value else { return Ok((None, items)) };
    let mut types = vec![&value.ty];
    types.extend(items.iter().filter_map(as_constant).map(|item| &item.ty));
    let count = types.len() - 1;
    let ty = match common_type(&types, "IN") {
        Ok(ty) if count > 1 && !matches!(ty, Type::Array(_) | Type::Record(_)) => ty,
        _ => return Ok((None, items)),
    };
    let (constants, others): (Vec<_>, Vec<_>) =
        items.into_iter().partition(|item| as_constant(item).is_some());
    let constants = constants.into_iter().map(Operand::into_value).collect();
    let elements = coerce_all(constants, &vec![ty.clone(); count], context)?;
    Ok((Some(Expr::new(ExprKind::Array(elements), ty.array())), others))
}

fn as_constant(item: &Operand) -> Option<&Expr> {
    match item {
        Operand::Value(value) if value.columns().is_empty() => Some(value),
        _ => None,
    }
}
