//! The producer: records are gathered into a batch per partition, batches are written by one task.
//!
//! `partitioner` chooses the partition. `accumulator` holds the batches and manages order and
//! sequence numbers, without I/O. `sender` is the task that sends them. `many` implements bulk
//! sends.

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
    /// The partition. With `None` it is chosen by key, or randomly if there is no key.
    pub partition: Option<i32>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value; `None` deletes the key from a compacted topic.
    pub value: Option<Bytes>,
    /// Headers, in order; names may repeat.
    pub headers: Vec<(Str, Option<Bytes>)>,
    /// Milliseconds since the Unix epoch. `None` uses the current time.
    pub timestamp_ms: Option<i64>,
}

impl ProducerRecord {
    /// Creates a record with only a topic and a value.
    pub fn new(topic: impl Into<Str>, value: impl Into<Bytes>) -> Self {
        Self { topic: topic.into(), value: Some(value.into()), ..Default::default() }
    }

    /// Sets the key.
    pub fn with_key(mut self, key: impl Into<Bytes>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Returns the bytes charged to the buffer, an upper bound of the encoded size.
    fn size(&self) -> usize {
        protocol::records::BatchBuilder::record_bound(
            self.key.as_deref(),
            self.value.as_deref(),
            &self.headers,
        )
    }
}

/// A Kafka producer. Clones share its buffer and ordering. Its task ends when the last is dropped
/// or closed.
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
    /// Wakes the sender task.
    wake: Notify,
    closed: CancellationToken,
    /// Without a lease, writes are always allowed.
    lease: Option<Lease>,
    /// Set for a transactional producer.
    transaction: Option<Arc<Context>>,
}

impl Shared {
    /// Returns the buffer space that `record` needs, or an error if it is too large.
    fn size_of(&self, record: &ProducerRecord) -> Result<usize, ProduceError> {
        let bytes = record.size();
        let limit = self.config.max_request_bytes.min(self.config.buffer_bytes);
        if bytes > limit { Err(ProduceError::RecordTooLarge { bytes, limit }) } else { Ok(bytes) }
    }

    /// Returns the state of the lease.
    fn leave(&self) -> Leave {
        self.lease.as_ref().map_or(Leave::Granted, Lease::leave)
    }
}

impl Producer {
    /// Creates a producer, which connects when the first record is sent.
    pub fn new(client: &Client, config: ProducerConfig) -> Self {
        Self::start(client, config, Gaps::Allowed, None, None)
    }

    /// Creates a producer that leaves no gaps, for readers that would treat a gap as already seen.
    /// After a record fails, all pending and later records for its partition fail. Only invalid
    /// records, such as oversized ones, are skipped.
    pub fn without_gaps(client: &Client, config: ProducerConfig) -> Self {
        Self::start(client, config, Gaps::OfRefused, None, None)
    }

    /// Like [`Producer::without_gaps`], tied to a consumer's assignment. It pauses while the lease
    /// is uncertain and closes when it ends, failing unwritten records. In-flight requests may
    /// still be written.
    pub fn leased(client: &Client, config: ProducerConfig, lease: Lease) -> Self {
        Self::start(client, config, Gaps::OfRefused, Some(lease), None)
    }

    /// Like [`Producer::without_gaps`], but also stops at an invalid record. A written record thus
    /// implies that all earlier ones were written.
    pub fn until_failure(client: &Client, config: ProducerConfig) -> Self {
        Self::start(client, config, Gaps::Forbidden, None, None)
    }

    /// Combines [`Producer::leased`] and [`Producer::until_failure`].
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

    /// Enqueues a record and returns a [`Delivery`] for its result. Waits only for buffer space
    /// and, once per topic, for metadata.
    ///
    /// Records in a partition are written in enqueue order. To preserve order, await each `send`
    /// (not each delivery) before the next.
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
        // The batch holds the buffer space until it completes.
        room.forget();
        if appended.wake {
            shared.wake.notify_one();
        }
        Ok(Delivery { done, place: appended.place })
    }

    /// Sends all buffered records and waits until each is written or has failed.
    ///
    /// # Errors
    /// Returns the first failure. Each [`Delivery`] has its record's result.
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

    /// Stops accepting records and flushes.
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

/// Guard that disables lingering while a sender waits for buffer space.
struct ShortOfRoom<'a>(&'a Shared);

impl<'a> ShortOfRoom<'a> {
    fn begin(shared: &'a Shared) -> Self {
        shared.accumulator.lock().set_short_of_space(true);
        shared.wake.notify_one();
        Self(shared)
    }
}

impl Drop for ShortOfRoom<'_> {
    fn drop(&mut self) {
        self.0.accumulator.lock().set_short_of_space(false);
    }
}
