//! PostgreSQL.

mod activity;
mod pipeline;
mod sequence;
mod session;
mod tls;
mod unnamed;
mod wire;

use std::time::Duration;

use super::{AccessMode, DbFuture, Dialect, Sequence, Session};
use crate::cell::SqlType;
use crate::semantic::Semantic;
use crate::url::Url;

/// PostgreSQL cuts longer names off without an error, so that two could become one.
const MAX_NAME_BYTES: usize = 63;

#[derive(Debug)]
pub(super) struct Postgres;

impl Dialect for Postgres {
    fn connect<'a>(&self, url: &'a Url, access_mode: AccessMode) -> DbFuture<'a, Box<dyn Session>> {
        Box::pin(session::connect(url, access_mode))
    }

    fn quote(&self, name: &str) -> String {
        format!("\"{}\"", name.replace('"', "\"\""))
    }

    fn fold_case(&self, name: &str) -> String {
        name.to_ascii_lowercase()
    }

    fn is_valid_name(&self, name: &str) -> bool {
        (1..=MAX_NAME_BYTES).contains(&name.len()) && !name.contains('\0')
    }

    fn placeholder(&self, sql: &mut String, number: usize) {
        sql.push('$');
        sql.push_str(itoa::Buffer::new().format(number));
    }

    fn select_expression(&self, expression: String, type_: SqlType) -> String {
        match type_ {
            // The type's own output. A cast would cut the spaces off a `char(n)`, and add a mask to
            // an `inet`.
            SqlType::Text => {
                format!("CASE WHEN num_nulls({expression}) = 0 THEN format('%s', {expression}) END")
            }
            SqlType::Decimal(_) => expression + "::text",
            _ => expression,
        }
    }

    fn column_type(&self, type_: SqlType, _is_key: bool, is_array: bool) -> Option<String> {
        let name = match type_ {
            SqlType::Boolean => "BOOLEAN",
            SqlType::Int8 | SqlType::Int16 => "SMALLINT",
            SqlType::Int32 => "INT",
            SqlType::Int64 => "BIGINT",
            SqlType::Float32 => "REAL",
            SqlType::Float64 => "DOUBLE PRECISION",
            SqlType::Decimal(_) => "DECIMAL",
            SqlType::Text => "TEXT",
            SqlType::Bytes => "BYTEA",
            SqlType::Date => "DATE",
            SqlType::Time => "TIME",
            SqlType::WallClock => "TIMESTAMP",
            SqlType::Instant => "TIMESTAMPTZ",
        };
        Some(format!("{name}{}", if is_array { "[]" } else { "" }))
    }

    fn semantic_type(&self, semantic: Semantic, _is_key: bool) -> Option<&'static str> {
        Some(match semantic {
            Semantic::Date => "DATE",
            Semantic::Time(_) => "TIME",
            Semantic::ZonedTime => "TIMETZ",
            Semantic::WallClock(_) => "TIMESTAMP",
            Semantic::Instant(_) => "TIMESTAMPTZ",
            Semantic::Duration(_) | Semantic::Period => "INTERVAL",
            Semantic::Bits(_) => "VARBIT",
            Semantic::Json => "JSON",
            Semantic::Jsonb => "JSONB",
            Semantic::Uuid => "UUID",
            Semantic::Xml => "XML",
        })
    }

    fn upsert(&self, keys: &[String], non_keys: &[String]) -> String {
        let set: Vec<String> =
            non_keys.iter().map(|name| format!("{name}=EXCLUDED.{name}")).collect();
        let action = if set.is_empty() { "NOTHING" } else { "UPDATE SET " };
        format!("ON CONFLICT ({}) DO {action}{}", keys.join(","), set.join(","))
    }

    fn list_tables_query(&self) -> &'static str {
        "SELECT current_database()::text, n.nspname::text, c.relname::text,
                CASE c.relkind WHEN 'r' THEN 'TABLE' WHEN 'p' THEN 'PARTITIONED TABLE' WHEN 'v' THEN 'VIEW'
                               WHEN 'm' THEN 'MATERIALIZED VIEW' ELSE 'FOREIGN TABLE' END
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
         WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f') AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema'"
    }

    /// The statement gives up on a table that is being vacuumed or indexed.
    fn table_comment_query(&self) -> Option<&'static str> {
        Some(
            "SELECT obj_description(oid, 'pg_class'),
                    format('SET LOCAL lock_timeout = 2000; COMMENT ON TABLE %s IS %L', oid::regclass, $2::text)
             FROM pg_class
             WHERE oid = to_regclass($1::text) AND relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE')",
        )
    }

    fn set_query_timeout(&self, timeout: Duration) -> String {
        format!("SET statement_timeout = {}", timeout.as_millis())
    }

    fn current_time_query(&self) -> &'static str {
        "SELECT now()"
    }

    fn sequence<'a>(
        &self,
        session: &'a mut dyn Session,
        table: &'a str,
        column: &'a str,
    ) -> DbFuture<'a, Option<Sequence>> {
        Box::pin(sequence::find(session, table, column))
    }
}
