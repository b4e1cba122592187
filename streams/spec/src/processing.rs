//! App-wide settings.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::TopicName;

/// How records are processed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Processing {
    /// Kafka Streams' `commit.interval.ms`: how often offsets are committed and results are
    /// written, in milliseconds. Default: 30000, 1000 with queries or watermarks, and 100 with
    /// transactions. A worker that enables transactions automatically commits at least every
    /// 100 ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub commit_interval_ms: Option<i32>,
    /// Kafka Streams' `errors.dead.letter.queue.topic.name`: records that cannot be processed are
    /// written to this topic as they were read, with the reason in headers. Default:
    /// `<applicationId>-dead-letters`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letter_topic: Option<TopicName>,
    /// Topic for records that arrive after their window has closed, with the step in a header. It
    /// is created if it is missing. By default, late records are only counted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub late_record_topic: Option<TopicName>,
    /// Kafka Streams' `max.request.size`: the maximum size of a state row, including key and value,
    /// in bytes. A record that would exceed it becomes a dead letter. Default: 1048576.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024, max = 8_388_608))]
    pub max_record_bytes: Option<i32>,
    /// Kafka Streams' `processing.guarantee`: with `exactly_once_v2`, results, state and offsets
    /// are committed in one transaction; with `at_least_once`, results may be written again after a
    /// crash. Default: the worker chooses what keeps state exact.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guarantee: Option<Guarantee>,
    /// Kafka Streams' `max.task.idle.ms`: how long a task with several inputs waits for an empty
    /// one to preserve timestamp order, in milliseconds. -1 disables waiting and watermarks.
    /// Default: 0, which waits only for records already on the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = -1))]
    pub max_task_idle_ms: Option<i64>,
    /// How long the first event of a stream-table join waits for the table's initial load to start
    /// or continue, in milliseconds. A longer pause between two rows ends the load. Default: 5000.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub initial_load_timeout_ms: Option<i64>,
    /// Time without input after which a step's stream time advances with the wall clock, in
    /// milliseconds. Windows then close and timers expire. By default, only records advance it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub idle_timeout_ms: Option<i64>,
    /// How far a timestamp used by windows, versioned tables or `suppress` may be ahead of the
    /// worker's clock, in milliseconds. Exceeding it is handled as a deserialization error.
    /// Default: 86400000 (24 hours).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub max_timestamp_ahead_ms: Option<i64>,
    /// Maximum total size of one record's results in memory, in bytes. Exceeding it stops the
    /// application if the task is stateful, and fails the record otherwise. Default: 536870912.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024))]
    pub max_result_bytes: Option<i64>,
    /// Kafka Streams' `statestore.cache.max.bytes`: the size of a worker's record cache. Only the
    /// latest table update per key is forwarded, on commit or when the cache is full. This applies
    /// to output topics, and with `exactly_once_v2` also to downstream state. By default, only the
    /// input of a `summarize` step is merged, where that cannot change its final results. 0 forwards
    /// every update immediately. With `sql`, it is the memory for the views' state instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub cache_max_bytes: Option<i64>,
    /// Keeps state in memory instead of on volumes, like Kafka Streams' in-memory stores. Workers
    /// restore all state from the changelogs at startup. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_in_memory: Option<bool>,
    /// Handling of failed records: `deadLetter` writes the record to the dead-letter topic, `skip`
    /// logs and counts it, and `stop` stops the worker before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub errors: Option<Errors>,
    /// Logs why a record failed. The cause can quote the record, so by default the log has only its
    /// position and step. `vltava up` always logs it. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_record_data: Option<bool>,
    /// Kafka Streams' `group.protocol`: with `streams`, the brokers assign the tasks and a
    /// rebalance stops only those that move. Default: `classic`, and `streams` with standby
    /// replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_protocol: Option<GroupProtocol>,
    /// Kafka Streams' `num.standby.replicas`: the number of other workers that keep a copy of each
    /// task's state, for failover without restoration. Default: the group's
    /// `streams.num.standby.replicas`, which defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 32_767))]
    pub standby_replicas: Option<i32>,
    /// Whether an edit rebuilds the tables and compacted outputs that it changes, by reading their
    /// input again. With false, it applies only to later records, and is rejected if it would
    /// misread or corrupt state. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backfill: Option<bool>,
    /// Raise this number to rebuild the whole app from the input that its topics retain, even if
    /// older records are gone. Default: 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub state_version: Option<i64>,
    /// With 1, a single task computes all views of `sql`, so that every commit is correct for a
    /// prefix of each input partition. By default, there is one task per partition, and views that
    /// repartition their rows are correct once the app has caught up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1))]
    pub parallelism: Option<i32>,
}

impl Processing {
    /// Returns the configured topics for dead letters and late records.
    pub fn side_topics(&self) -> impl Iterator<Item = &str> {
        self.dead_letter_topic.as_deref().into_iter().chain(self.late_record_topic.as_deref())
    }
}

/// Kafka Streams' `group.protocol`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum GroupProtocol {
    Classic,
    Streams,
}

/// Kafka Streams' `processing.guarantee`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Guarantee {
    ExactlyOnceV2,
    AtLeastOnce,
}

/// A handler for each way in which a record can fail.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Errors {
    /// Handler for a record whose key, value or timestamp cannot be read. Default: `deadLetter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deserialization: Option<ErrorHandler>,
    /// Handler for a record on which a step fails. Default: `deadLetter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processing: Option<ErrorHandler>,
    /// Handler for a record whose result cannot be serialized or is rejected by its topic. Default:
    /// `deadLetter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub production: Option<ErrorHandler>,
}

/// Action for a failed record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ErrorHandler {
    DeadLetter,
    Skip,
    Stop,
}
