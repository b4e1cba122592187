//! A topic as a shared log that all workers read and append to (Kafka's `KafkaBasedLog`).
//!
//! A write takes effect only when read back, so all workers see the same records in the same order.
//!
//! A standalone worker has logs of the same kind without topics.

mod error;
mod leased;
mod local;
mod topic;

use bytes::Bytes;
use client::{Client, Producer};
use futures_util::future::BoxFuture;

use self::local::LocalLog;
use self::topic::Topic;
use super::topics::TopicSpec;

pub use error::StoreError;
pub(crate) use leased::{LeasedProducer, Permit};
pub(crate) use local::Save;

/// A record of the log.
#[derive(Clone, Debug)]
pub struct LogRecord {
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
}

/// A callback that receives records in partition order.
pub type Reader = Box<dyn FnMut(LogRecord) -> BoxFuture<'static, ()> + Send>;

/// A cloneable handle to a log.
#[derive(Clone, Debug)]
pub struct TopicLog(Backing);

#[derive(Clone, Debug)]
enum Backing {
    Topic(Topic),
    Local(LocalLog),
}

impl TopicLog {
    /// Creates the topic if needed, reads it to the end, and keeps consuming.
    ///
    /// # Errors
    /// If the topic cannot be created or read, or is not compacted.
    pub async fn start(
        client: &Client,
        producer: &Producer,
        spec: &TopicSpec,
        reader: Reader,
    ) -> Result<TopicLog, StoreError> {
        let log = TopicLog::open(client, producer, spec, reader).await?;
        log.read_to_end().await?;
        Ok(log)
    }

    /// As [`TopicLog::start`], without waiting for the end.
    pub(crate) async fn open(
        client: &Client,
        producer: &Producer,
        spec: &TopicSpec,
        reader: Reader,
    ) -> Result<TopicLog, StoreError> {
        Ok(TopicLog(Backing::Topic(Topic::open(client, producer, spec, reader).await?)))
    }

    /// Reads a topic that exists to its end, whatever its cleanup policy.
    pub(crate) async fn read_once(
        client: &Client,
        producer: &Producer,
        topic: &str,
        reader: Reader,
    ) -> Result<(), StoreError> {
        Topic::open_existing(client, producer, topic, reader).await?.read_to_end().await
    }

    /// A log without a topic. `reader` gets each record once `save` has returned for it.
    pub(crate) fn local(name: &'static str, reader: Reader, save: Option<Save>) -> TopicLog {
        TopicLog(Backing::Local(LocalLog::new(name, reader, save)))
    }

    /// The same log, written by `producer` if there is one.
    pub(crate) fn with_producer(mut self, producer: Option<LeasedProducer>) -> TopicLog {
        if let Backing::Topic(topic) = &mut self.0 {
            topic.leased = producer;
        }
        self
    }

    pub(crate) fn leased_producer(&self) -> Option<LeasedProducer> {
        match &self.0 {
            Backing::Topic(topic) => topic.leased.clone(),
            Backing::Local(_) => None,
        }
    }

    pub fn topic(&self) -> &str {
        match &self.0 {
            Backing::Topic(topic) => topic.topic(),
            Backing::Local(local) => local.name,
        }
    }

    /// Returns the offset of the last record passed to the reader. For single-partition topics.
    pub(crate) fn last_offset(&self) -> Option<i64> {
        match &self.0 {
            Backing::Topic(topic) => *topic.last_offset.borrow(),
            Backing::Local(_) => None,
        }
    }

    /// Checks that records are totally ordered.
    ///
    /// # Errors
    /// When the topic has several partitions.
    pub fn check_single_partition(&self) -> Result<(), StoreError> {
        match &self.0 {
            Backing::Topic(topic) => topic.check_single_partition(),
            Backing::Local(_) => Ok(()),
        }
    }

    /// Appends records in order and waits until they are acknowledged and read back.
    ///
    /// # Errors
    /// If a write fails. Earlier records may have been written.
    pub async fn write(&self, records: Vec<(String, Option<String>)>) -> Result<(), StoreError> {
        let record = |(key, value): (String, Option<String>)| LogRecord {
            key: Some(key.into()),
            value: value.map(Bytes::from),
        };
        let records = records.into_iter().map(record).collect();
        match &self.0 {
            Backing::Topic(topic) => topic.write(records).await,
            Backing::Local(local) => local.write(records).await,
        }
    }

    /// Waits until everything that is in the topic now has been read.
    ///
    /// # Errors
    /// If the end offsets cannot be fetched or reached.
    pub async fn read_to_end(&self) -> Result<(), StoreError> {
        match &self.0 {
            Backing::Topic(topic) => topic.read_to_end().await?,
            Backing::Local(local) => local.read_to_end().await,
        }
        Ok(())
    }
}
