//! The benchmark as a client of the broker.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use client::{
    Admin, AutoOffsetReset, Client, ClientConfig, Consumer, ConsumerConfig, Isolation, NewTopic,
    OffsetSpec, Producer, ProducerConfig, ProducerRecord, TopicPartition,
};
use tokio::runtime::Runtime;

use super::digest::{Compare, Digest, Digester};

pub(super) const PARTITIONS: i32 = 4;
/// Timeout for any operation, such as filling a topic.
const TIMEOUT: Duration = Duration::from_secs(300);
const BATCH_BYTES: usize = 128 * 1024;
pub(super) const POLL: Duration = Duration::from_millis(20);

pub(super) type Offsets = BTreeMap<TopicPartition, i64>;

pub(crate) struct Topics {
    client: Client,
    admin: Admin,
    runtime: Runtime,
}

fn partitions(topic: &str) -> impl Iterator<Item = TopicPartition> {
    (0..PARTITIONS).map(|partition| TopicPartition::new(topic.to_owned(), partition))
}

impl Topics {
    pub(crate) fn connect(bootstrap: &str) -> Result<Self> {
        let runtime = Runtime::new()?;
        let client = runtime.block_on(async { Client::new(ClientConfig::new(bootstrap)) });
        Ok(Self { admin: client.admin(), client, runtime })
    }

    pub(super) fn wait<T>(&self, what: &str, work: impl Future<Output = Result<T>>) -> Result<T> {
        let done = self.runtime.block_on(async { tokio::time::timeout(TIMEOUT, work).await? });
        done.with_context(|| format!("failed to {what}"))
    }

    pub(super) fn create(&self, topic: &str, settings: &[(&str, &str)]) -> Result<()> {
        let new = NewTopic::new(topic).with_partitions(PARTITIONS);
        let new = settings.iter().fold(new, |new, (key, value)| new.with_config(*key, *value));
        self.wait(&format!("create {topic}"), async {
            let created = self.admin.create_topics(vec![new]).await?;
            Ok(created.into_iter().try_for_each(|(_, outcome)| outcome)?)
        })
    }

    /// Lists the topics prefixed with `<id>-`.
    pub(super) fn of(&self, id: &str) -> Result<Vec<String>> {
        let all = self.wait("list topics", async { Ok(self.admin.list_topics().await?) })?;
        let prefix = format!("{id}-");
        Ok(all.into_iter().map(|topic| topic.name).filter(|t| t.starts_with(&prefix)).collect())
    }

    pub(super) fn delete_all_of(&self, id: &str) -> Result<()> {
        let topics = self.of(id)?;
        self.wait("delete topics", async { Ok(self.admin.delete_topics(&topics).await.map(drop)?) })
    }

    pub(super) fn producer(&self, linger_ms: u32) -> Producer {
        let _entered = self.runtime.enter();
        let config =
            ProducerConfig { linger_ms, batch_size_bytes: BATCH_BYTES, ..Default::default() };
        Producer::new(&self.client, config)
    }

    pub(crate) fn fill(&self, records: impl Iterator<Item = ProducerRecord>) -> Result<()> {
        let producer = self.producer(1_000);
        self.wait("fill topics", async {
            for record in records {
                drop(producer.send(record).await?);
            }
            Ok(producer.close().await?)
        })
    }

    pub(super) fn ends(&self, topics: &[String]) -> Result<Offsets> {
        let all = topics.iter().flat_map(|topic| partitions(topic));
        let asked: Vec<_> = all.map(|id| (id, OffsetSpec::Latest)).collect();
        self.wait("list offsets", async {
            let listed = self.admin.list_offsets(&asked).await;
            listed.into_iter().map(|(id, listed)| Ok((id, listed?.offset))).collect()
        })
    }

    pub(super) fn committed(&self, group: &str) -> Result<Offsets> {
        self.wait("fetch offsets", async { Ok(self.admin.committed_offsets(group).await?) })
    }

    /// Creates a read-committed consumer at the earliest offset.
    pub(super) fn consumer(&self, topic: &str) -> Consumer {
        let _entered = self.runtime.enter();
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            isolation: Isolation::ReadCommitted,
            max_poll_records: 5_000,
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(&self.client, config);
        consumer.assign(partitions(topic).collect());
        consumer
    }

    pub(super) fn digest(&self, topic: &str, compare: Compare) -> Result<Digest> {
        let mut unread = self.ends(&[topic.to_owned()])?;
        let (consumer, mut digester) = (self.consumer(topic), Digester::new(compare));
        self.wait(&format!("read {topic}"), async {
            while !unread.is_empty() {
                for record in consumer.poll(POLL).await? {
                    digester.add(record.key.as_deref(), record.value.as_deref());
                }
                unread.retain(|id, end| consumer.position(id).unwrap_or(0) < *end);
            }
            consumer.close().await;
            Ok(digester.finish())
        })
    }
}
