//! Settings of a whole app.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::TopicName;

/// How records are processed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[non_exhaustive]
pub struct Processing {
    /// Kafka Streams' `commit.interval.ms`: how often offsets are committed and results are written, in
    /// milliseconds. Default: 30000, and 100 with transactions. A worker that changes to transactions by itself commits at least every 100 ms.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 3_600_000))]
    pub commit_interval_ms: Option<i32>,
    /// Kafka Streams' `errors.dead.letter.queue.topic.name`: records that cannot be processed are written to
    /// this topic as they were read, with the reason in headers. Default: `<applicationId>-dead-letters`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dead_letter_topic: Option<TopicName>,
    /// Kafka Streams' `max.request.size`: the longest row that the application's state may have, key and value
    /// together, in bytes. A record that would make a longer one is a dead letter. Default: 1048576.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024, max = 8_388_608))]
    pub max_record_bytes: Option<i32>,
    /// Kafka Streams' `processing.guarantee`: with `exactly_once_v2`, results, state and offsets are committed in one transaction;
    /// with `at_least_once`, results may be written again after a crash. Default: the worker chooses what keeps state exact.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guarantee: Option<Guarantee>,
    /// Kafka Streams' `max.task.idle.ms`: how long a task with several inputs waits for one that has no records, so as to process
    /// them in the order of their timestamps, in milliseconds. With -1 it never waits. Default: 0, which waits only for records
    /// that the brokers have already.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = -1))]
    pub max_task_idle_ms: Option<i64>,
    /// How far a record's timestamp may be ahead of the worker's clock where windows, versions or `suppress` go by it, in
    /// milliseconds. A record beyond it fails like one that cannot be read. Default: 86400000, which is 24 hours.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub max_timestamp_ahead_ms: Option<i64>,
    /// How many bytes the results of one record may take, which are in memory together. Beyond it a task with state stops the
    /// application, and in another the record fails. Default: 536870912.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024))]
    pub max_result_bytes: Option<i64>,
    /// Kafka Streams' `statestore.cache.max.bytes`: the size of a worker's cache that merges updates. Of a table's changes on their way to
    /// your topics, and with `exactly_once_v2` also to further state, only the latest of each key goes on: at the next commit, or when the
    /// cache is full. Default: 0, which passes each change on at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0))]
    pub cache_max_bytes: Option<i64>,
    /// Keeps state in memory and not on the workers' volumes, as Kafka Streams' in-memory stores do: a worker that starts restores all of
    /// it from the changelogs. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub state_in_memory: Option<bool>,
    /// What is done about a record that fails: `deadLetter` writes it to the dead-letter topic, `skip` logs and counts it, `stop`
    /// stops the worker before it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub errors: Option<Errors>,
    /// Kafka Streams' `group.protocol`: with `streams`, the brokers assign the tasks and a rebalance stops only those that move.
    /// Default: `classic`, and `streams` with standby replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group_protocol: Option<GroupProtocol>,
    /// Kafka Streams' `num.standby.replicas`: how many other workers keep a copy of each task's state, so that one of them can take
    /// the task over without restoring it. Default: the group's `streams.num.standby.replicas`, which is 0 unless it was set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 32_767))]
    pub standby_replicas: Option<i32>,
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
    /// For a record whose key, value or timestamp cannot be read. Default: `deadLetter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deserialization: Option<ErrorHandler>,
    /// For a record on which a step fails. Default: `deadLetter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub processing: Option<ErrorHandler>,
    /// For a record with a result that cannot be serialized, or that its topic refuses. Default: `deadLetter`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub production: Option<ErrorHandler>,
}

/// What is done about a record that fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum ErrorHandler {
    DeadLetter,
    Skip,
    Stop,
}
