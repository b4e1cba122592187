//! The producer: records are gathered into a batch per partition, batches are written by one task.
//!
//! `partitioner` chooses the partition; `accumulator` holds the batches and decides, without I/O, which may be sent
//! and what an answer means for order and sequence numbers; `sender` is the task that sends them. `many` takes
//! many records at a time.

mod accumulator;
mod batch;
mod config;
mod deliveries;
mod delivery;
mod identity;
mod many;
mod partitioner;
mod pieces;
mod queue;
mod request;
mod sender;
mod transaction;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use parking_lot::Mutex;
use protocol::Str;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

use crate::consumer::Leave;
use crate::{Client, Lease, TopicPartition};
use accumulator::Accumulator;
pub use config::{Acks, ProducerConfig};
pub use deliveries::Deliveries;
pub use delivery::{Delivery, ProduceError, RecordMetadata};
use partitioner::Partitioner;
pub use partitioner::partition_for_key;
use queue::Gaps;
use transaction::{Context, Transaction};
pub use transaction::{
    TransactionCause, TransactionConfig, TransactionError, TransactionalProducer,
};

/// A record to be written.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ProducerRecord {
    /// The topic.
    pub topic: Str,
    /// The partition; `None` lets the key decide, or chance when there is no key.
    pub partition: Option<i32>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value; `None` deletes the key from a compacted topic.
    pub value: Option<Bytes>,
    /// Headers, in order; names may repeat.
    pub headers: Vec<(Str, Option<Bytes>)>,
    /// Milliseconds since 1970; `None` is now.
    pub timestamp_ms: Option<i64>,
}

impl ProducerRecord {
    /// A record without key, headers, partition and time.
    pub fn new(topic: impl Into<Str>, value: impl Into<Bytes>) -> Self {
        Self { topic: topic.into(), value: Some(value.into()), ..Default::default() }
    }

    /// The same with a key.
    pub fn with_key(mut self, key: impl Into<Bytes>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Bytes it is counted with against the producer's buffer; at least what it takes in a batch.
    fn size(&self) -> usize {
        protocol::records::BatchBuilder::record_bound(
            self.key.as_deref(),
            self.value.as_deref(),
            &self.headers,
        )
    }
}

/// Writes records. Clones share buffer and order; the task behind it ends when the last one is dropped or closed.
#[derive(Debug, Clone)]
pub struct Producer {
    shared: Arc<Shared>,
    _running: Arc<tokio_util::sync::DropGuard>,
}

#[derive(Debug)]
struct Shared {
    client: Client,
    config: ProducerConfig,
    accumulator: Mutex<Accumulator>,
    partitioner: Mutex<Partitioner>,
    /// Free bytes of the buffer.
    room: Semaphore,
    /// Something may be sent that could not be sent before.
    wake: Notify,
    closed: CancellationToken,
    /// Without one it may always write.
    lease: Option<Lease>,
    /// Of a transactional producer.
    transaction: Option<Arc<Context>>,
}

impl Shared {
    /// The room that a record takes, unless it is too large.
    fn size_of(&self, record: &ProducerRecord) -> Result<usize, ProduceError> {
        let bytes = record.size();
        let limit = self.config.max_request_bytes.min(self.config.buffer_bytes);
        if bytes > limit { Err(ProduceError::RecordTooLarge { bytes, limit }) } else { Ok(bytes) }
    }

    /// What the lease allows now.
    fn leave(&self) -> Leave {
        self.lease.as_ref().map_or(Leave::Granted, Lease::leave)
    }
}

impl Producer {
    /// A producer. It connects when the first record is sent.
    pub fn new(client: &Client, config: ProducerConfig) -> Self {
        Self::start(client, config, Gaps::Allowed, None, None)
    }

    /// A producer for readers that take a gap for records they have seen. Once a record has failed, nothing more is written
    /// to its partition: all that was or is taken for it fails, too. Only a record that is refused for what it is, such as its
    /// length, is left out.
    pub fn without_gaps(client: &Client, config: ProducerConfig) -> Self {
        Self::start(client, config, Gaps::OfRefused, None, None)
    }

    /// As [`Producer::without_gaps`], for what is made of a consumer's records. It sends nothing while other consumers may have
    /// the partitions, and once they were lost it is closed: all that was not written fails. What is on its way to a broker at
    /// that moment may still be written.
    pub fn leased(client: &Client, config: ProducerConfig, lease: Lease) -> Self {
        Self::start(client, config, Gaps::OfRefused, Some(lease), None)
    }

    /// A producer for readers that take the last record for a sign that all before it are there. As
    /// [`Producer::without_gaps`], but nothing is written behind a record that is refused for what it is either.
    pub fn until_failure(client: &Client, config: ProducerConfig) -> Self {
        Self::start(client, config, Gaps::Forbidden, None, None)
    }

    /// [`Producer::leased`] and [`Producer::until_failure`] in one.
    pub fn leased_until_failure(client: &Client, config: ProducerConfig, lease: Lease) -> Self {
        Self::start(client, config, Gaps::Forbidden, Some(lease), None)
    }

    fn start(
        client: &Client,
        config: ProducerConfig,
        gaps: Gaps,
        lease: Option<Lease>,
        transaction: Option<Arc<Context>>,
    ) -> Self {
        let config = config.in_bounds();
        let mut accumulator = Accumulator::new(&config, gaps);
        accumulator.transaction =
            transaction.as_ref().map(|context| Transaction::new(&context.transactional_id));
        let stop = CancellationToken::new();
        let shared = Arc::new(Shared {
            client: client.clone(),
            accumulator: Mutex::new(accumulator),
            partitioner: Mutex::new(Partitioner::default()),
            room: Semaphore::new(config.buffer_bytes),
            wake: Notify::new(),
            closed: CancellationToken::new(),
            lease,
            transaction,
            config,
        });
        tokio::spawn(sender::run(Arc::clone(&shared), stop.clone()));
        Self { shared, _running: Arc::new(stop.drop_guard()) }
    }

    /// Takes a record; waits only for room in the buffer and, once a topic, for its metadata. The record is written
    /// when the returned [`Delivery`] says so.
    ///
    /// Records of one partition are written in the order in which `send` took them: callers that need an order await
    /// each `send` (not each delivery) before the next.
    pub async fn send(&self, record: ProducerRecord) -> Result<Delivery, ProduceError> {
        self.send_one(&record).await
    }

    async fn send_one(&self, record: &ProducerRecord) -> Result<Delivery, ProduceError> {
        let shared = &self.shared;
        let size = shared.size_of(record)?;
        let limit = Duration::from_millis(shared.config.max_block_ms.into());
        match tokio::time::timeout(limit, self.send_unlimited(record, size)).await {
            Ok(result) => result,
            Err(_) => Err(ProduceError::Blocked { waited_ms: shared.config.max_block_ms }),
        }
    }

    async fn send_unlimited(
        &self,
        record: &ProducerRecord,
        size: usize,
    ) -> Result<Delivery, ProduceError> {
        let shared = &self.shared;
        if shared.closed.is_cancelled() {
            return Err(ProduceError::Closed);
        }
        let permits = u32::try_from(size).unwrap_or(u32::MAX);
        let room = match shared.room.try_acquire_many(permits) {
            Ok(room) => room,
            Err(_) => {
                let _short = ShortOfRoom::begin(shared);
                shared.room.acquire_many(permits).await.map_err(|_| ProduceError::Closed)?
            }
        };
        let limit = Duration::from_millis(shared.config.max_block_ms.into());
        let topic = shared.client.topic_within(&record.topic, limit).await;
        let mut topic = topic.map_err(ProduceError::Metadata)?;
        if record.partition.is_some_and(|it| i64::from(it) >= topic.partitions.len() as i64) {
            // The topic may have grown since it was looked up.
            Box::pin(shared.client.refresh_topics(std::slice::from_ref(&record.topic))).await;
            topic = shared.client.known_topic(&record.topic).unwrap_or(topic);
        }
        let partition = shared.partitioner.lock().partition(record, size, &topic, &shared.config);
        let partition = partition?;
        let target = TopicPartition { topic: topic.name.clone(), partition };
        if let Some(context) = &shared.transaction {
            context.add(shared, &target).await?;
        }
        let (appended, done) = {
            let mut accumulator = shared.accumulator.lock();
            if shared.closed.is_cancelled() {
                return Err(ProduceError::Closed);
            }
            let queue = accumulator.queue_of(target);
            let appended = accumulator.append(queue, topic.id, record, size)?;
            let done = accumulator.done(appended.place.batch)?;
            (appended, done)
        };
        // The batch owns the room until it is done.
        room.forget();
        if appended.wake {
            shared.wake.notify_one();
        }
        Ok(Delivery { done, place: appended.place })
    }

    /// Sends everything that was taken so far and waits until each record is written or has failed.
    ///
    /// # Errors
    /// The first failure among them; every [`Delivery`] tells its own.
    pub async fn flush(&self) -> Result<(), ProduceError> {
        let waiting = self.shared.accumulator.lock().start_flush();
        self.shared.wake.notify_one();
        let mut first = Ok(());
        for batch in waiting {
            let done = delivery::outcomes(batch).await;
            if first.is_ok() {
                first = done.check();
            }
        }
        first
    }

    /// Takes no more records, and flushes.
    ///
    /// # Errors
    /// As [`Producer::flush`].
    pub async fn close(&self) -> Result<(), ProduceError> {
        self.shared.closed.cancel();
        let flushed = self.flush().await;
        self.shared.room.close();
        flushed
    }
}

/// While it lives, somebody waits for room, so nothing lingers.
struct ShortOfRoom<'a>(&'a Shared);

impl<'a> ShortOfRoom<'a> {
    fn begin(shared: &'a Shared) -> Self {
        shared.accumulator.lock().set_short_of_room(true);
        shared.wake.notify_one();
        Self(shared)
    }
}

impl Drop for ShortOfRoom<'_> {
    fn drop(&mut self) {
        self.0.accumulator.lock().set_short_of_room(false);
    }
}
