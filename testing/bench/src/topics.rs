//! A broker that holds the input and output of Streams and Connect workloads.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use client::{
    Admin, AutoOffsetReset, Client, ClientConfig, Compression, Consumer, ConsumerConfig,
    ConsumerRecord, Isolation, NewTopic, OffsetSpec, Producer, ProducerConfig, ProducerRecord,
    TopicPartition,
};
use tokio::runtime::Runtime;

use crate::digest::{Compare, Digest, Digester};
use crate::harness::{Broker, Cluster, Environment, Plan};

/// Timeout for any operation, such as filling a topic.
const TIMEOUT: Duration = Duration::from_secs(300);
const BATCH_BYTES: usize = 64 * 1024;
pub(crate) const POLL: Duration = Duration::from_millis(20);

pub(crate) type Offsets = BTreeMap<TopicPartition, i64>;

pub(crate) struct Topics {
    client: Client,
    admin: Admin,
    runtime: Runtime,
    cluster: Cluster,
    partitions: i32,
}

impl Topics {
    /// Starts a broker whose topics all have `partitions` partitions. It does not flush, so that
    /// the disk does not limit the workers.
    pub(crate) fn start(environment: &Environment, partitions: i32) -> Result<Self> {
        let plan = Plan::new(1).set("group.initial.rebalance.delay.ms", 0);
        let cluster = Cluster::start(environment, Broker::VltavaFlushOff, &plan)?;
        let runtime = Runtime::new()?;
        let client = runtime.block_on(async { Client::new(ClientConfig::new(&cluster.bootstrap)) });
        Ok(Self { admin: client.admin(), client, runtime, cluster, partitions })
    }

    pub(crate) fn bootstrap(&self) -> &str {
        &self.cluster.bootstrap
    }

    fn partitions(&self, topic: &str) -> impl Iterator<Item = TopicPartition> {
        (0..self.partitions).map(|partition| TopicPartition::new(topic.to_owned(), partition))
    }

    pub(crate) fn wait<T>(&self, what: &str, work: impl Future<Output = Result<T>>) -> Result<T> {
        let done = self.runtime.block_on(async { tokio::time::timeout(TIMEOUT, work).await? });
        done.with_context(|| format!("failed to {what}"))
    }

    pub(crate) fn create(&self, topic: &str, settings: &[(&str, &str)]) -> Result<()> {
        let new = NewTopic::new(topic).with_partitions(self.partitions);
        let new = settings.iter().fold(new, |new, (key, value)| new.with_config(*key, *value));
        self.wait(&format!("create {topic}"), async {
            let created = self.admin.create_topics(vec![new]).await?;
            Ok(created.into_iter().try_for_each(|(_, outcome)| outcome)?)
        })
    }

    pub(crate) fn list(&self, prefix: &str) -> Result<Vec<String>> {
        let all = self.wait("list topics", async { Ok(self.admin.list_topics().await?) })?;
        Ok(all.into_iter().map(|topic| topic.name).filter(|t| t.starts_with(prefix)).collect())
    }

    pub(crate) fn delete(&self, prefix: &str) -> Result<()> {
        let topics = self.list(prefix)?;
        self.wait("delete topics", async { Ok(self.admin.delete_topics(&topics).await.map(drop)?) })
    }

    pub(crate) fn producer(&self, linger_ms: u32, compression: Compression) -> Producer {
        let _entered = self.runtime.enter();
        let config = ProducerConfig {
            linger_ms,
            compression,
            batch_size_bytes: BATCH_BYTES,
            ..Default::default()
        };
        Producer::new(&self.client, config)
    }

    pub(crate) fn fill(
        &self,
        compression: Compression,
        records: impl Iterator<Item = ProducerRecord>,
    ) -> Result<()> {
        let producer = self.producer(1_000, compression);
        self.wait("fill topics", async {
            for record in records {
                drop(producer.send(record).await?);
            }
            Ok(producer.close().await?)
        })
    }

    pub(crate) fn ends(&self, topics: &[String]) -> Result<Offsets> {
        self.wait("list offsets", async {
            let mut requested = Vec::new();
            // A worker chooses the number of partitions of its repartition topics.
            for topic in self.admin.describe_topics(topics).await? {
                topic.error.map_or(Ok(()), Err)?;
                for partition in 0..i32::try_from(topic.partitions.len())? {
                    let id = TopicPartition::new(topic.name.clone(), partition);
                    requested.push((id, OffsetSpec::Latest));
                }
            }
            let listed = self.admin.list_offsets(&requested).await;
            listed.into_iter().map(|(id, listed)| Ok((id, listed?.offset))).collect()
        })
    }

    /// Counts records, including transaction markers.
    pub(crate) fn count(&self, topics: &[String]) -> Result<u64> {
        Ok(self.ends(topics)?.values().sum::<i64>().try_into()?)
    }

    pub(crate) fn committed(&self, group: &str) -> Result<Offsets> {
        self.wait("fetch offsets", async { Ok(self.admin.committed_offsets(group).await?) })
    }

    /// Creates a read-committed consumer at the earliest offset.
    pub(crate) fn consumer(&self, topic: &str) -> Consumer {
        let _entered = self.runtime.enter();
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            max_poll_records: 5_000,
            fetch_max_wait_ms: 20,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(&self.client, config);
        consumer.assign(self.partitions(topic).collect());
        consumer
    }

    /// Visits every committed record.
    pub(crate) fn read(&self, topic: &str, mut visit: impl FnMut(ConsumerRecord)) -> Result<()> {
        let mut unread = self.ends(&[topic.to_owned()])?;
        let consumer = self.consumer(topic);
        self.wait(&format!("read {topic}"), async {
            while !unread.is_empty() {
                consumer.poll(POLL).await?.into_iter().for_each(&mut visit);
                unread.retain(|id, end| consumer.position(id).unwrap_or(0) < *end);
            }
            consumer.close().await;
            Ok(())
        })
    }

    pub(crate) fn digest(&self, topic: &str, compare: Compare) -> Result<Digest> {
        let mut digester = Digester::new(compare);
        self.read(topic, |record| digester.add(record.key.as_deref(), record.value.as_deref()))?;
        Ok(digester.finish())
    }
}
