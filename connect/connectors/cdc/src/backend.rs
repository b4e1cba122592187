//! The operations that each database implements.

use std::sync::Arc;

use connect_api::{OffsetMap, Value};

use crate::coverage::SelectedTable;
use crate::error::CdcError;
use crate::incremental::{Keyset, Watermark};
use crate::output::Output;
use crate::selection::TableName;
use crate::settings::Settings;
use crate::table::Table;

/// A pending database operation.
pub(crate) trait Call<T>: Future<Output = Result<T, CdcError>> + Send {}

impl<T, F: Future<Output = Result<T, CdcError>> + Send> Call<T> for F {}

/// A row and the version of the table that describes it.
pub(crate) type Row = (Arc<Table>, Vec<Value>);

/// Implemented by each database's options. A session is not reused after a failure.
pub(crate) trait Backend: Sync {
    type Session: Send;
    type Scan: TableScan<Session = Self::Session>;

    /// Takes any pending snapshot and streams changes.
    fn read(&self, settings: &Settings, output: &mut Output) -> impl Call<()>;

    fn connect(&self, settings: &Settings) -> impl Call<Self::Session>;

    /// Runs the user's SQL. The session must not be used for anything else.
    fn execute(session: &mut Self::Session, sql: &str) -> impl Call<()>;

    /// Lists the tables that pass the filters, and the signal table, sorted by name.
    fn tables(
        &self,
        settings: &Settings,
        session: &mut Self::Session,
    ) -> impl Call<Vec<SelectedTable>>;

    /// Starts a read-only transaction that sees every change streamed so far. A commit reaches the
    /// log before it becomes visible. `streamed` has the ids of recent PostgreSQL transactions.
    fn begin_chunk(
        settings: &Settings,
        session: &mut Self::Session,
        streamed: &[u32],
    ) -> impl Call<()>;

    /// Prepares to read a table. Returns `None` if it no longer exists. `table_offset` has the
    /// key that its changes use.
    fn scan(
        &self,
        settings: &Settings,
        session: &mut Self::Session,
        name: &TableName,
        table_offset: Option<&OffsetMap>,
    ) -> impl Call<Option<Self::Scan>>;

    /// Ends the transaction and returns a log position that follows every commit it has seen.
    fn end_chunk(session: &mut Self::Session) -> impl Call<Watermark>;
}

/// Queries on one table.
pub(crate) trait TableScan: Send + Sync {
    type Session;

    fn table(&self) -> &Table;

    /// Returns the table as a `FROM` item.
    fn source(&self) -> String;

    /// Declares that the following queries contain the user's SQL, whose names must be resolved as
    /// in the user's own sessions.
    fn allow_user_sql(&mut self) {}

    /// Returns the SQL that sorts and compares rows by `columns`.
    fn keyset(&self, session: &mut Self::Session, columns: &[usize]) -> impl Call<Keyset>;

    /// Returns the only value of a query, if it has a row.
    fn value(&self, session: &mut Self::Session, sql: &str) -> impl Call<Option<String>>;

    /// Reads rows. `clauses` is the part of the query that follows `FROM`.
    fn rows(
        &mut self,
        settings: &Settings,
        session: &mut Self::Session,
        clauses: &str,
    ) -> impl Call<Vec<Row>>;
}
