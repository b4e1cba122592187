//! Literals, and the constructors of arrays and records.

use sql_expr::{Expr, ExprKind};
use sql_types::{Error, Field, Numeric, Result, SqlState, Type};
use sqlparser::ast;

use super::coercion::array_type;
use super::{Context, ExprBinder, resolve_unknown, unify};
use crate::syntax::syntax_error;

/// PostgreSQL's limit on the fields of `ROW(..)`.
const MAX_ROW_FIELDS: usize = 1664;

pub(super) fn value(value: &ast::Value, context: &Context) -> Result<Expr> {
    match value {
        ast::Value::Null => Ok(Expr::null(Type::Unknown)),
        ast::Value::Boolean(value) => Ok(Expr::boolean(*value)),
        ast::Value::Number(digits, _) => number(digits),
        ast::Value::SingleQuotedString(text) => Ok(Expr::literal(text.as_str(), Type::Unknown)),
        ast::Value::Placeholder(name) => context.parameter(name),
        _ => Err(syntax_error("invalid literal")),
    }
}

fn number(digits: &str) -> Result<Expr> {
    Ok(if let Ok(value) = digits.parse::<i32>() {
        Expr::literal(value, Type::Int4)
    } else if let Ok(value) = digits.parse::<i64>() {
        Expr::literal(value, Type::Int8)
    } else {
        Expr::literal(Numeric::parse(digits)?, Type::Numeric)
    })
}

/// Returns a record whose fields are named `f1`, `f2` and so on.
pub(super) fn record(values: Vec<Expr>) -> Expr {
    let values: Vec<_> = values.into_iter().map(resolve_unknown).collect();
    let numbered = values.iter().zip(1_usize..);
    let fields = numbered.map(|(value, number)| Field::new(format!("f{number}"), value.ty.clone()));
    let ty = Type::Record(fields.collect());
    Expr::new(ExprKind::Record(values), ty)
}

pub(super) fn field(record: Expr, index: usize, ty: Type) -> Expr {
    Expr::new(ExprKind::Field { record: Box::new(record), index }, ty)
}

/// Returns each field of a record. Unless it is a constructor, each contains a copy of it.
pub(super) fn fields_of(record: Expr) -> Vec<Expr> {
    if let ExprKind::Record(values) = record.kind {
        return values;
    }
    let Type::Record(fields) = &record.ty else { return vec![record] };
    fields
        .iter()
        .enumerate()
        .map(|(index, it)| field(record.clone(), index, it.ty.clone()))
        .collect()
}

impl ExprBinder<'_> {
    pub(super) fn array(&mut self, items: &[ast::Expr]) -> Result<Expr> {
        if items.is_empty() {
            let message = "cannot determine type of empty array";
            let error = Error::new(SqlState::IndeterminateDatatype, message);
            return Err(error.with_hint("cast it, as in ARRAY[]::integer[]"));
        }
        let elements = self.bind_all(items)?;
        let (elements, ty) = unify(elements, "ARRAY", self.context())?;
        Ok(Expr::new(ExprKind::Array(elements), array_type(ty)?))
    }

    /// Binds the fields of a row constructor, and expands each `*`.
    pub(super) fn row_fields<'e>(
        &mut self,
        items: impl IntoIterator<Item = &'e ast::Expr>,
    ) -> Result<Vec<Expr>> {
        let mut fields = Vec::new();
        for item in items {
            match self.wildcard(item)? {
                Some(expanded) => fields.extend(expanded.into_iter().map(|(_, value)| value)),
                None => fields.push(self.bind(item)?),
            }
            if fields.len() > MAX_ROW_FIELDS {
                let message = format!("a row can have at most {MAX_ROW_FIELDS} fields");
                return Err(Error::new(SqlState::TooManyColumns, message));
            }
        }
        Ok(fields)
    }
}
