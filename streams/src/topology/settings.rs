//! Runtime settings of a topology: processing guarantee, task idling, limits, error handlers, state
//! engine and group protocol.

use std::fmt;
use std::sync::Arc;

use super::{NodeKind, Subtopology, Topic, Topology};
use crate::StateEngine;

/// Kafka's defaults of `commit.interval.ms`. Readers see the results of a transaction only when it
/// is committed.
const COMMIT_INTERVAL_MS: u64 = 30_000;
pub(crate) const TRANSACTIONAL_COMMIT_INTERVAL_MS: u64 = 100;
/// Queries and the detection of idle writers also see only what is committed.
const OBSERVED_COMMIT_INTERVAL_MS: u64 = 1_000;
const DEFAULT_MAX_TIMESTAMP_AHEAD_MS: i64 = 24 * 60 * 60 * 1000;
const DEFAULT_MAX_RESULT_BYTES: usize = 512 * 1024 * 1024;

/// Kafka's `processing.guarantee`. See the crate documentation for the default behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guarantee {
    /// No transactions: results may be written again after a crash, and state may become wrong if a
    /// changelog is compacted then.
    AtLeastOnce,
    /// Results, state and input offsets are committed in one transaction.
    ExactlyOnceV2,
}

impl Guarantee {
    /// Returns the Kafka config value.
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

/// Action for a failed record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum ErrorHandler {
    /// Writes the record to the dead-letter topic and continues.
    #[default]
    DeadLetter,
    /// Logs and counts the record, and continues.
    Skip,
    /// Stops in the `ERROR` state without committing past the record.
    Stop,
}

/// A handler for each way in which a record can fail. Begin with [`ErrorHandlers::default`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ErrorHandlers {
    /// The record, or its timestamp, cannot be read.
    pub deserialization: ErrorHandler,
    /// A step fails on the record.
    pub processing: ErrorHandler,
    /// A result cannot be serialized or is rejected by its topic.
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
    pub cache_max_bytes: Option<usize>,
    pub guarantee: Option<Guarantee>,
    pub max_task_idle_ms: i64,
    pub idle_timeout_ms: Option<i64>,
    pub error_handlers: ErrorHandlers,
    pub group_protocol: GroupProtocol,
    pub standby_replicas: Option<u16>,
}

/// Several inputs may be read in another order after a crash. A task without a store forgets which
/// records of a repartition topic it has seen, and would pass a repeated one on to the next as new.
fn needs_transactions(part: &Subtopology) -> bool {
    let any_internal = |topics: &[Topic]| topics.iter().any(|t| matches!(t, Topic::Repartition(_)));
    part.sources.len() > 1
        || (part.stores.is_empty() && any_internal(&part.sources) && any_internal(&part.sinks))
}

/// Kafka's `group.protocol`. Stop all workers before changing it. State and offsets are preserved.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupProtocol {
    /// A consumer group with the range assignor, which every broker serves. A rebalance stops all
    /// tasks.
    #[default]
    Classic,
    /// A streams group (KIP-1071). A rebalance stops only the tasks that move, and tasks can have
    /// standby replicas.
    Streams,
}

impl Topology {
    #[must_use]
    pub fn with_guarantee(mut self, guarantee: Guarantee) -> Topology {
        self.settings.guarantee = Some(guarantee);
        self
    }

    /// Returns the configured guarantee, if any.
    pub fn guarantee(&self) -> Option<Guarantee> {
        self.settings.guarantee
    }

    /// Returns whether the transaction timeout grows after it has expired. An app that did not
    /// request transactions may have slower steps than it allows, and the flush of a batch
    /// processor cannot be divided between transactions.
    pub(crate) fn may_raise_transaction_timeout(&self) -> bool {
        self.guarantee() != Some(Guarantee::ExactlyOnceV2) || self.batch_graph.is_some()
    }

    /// Returns the guarantee that a worker starts with. If none is configured, it enables
    /// transactions before opening a task of a stateful app, or when a timer requires them.
    pub fn initial_guarantee(&self) -> Guarantee {
        let requires_transactions =
            |part| needs_transactions(part) || self.has_custom_repartitioner(part);
        let needs_transactions = || {
            !self.globals.readers.is_empty()
                || !self.lookups.steps.is_empty()
                || self.subtopologies.iter().any(requires_transactions)
                || self.merges_updates()
                || self.batch_graph.as_ref().is_some_and(|graph| graph.needs_transactions())
        };
        match self.settings.guarantee {
            Some(chosen) => chosen,
            None if needs_transactions() => Guarantee::ExactlyOnceV2,
            None => Guarantee::AtLeastOnce,
        }
    }

    /// Returns whether one of the repartition topics of `part` has a custom partitioner.
    pub(crate) fn has_custom_repartitioner(&self, part: &Subtopology) -> bool {
        part.nodes.iter().any(|id| {
            self.details(*id).custom_partitioner.is_some()
                && matches!(&self.node(*id).kind, NodeKind::Sink(sink) if matches!(sink.topic, Topic::Repartition(_)))
        })
    }

    /// The commit interval that suits [`Topology::initial_guarantee`].
    pub fn default_commit_interval_ms(&self) -> u64 {
        let is_observed = !self.queryable.is_empty() || self.ordered_links().next().is_some();
        match self.initial_guarantee() {
            Guarantee::AtLeastOnce if is_observed => OBSERVED_COMMIT_INTERVAL_MS,
            Guarantee::AtLeastOnce => COMMIT_INTERVAL_MS,
            Guarantee::ExactlyOnceV2 => TRANSACTIONAL_COMMIT_INTERVAL_MS,
        }
    }

    /// Sets how long a task with several inputs waits for an empty one to preserve timestamp order
    /// (`max.task.idle.ms`). The default, 0, waits only for records already on the brokers. A
    /// negative value disables waiting, and also the watermarks in repartition topics.
    #[must_use]
    pub fn with_max_task_idle_ms(mut self, idle_ms: i64) -> Topology {
        self.settings.max_task_idle_ms = idle_ms;
        self
    }

    pub fn max_task_idle_ms(&self) -> i64 {
        self.settings.max_task_idle_ms
    }

    /// Advances a step's stream time with the wall clock once it has received no records for
    /// `timeout_ms` and no input is pending, but never past the wall clock minus `timeout_ms`.
    /// Windows then close without further records. Off by default.
    #[must_use]
    pub fn with_idle_timeout_ms(mut self, timeout_ms: i64) -> Topology {
        self.settings.idle_timeout_ms = Some(timeout_ms.max(0));
        self
    }

    pub(crate) fn idle_timeout_ms(&self) -> Option<i64> {
        self.settings.idle_timeout_ms
    }

    /// Sets how far a timestamp may be ahead of the worker's clock in tasks with windows, versions
    /// or `suppress`. The default is 24 hours. Exceeding it is a deserialization error, since the
    /// record would make all subsequent ones in its partition late. The test driver has no limit.
    #[must_use]
    pub fn with_max_timestamp_ahead_ms(mut self, ahead_ms: i64) -> Topology {
        self.settings.max_timestamp_ahead_ms = Some(ahead_ms.max(0));
        self
    }

    pub fn max_timestamp_ahead_ms(&self) -> i64 {
        self.settings.max_timestamp_ahead_ms.unwrap_or(DEFAULT_MAX_TIMESTAMP_AHEAD_MS)
    }

    /// Sets the maximum total size of one record's results in memory. The default is 512 MiB.
    /// Exceeding it stops the app if the task is stateful, and fails the record otherwise.
    #[must_use]
    pub fn with_max_result_bytes(mut self, bytes: usize) -> Topology {
        self.settings.max_result_bytes = Some(bytes);
        self
    }

    pub fn max_result_bytes(&self) -> usize {
        self.settings.max_result_bytes.unwrap_or(DEFAULT_MAX_RESULT_BYTES)
    }

    /// Sets the size of a worker's record cache (`statestore.cache.max.bytes`). Where a table feeds
    /// a stream or topic, only the latest update per key is forwarded, on commit or when the cache
    /// is full. Updates that feed other state are merged only with transactions. The test driver has
    /// no cache.
    ///
    /// By default, only the input of a declared `summarize` step is merged. 0 disables that too.
    #[must_use]
    pub fn with_cache_max_bytes(mut self, bytes: usize) -> Topology {
        self.settings.cache_max_bytes = Some(bytes);
        self
    }

    /// Returns the configured size of the record cache, or 0.
    pub fn cache_max_bytes(&self) -> usize {
        self.settings.cache_max_bytes.unwrap_or(0)
    }

    #[must_use]
    pub fn with_error_handlers(mut self, handlers: ErrorHandlers) -> Topology {
        self.settings.error_handlers = handlers;
        self
    }

    pub fn error_handlers(&self) -> ErrorHandlers {
        self.settings.error_handlers
    }

    /// Stores task state in `engine`, such as [`crate::MemoryStores`], instead of the state
    /// directory. Each worker needs a separate engine. Lost state is restored from the changelogs,
    /// so the guarantees are unchanged.
    ///
    /// Global tables, and tasks with a queryable store, stay in the state directory: other threads
    /// read its snapshots.
    #[must_use]
    pub fn with_state_engine(mut self, engine: impl StateEngine + 'static) -> Topology {
        self.engine = Some(Arc::new(engine));
        self
    }

    /// Returns `None` for the worker's default engine.
    pub(crate) fn engine_of(&self, subtopology: usize) -> Option<&dyn StateEngine> {
        let is_queried =
            self.queryable.values().any(|store| store.subtopology == Some(subtopology));
        if is_queried { None } else { self.engine.as_deref() }
    }

    #[must_use]
    pub fn with_group_protocol(mut self, protocol: GroupProtocol) -> Topology {
        self.settings.group_protocol = protocol;
        self
    }

    /// Returns the effective protocol. Standby replicas force [`GroupProtocol::Streams`].
    pub fn group_protocol(&self) -> GroupProtocol {
        match self.settings.standby_replicas {
            Some(1..) => GroupProtocol::Streams,
            _ => self.settings.group_protocol,
        }
    }

    /// Sets the number of standby replicas per task (`num.standby.replicas`). Workers write it to
    /// the group's `streams.num.standby.replicas`, which is otherwise left unchanged.
    #[must_use]
    pub fn with_standby_replicas(mut self, replicas: u16) -> Topology {
        self.settings.standby_replicas = Some(replicas);
        self
    }

    pub fn standby_replicas(&self) -> Option<u16> {
        self.settings.standby_replicas
    }
}
