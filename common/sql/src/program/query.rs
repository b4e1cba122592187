//! Plans and describes the queries of a session, which can have parameters.

#[cfg(test)]
mod tests;

use std::cell::RefCell;

use sql_expr::Context;
use sql_types::{Datum, Error, Field, Result, Type};
use sqlparser::ast;

use super::Query;
use crate::Catalog;
use crate::bind::Binder;
use crate::bind::expr::{self, Inference, Parameters, Scope};
use crate::syntax::{self, Statement, StatementKind};

/// The value of a parameter such as `$1`.
#[derive(Clone, Debug, PartialEq)]
pub enum Parameter {
    Value(Datum, Type),
    /// Text that gets its type from its use, as a quoted literal does.
    Text(String),
    Null,
}

/// The types that a query takes and returns.
#[derive(Clone, Debug, PartialEq)]
pub struct Description {
    pub parameters: Vec<Type>,
    /// The columns of the query, also if `EXPLAIN` precedes it.
    pub columns: Vec<Field>,
    pub is_explain: bool,
}

impl Query {
    /// Plans one query, or `EXPLAIN` of one. The parameters become constants of the plan.
    ///
    /// # Errors
    ///
    /// Returns the first error, with its location in `text`.
    pub fn plan(
        text: &str,
        catalog: &dyn Catalog,
        context: &Context,
        parameters: &[Parameter],
    ) -> Result<Self> {
        let statement = parse(text)?;
        let (query, is_explain) = query_of(&statement)?;
        let mut binder = binder(catalog, context, Parameters::Values(parameters.to_vec()));
        let plan = binder.statement(query).and_then(|query| binder.finish_query(query.sorted()));
        let plan = plan.map_err(|error| error.at(statement.location))?;
        Ok(Self { plan, zone: context.zone().clone(), is_explain })
    }

    /// Returns the types of a query's parameters and columns. A parameter that has no `declared`
    /// type gets one from its first use, as in PostgreSQL.
    ///
    /// # Errors
    ///
    /// Returns the first error, with its location in `text`.
    pub fn describe(
        text: &str,
        catalog: &dyn Catalog,
        context: &Context,
        declared: &[Option<Type>],
    ) -> Result<Description> {
        let statement = parse(text)?;
        let (query, is_explain) = query_of(&statement)?;
        let describe = |types: &[Option<Type>]| {
            let types = types.iter().map(|ty| match ty {
                None | Some(Type::Unknown) => Inference::Unused,
                Some(ty) => Inference::Typed(ty.clone()),
            });
            let types = Parameters::Types(RefCell::new(types.collect()));
            let mut binder = binder(catalog, context, types);
            let bound = binder.statement(query).map_err(|error| error.at(statement.location))?;
            let parameters = binder.context().parameter_types()?;
            Ok::<_, Error>(Description {
                parameters,
                columns: bound.columns().to_vec(),
                is_explain,
            })
        };
        let description = describe(declared)?;
        let inferred: Vec<_> = description.parameters.iter().cloned().map(Some).collect();
        // A use that precedes the one which decides the type must be bound again.
        if inferred == declared { Ok(description) } else { describe(&inferred) }
    }
}

/// Returns the type that `text` names, such as `double precision[]`.
pub fn parse_type(text: &str) -> Result<Type> {
    expr::any_type(&syntax::parse_type(text)?).map(|(ty, _)| ty)
}

fn binder<'a>(catalog: &'a dyn Catalog, context: &Context, parameters: Parameters) -> Binder<'a> {
    Binder::new(catalog, expr::Context::new(context.clone(), parameters))
}

fn parse(text: &str) -> Result<Statement> {
    match <[Statement; 1]>::try_from(syntax::parse(text)?) {
        Ok([statement]) => Ok(statement),
        Err(_) => Err(syntax::syntax_error("the text must have exactly one statement")),
    }
}

/// Returns the query of a statement, and whether `EXPLAIN` precedes it.
fn query_of(statement: &Statement) -> Result<(&ast::Query, bool)> {
    match &statement.kind {
        StatementKind::Query(query) => Ok((query, false)),
        StatementKind::Explain(query) => Ok((query, true)),
        _ => Err(syntax::syntax_error("the statement must be a query").at(statement.location)),
    }
}
