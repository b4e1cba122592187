//! Parses SQL text into statements.
//!
//! ```text
//! text ─ tokens ─► one token list per statement ─ ddl ─► Statement
//!                                                  └─ sqlparser ─ dialect ─ expression
//! ```
//!
//! `sqlparser` provides the tokenizer, the syntax tree and the grammar of queries. It lacks the
//! streaming statements, which `ddl` parses. Its grammar of expressions serves many dialects and
//! differs from PostgreSQL's in precedence, so `expression` replaces it through the dialect's hook.
//!
//! # Streaming syntax in the tree
//!
//! - `TUMBLE(t, c, size)`, `HOP(..)` and `SESSION(..)` in `FROM` are a `TableFactor::Table` with
//!   `args`. So is Flink's `TABLE(TUMBLE(TABLE t, DESCRIPTOR(c), size))`.
//!   [`TimeWindowCall::recognize`] reads both forms.
//! - `t FOR SYSTEM_TIME AS OF e [AS alias]` is a `TableFactor::Table` whose `version` is
//!   `TableVersion::ForSystemTimeAsOf(e)`. There, `PROCTIME()` is an ordinary `Expr::Function`.
//!
//! # Expressions in the tree
//!
//! - As in PostgreSQL's parser, `EXTRACT`, `TRIM`, `LIKE` and the like become calls and operators,
//!   and a typed literal becomes a cast.
//! - `(a, b)` is an `Expr::Tuple`, and `ROW(a, b)` an `Expr::Function`.
//! - A sign is part of the number that it precedes.
//! - `NOT EXISTS (..)` is a `UnaryOp` around `Exists`, whose `negated` is always false.
//! - Chains of `AND` and of `OR` are balanced trees.
//! - `(record).*` is a `CompoundFieldAccess` that ends with `Dot(Expr::Wildcard)`.
//!
//! # Limits
//!
//! See [`limits`]. Use [`location`] instead of `Spanned::span`, which visits the whole subtree.

mod call;
mod ddl;
mod dialect;
mod expression;
pub(crate) mod limits;
mod primary;
mod reader;
mod statement;
#[cfg(test)]
mod tests;
mod time_window;
mod tokens;
mod types;

use sql_expr::environment::{CATALOG_SCHEMA, DATABASE, INFORMATION_SCHEMA, PUBLIC_SCHEMA};
use sql_types::{Error, Location, Result, SqlState};
use sqlparser::ast;
use sqlparser::tokenizer::{Span, Token};

pub(crate) use self::statement::{
    ColumnDefinition, CreateSink, CreateSource, CreateView, Include, Included, Name, RowFormat,
    SinkInput, Statement, StatementKind, WatermarkDefinition,
};
pub(crate) use self::time_window::{TimeWindowCall, TimeWindowFunction, TimeWindowInput};

/// The schema of built-in functions and types.
pub(crate) const BUILTIN_SCHEMA: &str = CATALOG_SCHEMA;

/// The name of the call that stands for `x BETWEEN SYMMETRIC a AND b`, which the tree lacks.
pub(crate) const BETWEEN_SYMMETRIC: &str = "BETWEEN SYMMETRIC";

/// Parses statements that are separated by semicolons.
pub(crate) fn parse(text: &str) -> Result<Vec<Statement>> {
    let statements = tokens::statements(text)?;
    let is_shallow = statements.iter().all(|it| limits::is_shallow(it.iter().map(|it| &it.token)));
    let parse = || statements.into_iter().map(ddl::statement).collect();
    if is_shallow { parse() } else { limits::with_parser_stack(parse) }
}

/// Parses the name of a type.
pub(crate) fn parse_type(text: &str) -> Result<ast::DataType> {
    let Ok([tokens]) = <[_; 1]>::try_from(tokens::statements(text)?) else {
        return Err(syntax_error("invalid type name"));
    };
    limits::with_parser_stack(|| {
        let dialect = dialect::Dialect::default();
        let mut parser = dialect.parser(tokens);
        let mut reader = reader::Reader::new(&mut parser, &dialect);
        let data_type = reader.data_type()?;
        reader.expect_token(&Token::EOF)?;
        Ok(data_type)
    })
}

/// Returns the name that an identifier stands for: lower case, unless it is quoted.
pub(crate) fn fold(identifier: &ast::Ident) -> String {
    match identifier.quote_style {
        Some(_) => identifier.value.clone(),
        None => identifier.value.to_ascii_lowercase(),
    }
}

/// Returns the folded parts of a qualified name.
pub(crate) fn fold_parts(name: &ast::ObjectName) -> Vec<String> {
    name.0.iter().filter_map(ast::ObjectNamePart::as_ident).map(fold).collect()
}

/// Removes the database and the schema from a name, if at least `length` parts remain.
pub(crate) fn without_schema(parts: &[String], length: usize) -> &[String] {
    let is_schema =
        |name: &str| matches!(name, PUBLIC_SCHEMA | CATALOG_SCHEMA | INFORMATION_SCHEMA);
    match parts {
        [database, schema, rest @ ..]
            if database == DATABASE && is_schema(schema) && rest.len() >= length =>
        {
            rest
        }
        [schema, rest @ ..] if is_schema(schema) && rest.len() >= length => rest,
        _ => parts,
    }
}

/// Returns the location at which a span starts, unless the span is empty.
pub(crate) fn start(span: Span) -> Option<Location> {
    let line = u32::try_from(span.start.line).ok()?;
    let column = u32::try_from(span.start.column).ok()?;
    (line > 0).then_some(Location { line, column })
}

pub(crate) fn name_location(name: &ast::ObjectName) -> Option<Location> {
    start(name.0.first()?.as_ident()?.span)
}

/// Returns the location of the first operand or name of an expression.
pub(crate) fn location(mut expr: &ast::Expr) -> Option<Location> {
    use ast::Expr as E;
    loop {
        expr = match expr {
            E::Identifier(name) => return start(name.span),
            E::CompoundIdentifier(names) => return start(names.first()?.span),
            E::Value(value) => return start(value.span),
            E::Function(function) => return name_location(&function.name),
            E::QualifiedWildcard(name, _) => return name_location(name),
            E::Case { case_token: token, .. } | E::Wildcard(token) => return start(token.0.span),
            E::Subquery(query) | E::Exists { subquery: query, .. } => return query_location(query),
            E::Tuple(items) | E::Array(ast::Array { elem: items, .. }) => items.first()?,
            E::BinaryOp { left: first, .. }
            | E::AnyOp { left: first, .. }
            | E::AllOp { left: first, .. }
            | E::UnaryOp { expr: first, .. }
            | E::Cast { expr: first, .. }
            | E::Collate { expr: first, .. }
            | E::In { expr: first, .. }
            | E::Between { expr: first, .. }
            | E::CompoundFieldAccess { root: first, .. }
            | E::Nested(first)
            | E::IsNull(first)
            | E::IsNotNull(first)
            | E::IsTrue(first)
            | E::IsNotTrue(first)
            | E::IsFalse(first)
            | E::IsNotFalse(first)
            | E::IsUnknown(first)
            | E::IsNotUnknown(first)
            | E::IsDistinctFrom(first, _)
            | E::IsNotDistinctFrom(first, _) => first,
            _ => return None,
        };
    }
}

/// Returns the location of a query's `WITH`, or else that of its body.
pub(crate) fn query_location(query: &ast::Query) -> Option<Location> {
    match &query.with {
        Some(with) => start(with.with_token.0.span),
        None => body_location(&query.body),
    }
}

/// Returns the location of the first `SELECT` or the first value of a query's body.
pub(crate) fn body_location(mut body: &ast::SetExpr) -> Option<Location> {
    loop {
        body = match body {
            ast::SetExpr::Select(select) => return start(select.select_token.0.span),
            ast::SetExpr::Values(values) => return location(values.rows.first()?.first()?),
            ast::SetExpr::Query(query) => &query.body,
            ast::SetExpr::SetOperation { left, .. } => left,
            _ => return None,
        };
    }
}

/// Returns an expression without the parentheses around it.
pub(crate) fn unnested(mut expr: &ast::Expr) -> &ast::Expr {
    while let ast::Expr::Nested(inner) = expr {
        expr = inner;
    }
    expr
}

pub(crate) fn syntax_error(message: impl Into<String>) -> Error {
    Error::new(SqlState::SyntaxError, message)
}
