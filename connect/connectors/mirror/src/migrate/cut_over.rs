//! Records the state of the source at each topic's cut-over, in a compacted topic of the target.
//!
//! `check`, `reopen` and `revert` need it to tell which cluster has changed since. The key of a
//! record is the topic's name, and its value is a [`CutOver`] as JSON.

use std::collections::BTreeMap;
use std::ops::Range;
use std::slice;

use client::{NewTopic, ProduceError, Producer, ProducerConfig, ProducerRecord, TopicPartition};
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};

use super::logs::offset_bounds;
use super::reader::Reader;
use super::topics::Topic;
use super::{MigrateError, Migration, reconnect};
use crate::error::ErrorContext;

pub(super) const TOPIC: &str = "__vltava_cutover";
const REPLICATION_FACTOR: usize = 3;
/// Limit on a record, which holds about 15 bytes per group and partition.
const MAX_RECORD_BYTES: usize = 32 << 20;

/// The state of a source topic at its cut-over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct CutOver {
    /// The source topic, as in `import.source`.
    pub(super) origin: String,
    /// The id of the target topic.
    target_id: String,
    /// The end offset of each partition. The clusters have the same offsets up to there.
    pub(super) ends: BTreeMap<i32, i64>,
    /// The committed offsets by group and partition.
    pub(super) groups: BTreeMap<String, BTreeMap<i32, i64>>,
    /// The source's end offsets before `revert` first appended to it.
    pub(super) revert_starts: BTreeMap<i32, i64>,
    /// Whether `revert` is complete, so that clients may be using the source again.
    pub(super) is_reverted: bool,
    /// The patterns of the groups that the completed `revert` has excluded.
    pub(super) excluded_groups: Vec<String>,
}

pub(super) type CutOvers = BTreeMap<String, CutOver>;

impl CutOver {
    /// Returns the cut-over of a topic that was empty.
    pub(super) fn new(topic: &Topic) -> Self {
        Self { origin: topic.origin.clone(), target_id: target_id(topic), ..Self::default() }
    }

    /// Returns whether the record belongs to the present target topic of its name.
    pub(super) fn is_of(&self, topic: &Topic) -> bool {
        self.target_id == target_id(topic)
    }

    /// Returns a partition's end offset, or 0 if it was added after the cut-over.
    pub(super) fn end(&self, partition: &TopicPartition) -> i64 {
        self.ends.get(&partition.partition).copied().unwrap_or(0)
    }

    /// Returns a group's committed offset.
    pub(super) fn position(&self, group: &str, partition: &TopicPartition) -> Option<i64> {
        self.groups.get(group)?.get(&partition.partition).copied()
    }
}

fn target_id(topic: &Topic) -> String {
    topic.target.as_ref().map_or_default(|it| it.description.topic_id.to_string())
}

impl Migration {
    /// Returns the recorded cut-overs of those topics that have left import mode.
    pub(super) async fn cut_overs(&self, topics: &[Topic]) -> Result<CutOvers, MigrateError> {
        if !topics.iter().any(Topic::is_released) {
            return Ok(CutOvers::new());
        }
        let mut recorded = self.recorded_cut_overs().await?;
        let mut found = CutOvers::new();
        for topic in topics.iter().filter(|topic| topic.is_released()) {
            let cut_over = recorded.remove_entry(&topic.name);
            found.extend(cut_over.filter(|(_, cut_over)| cut_over.is_of(topic)));
        }
        Ok(found)
    }

    /// Returns all records by key.
    pub(super) async fn recorded_cut_overs(&self) -> Result<CutOvers, MigrateError> {
        if !self.has_cut_over_topic().await? {
            return Ok(CutOvers::new());
        }
        Box::pin(self.read_cut_overs()).await
    }

    async fn has_cut_over_topic(&self) -> Result<bool, MigrateError> {
        let action = format!("describe topic {TOPIC} on the target");
        let topics =
            self.target.admin().describe_topics(&[TOPIC.to_owned()]).await.context(&action)?;
        match topics.into_iter().find_map(|topic| topic.error) {
            None => Ok(true),
            Some(error) if error.code == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Ok(false),
            Some(error) => Err(MigrateError::request(action, error)),
        }
    }

    /// Returns the revision of the cut-overs. Each one that is written increases it by 1.
    pub(super) async fn revision(&self) -> Result<i64, MigrateError> {
        if self.has_cut_over_topic().await? {
            Ok(self.cut_over_offsets().await?.end)
        } else {
            Ok(0)
        }
    }

    /// Checks that no other process has written a cut-over. The topic must exist.
    pub(super) async fn check_revision(&self, expected: i64) -> Result<(), MigrateError> {
        let revision = self.cut_over_offsets().await?.end;
        if revision == expected { Ok(()) } else { Err(MigrateError::Concurrent) }
    }

    async fn cut_over_offsets(&self) -> Result<Range<i64>, MigrateError> {
        let partition = TopicPartition::new(TOPIC, 0);
        let mut bounds =
            offset_bounds(&self.target.admin(), slice::from_ref(&partition), "target").await?;
        Ok(bounds.remove(&partition).unwrap_or_default())
    }

    async fn read_cut_overs(&self) -> Result<CutOvers, MigrateError> {
        let partition = TopicPartition::new(TOPIC, 0);
        let offsets = self.cut_over_offsets().await?;
        let mut reader = Reader::new(&reconnect(&self.target), "target");
        let mut records = reader.read(&partition, offsets)?;
        let mut cut_overs = CutOvers::new();
        while let Some(record) = records.next().await? {
            let name =
                String::from_utf8_lossy(record.key.as_deref().unwrap_or_default()).into_owned();
            let Some(value) = &record.value else {
                cut_overs.remove(&name);
                continue;
            };
            let cut_over =
                serde_json::from_slice(value).map_err(|error| MigrateError::Request {
                    reason: format!(
                        "cannot read {partition} at offset {} on the target: {error}",
                        record.offset
                    ),
                    is_retriable: false,
                })?;
            cut_overs.insert(name, cut_over);
        }
        Ok(cut_overs)
    }

    pub(super) async fn create_cut_over_topic(&self) -> Result<(), MigrateError> {
        if self.has_cut_over_topic().await? {
            return Ok(());
        }
        let mut topic = NewTopic::new(TOPIC)
            .with_partitions(1)
            .with_config("cleanup.policy", "compact")
            .with_config("max.message.bytes", MAX_RECORD_BYTES.to_string());
        let replicas = self.registered_brokers().await?.min(REPLICATION_FACTOR);
        topic.replication_factor = i16::try_from(replicas).unwrap_or(-1);
        let action = format!("create topic {TOPIC} on the target");
        match self.target.admin().create_topics(vec![topic]).await.context(&action)?.pop() {
            Some((_, Err(error))) if error.code != ErrorCode::TOPIC_ALREADY_EXISTS => {
                Err(MigrateError::request(action, error))
            }
            _ => Ok(()),
        }
    }

    /// Records the cut-overs of `saved`, and deletes those of the topics in `deleted`.
    pub(super) async fn write_cut_overs(
        &self,
        saved: &CutOvers,
        deleted: &[String],
    ) -> Result<(), MigrateError> {
        let mut values = Vec::from_iter(deleted.iter().map(|name| (name.clone(), None)));
        for (name, cut_over) in saved {
            let json = serde_json::to_vec(cut_over).expect("every key is a string or an integer");
            values.push((name.clone(), Some(json)));
        }
        let failed = |error: ProduceError| {
            MigrateError::produce("record the cut-over on the target", &error)
        };
        let config =
            ProducerConfig { max_request_bytes: MAX_RECORD_BYTES, ..ProducerConfig::default() };
        let producer = Producer::until_failure(&reconnect(&self.target), config);
        let mut deliveries = Vec::new();
        for (name, value) in values {
            let record = ProducerRecord {
                topic: TOPIC.into(),
                partition: Some(0),
                key: Some(name.into()),
                value: value.map(Into::into),
                ..ProducerRecord::default()
            };
            deliveries.push(producer.send(record).await.map_err(failed)?);
        }
        for delivery in deliveries {
            delivery.await.map_err(failed)?;
        }
        Ok(())
    }
}
