//! Prefix and infix operators.

use std::sync::LazyLock;

use sql_expr::{Comparison, Expr, Param};
use sql_types::{Error, Result, SqlState, Type};
use sqlparser::ast;

use super::cast::without_same_order;
use super::coercion::{coerce_implicitly, is_implicit};
use super::comparison::Operand;
use super::overload::{Request, Resolved};
use super::{Context, ExprBinder};
use crate::syntax;

/// The operand types of PostgreSQL's comparison operators. Each group has all of its pairs.
static COMPARABLE: LazyLock<Vec<Vec<Param>>> = LazyLock::new(|| {
    let groups: [&[Type]; 14] = [
        &[Type::Bool],
        &[Type::Int2, Type::Int4, Type::Int8],
        &[Type::Float4, Type::Float8],
        &[Type::Numeric],
        &[Type::Text],
        &[Type::Char],
        &[Type::Bytea],
        &[Type::Date, Type::Timestamp, Type::TimestampTz],
        &[Type::Time],
        &[Type::Interval],
        &[Type::Uuid],
        &[Type::Jsonb],
        &[Type::Oid],
        &[Type::InternalChar],
    ];
    let mut signatures = vec![vec![Param::AnyArray, Param::AnyArray]];
    for group in groups {
        for left in group {
            for right in group {
                signatures.push(vec![Param::Exact(left.clone()), Param::Exact(right.clone())]);
            }
        }
    }
    signatures
});

/// An infix operator that is resolved for the types of its operands.
pub(super) enum Operator {
    Compare(Comparison, Comparable),
    Call(Resolved),
}

impl Operator {
    pub(super) fn resolve(symbol: &str, left: &Type, right: &Type) -> Result<Self> {
        match comparison(symbol) {
            Some(comparison) => {
                Ok(Self::Compare(comparison, Comparable::resolve(symbol, left, right)?))
            }
            None => {
                let args = [left.clone(), right.clone()];
                Request { name: symbol, args: &args, is_operator: true }.resolve().map(Self::Call)
            }
        }
    }

    /// Returns the types of the left and the right parameter.
    pub(super) fn params(&self) -> Result<(&Type, &Type)> {
        match self {
            Self::Compare(_, comparable) => Ok((&comparable.left, &comparable.right)),
            Self::Call(resolved) => match resolved.params.as_slice() {
                [left, right] => Ok((left, right)),
                _ => Err(Error::internal("an infix operator does not have two parameters")),
            },
        }
    }

    pub(super) fn apply(&self, left: Expr, right: Expr, context: &Context) -> Result<Expr> {
        match self {
            Self::Compare(comparison, comparable) => {
                let (left, right) = comparable.coerce(left, right, context)?;
                Ok(Expr::compare(*comparison, left, right))
            }
            Self::Call(resolved) => resolved.call(vec![left, right], context),
        }
    }
}

/// The parameter types of a comparison. They can differ, as in `integer = bigint`.
pub(super) struct Comparable {
    pub(super) left: Type,
    right: Type,
}

impl Comparable {
    pub(super) fn resolve(symbol: &str, left: &Type, right: &Type) -> Result<Self> {
        let both = |ty: &Type| Self { left: ty.clone(), right: ty.clone() };
        match (left, right) {
            (Type::Record(_), Type::Unknown) => return Ok(both(left)),
            (Type::Unknown, Type::Record(_)) => return Ok(both(right)),
            (Type::Record(_), Type::Record(_)) if has_same_values(left, right) => {
                return Ok(both(left));
            }
            (Type::Record(_), Type::Record(_)) => {
                let message = "cannot compare records whose fields have different types";
                return Err(Error::new(SqlState::DatatypeMismatch, message));
            }
            _ => {}
        }
        let args = [left.clone(), right.clone()];
        let index = Request { name: symbol, args: &args, is_operator: true }.choose(&COMPARABLE)?;
        Ok(match COMPARABLE[index].as_slice() {
            [Param::Exact(left), Param::Exact(right)] => {
                Self { left: left.clone(), right: right.clone() }
            }
            _ if left.element().is_some() => both(left),
            _ if right.element().is_some() || *left == Type::Unknown => both(right),
            _ => both(left),
        })
    }

    /// Converts each operand to its parameter, and then both to the wider one.
    pub(super) fn coerce(
        &self,
        left: Expr,
        right: Expr,
        context: &Context,
    ) -> Result<(Expr, Expr)> {
        let wider = if is_implicit(&self.left, &self.right) { &self.right } else { &self.left };
        let convert = |value: Expr, param: &Type| {
            coerce_implicitly(coerce_implicitly(value, param, context)?, wider, context)
        };
        Ok((convert(left, &self.left)?, convert(right, &self.right)?))
    }
}

/// Returns whether two types differ at most in the names and modifiers of fields.
fn has_same_values(left: &Type, right: &Type) -> bool {
    match (left, right) {
        (Type::Array(left), Type::Array(right)) => has_same_values(left, right),
        (Type::Record(left), Type::Record(right)) => {
            let mut pairs = left.iter().zip(right.iter());
            left.len() == right.len()
                && pairs.all(|(left, right)| has_same_values(&left.ty, &right.ty))
        }
        _ => left == right,
    }
}

pub(super) fn comparison(symbol: &str) -> Option<Comparison> {
    use Comparison::{Eq, Ge, Gt, Le, Lt, Ne};
    [Eq, Ne, Lt, Le, Gt, Ge].into_iter().find(|comparison| comparison.symbol() == symbol)
}

/// Applies an infix operator, which can be a comparison.
pub(crate) fn operator(symbol: &str, left: Expr, right: Expr, context: &Context) -> Result<Expr> {
    Operator::resolve(symbol, &left.ty, &right.ty)?.apply(left, right, context)
}

impl ExprBinder<'_> {
    pub(super) fn unary(&mut self, op: ast::UnaryOperator, operand: &ast::Expr) -> Result<Expr> {
        if op == ast::UnaryOperator::Not {
            return self.bind_as(operand, &Type::Bool, "NOT").map(Expr::negated);
        }
        let operand = self.bind(operand)?;
        let args = std::slice::from_ref(&operand.ty);
        let resolved = Request { name: &op.to_string(), args, is_operator: true }.resolve()?;
        resolved.call(vec![operand], self.context())
    }

    pub(super) fn binary(
        &mut self,
        left: &ast::Expr,
        op: &ast::BinaryOperator,
        right: &ast::Expr,
    ) -> Result<Expr> {
        let symbol = op.to_string();
        if comparison(&symbol).is_some() {
            let left = self.operand(without_same_order(left))?;
            let right = self.operand_against(&left, without_same_order(right))?;
            return Operand::compare(&symbol, left, right, self.context());
        }
        let left = self.bind(left)?;
        let right = self.bind(right)?;
        operator(&symbol, left, right, self.context())
    }

    /// Binds a tree of `AND` or of `OR` as one list.
    pub(super) fn connective(
        &mut self,
        op: &ast::BinaryOperator,
        tree: &ast::Expr,
    ) -> Result<Expr> {
        let construct = op.to_string();
        let mut operands = Vec::new();
        let mut pending = vec![tree];
        while let Some(expr) = pending.pop() {
            match syntax::unnested(expr) {
                ast::Expr::BinaryOp { left, op: inner, right } if inner == op => {
                    pending.push(right);
                    pending.push(left);
                }
                _ => operands.push(self.bind_as(expr, &Type::Bool, &construct)?),
            }
        }
        Ok(if *op == ast::BinaryOperator::And { Expr::and(operands) } else { Expr::or(operands) })
    }
}
