//! The names of result columns that have no alias.

use sqlparser::ast::{self, AccessExpr, ArrayElemTypeDef, DataType, Expr};

use crate::syntax::{self, BETWEEN_SYMMETRIC};

/// Returns the name that PostgreSQL gives to the column of an expression.
pub(crate) fn column_name(expr: &Expr) -> String {
    own_name(expr).or_else(|| fallback_name(expr)).unwrap_or_else(|| "?column?".to_owned())
}

/// Returns a name that enclosing casts and `CASE` expressions keep.
fn own_name(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Identifier(name) => Some(syntax::fold(name)),
        Expr::CompoundIdentifier(names) => names.last().map(syntax::fold),
        Expr::QualifiedWildcard(relation, _) => syntax::fold_parts(relation).pop(),
        Expr::CompoundFieldAccess { root, access_chain } => {
            let field = access_chain.iter().rev().find_map(|access| match access {
                AccessExpr::Dot(field) => own_name(field),
                AccessExpr::Subscript(_) => None,
            });
            field.or_else(|| own_name(root))
        }
        Expr::Function(call) => {
            syntax::fold_parts(&call.name).pop().filter(|name| name != BETWEEN_SYMMETRIC)
        }
        Expr::Nested(inner)
        | Expr::Cast { expr: inner, .. }
        | Expr::Collate { expr: inner, .. } => own_name(inner),
        Expr::Case { else_result, .. } => own_name(else_result.as_deref()?),
        Expr::Array(_) => Some("array".to_owned()),
        Expr::Tuple(_) => Some("row".to_owned()),
        Expr::Exists { .. } => Some("exists".to_owned()),
        Expr::Subquery(query) => first_column_name(&query.body),
        _ => None,
    }
}

fn fallback_name(expr: &Expr) -> Option<String> {
    match expr {
        Expr::Nested(inner)
        | Expr::Collate { expr: inner, .. }
        | Expr::CompoundFieldAccess { root: inner, .. } => fallback_name(inner),
        Expr::Cast { data_type, .. } => type_name(data_type),
        Expr::Case { .. } => Some("case".to_owned()),
        _ => None,
    }
}

fn type_name(data_type: &DataType) -> Option<String> {
    match data_type {
        DataType::Custom(name, _) => syntax::fold_parts(name).pop(),
        DataType::Array(ArrayElemTypeDef::SquareBracket(element, _)) => type_name(element),
        DataType::Interval { .. } => Some("interval".to_owned()),
        _ => None,
    }
}

fn first_column_name(mut body: &ast::SetExpr) -> Option<String> {
    loop {
        body = match body {
            ast::SetExpr::Query(query) => &query.body,
            ast::SetExpr::SetOperation { left, .. } => left,
            ast::SetExpr::Values(_) => return Some("column1".to_owned()),
            ast::SetExpr::Select(select) => {
                return match select.projection.first()? {
                    ast::SelectItem::UnnamedExpr(expr) => Some(column_name(expr)),
                    ast::SelectItem::ExprWithAlias { alias, .. } => Some(syntax::fold(alias)),
                    _ => None,
                };
            }
            _ => return None,
        };
    }
}
