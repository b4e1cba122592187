//! How a topology is run: its processing guarantee, how long its tasks wait for input, and its error handlers.
//!
//! Which engine keeps a task's state.
//!
//! How an app's workers share its tasks.

use std::fmt;
use std::sync::Arc;

use super::{NodeKind, Subtopology, Topic, Topology};
use crate::StateEngine;

/// Kafka's defaults of `commit.interval.ms`. Readers see the results of a transaction only when it is committed.
const COMMIT_INTERVAL_MS: u64 = 30_000;
pub(crate) const TRANSACTIONAL_COMMIT_INTERVAL_MS: u64 = 100;
/// Queries, too, see only what is committed.
const QUERIED_COMMIT_INTERVAL_MS: u64 = 1_000;
const DEFAULT_MAX_TIMESTAMP_AHEAD_MS: i64 = 24 * 60 * 60 * 1000;
const DEFAULT_MAX_RESULT_BYTES: usize = 512 * 1024 * 1024;

/// Kafka's `processing.guarantee`. The crate's documentation says what a worker does where none is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guarantee {
    /// No transactions: results may be written again after a crash, and state may become wrong if a changelog is compacted then.
    AtLeastOnce,
    /// Results, state and input offsets are committed in one transaction.
    ExactlyOnceV2,
}

impl Guarantee {
    /// The name that Kafka has for it.
    pub fn name(self) -> &'static str {
        match self {
            Guarantee::AtLeastOnce => "at_least_once",
            Guarantee::ExactlyOnceV2 => "exactly_once_v2",
        }
    }
}

impl fmt::Display for Guarantee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// What a worker does about a record that fails.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorHandler {
    /// It writes the record to the dead-letter topic, and goes on.
    #[default]
    DeadLetter,
    /// It logs and counts the record, and goes on.
    Skip,
    /// It stops in the state `ERROR`, and commits nothing past the record.
    Stop,
}

/// A handler for each way in which a record can fail. Begin with [`ErrorHandlers::default`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ErrorHandlers {
    /// The record, or its timestamp, cannot be read.
    pub deserialization: ErrorHandler,
    /// A step fails on it.
    pub processing: ErrorHandler,
    /// One of its results cannot be serialized, or its topic refuses it.
    pub production: ErrorHandler,
}

impl ErrorHandlers {
    pub fn new(
        deserialization: ErrorHandler,
        processing: ErrorHandler,
        production: ErrorHandler,
    ) -> ErrorHandlers {
        ErrorHandlers { deserialization, processing, production }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Settings {
    pub max_timestamp_ahead_ms: Option<i64>,
    pub max_result_bytes: Option<usize>,
    pub cache_max_bytes: usize,
    pub guarantee: Option<Guarantee>,
    pub max_task_idle_ms: i64,
    pub error_handlers: ErrorHandlers,
    pub group_protocol: GroupProtocol,
    pub standby_replicas: Option<u16>,
}

/// Several inputs may be read in another order after a crash. A task without a store forgets which records of a repartition topic it
/// has seen, and would pass a repeated one on to the next as new.
fn needs_transactions(part: &Subtopology) -> bool {
    let any_internal = |topics: &[Topic]| topics.iter().any(|t| matches!(t, Topic::Repartition(_)));
    part.sources.len() > 1
        || (part.stores.is_empty() && any_internal(&part.sources) && any_internal(&part.sinks))
}

/// Kafka's `group.protocol`. To change it, stop all workers first; state and offsets stay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupProtocol {
    /// A consumer group with the range assignor, which every broker serves. A rebalance stops all tasks.
    #[default]
    Classic,
    /// A streams group (KIP-1071). A rebalance stops only the tasks that move, and tasks can have standby replicas.
    Streams,
}

impl Topology {
    #[must_use]
    pub fn with_guarantee(mut self, guarantee: Guarantee) -> Topology {
        self.settings.guarantee = Some(guarantee);
        self
    }

    /// The guarantee that was chosen, if one was.
    pub fn guarantee(&self) -> Option<Guarantee> {
        self.settings.guarantee
    }

    /// The guarantee that a worker begins with. Where none was chosen, it changes to transactions before it opens a task if the app has
    /// state, and when a processor sets a timer that needs them.
    pub fn initial_guarantee(&self) -> Guarantee {
        let of_part = |part| needs_transactions(part) || self.has_own_repartitioner(part);
        let needs_transactions =
            || !self.globals.readers.is_empty() || self.subtopologies.iter().any(of_part);
        match self.settings.guarantee {
            Some(chosen) => chosen,
            None if needs_transactions() => Guarantee::ExactlyOnceV2,
            None => Guarantee::AtLeastOnce,
        }
    }

    /// Whether a partitioner of the user's chooses the partitions of one of its repartition topics.
    pub(crate) fn has_own_repartitioner(&self, part: &Subtopology) -> bool {
        part.nodes.iter().any(|id| {
            self.details(*id).own_partitioner.is_some()
                && matches!(&self.node(*id).kind, NodeKind::Sink(sink) if matches!(sink.topic, Topic::Repartition(_)))
        })
    }

    /// The commit interval that suits [`Topology::initial_guarantee`].
    pub fn default_commit_interval_ms(&self) -> u64 {
        match self.initial_guarantee() {
            Guarantee::AtLeastOnce if !self.queryable.is_empty() => QUERIED_COMMIT_INTERVAL_MS,
            Guarantee::AtLeastOnce => COMMIT_INTERVAL_MS,
            Guarantee::ExactlyOnceV2 => TRANSACTIONAL_COMMIT_INTERVAL_MS,
        }
    }

    /// How long a task with several inputs waits for one that has no records, so as to process in the order of timestamps
    /// (`max.task.idle.ms`). At 0, the default, it waits only for records that the brokers have already; below 0 it never waits.
    #[must_use]
    pub fn with_max_task_idle_ms(mut self, idle_ms: i64) -> Topology {
        self.settings.max_task_idle_ms = idle_ms;
        self
    }

    pub fn max_task_idle_ms(&self) -> i64 {
        self.settings.max_task_idle_ms
    }

    /// How far a timestamp may be ahead of the worker's clock, in a task that keeps windows, versions or a buffer of `suppress`; 24 hours by
    /// default. A record beyond it fails like one that cannot be read, since it would make all later records of its partition late. The
    /// test driver has no such limit.
    #[must_use]
    pub fn with_max_timestamp_ahead_ms(mut self, ahead_ms: i64) -> Topology {
        self.settings.max_timestamp_ahead_ms = Some(ahead_ms.max(0));
        self
    }

    pub fn max_timestamp_ahead_ms(&self) -> i64 {
        self.settings.max_timestamp_ahead_ms.unwrap_or(DEFAULT_MAX_TIMESTAMP_AHEAD_MS)
    }

    /// How many bytes the results of one record may take, which are in memory together; 512 MiB by default. Beyond it a task with state
    /// stops the app, and in another the record fails.
    #[must_use]
    pub fn with_max_result_bytes(mut self, bytes: usize) -> Topology {
        self.settings.max_result_bytes = Some(bytes);
        self
    }

    pub fn max_result_bytes(&self) -> usize {
        self.settings.max_result_bytes.unwrap_or(DEFAULT_MAX_RESULT_BYTES)
    }

    /// The size of a worker's cache that merges updates (`statestore.cache.max.bytes`); 0, the default, turns it off. Where a table's changes
    /// become a stream or go to a topic, only the latest of each key goes on: at the next commit, or when the cache is full. Changes that
    /// other state depends on are merged only with transactions. The test driver has no cache.
    #[must_use]
    pub fn with_cache_max_bytes(mut self, bytes: usize) -> Topology {
        self.settings.cache_max_bytes = bytes;
        self
    }

    pub fn cache_max_bytes(&self) -> usize {
        self.settings.cache_max_bytes
    }

    #[must_use]
    pub fn with_error_handlers(mut self, handlers: ErrorHandlers) -> Topology {
        self.settings.error_handlers = handlers;
        self
    }

    pub fn error_handlers(&self) -> ErrorHandlers {
        self.settings.error_handlers
    }

    /// Has workers keep their tasks' state in `engine`, such as [`crate::MemoryStores`], in place of the state directory. Each worker needs an
    /// engine of its own. What that loses is restored from the changelogs, so the guarantees stay the same.
    ///
    /// Global tables, and tasks with a queryable store, stay in the state directory: other threads read its snapshots.
    #[must_use]
    pub fn with_state_engine(mut self, engine: impl StateEngine + 'static) -> Topology {
        self.engine = Some(Arc::new(engine));
        self
    }

    /// `None` for the worker's own.
    pub(crate) fn engine_of(&self, subtopology: usize) -> Option<&dyn StateEngine> {
        let is_queried =
            self.queryable.values().any(|store| store.subtopology == Some(subtopology));
        self.engine.as_deref().filter(|_| !is_queried)
    }

    #[must_use]
    pub fn with_group_protocol(mut self, protocol: GroupProtocol) -> Topology {
        self.settings.group_protocol = protocol;
        self
    }

    /// The protocol in use: with standby replicas it is [`GroupProtocol::Streams`], whichever was chosen.
    pub fn group_protocol(&self) -> GroupProtocol {
        match self.settings.standby_replicas {
            Some(1..) => GroupProtocol::Streams,
            _ => self.settings.group_protocol,
        }
    }

    /// How many other workers keep a copy of each task's state (`num.standby.replicas`). Workers set the group's
    /// `streams.num.standby.replicas` to it; without this call they leave that as it is.
    #[must_use]
    pub fn with_standby_replicas(mut self, replicas: u16) -> Topology {
        self.settings.standby_replicas = Some(replicas);
        self
    }

    pub fn standby_replicas(&self) -> Option<u16> {
        self.settings.standby_replicas
    }
}
