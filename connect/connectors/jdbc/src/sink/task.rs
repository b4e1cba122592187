//! A sink task, which commits within `put` and limits retries.

use std::sync::Arc;
use std::time::Duration;

use connect_api::config::{Config, ConfigProblem};
use connect_api::{
    ConnectError, ErrantRecordReporter, OpenedPartition, SinkOffsets, SinkRecord, SinkTask,
    SinkTaskContext, TopicPartition,
};
use futures_util::future::BoxFuture;
use tokio::time::Instant;

use super::catalog::KnownTables;
use super::keys::RETRIES;
use super::settings::{KeyMode, Settings};
use super::truncates::PartitionedTopics;
use super::view_table::ViewTableCheck;
use super::writer::{Job, WriteError, Writer};
use crate::error::DbError;

/// Maximum wait in one `put`, so that the worker can stop the task and poll its group.
const MAX_WAIT: Duration = Duration::from_secs(3);

type ReadSettings = fn(&Config) -> Result<Settings, ConfigProblem>;

pub(super) struct JdbcSinkTask {
    read_settings: ReadSettings,
    running: Option<Running>,
}

impl JdbcSinkTask {
    pub(super) fn new(read_settings: ReadSettings) -> Self {
        Self { read_settings, running: None }
    }
}

struct Running {
    settings: Settings,
    errant: Arc<dyn ErrantRecordReporter>,
    writer: Option<Writer>,
    /// Reset by each successful `put`.
    retry_state: RetryState,
    partitioned_topics: PartitionedTopics,
    known_tables: KnownTables,
    view_table: ViewTableCheck,
}

#[derive(Default)]
struct RetryState {
    completed_offsets: SinkOffsets,
    failed_writes: usize,
    /// The last failure, and when to try again.
    pause: Option<(DbError, Instant)>,
}

impl Running {
    async fn put(&mut self, records: &[SinkRecord]) -> Result<(), ConnectError> {
        // The call that `wakes_at` has requested.
        if records.is_empty() && self.view_table.retry_at().is_some() {
            self.view_table.retry(&self.settings).await;
            return Ok(());
        }
        if let Some((failure, until)) = &self.retry_state.pause {
            tokio::time::sleep_until((*until).min(Instant::now() + MAX_WAIT)).await;
            if Instant::now() < *until {
                return Err(ConnectError::retriable(failure.to_string()));
            }
        }
        // Taken out, so that a `put` that fails or is dropped leaves no open transaction behind.
        let mut writer = match self.writer.take() {
            Some(writer) => writer,
            // Outages do not count as retries, so the task resumes when the database returns.
            None => Writer::new(
                self.settings
                    .database
                    .connect()
                    .await
                    .map_err(|failure| self.pause(failure, self.settings.database.backoff))?,
            ),
        };
        self.view_table.recheck_if_due(Instant::now());
        let mut job = Job {
            settings: &self.settings,
            errant: &*self.errant,
            partitioned_topics: &self.partitioned_topics,
            known_tables: &mut self.known_tables,
            view_table: &mut self.view_table,
            completed_offsets: &mut self.retry_state.completed_offsets,
        };
        match writer.write(&mut job, records).await {
            Ok(()) => {
                self.writer = Some(writer);
                self.retry_state = RetryState::default();
                Ok(())
            }
            Err(WriteError::Database(failure)) => Err(self.handle_write_error(failure)),
            Err(WriteError::NotTolerated(error)) => Err(error),
        }
    }

    fn handle_write_error(&mut self, error: DbError) -> ConnectError {
        self.retry_state.failed_writes += 1;
        if self.retry_state.failed_writes > self.settings.retries {
            return ConnectError::fatal(format!(
                "{error} ({}={} is exhausted)",
                self.settings.key(RETRIES),
                self.settings.retries
            ));
        }
        self.pause(error, self.settings.retry_backoff)
    }

    fn pause(&mut self, failure: DbError, backoff: Duration) -> ConnectError {
        let error = ConnectError::retriable(failure.to_string());
        self.retry_state.pause = Some((failure, Instant::now() + backoff));
        error
    }
}

impl SinkTask for JdbcSinkTask {
    fn start<'a>(
        &'a mut self,
        context: SinkTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            let settings = (self.read_settings)(config)?;
            self.running = Some(Running {
                settings,
                errant: context.errant,
                writer: None,
                retry_state: RetryState::default(),
                partitioned_topics: PartitionedTopics::default(),
                known_tables: KnownTables::default(),
                view_table: ViewTableCheck::new(context.connector.name, config),
            });
            Ok(())
        })
    }

    fn identifies_records_by_offset(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.settings.key_mode == KeyMode::Kafka)
    }

    fn destination(&self) -> Option<&str> {
        self.running.as_ref().map(|running| running.settings.table_format())
    }

    fn shares_destination(&self) -> bool {
        self.destination().is_some_and(|format| !format.contains("${"))
    }

    fn open<'a>(
        &'a mut self,
        partitions: &'a [OpenedPartition],
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(async move {
            if let Some(running) = &mut self.running {
                running.view_table.open(partitions);
                running.view_table.check_resumed(&running.settings, partitions).await;
                // The change events of one topic can name several tables, including new ones.
                if running.settings.events.is_none() {
                    running.known_tables.add_resumed(partitions);
                }
                if running.settings.applies_truncates() {
                    running.partitioned_topics.add(partitions);
                }
            }
            Ok(SinkOffsets::new())
        })
    }

    fn put<'a>(&'a mut self, records: &'a [SinkRecord]) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(async move {
            self.running
                .as_mut()
                .ok_or_else(|| ConnectError::fatal("the task is not running"))?
                .put(records)
                .await
        })
    }

    fn wakes_at(&self) -> Option<std::time::Instant> {
        self.running.as_ref()?.view_table.retry_at().map(Instant::into_std)
    }

    /// `put` has already committed everything.
    fn pre_commit<'a>(
        &'a mut self,
        offsets: &'a SinkOffsets,
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(std::future::ready(Ok(offsets.clone())))
    }

    fn close<'a>(
        &'a mut self,
        partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        if let Some(running) = &mut self.running {
            running
                .retry_state
                .completed_offsets
                .retain(|partition, _| !partitions.contains(partition));
        }
        Box::pin(std::future::ready(Ok(())))
    }

    fn stop(&mut self) -> BoxFuture<'_, ()> {
        self.running = None;
        Box::pin(std::future::ready(()))
    }
}
