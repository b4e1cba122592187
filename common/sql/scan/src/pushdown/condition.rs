//! Finds the values of one column for which a filter can be true.

use sql::execute::Scan;
use sql_expr::{Comparison, Context, Expr, ExprKind, Quantifier, Volatility};
use sql_types::{Datum, Type};

/// A set of values.
pub(super) trait Domain: Sized {
    /// Returns the values that compare so with `value`, if the type can represent them. For a null
    /// `value`, that is null itself.
    fn compared(comparison: Comparison, value: Datum) -> Option<Self>;

    fn union(sets: Vec<Self>) -> Self;

    fn intersection(self, other: Self) -> Self;
}

/// Returns a superset of the matching values, or `None` if the filter does not restrict them.
///
/// `is_target` selects columns of the relation, which must all have the same value in a row.
pub(super) fn restrict<D: Domain>(scan: &Scan<'_>, is_target: impl Fn(usize) -> bool) -> Option<D> {
    let is_target = |index: usize| scan.columns.get(index).is_some_and(|it| is_target(*it));
    Analysis { is_target: &is_target, context: scan.context }.condition(scan.filter?)
}

struct Analysis<'a> {
    /// Takes an index in the scan's row.
    is_target: &'a dyn Fn(usize) -> bool,
    context: &'a Context,
}

impl Analysis<'_> {
    fn condition<D: Domain>(&self, expr: &Expr) -> Option<D> {
        match &expr.kind {
            ExprKind::And(operands) => {
                operands.iter().filter_map(|it| self.condition(it)).reduce(D::intersection)
            }
            ExprKind::Or(operands) => {
                operands.iter().map(|it| self.condition(it)).collect::<Option<_>>().map(D::union)
            }
            ExprKind::Compare { comparison, left, right } => {
                let (value, is_swapped) = self.other_operand(left, right)?;
                compare(if is_swapped { comparison.swapped() } else { *comparison }, value)
            }
            ExprKind::NotDistinct(left, right) => {
                D::compared(Comparison::Eq, self.other_operand(left, right)?.0)
            }
            ExprKind::IsNull(value) if self.is_target(value) => {
                D::compared(Comparison::Eq, Datum::Null)
            }
            ExprKind::Quantified { quantifier: Quantifier::Any, value, array, predicate }
                if self.is_target(value) =>
            {
                self.any(array, predicate)
            }
            _ => None,
        }
    }

    /// `predicate` reads the target as column 0 and an element as column 1.
    fn any<D: Domain>(&self, array: &Expr, predicate: &Expr) -> Option<D> {
        let ExprKind::Compare { comparison, left, right } = &predicate.kind else { return None };
        if widened_column(left) != Some(0) || right.columns() != [1] {
            return None;
        }
        let Datum::Array(elements) = self.constant(array)? else { return None };
        let sets = elements.iter().map(|element| {
            compare(*comparison, right.eval(&[Datum::Null, element.clone()], self.context).ok()?)
        });
        sets.collect::<Option<_>>().map(D::union)
    }

    /// Returns the constant that the target is compared with, and whether it is on the left.
    fn other_operand(&self, left: &Expr, right: &Expr) -> Option<(Datum, bool)> {
        if self.is_target(left) {
            Some((self.constant(right)?, false))
        } else if self.is_target(right) {
            Some((self.constant(left)?, true))
        } else {
            None
        }
    }

    fn is_target(&self, expr: &Expr) -> bool {
        widened_column(expr).is_some_and(self.is_target)
    }

    /// An expression that fails is left to the executor, which reports that if a row reaches it.
    fn constant(&self, expr: &Expr) -> Option<Datum> {
        if !expr.columns().is_empty() || expr.volatility() == Volatility::Volatile {
            return None;
        }
        expr.eval(&[], self.context).ok()
    }
}

fn compare<D: Domain>(comparison: Comparison, value: Datum) -> Option<D> {
    if value.is_null() { Some(D::union(Vec::new())) } else { D::compared(comparison, value) }
}

/// Returns the column of an expression that has the same value and the same encoding as a key.
fn widened_column(expr: &Expr) -> Option<usize> {
    let ExprKind::Cast { value, modifier: None, .. } = &expr.kind else { return expr.as_column() };
    match (&value.ty, &expr.ty) {
        (Type::Int2, Type::Int4 | Type::Int8)
        | (Type::Int4, Type::Int8)
        | (Type::Varchar, Type::Text) => widened_column(value),
        _ => None,
    }
}
