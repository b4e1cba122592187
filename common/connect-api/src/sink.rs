//! The interface of a sink connector and its tasks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use futures_util::future::BoxFuture;

use super::connector::{Connector, ConnectorContext};
use super::error::ConnectError;
use super::record::{SinkRecord, TopicPartition};
use crate::config::Config;

/// A connector that writes records to an external system.
pub trait SinkConnector: Connector {
    /// Creates an unstarted task.
    fn task(&self) -> Box<dyn SinkTask>;

    /// Called while the connector is stopped, when a user alters or resets (`None`) its offsets.
    ///
    /// # Errors
    /// Returns a message for the user if the connector cannot apply the change.
    fn alter_offsets(
        &self,
        _config: &Config,
        _offsets: &[(TopicPartition, Option<i64>)],
    ) -> Result<(), ConnectError> {
        Ok(())
    }
}

/// The next offset to be consumed of each partition.
pub type SinkOffsets = BTreeMap<TopicPartition, i64>;

/// Reporter of records that a sink task cannot write (KIP-610).
pub trait ErrantRecordReporter: Send + Sync + std::fmt::Debug {
    /// Hands the record to the error handler: log and dead-letter topic.
    ///
    /// # Errors
    /// When the connector tolerates no errors: the task must return this error.
    fn report<'a>(
        &'a self,
        record: &'a SinkRecord,
        error: ConnectError,
    ) -> BoxFuture<'a, Result<(), ConnectError>>;

    /// Waits for all pending dead letters, including those of converters and transformations.
    /// Needed by tasks that store offsets in `put`, whose successors do not reread those records.
    ///
    /// # Errors
    /// When one of them cannot be written: the task must return this error.
    fn flush(&self) -> BoxFuture<'_, Result<(), ConnectError>> {
        Box::pin(std::future::ready(Ok(())))
    }
}

/// Context passed to a sink task on start.
#[derive(Clone, Debug)]
pub struct SinkTaskContext {
    pub connector: ConnectorContext,
    pub task: u32,
    pub errant: Arc<dyn ErrantRecordReporter>,
}

/// A partition assigned to a sink task, with its committed offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenedPartition {
    pub partition: TopicPartition,
    pub committed: Option<i64>,
}

/// A task that writes records. Its methods are called sequentially.
pub trait SinkTask: Send {
    /// Called once, before anything else.
    fn start<'a>(
        &'a mut self,
        context: SinkTaskContext,
        config: &'a Config,
    ) -> BoxFuture<'a, Result<(), ConnectError>>;

    /// Returns whether the task only writes values as JSON, without reading their fields. The worker
    /// may then deliver them as [JSON text](crate::json::text_value). Checked once, after `start`.
    fn accepts_json_text(&self) -> bool {
        false
    }

    /// Called before a partition is opened, if the brokers support topic ids. A recreated topic has
    /// a new id, and its partitions are reopened. The id also changes when the cluster is recovered
    /// from a backup. Offsets that the sink has stored with another id may refer to other records.
    fn set_topic_id(&mut self, _partition: &TopicPartition, _id: &str) {}

    /// Returns whether the destination identifies records by their topic, partition and offset. The
    /// worker then fails the task when offsets are used again, as after a truncation or a recovery,
    /// until they are reset or altered. A task that handles that itself returns `false`.
    fn identifies_records_by_offset(&self) -> bool {
        false
    }

    /// Returns the setting that names where records are written, such as a table. The worker stores
    /// it with the offsets and reports a data problem if it changes, so it must not be secret.
    fn destination(&self) -> Option<&str> {
        None
    }

    /// Returns whether all topics are written to the same [destination](Self::destination). The
    /// worker then also reports a data problem if the sink returns to a topic after it read others.
    fn shares_destination(&self) -> bool {
        false
    }

    /// Called when partitions are assigned. Returns start offsets that override the committed ones.
    fn open<'a>(
        &'a mut self,
        _partitions: &'a [OpenedPartition],
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>> {
        Box::pin(std::future::ready(Ok(SinkOffsets::new())))
    }

    /// Writes records, ordered by offset per partition. A retriable error redelivers them.
    fn put<'a>(&'a mut self, records: &'a [SinkRecord]) -> BoxFuture<'a, Result<(), ConnectError>>;

    /// Returns when to call `put` even without records, for example to close a file. Checked after
    /// each call.
    fn wakes_at(&self) -> Option<Instant> {
        None
    }

    /// Returns whether the task must write the records that it has before it accepts more. The
    /// worker then stops consuming, and calls `put` at [`SinkTask::wakes_at`] unless it is paused.
    fn has_backlog(&self) -> bool {
        false
    }

    /// Returns whether to commit offsets before the interval elapses. Checked after each `put`.
    fn wants_commit(&self) -> bool {
        false
    }

    /// Returns the partitions whose end offsets the task needs. Checked before each `pre_commit`.
    fn wants_end_offsets(&self) -> Vec<TopicPartition> {
        Vec::new()
    }

    /// Delivers the requested end offsets. Partitions without a response are omitted.
    fn end_offsets(&mut self, _ends: &SinkOffsets) {}

    /// Makes all records up to `offsets` durable and returns the offsets that are safe to commit.
    fn pre_commit<'a>(
        &'a mut self,
        offsets: &'a SinkOffsets,
    ) -> BoxFuture<'a, Result<SinkOffsets, ConnectError>>;

    /// Called after offsets returned by `pre_commit` are committed.
    fn committed(&mut self, _offsets: &SinkOffsets) {}

    /// Called when partitions are revoked (after a commit) or lost (without one). Must drop their
    /// state.
    fn close<'a>(
        &'a mut self,
        _partitions: &'a [TopicPartition],
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Called once, last, also after a failure.
    fn stop(&mut self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }
}
