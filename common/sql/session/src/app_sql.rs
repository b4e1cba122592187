//! Turns a query into the statements of an app that maintains its result.

use sql::{Program, Query};
use sql_expr::quote::{identifier, literal};
use sql_types::{Error, Result, SqlState};

use crate::catalog::{Registered, StatementCatalog};
use crate::declaration;

/// Returns the declarations that `query` needs, and a view with this name. `text` is its text, and
/// `catalog` has planned it.
pub(crate) fn statements(
    view: &str,
    text: &str,
    query: &Query,
    catalog: &StatementCatalog,
) -> Result<String> {
    let mut statements = Vec::new();
    let zone = catalog.settings.zone.name();
    if zone != "UTC" {
        statements.push(format!("SET TIME ZONE {};", literal(zone)));
    }
    let folded = text.to_ascii_lowercase();
    let words: Vec<_> = folded.split(|c: char| !c.is_alphanumeric() && c != '_').collect();
    for entry in catalog.found() {
        let statement = declaration::statement(&entry.relation, |column| words.contains(&column))?;
        statements.extend(statement.filter(|statement| !statements.contains(statement)));
    }
    statements.push(format!("CREATE MATERIALIZED VIEW {} AS\n{text};", identifier(view)));
    let statements = statements.join("\n\n") + "\n";

    let program = Program::compile(&statements, &Registered(catalog)).map_err(|error| {
        let message = format!("the query cannot be a view: {}", error.message());
        let rejection = Error::new(error.state(), message);
        error.hint().into_iter().fold(rejection, Error::with_hint)
    })?;
    // An app has no hidden columns, so `*` includes those that the query also names.
    if program.sinks.iter().any(|sink| sink.view.columns.len() != query.plan.columns.len()) {
        let message = "in a view, * would also return the relation's hidden columns";
        return Err(
            Error::new(SqlState::FeatureNotSupported, message).with_hint("list the columns")
        );
    }
    Ok(statements)
}
