//! The [`Backend`] for PostgreSQL.

use std::time::Duration;

use connect_api::{OffsetMap, Value};

use super::connect::{self, ConnectionKind, USER_SEARCH_PATH};
use super::key::KeyStore;
use super::scan::Scan;
use super::wire::Connection;
use super::{Options, publication, slot};
use crate::backend::Backend;
use crate::coverage::SelectedTable;
use crate::error::{CdcError, LONG_OPERATION_TIMEOUT, RESPONSE_TIMEOUT, with_timeout};
use crate::incremental::Watermark;
use crate::output::Output;
use crate::position::LogPosition;
use crate::selection::TableName;
use crate::settings::Settings;

const COMMIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Backend for Options {
    type Session = Connection;
    type Scan = Scan;

    async fn read(&self, settings: &Settings, output: &mut Output) -> Result<(), CdcError> {
        super::read(settings, self, output).await
    }

    async fn connect(&self, settings: &Settings) -> Result<Connection, CdcError> {
        connect::connect(&settings.server, self, ConnectionKind::Queries).await
    }

    async fn execute(session: &mut Connection, sql: &str) -> Result<(), CdcError> {
        // The server would otherwise keep waiting for a lock after the client has timed out.
        let timeout_ms = RESPONSE_TIMEOUT.as_millis() / 2;
        session
            .run(&format!(
                "{USER_SEARCH_PATH}; RESET row_security; SET statement_timeout = {timeout_ms}"
            ))
            .await?;
        session.run(sql).await
    }

    async fn tables(
        &self,
        settings: &Settings,
        session: &mut Connection,
    ) -> Result<Vec<SelectedTable>, CdcError> {
        publication::selected(settings, self, session).await
    }

    async fn begin_chunk(
        _: &Settings,
        session: &mut Connection,
        streamed: &[u32],
    ) -> Result<(), CdcError> {
        // A transaction locks its id until it is visible, also while it waits for a standby.
        let sql = "SELECT transactionid FROM pg_locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock'";
        let is_streamed = |[id]: &[String; 1]| id.parse().is_ok_and(|id| streamed.contains(&id));
        with_timeout(RESPONSE_TIMEOUT, async {
            while session.rows(sql).await?.iter().any(is_streamed) {
                tokio::time::sleep(COMMIT_POLL_INTERVAL).await;
            }
            // A table that is rewritten after an earlier snapshot was taken would look empty.
            session.run("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY").await
        })
        .await
    }

    async fn scan(
        &self,
        settings: &Settings,
        session: &mut Connection,
        name: &TableName,
        table_offset: Option<&OffsetMap>,
    ) -> Result<Option<Scan>, CdcError> {
        let published = publication::published(settings, self, session).await?;
        let Some(listed) = published.into_iter().find(|table| table.name == *name) else {
            return Ok(None);
        };
        // The lock keeps the columns as they are described.
        session
            .rows_with_timeout::<0>(
                &format!("SELECT FROM {} LIMIT 0", listed.only_clause()),
                LONG_OPERATION_TIMEOUT,
            )
            .await?;
        Scan::new(settings, self, session, listed, KeyStore::ReadOnly(table_offset)).await.map(Some)
    }

    async fn end_chunk(session: &mut Connection) -> Result<Watermark, CdcError> {
        // An asynchronous commit is visible before it is flushed. The server streams only flushed
        // WAL, so the chunk is durable once the stream reaches the end of the inserted WAL.
        let lsn = slot::end_of_log(session).await?;
        // An idle server flushes promptly only up to a commit record, which needs a transaction id.
        let sql = format!(
            "SET LOCAL synchronous_commit = local;
             SELECT CASE WHEN pg_is_in_recovery() THEN NULL WHEN pg_current_wal_flush_lsn() < '{}' THEN txid_current() END;
             COMMIT",
            slot::write_lsn(lsn)
        );
        session.run(&sql).await?;
        Ok(Watermark {
            log_position: LogPosition::Lsn(lsn),
            sequence: Value::String(format!("[\"{lsn}\",\"{lsn}\"]").into()),
            details: super::source_details(Value::Null, lsn, Default::default()).to_vec(),
        })
    }
}
