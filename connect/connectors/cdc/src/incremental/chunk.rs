//! Reads chunks from the database.

use std::time::Duration;

use connect_api::{OffsetMap, Value, data_problem};
use tokio::sync::{mpsc, oneshot};

use super::Keyset;
use super::progress::{Remaining, Request, TableCursor};
use crate::backend::{Backend, Row, TableScan};
use crate::coverage;
use crate::error::CdcError;
use crate::position::LogPosition;
use crate::selection::TableName;
use crate::settings::subquery;
use crate::task::{Shared, WarningKind};

const RETRY_DELAY: Duration = Duration::from_secs(5);

/// A request for the next chunk. If reading fails, `reply` is dropped.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) request: Request,
    pub(crate) cursor: Option<TableCursor>,
    /// See [`Backend::scan`].
    pub(crate) table_offset: Option<OffsetMap>,
    /// See [`Backend::begin_chunk`].
    pub(crate) streamed: Vec<u32>,
    pub(crate) reply: oneshot::Sender<Chunk>,
}

/// The end of the log after a chunk was read, and the `source` fields of its records.
#[derive(Debug)]
pub(crate) struct Watermark {
    pub(crate) log_position: LogPosition,
    pub(crate) sequence: Value,
    pub(crate) details: Vec<Value>,
}

#[derive(Debug)]
pub(crate) struct Chunk {
    pub(crate) rows: Vec<Row>,
    pub(crate) watermark: Watermark,
    /// `None` if the request is complete.
    pub(crate) next: Option<TableCursor>,
}

/// Runs jobs. Stays connected only during a snapshot.
pub(crate) async fn serve<B: Backend>(
    backend: &B,
    shared: &Shared,
    mut jobs: mpsc::Receiver<Job>,
) -> ! {
    let mut idle_session = None;
    while let Some(Job { request, cursor, table_offset, streamed, mut reply }) = jobs.recv().await {
        // The reader may be waiting for capacity in the channel.
        shared.wake.notify_one();
        let read_chunk = async {
            let session = match idle_session.take() {
                Some(session) => session,
                None => backend.connect(&shared.settings).await?,
            };
            let mut reader = ChunkReader { backend, shared, session, request, table_offset };
            let chunk = reader.read(cursor, &streamed).await?;
            idle_session = chunk.next.is_some().then_some(reader.session);
            Ok::<_, CdcError>(chunk)
        };
        let result = tokio::select! {
            () = reply.closed() => continue,
            result = read_chunk => result,
        };
        match result {
            Ok(chunk) => {
                shared.set_warning(WarningKind::Chunk, None);
                reply.send(chunk).ok();
            }
            Err(error) => {
                let warning = format!(
                    "the incremental snapshot failed, and is retried until a stop-snapshot signal: {error}"
                );
                shared.set_warning(WarningKind::Chunk, Some(warning));
                tokio::time::timeout(RETRY_DELAY, reply.closed()).await.ok();
                drop(reply);
            }
        }
        shared.wake.notify_one();
    }
    std::future::pending().await
}

struct ChunkReader<'a, B: Backend> {
    backend: &'a B,
    shared: &'a Shared,
    session: B::Session,
    request: Request,
    table_offset: Option<OffsetMap>,
}

impl<B: Backend> ChunkReader<'_, B> {
    async fn read(
        &mut self,
        cursor: Option<TableCursor>,
        streamed: &[u32],
    ) -> Result<Chunk, CdcError> {
        B::begin_chunk(&self.shared.settings, &mut self.session, streamed).await?;
        let (rows, next) = match cursor {
            Some(TableCursor { table, remaining })
                if remaining != Remaining::Nothing && self.request.includes(&table) =>
            {
                let (rows, remaining) = self.read_range(&table, remaining).await?;
                (rows, Some(TableCursor { table, remaining }))
            }
            // No rows yet, because no window is open for the next table.
            finished => (Vec::new(), self.next_table(finished.map(|cursor| cursor.table)).await?),
        };
        Ok(Chunk { rows, next, watermark: B::end_chunk(&mut self.session).await? })
    }

    async fn next_table(
        &mut self,
        previous: Option<TableName>,
    ) -> Result<Option<TableCursor>, CdcError> {
        let settings = &self.shared.settings;
        let tables = coverage::captured(self.backend, settings, &mut self.session).await?;
        for pattern in self.request.tables.iter().filter(|_| previous.is_none()) {
            if !tables.iter().any(|table| pattern.matches(table)) {
                self.warn_skipped(&String::from(pattern.clone()), "it matches no captured table");
            }
        }
        let is_next =
            |table: &TableName| Some(table) > previous.as_ref() && self.request.includes(table);
        let next = tables.into_iter().find(is_next);
        let prefix = &settings.prefix;
        match &next {
            Some(table) => tracing::info!(prefix, %table, "starting an incremental snapshot"),
            None => tracing::info!(prefix, "finished an incremental snapshot"),
        }
        Ok(next.map(|table| TableCursor { table, remaining: Remaining::All }))
    }

    /// Selects rows by their bounds instead of `LIMIT`, so that equal keys stay in one chunk.
    async fn read_range(
        &mut self,
        name: &TableName,
        remaining: Remaining,
    ) -> Result<(Vec<Row>, Remaining), CdcError> {
        let settings = &self.shared.settings;
        let finished = Ok((Vec::new(), Remaining::Nothing));
        let scan = self.backend.scan(settings, &mut self.session, name, self.table_offset.as_ref());
        let Some(mut scan) = scan.await? else {
            self.warn_skipped(&name.to_string(), "it was dropped, renamed or unpublished");
            return finished;
        };
        let Some(key) = scan.table().sort_key(self.request.surrogate_key.as_deref()) else {
            report_skipped(
                &name.to_string(),
                "it has no primary key; name a NOT NULL column in surrogate-key",
            );
            return finished;
        };
        let session = &mut self.session;
        let keyset = scan.keyset(session, &key).await?;
        let filter = self.request.filter(name);
        if filter.is_some() {
            scan.allow_user_sql();
        }
        let from_clause = match filter {
            Some(query) if self.request.filters_are_queries => {
                format!("{} WHERE true", subquery(query))
            }
            filter => format!("{} WHERE ({}\n)", scan.source(), filter.unwrap_or("true")),
        };
        let (unread, last) = match remaining {
            Remaining::Range { columns, after, last } if columns == keyset.columns => {
                (format!("{from_clause} AND {}", keyset.compare(">", &after)), last)
            }
            // The table also restarts if its key has changed.
            _ => {
                if let Some(reason) = &keyset.full_scan_reason {
                    tracing::warn!(table = %name, "each chunk of the snapshot scans the table: {reason}");
                }
                let sql = keyset.bound(&from_clause, "DESC", 0);
                let Some(last) = scan.value(session, &sql).await? else { return finished };
                let is_greatest =
                    Self::is_greatest(&scan, session, &keyset, &from_clause, &last).await?;
                (from_clause, is_greatest.then_some(last))
            }
        };
        let up_to = |bound: Option<&String>| match bound {
            Some(bound) => format!("{unread} AND {}", keyset.compare("<=", bound)),
            None => unread.clone(),
        };
        let sql = keyset.bound(&up_to(last.as_ref()), "ASC", settings.signals.chunk_size - 1);
        let end = scan.value(session, &sql).await?;
        let clauses = format!("{} {}", up_to(end.as_ref().or(last.as_ref())), keyset.order("ASC"));
        let rows = scan.rows(settings, session, &clauses).await?;
        let range = |after| Remaining::Range { columns: keyset.columns, after, last };
        Ok((rows, end.map_or(Remaining::Nothing, range)))
    }

    /// Returns whether no key exceeds the one that sorts last. If one does, the table is read
    /// without an upper bound. The order then affects only the size of chunks.
    async fn is_greatest(
        scan: &B::Scan,
        session: &mut B::Session,
        keyset: &Keyset,
        from_clause: &str,
        last: &str,
    ) -> Result<bool, CdcError> {
        if !keyset.sorts_by_prefix {
            return Ok(true);
        }
        let sql = format!("SELECT 1 FROM {from_clause} AND {} LIMIT 1", keyset.compare(">", last));
        Ok(scan.value(session, &sql).await?.is_none())
    }

    fn warn_skipped(&self, table: &str, reason: &str) {
        let warning = format!("the incremental snapshot skipped {table}: {reason}");
        self.shared.set_warning(WarningKind::Signal, Some(warning));
    }
}

fn report_skipped(table: &str, reason: &str) {
    let message = format!("the incremental snapshot skipped {table}: {reason}");
    data_problem::report("SnapshotIncomplete", table, message);
}
