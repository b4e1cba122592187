//! Statements that leave no state in the session. With `prepareThreshold=0`, no others are used.
//!
//! A transaction pooler such as PgBouncer may route each round trip to a different session.

use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Error, RowStream, SimpleQueryMessage};

use super::{Postgres, wire};
use crate::cell::{Cell, Column};
use crate::dialect::Dialect;

type Parameter<'a> = (&'a (dyn ToSql + Sync), Type);

/// Lets the server infer the parameter's type.
fn untyped(cell: &Cell) -> Parameter<'_> {
    (cell, Type::UNKNOWN)
}

pub(super) async fn execute(
    client: &Client,
    sql: &str,
    parameters: &[&Cell],
) -> Result<u64, Error> {
    let parameters: Vec<_> = parameters.iter().copied().map(untyped).collect();
    client.execute_typed(sql, &parameters).await
}

pub(super) async fn query(
    client: &Client,
    sql: &str,
    parameters: &[Cell],
) -> Result<RowStream, Error> {
    let parameters: Vec<_> = parameters.iter().map(untyped).collect();
    client.query_typed_raw(sql, parameters).await
}

/// Describes the columns of `from`. The driver would look up user-defined types with a named
/// statement, so they are found first and described as text.
pub(super) async fn columns(client: &Client, from: &str) -> Result<Vec<Column>, Error> {
    let empty = format!("SELECT * FROM {from} t LIMIT 0");
    let names: Vec<String> = match client.simple_query(&empty).await?.first() {
        Some(SimpleQueryMessage::RowDescription(columns)) => {
            columns.iter().map(|column| Postgres.quote(column.name())).collect()
        }
        _ => Vec::new(),
    };
    let one_row = |list: Vec<String>| {
        format!("SELECT {} FROM (SELECT) one LEFT JOIN ({empty}) t ON true", list.join(", "))
    };
    // COALESCE reduces a domain to its base type.
    let sql = one_row(
        names.iter().map(|name| format!("pg_typeof(COALESCE({name}, NULL))::oid")).collect(),
    );
    let types = client.query_typed_one(&sql, &[]).await?;
    let mut list = Vec::new();
    for (index, name) in names.into_iter().enumerate() {
        let is_built_in = Type::from_oid(types.try_get(index)?).is_some();
        list.push(if is_built_in { name } else { format!("NULL::text AS {name}") });
    }
    let row = client.query_typed_one(&one_row(list), &[]).await?;
    Ok(row.columns().iter().map(wire::column).collect())
}
