//! Runs a sink task: consume → convert → transform → put; offsets are committed after the task has flushed.
//!
//! Which partitions the task has, and how far they are committed, is in `sink_partitions`.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use client::{Client, ConsumeError, Consumer, ConsumerConfig, ConsumerRecord, TopicPartition};
use futures_util::future::BoxFuture;
use protocol::{Str, Uuid};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::conversion::SinkConversion;
use super::reporter::Reporter;
use super::source_task::wait;
use super::subscription::Pattern;
use super::tolerance::{Concerned, ErrorHandler, Stage};
use crate::api::{
    ConnectError, ConnectorContext, ErrantRecordReporter, SinkOffsets, SinkRecord, SinkTask,
    SinkTaskContext,
};
use crate::config::Config;
use crate::providers::Hidden;
use crate::transforms::Chain;

/// Longest wait for records before the task looks at its other duties.
const POLL: Duration = Duration::from_secs(1);

/// How long to wait before records that could not be put are put again, and after an error of the consumer.
pub(super) const BACK_OFF: Duration = Duration::from_millis(500);

/// The consumer group of a sink's tasks.
pub fn group_id(connector: &str) -> String {
    format!("connect-{connector}")
}

/// Everything that a sink task runs with.
pub struct SinkRun {
    pub task: Box<dyn SinkTask>,
    pub config: Arc<Config>,
    pub connector: ConnectorContext,
    pub topics: Vec<String>,
    pub conversion: SinkConversion,
    pub errors: Arc<ErrorHandler>,
    pub client: Client,
    pub consumer: ConsumerConfig,
    pub flush_interval: Duration,
    pub reporter: Reporter,
    pub paused: watch::Receiver<bool>,
    pub stop: CancellationToken,
}

/// Where a running task stands.
pub(super) struct Standing {
    pub(super) consumer: Consumer,
    pub(super) open: Vec<TopicPartition>,
    /// The topics that `put` and `committed` are about.
    pub(super) topic_ids: BTreeMap<TopicPartition, Uuid>,
    /// The next offset of each partition after what was put.
    pub(super) put: SinkOffsets,
    pub(super) committed: SinkOffsets,
    /// Records that the task could not take yet, with the offsets after them; nothing else is consumed until it has.
    pub(super) again: Option<(Vec<SinkRecord>, SinkOffsets)>,
    /// Whether the consumer is held back, by a pause or by `again`.
    pub(super) held: bool,
    /// Why the task did not take the records of `again`.
    refusal: String,
    due: Instant,
    topics: HashSet<Str>,
    chain: Chain,
    pattern: Option<Pattern>,
}

impl std::fmt::Debug for SinkRun {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SinkRun({})", self.errors.id)
    }
}

impl SinkRun {
    /// Runs until it is stopped or fails; then flushes and commits what was put.
    ///
    /// # Errors
    /// What made the task fail.
    pub async fn run(self) -> Result<(), ConnectError> {
        self.run_with(Chain::default(), None).await
    }

    /// As [`SinkRun::run`], with transformations, and with a pattern in the place of `topics`.
    pub(super) async fn run_with(
        mut self,
        chain: Chain,
        pattern: Option<Pattern>,
    ) -> Result<(), ConnectError> {
        let result = match self.start().await {
            Ok(consumer) => {
                let mut standing = Standing {
                    consumer,
                    open: Vec::new(),
                    topic_ids: BTreeMap::new(),
                    put: SinkOffsets::new(),
                    committed: SinkOffsets::new(),
                    again: None,
                    refusal: String::new(),
                    held: false,
                    due: Instant::now() + self.flush_interval,
                    topics: HashSet::new(),
                    chain,
                    pattern,
                };
                let result = self.work(&mut standing).await;
                let ended = match result {
                    Ok(()) => self.give_up_partitions(&mut standing, true).await,
                    // The task starts again by itself, and would write once more what is not committed.
                    Err(error) if error.is_retriable() => {
                        if let Err(error) = self.give_up_partitions(&mut standing, true).await {
                            let error = Hidden::of_task().in_error(error);
                            tracing::warn!(task = %self.errors.id, %error, "the offsets are not committed");
                        }
                        Err(error)
                    }
                    Err(error) => Err(error),
                };
                standing.consumer.close().await;
                ended
            }
            Err(error) => Err(error),
        };
        self.task.stop().await;
        result
    }

    async fn start(&mut self) -> Result<Consumer, ConnectError> {
        let class = self.conversion.classes.of(Stage::TaskPut).to_owned();
        let context = SinkTaskContext {
            connector: self.connector.clone(),
            task: self.errors.id.task,
            errant: Arc::new(Errant {
                errors: Arc::clone(&self.errors),
                class,
                hidden: Hidden::of_task(),
            }),
        };
        self.task.start(context, &self.config).await?;
        // Under this protocol `session.timeout.ms` counts, by which others get the partitions of a worker that has crashed.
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

    /// Subscribes anew when other topics match the pattern.
    async fn follow_pattern(&mut self, at: &mut Standing) -> Result<(), ConnectError> {
        let Some(pattern) = &mut at.pattern else { return Ok(()) };
        let topics = self.stop.run_until_cancelled(pattern.topics_when_due(&self.client)).await;
        match topics.flatten() {
            Some(topics) if topics != self.topics => {
                self.topics = topics;
                self.subscribe(&at.consumer)
            }
            _ => Ok(()),
        }
    }

    async fn work(&mut self, at: &mut Standing) -> Result<(), ConnectError> {
        let stop = self.stop.clone();
        loop {
            self.follow_pattern(at).await?;
            self.hold(at);
            // Records that the task could not take are put again after a wait of their own.
            let due = at.due.saturating_duration_since(Instant::now());
            let longest = if at.again.is_some() { Duration::ZERO } else { due.min(POLL) };
            let polled = tokio::select! {
                biased;
                () = stop.cancelled() => return Ok(()),
                changed = self.paused.changed() => match changed {
                    Ok(()) => continue,
                    Err(_) => return Ok(()),
                },
                polled = at.consumer.poll(longest) => polled,
            };
            let mut records = match polled {
                Ok(records) => records,
                Err(error) if is_final(&error) => {
                    return Err(ConnectError::fatal(format!("cannot consume: {error}")));
                }
                Err(error) => {
                    let note = format!("cannot consume: {error}; trying again");
                    self.reporter.note(Some(note)).await;
                    if !wait(&stop, BACK_OFF).await {
                        return Ok(());
                    }
                    continue;
                }
            };
            for event in at.consumer.take_rebalance_events() {
                let moved = self.rebalance(at, event).await?;
                // What was read of these before the task said where to begin comes again from there.
                records.retain(|record| !moved.contains(&record.topic_partition()));
            }
            match at.again.take() {
                None if records.is_empty() => at.pass_hidden(),
                None => self.deliver(at, records).await?,
                Some((records, next)) => {
                    if !wait(&stop, BACK_OFF).await {
                        return Ok(());
                    }
                    self.put(at, records, next).await?;
                }
            }
            self.reporter.note(self.note(at)).await;
            if Instant::now() >= at.due {
                self.commit(at).await?;
                at.due = Instant::now() + self.flush_interval;
            }
        }
    }

    /// Keeps the consumer from giving out records while the task is paused or cannot take any; it stays in its group.
    fn hold(&mut self, at: &mut Standing) {
        let hold = *self.paused.borrow_and_update() || at.again.is_some();
        if hold != at.held {
            at.held = hold;
            if hold {
                at.consumer.pause(&at.open);
            } else {
                at.consumer.resume(&at.open);
            }
        }
    }

    async fn deliver(
        &mut self,
        at: &mut Standing,
        mut records: Vec<ConsumerRecord>,
    ) -> Result<(), ConnectError> {
        let moved = self.follow_topics(at, &records).await?;
        records.retain(|record| !moved.contains(&record.topic_partition()));
        let mut converted = Vec::with_capacity(records.len());
        let mut next = SinkOffsets::new();
        for record in records {
            let partition = record.topic_partition();
            if !at.topics.contains(&record.topic) {
                self.reporter.topic_used(&record.topic, now_ms()).await;
                at.topics.insert(record.topic.clone());
            }
            next.insert(partition.clone(), record.offset + 1);
            if let Some(record) = self.conversion.convert(partition, record).await? {
                converted.extend(at.chain.apply_to_sink(&self.errors, record).await?);
            }
        }
        self.put(at, converted, next).await
    }

    /// What the status says of a task that runs and writes nothing.
    fn note(&self, at: &Standing) -> Option<String> {
        if at.again.is_some() {
            return Some(format!("{}; trying again", at.refusal));
        }
        at.open.is_empty().then(|| match self.topics.as_slice() {
            [] => "waits for a topic that matches topics.regex".to_owned(),
            topics => format!("waits for partitions of {}", topics.join(", ")),
        })
    }

    async fn put(
        &mut self,
        at: &mut Standing,
        records: Vec<SinkRecord>,
        next: SinkOffsets,
    ) -> Result<(), ConnectError> {
        let result = if records.is_empty() { Ok(()) } else { self.task.put(&records).await };
        match result {
            Ok(()) => {
                at.put.extend(next);
                Ok(())
            }
            Err(error) if error.is_retriable() => {
                let error = Hidden::of_task().in_error(error);
                tracing::warn!(task = %self.errors.id, %error, "records were not taken; putting them again");
                (at.again, at.refusal) = (Some((records, next)), error.to_string());
                Ok(())
            }
            Err(error) => Err(error),
        }
    }
}

/// Whether an error of the consumer stays however often it is tried again.
fn is_final(error: &ConsumeError) -> bool {
    match error {
        ConsumeError::Corrupt { .. }
        | ConsumeError::NoPosition { .. }
        | ConsumeError::Closed
        | ConsumeError::NoGroup => true,
        ConsumeError::Refused { error, .. } => !error.code.is_retriable(),
        ConsumeError::Client(error) => !error.is_retriable(),
        ConsumeError::NotAssigned(_) | ConsumeError::Group(_) => false,
    }
}

/// Takes the records that a task itself cannot write.
#[derive(Debug)]
struct Errant {
    errors: Arc<ErrorHandler>,
    class: String,
    /// A task may report from a thread of its own.
    hidden: Hidden,
}

impl ErrantRecordReporter for Errant {
    fn report<'a>(
        &'a self,
        record: &'a SinkRecord,
        error: ConnectError,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        let concerned = Concerned {
            stage: Stage::TaskPut,
            class: &self.class,
            topic: &record.record.topic,
            consumed: Some((&record.original, record.offset, &record.raw)),
            timestamp_ms: record.record.timestamp_ms,
        };
        Box::pin(self.hidden.clone().around(self.errors.give_up(concerned, error)))
    }
}

fn now_ms() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(now.as_millis()).unwrap_or(i64::MAX)
}
