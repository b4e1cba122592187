//! Evaluates an expression for one row.
//!
//! Operands that are columns or literals are borrowed. Conditions are evaluated to `Option<bool>`
//! without building datums. The planner limits the depth of expressions, and thus the recursion.

use std::borrow::Cow;
use std::iter;

use sql_types::{Datum, Error, Result, Type};

use crate::{
    Args, Body, Comparison, Context, Expr, ExprKind, Function, Quantifier, Rows, Volatility, When,
    cast,
};

/// A call with at most this many arguments does not allocate.
const STACK_ARGS: usize = 4;

impl Expr {
    /// Returns the value for `row`.
    pub fn eval(&self, row: &[Datum], context: &Context) -> Result<Datum> {
        match &self.kind {
            ExprKind::Column(index) => column(row, *index).cloned(),
            ExprKind::Outer { .. } => Err(Error::internal("a correlated column was not resolved")),
            ExprKind::Literal(value) => Ok(value.clone()),
            ExprKind::Call { function, args } => context.count(function.call(args, row, context)?),
            ExprKind::UserCall { function, args } => {
                with_values(args, row, context, |values| function.call(values, context.zone()))
            }
            ExprKind::Cast { value, modifier, is_explicit } => {
                let input = value.eval_borrowed(row, context)?;
                if let Type::Reg(kind) = self.ty.element().unwrap_or(&self.ty) {
                    return cast::to_object(&input, &value.ty, &self.ty, *kind, context);
                }
                let zone = context.zone();
                context.count(cast::apply(
                    &input,
                    &value.ty,
                    &self.ty,
                    *modifier,
                    *is_explicit,
                    zone,
                )?)
            }
            ExprKind::Compare { .. }
            | ExprKind::NotDistinct(..)
            | ExprKind::IsNull(_)
            | ExprKind::Not(_)
            | ExprKind::And(_)
            | ExprKind::Or(_)
            | ExprKind::Quantified { .. } => self.truth(row, context).map(Datum::from),
            ExprKind::Case { branches, otherwise } => case(branches, otherwise, row, context),
            ExprKind::Coalesce(operands) => coalesce(operands, row, context),
            ExprKind::Array(elements) => Ok(Datum::Array(eval_all(elements, row, context)?.into())),
            ExprKind::Record(fields) => Ok(Datum::Record(eval_all(fields, row, context)?.into())),
            ExprKind::Field { record, index } => match &*record.eval_borrowed(row, context)? {
                Datum::Null => Ok(Datum::Null),
                record => column(record.as_record()?, *index).cloned(),
            },
        }
    }

    /// Returns the value for `row`, without cloning it if it is a column or a literal.
    #[inline]
    pub fn eval_borrowed<'a>(
        &'a self,
        row: &'a [Datum],
        context: &Context,
    ) -> Result<Cow<'a, Datum>> {
        match &self.kind {
            ExprKind::Column(index) => column(row, *index).map(Cow::Borrowed),
            ExprKind::Literal(value) => Ok(Cow::Borrowed(value)),
            _ => self.eval(row, context).map(Cow::Owned),
        }
    }

    /// Returns whether `row` passes this condition as a filter, for which null counts as false.
    ///
    /// As in PostgreSQL's `WHERE`, a null operand of `AND` skips the remaining operands. The result
    /// is therefore the same whether the operands form one filter or several.
    pub fn is_true(&self, row: &[Datum], context: &Context) -> Result<bool> {
        let ExprKind::And(operands) = &self.kind else {
            return Ok(self.truth(row, context)? == Some(true));
        };
        for operand in operands {
            if !operand.is_true(row, context)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the highest volatility of the functions in this expression.
    pub fn volatility(&self) -> Volatility {
        let own = match &self.kind {
            ExprKind::Call { function, .. } => function.volatility,
            ExprKind::Quantified { predicate, .. } => predicate.volatility(),
            _ => Volatility::Immutable,
        };
        self.operands().into_iter().map(Self::volatility).fold(own, Ord::max)
    }

    /// Evaluates a boolean expression. `None` is null.
    fn truth(&self, row: &[Datum], context: &Context) -> Result<Option<bool>> {
        match &self.kind {
            ExprKind::Compare { comparison, left, right } => {
                let left = left.eval_borrowed(row, context)?;
                let right = right.eval_borrowed(row, context)?;
                Ok(compare(*comparison, &left, &right))
            }
            ExprKind::NotDistinct(left, right) => {
                let left = left.eval_borrowed(row, context)?;
                let right = right.eval_borrowed(row, context)?;
                Ok(Some(left.sql_cmp(&right).is_eq()))
            }
            ExprKind::IsNull(value) => Ok(Some(value.eval_borrowed(row, context)?.is_null())),
            ExprKind::Not(operand) => Ok(operand.truth(row, context)?.map(|value| !value)),
            ExprKind::And(operands) => {
                combine(Quantifier::All, operands.iter().map(|operand| operand.truth(row, context)))
            }
            ExprKind::Or(operands) => {
                combine(Quantifier::Any, operands.iter().map(|operand| operand.truth(row, context)))
            }
            ExprKind::Quantified { quantifier, value, array, predicate } => {
                let value = value.eval_borrowed(row, context)?;
                let array = array.eval_borrowed(row, context)?;
                quantify(*quantifier, &value, &array, predicate, context)
            }
            _ => match &*self.eval_borrowed(row, context)? {
                Datum::Null => Ok(None),
                value => value.as_bool().map(Some),
            },
        }
    }

    /// Returns the comparison of a predicate of `ANY` or `ALL` that is just `value op element`.
    pub(crate) fn as_plain_comparison(&self) -> Option<Comparison> {
        let ExprKind::Compare { comparison, left, right } = &self.kind else { return None };
        (left.as_column() == Some(0) && right.as_column() == Some(1)).then_some(*comparison)
    }
}

impl Function {
    /// Evaluates `exprs` for `row`, and calls this scalar function with their values.
    pub fn call(&self, exprs: &[Expr], row: &[Datum], context: &Context) -> Result<Datum> {
        let Body::Scalar(body) = self.body else {
            return Err(Error::internal(format_args!("{self} is not a scalar function")));
        };
        with_values(exprs, row, context, |values| {
            if self.skips(values) { Ok(Datum::Null) } else { body(Args { values, exprs, context }) }
        })
    }

    /// Evaluates `exprs` for `row`, and returns the function's rows. A scalar function has one.
    pub fn rows(&self, exprs: &[Expr], row: &[Datum], context: &Context) -> Result<Rows> {
        let Body::Set(body) = self.body else {
            return Ok(Box::new(iter::once(Ok(self.call(exprs, row, context)?))));
        };
        with_values(exprs, row, context, |values| -> Result<Rows> {
            if self.skips(values) {
                return Ok(Box::new(iter::empty()));
            }
            body(Args { values, exprs, context })
        })
    }

    #[inline]
    fn skips(&self, values: &[&Datum]) -> bool {
        self.is_strict && values.iter().any(|value| value.is_null())
    }
}

/// Evaluates `exprs` in order and passes their values to `body`.
#[inline]
fn with_values<T>(
    exprs: &[Expr],
    row: &[Datum],
    context: &Context,
    body: impl FnOnce(&[&Datum]) -> Result<T>,
) -> Result<T> {
    match exprs {
        [only] => body(&[&*only.eval_borrowed(row, context)?]),
        [left, right] => {
            let left = left.eval_borrowed(row, context)?;
            let right = right.eval_borrowed(row, context)?;
            body(&[&*left, &*right])
        }
        _ if exprs.len() <= STACK_ARGS => {
            let mut values = [const { Cow::<Datum>::Owned(Datum::Null) }; STACK_ARGS];
            for (value, expr) in values.iter_mut().zip(exprs) {
                *value = expr.eval_borrowed(row, context)?;
            }
            let references: [&Datum; STACK_ARGS] = values.each_ref().map(|value| &**value);
            body(&references[..exprs.len()])
        }
        _ => {
            let values = exprs.iter().map(|expr| expr.eval_borrowed(row, context));
            let values = values.collect::<Result<Vec<_>>>()?;
            let references: Vec<&Datum> = values.iter().map(|value| &**value).collect();
            body(&references)
        }
    }
}

#[inline]
fn column(row: &[Datum], index: usize) -> Result<&Datum> {
    row.get(index).ok_or_else(|| missing_column(index))
}

#[cold]
fn missing_column(index: usize) -> Error {
    Error::internal(format_args!("a row has no column {index}"))
}

#[inline]
fn compare(comparison: Comparison, left: &Datum, right: &Datum) -> Option<bool> {
    let ordering = match (left, right) {
        (Datum::Int8(left), Datum::Int8(right)) => left.cmp(right),
        (Datum::Int4(left), Datum::Int4(right)) => left.cmp(right),
        (Datum::Null, _) | (_, Datum::Null) => return None,
        _ => left.sql_cmp(right),
    };
    Some(comparison.holds(ordering))
}

/// Combines truth values in three-valued logic, and stops at the first that decides the result.
fn combine(
    quantifier: Quantifier,
    truths: impl Iterator<Item = Result<Option<bool>>>,
) -> Result<Option<bool>> {
    let decisive = quantifier == Quantifier::Any;
    let mut result = Some(!decisive);
    for truth in truths {
        match truth? {
            Some(value) if value == decisive => return Ok(Some(decisive)),
            Some(_) => {}
            None => result = None,
        }
    }
    Ok(result)
}

fn quantify(
    quantifier: Quantifier,
    value: &Datum,
    array: &Datum,
    predicate: &Expr,
    context: &Context,
) -> Result<Option<bool>> {
    if array.is_null() {
        return Ok(None);
    }
    let plain_comparison = predicate.as_plain_comparison();
    let truths = array.as_array()?.iter().map(|element| match plain_comparison {
        Some(comparison) => Ok(compare(comparison, value, element)),
        None => predicate.truth(&[value.clone(), element.clone()], context),
    });
    combine(quantifier, truths)
}

fn case(branches: &[When], otherwise: &Expr, row: &[Datum], context: &Context) -> Result<Datum> {
    for When { condition, result } in branches {
        if condition.truth(row, context)? == Some(true) {
            return result.eval(row, context);
        }
    }
    otherwise.eval(row, context)
}

fn coalesce(operands: &[Expr], row: &[Datum], context: &Context) -> Result<Datum> {
    for operand in operands {
        let value = operand.eval(row, context)?;
        if !value.is_null() {
            return Ok(value);
        }
    }
    Ok(Datum::Null)
}

fn eval_all(exprs: &[Expr], row: &[Datum], context: &Context) -> Result<Vec<Datum>> {
    exprs.iter().map(|expr| expr.eval(row, context)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Table;

    fn eval(expr: &Expr) -> Result<Datum> {
        expr.eval(&[], &Context::default())
    }

    fn null() -> Expr {
        Expr::null(Type::Bool)
    }

    fn failing() -> Expr {
        Expr::column(9, Type::Bool)
    }

    fn call(name: &str, args: Vec<Expr>, ty: Type) -> Expr {
        Expr::new(ExprKind::Call { function: Table::get().overloads(name)[0], args }, ty)
    }

    #[test]
    fn connectives_use_three_valued_logic_and_stop_early() {
        for (expr, expected) in [
            (Expr::and([null(), Expr::boolean(false), failing()]), Some(false)),
            (Expr::or([null(), Expr::boolean(true), failing()]), Some(true)),
            (Expr::or([null(), Expr::boolean(false)]), None),
            (null().negated(), None),
            (Expr::compare(Comparison::Eq, null(), null()), None),
            (Expr::not_distinct(null(), null()), Some(true)),
            (Expr::not_distinct(null(), Expr::boolean(true)), Some(false)),
        ] {
            assert_eq!(eval(&expr), Ok(expected.into()), "{expr}");
        }
    }

    #[test]
    fn filter_stops_at_null_conjunct() {
        let condition = Expr::and([null(), failing()]);
        assert_eq!(condition.is_true(&[], &Context::default()), Ok(false));
        assert!(eval(&condition).is_err());
    }

    #[test]
    fn case_and_coalesce_skip_unused_operands() {
        let branches = vec![
            When { condition: null(), result: failing() },
            When { condition: Expr::boolean(true), result: Expr::boolean(false) },
        ];
        let case = Expr::new(ExprKind::Case { branches, otherwise: failing().into() }, Type::Bool);
        let coalesce = Expr::new(ExprKind::Coalesce(vec![null(), case, failing()]), Type::Bool);
        assert_eq!(eval(&coalesce), Ok(false.into()));
    }

    #[test]
    fn quantifiers_handle_nulls_and_empty_arrays() {
        let [value, element] = [0, 1].map(|index| Expr::column(index, Type::Int4));
        let plain = Expr::compare(Comparison::Eq, value.clone(), element.clone());
        let swapped = Expr::compare(Comparison::Eq, element, value);
        for (quantifier, value, elements, expected) in [
            (Quantifier::Any, Some(1), vec![None, Some(1)], Some(true)),
            (Quantifier::Any, Some(1), vec![None, Some(2)], None),
            (Quantifier::All, Some(1), vec![None, Some(2)], Some(false)),
            (Quantifier::Any, None, vec![], Some(false)),
            (Quantifier::All, None, vec![], Some(true)),
        ] {
            let array = Datum::Array(elements.into_iter().map(Datum::from).collect());
            for predicate in [&plain, &swapped] {
                let context = Context::default();
                let result = quantify(quantifier, &value.into(), &array, predicate, &context);
                assert_eq!(result, Ok(expected));
            }
        }
    }

    #[test]
    fn passes_any_number_of_arguments() {
        for count in 1..=STACK_ARGS + 2 {
            let expr = call("num_nulls", vec![null(); count], Type::Int4);
            assert_eq!(eval(&expr), Ok(Datum::Int4(count as i32)));
        }
    }

    #[test]
    fn strict_function_evaluates_arguments_after_null() {
        let array = Expr::null(Type::Bool.array());
        let args = vec![array.clone(), Expr::literal(1, Type::Int4)];
        assert_eq!(eval(&call("array_length", args, Type::Int4)), Ok(Datum::Null));
        assert!(eval(&call("array_length", vec![array, failing()], Type::Int4)).is_err());
    }
}
