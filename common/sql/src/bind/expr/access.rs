//! Columns, fields of records, and subscripts.

use sql_expr::{Expr, ExprKind};
use sql_types::{Error, Field, Result, SqlState, Type};
use sqlparser::ast::{self, AccessExpr, Subscript};

use super::coercion::{coerce_implicitly, is_implicit};
use super::duplication::check_copies;
use super::literal::{field, fields_of};
use super::{ExprBinder, Scope, call, did_you_mean, resolve_unknown};
use crate::syntax;

/// Expands `(record).*` or `relation.*` to its fields. Returns `None` for any other expression.
pub(crate) fn expand_wildcard(
    scope: &mut dyn Scope,
    expr: &ast::Expr,
) -> Result<Option<Vec<(Field, Expr)>>> {
    ExprBinder::new(scope).wildcard(expr).map_err(|error| error.at(syntax::location(expr)))
}

impl ExprBinder<'_> {
    /// Resolves `column`, `relation.column` or `relation`. Where PostgreSQL requires
    /// `(column).field`, `column.field` is also accepted, as in other streaming systems.
    pub(super) fn name(&mut self, parts: &[ast::Ident]) -> Result<Expr> {
        let parts: Vec<String> = parts.iter().map(syntax::fold).collect();
        let parts = syntax::without_schema(&parts, 2);
        match parts {
            [] => Err(Error::internal("a name is empty")),
            [name] => match self.scope.column(None, name)? {
                Some(column) => Ok(column),
                None => {
                    self.scope.row(name)?.ok_or_else(|| self.scope.undefined_column(None, name))
                }
            },
            [first, second, rest @ ..] => {
                let (root, fields) = match self.scope.column(Some(first), second)? {
                    Some(column) => (column, rest),
                    None => match self.scope.column(None, first) {
                        Ok(Some(column)) if matches!(column.ty, Type::Record(_)) => {
                            (column, &parts[1..])
                        }
                        _ => return Err(self.scope.undefined_column(Some(first), second)),
                    },
                };
                fields.iter().try_fold(root, |record, name| select_field(record, name))
            }
        }
    }

    pub(super) fn whole_row(&mut self, relation: &ast::ObjectName) -> Result<Expr> {
        let parts = syntax::fold_parts(relation);
        let row = match syntax::without_schema(&parts, 1) {
            [name] => self.scope.row(name)?,
            _ => None,
        };
        row.ok_or_else(|| {
            let message = format!("missing FROM-clause entry for table \"{}\"", parts.join("."));
            Error::new(SqlState::UndefinedTable, message)
        })
    }

    pub(super) fn wildcard(&mut self, expr: &ast::Expr) -> Result<Option<Vec<(Field, Expr)>>> {
        let record = match expr {
            ast::Expr::QualifiedWildcard(relation, _) => self.whole_row(relation)?,
            ast::Expr::CompoundFieldAccess { root, access_chain } => {
                match access_chain.as_slice() {
                    [chain @ .., AccessExpr::Dot(ast::Expr::Wildcard(_))] => {
                        self.access(root, chain)?
                    }
                    _ => return Ok(None),
                }
            }
            _ => return Ok(None),
        };
        let fields = record_fields(&record.ty, "*")?.to_vec();
        if !matches!(record.kind, ExprKind::Record(_)) {
            check_copies(&record, fields.len(), ".*")?;
        }
        Ok(Some(fields.into_iter().zip(fields_of(record)).collect()))
    }

    pub(super) fn access(&mut self, root: &ast::Expr, chain: &[AccessExpr]) -> Result<Expr> {
        let mut value = self.bind(root)?;
        let mut follows_array_subscript = false;
        for access in chain {
            let is_array = value.ty.element().is_some();
            value = match access {
                AccessExpr::Dot(ast::Expr::Identifier(name)) => {
                    select_field(value, &syntax::fold(name))
                        .map_err(|error| error.at(syntax::start(name.span)))?
                }
                AccessExpr::Dot(_) => {
                    return Err(Error::unsupported("row expansion with * here", "name a field"));
                }
                AccessExpr::Subscript(_) if follows_array_subscript => {
                    let alternative = "put the first subscript in parentheses, as in (a[1])[2]";
                    return Err(Error::unsupported("a multidimensional subscript", alternative));
                }
                AccessExpr::Subscript(subscript) => self.subscript(value, subscript)?,
            };
            follows_array_subscript = is_array;
        }
        Ok(value)
    }

    fn subscript(&mut self, value: Expr, subscript: &Subscript) -> Result<Expr> {
        // In PostgreSQL, such an array keeps the first index 0, which our arrays cannot have.
        let is_vector = |operand: &&Expr| operand.ty.vector_element().is_some();
        if matches!(value.kind, ExprKind::Cast { .. }) && value.operands().iter().any(is_vector) {
            return Err(Error::unsupported("a subscript of this cast", "remove the cast"));
        }
        let (function, args) = match (&value.ty, subscript) {
            (Type::Array(_) | Type::Int2Vector | Type::OidVector, Subscript::Index { index }) => {
                ("array_subscript", vec![value, self.array_index(index)?])
            }
            (Type::Array(_), Subscript::Slice { lower_bound, upper_bound, .. }) => {
                let first = self.slice_bound(lower_bound.as_ref(), 1)?;
                let last = self.slice_bound(upper_bound.as_ref(), i32::MAX)?;
                ("array_slice", vec![value, first, last])
            }
            (Type::Jsonb, Subscript::Index { index }) => {
                ("jsonb_subscript", vec![value, self.jsonb_step(index)?])
            }
            (ty, Subscript::Index { .. }) => {
                return Err(mismatch(format!("cannot subscript type {ty}")));
            }
            (ty, Subscript::Slice { .. }) => {
                return Err(mismatch(format!("cannot slice type {ty}")));
            }
        };
        call(function, args, self.context())
    }

    fn array_index(&mut self, index: &ast::Expr) -> Result<Expr> {
        self.bind_as(index, &Type::Int4, "an array subscript")
    }

    fn slice_bound(&mut self, bound: Option<&ast::Expr>, default: i32) -> Result<Expr> {
        bound.map_or(Ok(Expr::literal(default, Type::Int4)), |bound| self.array_index(bound))
    }

    fn jsonb_step(&mut self, step: &ast::Expr) -> Result<Expr> {
        let step = resolve_unknown(self.bind(step)?);
        match [Type::Int4, Type::Text].iter().find(|ty| is_implicit(&step.ty, ty)) {
            Some(ty) => coerce_implicitly(step, ty, self.context()),
            None => {
                Err(mismatch(format!("a jsonb subscript must be integer or text, not {}", step.ty)))
            }
        }
    }
}

fn mismatch(message: String) -> Error {
    Error::new(SqlState::DatatypeMismatch, message)
}

fn record_fields<'a>(ty: &'a Type, name: &str) -> Result<&'a [Field]> {
    let Type::Record(fields) = ty else {
        let message =
            format!("column notation .{name} applied to type {ty}, which is not a record");
        let error = Error::new(SqlState::WrongObjectType, message);
        return Err(if *ty == Type::Jsonb { error.with_hint("use -> or ->>") } else { error });
    };
    Ok(fields)
}

fn select_field(record: Expr, name: &str) -> Result<Expr> {
    let fields = record_fields(&record.ty, name)?;
    let Some(index) = fields.iter().position(|field| field.name == name) else {
        let error =
            Error::new(SqlState::UndefinedColumn, format!("record has no field \"{name}\""));
        return Err(did_you_mean(error, name, fields.iter().map(|field| &field.name)));
    };
    let ty = fields[index].ty.clone();
    Ok(field(record, index, ty))
}
