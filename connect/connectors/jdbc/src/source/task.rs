//! A source task. Its reader outlives each poll, so polls are cancel safe.
//!
//! The polls drive the reader. If it were spawned, one core would allocate each row and another
//! would convert and free it.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use connect_api::config::{Config, ConfigProblem};
use connect_api::{ConnectError, SourceBatch, SourceRecord, SourceTask, SourceTaskContext};
use futures_util::future::{BoxFuture, FutureExt, MaybeDone};
use tokio::sync::{mpsc, watch};

use super::connection::{Queries, ReconnectingSession};
use super::keys::TASK_TABLES;
use super::querier::TableQuerier;
use super::reader::Reader;
use super::row_source::RowSource;
use super::schedule::Schedule;
use super::settings::Settings;
use crate::table::TableName;

const POLL: Duration = Duration::from_millis(100);

/// Batches that the reader may be ahead.
const MAX_BATCHES_AHEAD: usize = 1;

#[derive(Default)]
pub(super) struct JdbcSourceTask(Option<Running>);

struct Running {
    batches: mpsc::Receiver<SourceBatch>,
    note: watch::Receiver<Option<String>>,
    is_at_end: watch::Receiver<bool>,
    queries: Arc<Queries>,
    /// As of the last poll that was empty.
    is_waiting: bool,
    reader: MaybeDone<BoxFuture<'static, Result<!, ConnectError>>>,
}

impl Running {
    /// Returns `None` after the last batch of a reader that has failed.
    async fn next_batch(&mut self) -> Option<SourceBatch> {
        poll_fn(|context| {
            if self.batches.is_empty() {
                // A reader that ends closes the channel.
                _ = self.reader.poll_unpin(context);
            }
            self.batches.poll_recv(context)
        })
        .await
    }
}

fn not_running() -> ConnectError {
    ConnectError::fatal("the task is not running")
}

impl SourceTask for JdbcSourceTask {
    fn start<'a>(
        &'a mut self,
        context: SourceTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let settings = Settings::new(config)?;
            let tables = TableName::parse_list(config.get(TASK_TABLES).map_or("", String::as_str));
            let tables = tables.ok_or_else(|| {
                ConfigProblem::invalid(TASK_TABLES, "this is not a list of tables")
            })?;
            let mut queriers = Vec::new();
            for origin in RowSource::all(&settings, tables) {
                queriers.push((
                    TableQuerier::new(&settings, origin, &*context.offsets)?,
                    Schedule::new(&settings, Instant::now()),
                ));
            }
            let ((out, batches), (note_sender, note)) =
                (mpsc::channel(MAX_BATCHES_AHEAD), watch::channel(None));
            // Connect here, because a retriable poll error would not restart the task.
            let connection = ReconnectingSession::open(&settings.database, note_sender).await?;
            let (at_end_sender, is_at_end) = watch::channel(false);
            let queries = Arc::clone(&connection.queries);
            let reader = Reader { settings, connection, queriers, is_at_end: at_end_sender, out };
            self.0 = Some(Running {
                batches,
                note,
                is_at_end,
                queries,
                is_waiting: false,
                reader: MaybeDone::Future(reader.run().boxed()),
            });
            Ok(())
        })
    }

    fn poll(&mut self) -> BoxFuture<'_, Result<Vec<SourceRecord>, ConnectError>> {
        Box::pin(async { self.poll_batches().await.map(SourceBatch::flatten) })
    }

    fn poll_batches(&mut self) -> BoxFuture<'_, Result<Vec<SourceBatch>, ConnectError>> {
        Box::pin(async move {
            let running = self.0.as_mut().ok_or_else(not_running)?;
            match tokio::time::timeout(POLL, running.next_batch()).await {
                Err(_) => {
                    running.is_waiting = running.queries.take_is_waiting();
                    Ok(Vec::new())
                }
                Ok(Some(batch)) => Ok(vec![batch]),
                Ok(None) => {
                    let output = Pin::new(&mut running.reader).take_output();
                    self.0 = None;
                    let Err(error) = output.ok_or_else(not_running)?;
                    Err(error)
                }
            }
        })
    }

    fn at_end(&self) -> bool {
        self.0
            .as_ref()
            .is_some_and(|running| *running.is_at_end.borrow() && running.batches.is_empty())
    }

    fn is_waiting_for_source(&self) -> bool {
        self.0.as_ref().is_some_and(|running| running.is_waiting)
    }

    fn note(&self) -> Option<String> {
        self.0.as_ref()?.note.borrow().clone()
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.0 = None;
        Box::pin(std::future::ready(()))
    }
}
