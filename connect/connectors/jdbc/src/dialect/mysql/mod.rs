//! MySQL and MariaDB.

mod activity;
mod lookup;
mod session;
mod time_zone;
mod unique_index;
mod wire;

use std::time::Duration;

use super::{AccessMode, DbFuture, Dialect, Session};
use crate::cell::{Cell, SqlType};
use crate::semantic::Semantic;
use crate::table::TableName;
use crate::time::Zone;
use crate::url::Url;

const MAX_NAME_CHARS: usize = 64;

/// Maximum scale of MySQL's `DECIMAL`.
const MAX_SCALE: i32 = 30;

/// Selects a table's rows in `information_schema`, given its [`table_parameters`].
const IS_TABLE: &str = "TABLE_SCHEMA = COALESCE(?, DATABASE()) AND TABLE_NAME = ?";

fn table_parameters(table: &TableName) -> Vec<Cell> {
    let schema = match table.parts() {
        [.., schema, _] => Cell::Text(schema.into()),
        _ => Cell::Null,
    };
    vec![schema, Cell::Text(table.name().to_owned().into())]
}

#[derive(Debug)]
pub(super) struct MySql;

impl Dialect for MySql {
    fn connect<'a>(&self, url: &'a Url, access_mode: AccessMode) -> DbFuture<'a, Box<dyn Session>> {
        Box::pin(session::connect(url, access_mode))
    }

    fn quote(&self, name: &str) -> String {
        format!("`{}`", name.replace('`', "``"))
    }

    fn fold_case(&self, name: &str) -> String {
        name.to_owned()
    }

    fn is_valid_name(&self, name: &str) -> bool {
        (1..=MAX_NAME_CHARS).contains(&name.chars().count())
            && name.chars().all(|c| ('\u{1}'..='\u{ffff}').contains(&c))
            && !name.ends_with(' ')
    }

    fn placeholder(&self, sql: &mut String, _number: usize) {
        sql.push('?');
    }

    /// Uses few different sizes, so that the session's prepared statements are reused.
    fn statement_rows(&self, available: usize) -> usize {
        1 << available.ilog2()
    }

    fn select_expression(&self, expression: String, _type: SqlType) -> String {
        expression
    }

    fn null_if_zero_date(&self, column: String) -> String {
        format!("IF(MONTH({column}) > 0 AND DAYOFMONTH({column}) > 0, {column}, NULL)")
    }

    fn column_type(&self, type_: SqlType, is_key: bool, is_array: bool) -> Option<String> {
        let name = match type_ {
            _ if is_array => return None,
            SqlType::Boolean | SqlType::Int8 => "TINYINT",
            SqlType::Int16 => "SMALLINT",
            SqlType::Int32 => "INT",
            SqlType::Int64 => "BIGINT",
            SqlType::Float32 => "FLOAT",
            SqlType::Float64 => "DOUBLE",
            SqlType::Decimal(declared) => {
                let scale = declared.map_or(MAX_SCALE, |(_, scale)| scale.clamp(0, MAX_SCALE));
                return Some(format!("DECIMAL(65,{scale})"));
            }
            // The usual collations would make one row of the keys `a`, `A` and `a `. Each server
            // reads only the comment that is meant for it.
            SqlType::Text if is_key => {
                "VARCHAR(256) CHARACTER SET utf8mb4 COLLATE /*!80017 utf8mb4_0900_bin */ /*M! utf8mb4_nopad_bin */"
            }
            SqlType::Text => "LONGTEXT CHARACTER SET utf8mb4",
            SqlType::Bytes if is_key => "VARBINARY(1024)",
            SqlType::Bytes => "LONGBLOB",
            SqlType::Date => "DATE",
            SqlType::Time => "TIME(3)",
            SqlType::WallClock | SqlType::Instant => "DATETIME(3)",
        };
        Some(name.to_owned())
    }

    fn semantic_type(&self, semantic: Semantic, is_key: bool) -> Option<&'static str> {
        match semantic {
            Semantic::Date => Some("DATE"),
            Semantic::Time(_) => Some("TIME(6)"),
            Semantic::WallClock(_) | Semantic::Instant(_) => Some("DATETIME(6)"),
            Semantic::Bits(Some(..=64)) => Some("BIT(64)"),
            Semantic::Json => Some("JSON"),
            // MySQL cannot index a `JSON` column.
            Semantic::Jsonb if !is_key => Some("JSON"),
            _ => None,
        }
    }

    /// MySQL updates the row that conflicts on any unique key, which can be another record's row.
    /// An expression cannot raise an error, so the first assignment overflows if the keys differ:
    /// `~0` is the largest integer. [`is_upsert_conflict`] recognizes the error.
    fn upsert(&self, keys: &[String], non_keys: &[String]) -> String {
        let equalities: Vec<String> =
            keys.iter().map(|key| format!("{key}<=>VALUES({key})")).collect();
        let guard = format!("~0 + (NOT ({}))", equalities.join(" AND "));
        let assignment = |(index, name): (usize, &String)| match index {
            0 => format!("{name}=IF({guard},VALUES({name}),NULL)"),
            _ => format!("{name}=VALUES({name})"),
        };
        let names = if non_keys.is_empty() { keys } else { non_keys };
        let set: Vec<String> = names.iter().enumerate().map(assignment).collect();
        format!("ON DUPLICATE KEY UPDATE {}", set.join(","))
    }

    fn upsert_inserts_duplicates<'a>(
        &self,
        session: &'a mut dyn Session,
        table: &'a TableName,
        keys: &'a [String],
    ) -> DbFuture<'a, bool> {
        Box::pin(unique_index::is_missing(session, table, keys))
    }

    fn shifts_instants<'a>(
        &self,
        session: &'a mut dyn Session,
        table: &'a TableName,
        column: &'a str,
        zone: &'a Zone,
    ) -> DbFuture<'a, bool> {
        Box::pin(time_zone::shifts_instants(session, table, column, zone))
    }

    fn list_tables_query(&self) -> &'static str {
        "SELECT TABLE_SCHEMA, TABLE_SCHEMA, TABLE_NAME, IF(TABLE_TYPE = 'VIEW', 'VIEW', 'TABLE') FROM information_schema.TABLES
         WHERE TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED', 'VIEW')
           AND TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')"
    }

    fn set_query_timeout(&self, timeout: Duration) -> String {
        let ms = timeout.as_millis();
        let seconds = timeout.as_secs_f64();
        format!("SET /*!50708 max_execution_time = {ms} */ /*M! max_statement_time = {seconds} */")
    }

    /// Instants are bound as UTC, and the session's zone applies to `TIMESTAMP` columns.
    fn lookup_setup(&self) -> Option<&'static str> {
        Some("SET time_zone = '+00:00'")
    }

    fn current_time_query(&self) -> &'static str {
        "SELECT NOW(6)"
    }
}

/// Returns whether the message of an overflow quotes the guard in [`MySql::upsert`], as MySQL or
/// MariaDB prints it.
fn is_upsert_conflict(message: &str) -> bool {
    message.contains("~(0) + ") || message.contains("~0 + ")
}
