//! Runs a sink task: consume → convert → transform → put; offsets are committed after the task has
//! flushed.
//!
//! * `poll_loop`: the loop; `partitions`: assignment changes; `state`: their shared state.
//! * `buffer`: prefetch limits. `errant`: records that the task rejects.
//! * `reused_offsets`: truncated and recovered input. `destination`: edits of the destination.

mod buffer;
mod destination;
mod errant;
mod partitions;
mod poll_loop;
mod reused_offsets;
mod state;

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use client::{Client, Consumer, ConsumerConfig};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use self::buffer::ConsumerBuffer;
use self::errant::ErrantReporter;
use self::state::SinkState;
use super::conversion::SinkConversion;
use super::record_counts::RecordCounts;
use super::reporting::Reporter;
use super::subscription::Pattern;
use super::supervision::Supervision;
use super::tolerance::{ErrorHandler, Stage};
use crate::api::config::Config;
use crate::api::{ConnectError, ConnectorContext, SinkOffsets, SinkTask, SinkTaskContext};
use crate::providers::Redactor;
use crate::transforms::Chain;

/// Returns the consumer group ID of a sink.
pub fn group_id(connector: &str) -> String {
    format!("connect-{connector}")
}

/// The components of a running sink task, with reporter `R`.
pub struct SinkParts<R> {
    pub task: Box<dyn SinkTask>,
    pub config: Arc<Config>,
    pub connector: ConnectorContext,
    pub topics: Vec<String>,
    pub conversion: SinkConversion,
    pub errors: Arc<ErrorHandler>,
    pub client: Client,
    pub consumer: ConsumerConfig,
    pub flush_interval: Duration,
    pub reporter: R,
    pub paused: watch::Receiver<bool>,
    pub stop: CancellationToken,
}

pub(super) type SinkLoop = SinkParts<Reporter>;

impl<R> std::fmt::Debug for SinkParts<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SinkRun({})", self.errors.id)
    }
}

impl<R: Into<Reporter>> SinkParts<R> {
    /// Runs until it is stopped or fails; then flushes and commits what was put.
    ///
    /// # Errors
    /// If the task fails.
    pub async fn run(self) -> Result<(), ConnectError> {
        let run = SinkLoop {
            task: self.task,
            config: self.config,
            connector: self.connector,
            topics: self.topics,
            conversion: self.conversion,
            errors: self.errors,
            client: self.client,
            consumer: self.consumer,
            flush_interval: self.flush_interval,
            reporter: self.reporter.into(),
            paused: self.paused,
            stop: self.stop,
        };
        run.run_with(Chain::default(), None, None, Supervision::unsupervised(Arc::default())).await
    }
}

impl SinkLoop {
    /// As [`SinkParts::run`], with transformations, and with a pattern instead of `topics`.
    pub(super) async fn run_with(
        mut self,
        chain: Chain,
        pattern: Option<Pattern>,
        recovery_id: Option<String>,
        supervision: Supervision,
    ) -> Result<(), ConnectError> {
        let result = match self.start().await {
            Ok(consumer) => {
                if chain.is_empty()
                    && self.task.accepts_json_text()
                    && let Some(reader) = self.conversion.converters.value.json_text_reader()
                {
                    self.conversion.converters.value = reader.into();
                }
                let buffer = ConsumerBuffer::new(supervision.budget.share(), &consumer);
                let mut state = SinkState {
                    consumer,
                    open: Vec::new(),
                    topic_ids: BTreeMap::new(),
                    recovery_id,
                    put: SinkOffsets::new(),
                    committed: SinkOffsets::new(),
                    previous_destinations: Vec::new(),
                    retry_batch: None,
                    retry_error: String::new(),
                    is_paused: false,
                    due: Instant::now() + self.flush_interval,
                    commit_requested: false,
                    topics: HashSet::new(),
                    chain,
                    pattern,
                    supervision,
                    buffer,
                };
                let result = self.run_loop(&mut state).await;
                self.close(state, result).await
            }
            Err(error) => Err(error),
        };
        self.task.stop().await;
        result
    }

    async fn close(
        &mut self,
        mut state: SinkState,
        result: Result<(), ConnectError>,
    ) -> Result<(), ConnectError> {
        let outcome = match result {
            Ok(()) => self.revoke_partitions(&mut state, true).await,
            // The task restarts automatically and would rewrite uncommitted records.
            Err(error) if error.is_retriable() => {
                if let Err(error) = self.revoke_partitions(&mut state, true).await {
                    let error = Redactor::current().redact_error(error);
                    tracing::warn!(task = %self.errors.id, %error, "the offsets are not committed");
                }
                Err(error)
            }
            Err(error) => Err(error),
        };
        state.consumer.close().await;
        outcome
    }

    async fn start(&mut self) -> Result<Consumer, ConnectError> {
        let class = self.conversion.classes.of(Stage::TaskPut).to_owned();
        let context = SinkTaskContext {
            connector: self.connector.clone(),
            task: self.errors.id.task,
            errant: Arc::new(ErrantReporter {
                errors: Arc::clone(&self.errors),
                class,
                redactor: Redactor::current(),
                counts: RecordCounts::current(),
            }),
        };
        self.task.start(context, &self.config).await?;
        // The classic protocol honors `session.timeout.ms`, which bounds failover after a crash.
        let consumer = Consumer::classic(&self.client, self.consumer.clone());
        if !self.topics.is_empty() {
            self.subscribe(&consumer)?;
        }
        self.reporter.running().await;
        Ok(consumer)
    }

    fn subscribe(&self, consumer: &Consumer) -> Result<(), ConnectError> {
        let subscribed = consumer.subscribe(self.topics.clone());
        subscribed.map_err(|e| ConnectError::fatal(format!("cannot subscribe: {e}")))
    }
}
