//! A model of a Kafka cluster with one group. It has no replicas and loses no acknowledged write.

pub(crate) mod group;
mod log;
mod transactions;

use std::cell::RefCell;
use std::collections::BTreeMap;

use client::{CommittedOffset, ConsumerRecord, ProducerRecord, RecordMetadata, partition_for_key};
use protocol::{Str, TopicPartition, Uuid};

use crate::time::{elapsed_ms, now_ms};
use crate::trace;
use group::Group;
use log::Log;
use transactions::TransactionalProducers;

/// The partition count of every topic, except those that an app creates with another one.
pub const PARTITIONS: i32 = 2;

const DEFAULT_CONFIGS: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("delete.retention.ms", "6000")];

#[derive(Debug)]
pub(crate) struct Topic {
    pub id: Uuid,
    pub configs: BTreeMap<String, String>,
    logs: Vec<Log>,
}

#[derive(Debug, Default)]
pub struct Cluster {
    /// Whether the brokers reject transactions.
    pub lacks_transactions: bool,
    pub(crate) topics: BTreeMap<Str, Topic>,
    pub(crate) group: Group,
    pub(crate) offsets: BTreeMap<TopicPartition, CommittedOffset>,
    producers: TransactionalProducers,
    expired_ms: u64,
}

/// Accesses the simulation's cluster, after expiring sessions and transactions.
pub fn cluster<T>(access: impl FnOnce(&mut Cluster) -> T) -> T {
    let now_ms = elapsed_ms();
    let cluster = sim_runtime::Process::default().local_or_default::<RefCell<Cluster>>();
    let mut cluster = cluster.borrow_mut();
    if std::mem::replace(&mut cluster.expired_ms, now_ms) != now_ms {
        cluster.group.expire(now_ms);
        cluster.expire_transactions(now_ms);
    }
    access(&mut cluster)
}

pub(crate) fn committed_offset(offset: i64, leader_epoch: i32, metadata: Str) -> CommittedOffset {
    let mut committed = CommittedOffset::default();
    committed.offset = offset;
    committed.leader_epoch = leader_epoch;
    committed.metadata = metadata;
    committed
}

impl Cluster {
    /// Creates the topic unless it exists.
    pub fn create_topic(&mut self, name: &str, configs: &[(&str, &str)]) {
        self.create_topic_with(name, PARTITIONS, configs);
    }

    /// Like [`Cluster::create_topic`], with another partition count.
    pub(crate) fn create_topic_with(&mut self, name: &str, count: i32, configs: &[(&str, &str)]) {
        let configs = DEFAULT_CONFIGS.iter().chain(configs);
        self.topics.entry(Str::copy(name)).or_insert_with(|| Topic {
            id: Uuid::from_random(fastrand::u128(..)),
            configs: configs.map(|&(key, value)| (key.to_owned(), value.to_owned())).collect(),
            logs: (0..count).map(|_| Log::default()).collect(),
        });
    }

    /// Returns `None` if the topic does not exist.
    pub(crate) fn partition_count(&self, topic: &str) -> Option<i32> {
        self.topics.get(topic).map(|topic| topic.logs.len() as i32)
    }

    pub fn topic_names(&self) -> impl Iterator<Item = &Str> {
        self.topics.keys()
    }

    /// Deletes the selected topics and their offsets.
    pub fn delete_topics(&mut self, is_selected: impl Fn(&str) -> bool) {
        self.topics.retain(|name, _| !is_selected(name));
        self.delete_offsets(is_selected);
    }

    pub fn delete_offsets(&mut self, is_selected: impl Fn(&str) -> bool) {
        self.offsets.retain(|id, _| !is_selected(&id.topic));
    }

    /// Sets the group's offset, as an admin tool does.
    pub fn reset_offset(&mut self, id: TopicPartition, offset: i64) {
        self.commit_offsets(vec![(id, committed_offset(offset, -1, Str::EMPTY))]);
    }

    pub(crate) fn commit_offsets(&mut self, offsets: Vec<(TopicPartition, CommittedOffset)>) {
        for (id, committed) in offsets {
            trace(format_args!("commits {id}@{} {}", committed.offset, committed.metadata));
            self.offsets.insert(id, committed);
        }
    }

    pub(crate) fn log(&mut self, id: &TopicPartition) -> &mut Log {
        let topic = self.topics.get_mut(&id.topic).expect("topics are deleted only while unused");
        &mut topic.logs[id.partition as usize]
    }

    /// Appends a record outside any transaction.
    pub fn produce(&mut self, topic: &str, key: &str, value: Option<String>, timestamp_ms: i64) {
        let partition = Cluster::default_partition(key);
        self.produce_to(
            &TopicPartition::new(Str::copy(topic), partition),
            key,
            value,
            timestamp_ms,
        );
    }

    /// Returns the partition that the Java producer selects for `key`.
    pub fn default_partition(key: &str) -> i32 {
        partition_for_key(key.as_bytes(), PARTITIONS)
    }

    /// Like [`Cluster::produce`], for a producer with another partitioner.
    pub fn produce_to(
        &mut self,
        id: &TopicPartition,
        key: &str,
        value: Option<String>,
        timestamp_ms: i64,
    ) {
        let mut record = ProducerRecord::new(id.topic.clone(), "").with_key(key.to_owned());
        record.partition = Some(id.partition);
        let value = value.map(Into::into);
        let timestamp_ms = Some(timestamp_ms);
        self.append(ProducerRecord { value, timestamp_ms, ..record }, None);
    }

    pub(crate) fn append(
        &mut self,
        record: ProducerRecord,
        producer: Option<u64>,
    ) -> RecordMetadata {
        let id = partition_of(&record);
        let ProducerRecord { topic, key, value, headers, timestamp_ms, .. } = record;
        let log = self.log(&id);
        let partition = id.partition;
        let offset = log.end;
        let timestamp_ms = timestamp_ms.unwrap_or_else(now_ms);
        trace(format_args!("writes {id}@{offset} {key:?} {value:?} in {producer:?}"));
        log.append(
            ConsumerRecord { topic, partition, offset, timestamp_ms, key, value, headers },
            producer,
        );
        RecordMetadata { topic: id.topic, partition, offset, timestamp_ms }
    }

    /// Returns the committed records from `offset`.
    pub fn read(&mut self, id: &TopicPartition, offset: i64) -> Vec<ConsumerRecord> {
        self.log(id).read(offset).cloned().collect()
    }

    /// Returns whether the topic exists, and the group has committed all of its records.
    pub fn is_consumed(&self, topic: &Str) -> bool {
        self.topics.get(topic).is_some_and(|found| {
            found.logs.iter().zip(0..).all(|(log, partition)| {
                let committed = self.offsets.get(&TopicPartition::new(topic.clone(), partition));
                log.read(committed.map_or(0, |at| at.offset)).next().is_none()
            })
        })
    }

    /// Applies each topic's cleanup policy, and returns the number of removed records.
    pub fn clean(&mut self) -> usize {
        let mut removed = 0;
        for Topic { configs, logs, .. } in self.topics.values_mut() {
            let horizon_ms =
                |key: &str| configs[key].parse().map_or(0, |ms| elapsed_ms().saturating_sub(ms));
            for log in logs {
                removed += match configs["cleanup.policy"].as_str() {
                    "compact" => log.compact(horizon_ms("delete.retention.ms")),
                    _ => log.expire(horizon_ms("retention.ms")),
                };
            }
        }
        trace(format_args!("cleans {removed} records"));
        removed
    }
}

pub(crate) fn partition_of(record: &ProducerRecord) -> TopicPartition {
    let by_key = || partition_for_key(record.key.as_deref().unwrap_or_default(), PARTITIONS);
    TopicPartition::new(record.topic.clone(), record.partition.unwrap_or_else(by_key))
}
