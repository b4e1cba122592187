//! Database-specific SQL syntax ([`Dialect`]) and connections ([`Session`]).

mod mysql;
mod postgres;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::TryStreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::BoxStream;

use crate::cell::{Cell, Column, SqlType};
use crate::error::DbError;
use crate::semantic::Semantic;
use crate::table::TableName;
use crate::time::Zone;
use crate::url::{DatabaseKind, Url};

/// Tags a source's queries and sessions as read-only, so other sources need not wait for them.
pub(crate) const SOURCE_TAG: &str = "vltava-jdbc-source";

/// Prepared statements cached per session.
const MAX_STATEMENTS: usize = 64;

/// Idle time before TCP keepalive probes.
const KEEPALIVE: Duration = Duration::from_secs(30);

pub(crate) type DbFuture<'a, T> = BoxFuture<'a, Result<T, DbError>>;

/// A row stream with backpressure.
pub(crate) type Rows<'a> = BoxStream<'a, Result<Vec<Cell>, DbError>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AccessMode {
    Read,
    Write,
}

/// A statement that returns no rows.
#[derive(Debug)]
pub(crate) struct Statement<'a> {
    pub(crate) sql: Arc<str>,
    pub(crate) parameters: Vec<&'a Cell>,
}

/// The kind of column that a source reads by, which determines the open work that it waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CursorKind {
    /// Work that may have drawn a sequence number.
    Incrementing,
    /// Work that may have read the clock.
    Timestamp,
}

/// Database activity that may still commit rows, by names that an administrator can look up.
///
/// Work may pass from `running` to `uncommitted` under another name, never back; so `running` is
/// listed first.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity {
    /// PostgreSQL transactions and MySQL statements. A reusable name comes with the earliest
    /// possible start of its current work.
    pub(crate) running: BTreeMap<String, Option<Instant>>,
    /// PostgreSQL's prepared transactions, MySQL's transactions that have written.
    pub(crate) uncommitted: BTreeSet<String>,
}

/// The generator of a column's ids.
#[derive(Debug)]
pub(crate) struct Sequence {
    pub(crate) name: String,
    /// The number of ids that a session reserves at a time.
    pub(crate) cache: i64,
    pub(crate) increment: i64,
    /// `None` if it was never called, or the user may not read it.
    pub(crate) last_value: Option<i64>,
    /// Changes when the sequence is restarted, altered or recreated.
    pub(crate) version: i64,
}

pub(crate) fn for_database(database_kind: DatabaseKind) -> &'static dyn Dialect {
    match database_kind {
        DatabaseKind::Postgres => &postgres::Postgres,
        DatabaseKind::MySql => &mysql::MySql,
    }
}

pub(crate) trait Dialect: Send + Sync + std::fmt::Debug {
    fn connect<'a>(&self, url: &'a Url, access_mode: AccessMode) -> DbFuture<'a, Box<dyn Session>>;

    /// Quotes an identifier.
    fn quote(&self, name: &str) -> String;

    /// Applies the case folding of unquoted identifiers.
    fn fold_case(&self, name: &str) -> String;

    /// Whether the database keeps a name as it is.
    fn is_valid_name(&self, name: &str) -> bool;

    /// Appends the placeholder of a parameter; they count from 1.
    fn placeholder(&self, sql: &mut String, number: usize);

    /// Returns how many of the `available` rows, at least one, to write with one statement.
    fn statement_rows(&self, available: usize) -> usize {
        available
    }

    /// An expression in the form in which [`Session::query`] can read it.
    fn select_expression(&self, expression: String, type_: SqlType) -> String;

    /// A timestamp column, with null in the place of values that are read as null.
    fn null_if_zero_date(&self, column: String) -> String {
        column
    }

    /// Returns the type for a new column, if the database supports it.
    fn column_type(&self, type_: SqlType, is_key: bool, is_array: bool) -> Option<String>;

    /// Returns the type for a new column, if the database has one with this meaning.
    fn semantic_type(&self, semantic: Semantic, is_key: bool) -> Option<&'static str>;

    /// Returns the upsert clause for an `INSERT`. The names are already quoted.
    fn upsert(&self, keys: &[String], non_keys: &[String]) -> String;

    /// Returns whether upserts by `keys` would silently insert duplicates, because the table has no
    /// unique index on them. The names are not quoted.
    fn upsert_inserts_duplicates<'a>(
        &self,
        _session: &'a mut dyn Session,
        _table: &'a TableName,
        _keys: &'a [String],
    ) -> DbFuture<'a, bool> {
        Box::pin(async { Ok(false) })
    }

    /// Returns whether a column would store a different instant, because it reads the local times of
    /// `zone` in another zone. The name is not quoted.
    fn shifts_instants<'a>(
        &self,
        _session: &'a mut dyn Session,
        _table: &'a TableName,
        _column: &'a str,
        _zone: &'a Zone,
    ) -> DbFuture<'a, bool> {
        Box::pin(async { Ok(false) })
    }

    /// A query for the database, schema and name of each table, and whether it is a `TABLE`, a
    /// `VIEW` and so on.
    fn list_tables_query(&self) -> &'static str;

    /// Returns a query whose parameters are a quoted table and a new comment. If the user may change
    /// the table's comment, its row has the current one and a statement that sets the new one.
    fn table_comment_query(&self) -> Option<&'static str> {
        None
    }

    /// Returns a statement that limits the duration of the session's queries.
    fn set_query_timeout(&self, timeout: Duration) -> String;

    /// Returns the statement that prepares a session for lookups, if the database needs one.
    fn lookup_setup(&self) -> Option<&'static str> {
        None
    }

    /// A query for the time: an instant, or the server's wall clock.
    fn current_time_query(&self) -> &'static str;

    /// Finds the sequence of a column, if the database has sequences. `table` is quoted.
    fn sequence<'a>(
        &self,
        _session: &'a mut dyn Session,
        _table: &'a str,
        _column: &'a str,
    ) -> DbFuture<'a, Option<Sequence>> {
        Box::pin(async { Ok(None) })
    }

    fn table(&self, table: &TableName) -> String {
        table.joined(|part| self.quote(part))
    }
}

/// One connection. Each statement sees what was committed before it began.
pub(crate) trait Session: Send {
    fn run<'a>(&'a mut self, sql: &'a str) -> DbFuture<'a, ()>;

    /// Runs statements in order, and returns the number of rows that each matched, or the first
    /// failure. A transaction must be open, and must be rolled back after a failure, because later
    /// statements may have been sent.
    fn execute<'a>(&'a mut self, statements: &'a [Statement<'a>]) -> DbFuture<'a, Vec<u64>>;

    fn query<'a>(&'a mut self, sql: &'a str, parameters: &'a [Cell]) -> DbFuture<'a, Rows<'a>>;

    /// Like [`Session::query`], for parameters that come from a record. An error that they can cause
    /// is not retriable, and no retriable error quotes them.
    fn lookup<'a>(&'a mut self, sql: &'a str, parameters: &'a [Cell]) -> DbFuture<'a, Rows<'a>>;

    /// Fails if the last [`Session::lookup`] changed a value to compare it, so that its rows can be
    /// wrong. Call it after reading all of them.
    fn check_conversions(&mut self) -> DbFuture<'_, ()> {
        Box::pin(async { Ok(()) })
    }

    /// The columns that a table or a query in parentheses has now. Those of a query are all
    /// nullable: it may have an outer join.
    fn columns<'a>(&'a mut self, from: &'a str, is_table: bool) -> DbFuture<'a, Vec<Column>>;

    fn activity(&mut self, cursor_kind: CursorKind) -> DbFuture<'_, Activity>;

    /// Ends the session, so that the server logs no lost connection.
    fn close(self: Box<Self>) -> BoxFuture<'static, ()>;

    fn rows<'a>(
        &'a mut self,
        sql: &'a str,
        parameters: &'a [Cell],
    ) -> DbFuture<'a, Vec<Vec<Cell>>> {
        Box::pin(async move { self.query(sql, parameters).await?.try_collect().await })
    }

    /// The first value of the first row.
    fn value<'a>(&'a mut self, sql: &'a str, parameters: &'a [Cell]) -> DbFuture<'a, Cell> {
        Box::pin(async move {
            Ok(self.rows(sql, parameters).await?.into_iter().flatten().next().unwrap_or(Cell::Null))
        })
    }
}

fn read_replica_error() -> DbError {
    DbError::Retriable(
        "the server is read-only, and a replica does not know the primary's transactions"
            .to_owned(),
    )
}
