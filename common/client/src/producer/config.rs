//! [`ProducerConfig`].

use protocol::records::Compression;

/// How many replicas must have a record before it counts as written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acks {
    /// The broker sends no acknowledgement, so records can be lost silently.
    None,
    /// The leader.
    Leader,
    /// Every in-sync replica.
    All,
}

impl Acks {
    pub(super) fn code(self) -> i16 {
        match self {
            Self::None => 0,
            Self::Leader => 1,
            Self::All => -1,
        }
    }
}

/// Settings of a producer; the defaults are those of Kafka's Java producer.
#[derive(Debug, Clone)]
pub struct ProducerConfig {
    /// Default [`Acks::All`].
    pub acks: Acks,
    /// Maximum time to wait for more records to fill a batch. Default 5.
    pub linger_ms: u32,
    /// Uncompressed size in bytes at which a batch is sent immediately. Default 16 384.
    pub batch_size_bytes: usize,
    /// Default none.
    pub compression: Compression,
    /// Whether the broker prevents duplicates and reordering. Requires [`Acks::All`] and at most 5
    /// requests in flight. Default true.
    pub idempotent: bool,
    /// Maximum in-flight requests per broker. 1 preserves order without idempotence. Default 5.
    pub max_in_flight: usize,
    /// Buffer size in bytes. `send` waits while it is full. Default 32 MiB.
    pub buffer_bytes: usize,
    /// Maximum request size, and therefore record size, in bytes. Default 1 MiB.
    pub max_request_bytes: usize,
    /// Maximum time to block on buffer space, metadata or the transaction coordinator. Default
    /// 60 000.
    pub max_block_ms: u32,
    /// Maximum time from `send` to the result, including retries. Default 120 000.
    pub delivery_timeout_ms: u32,
}

impl Default for ProducerConfig {
    fn default() -> Self {
        Self {
            acks: Acks::All,
            linger_ms: 5,
            batch_size_bytes: 16 * 1024,
            compression: Compression::None,
            idempotent: true,
            max_in_flight: 5,
            buffer_bytes: 32 * 1024 * 1024,
            max_request_bytes: 1024 * 1024,
            max_block_ms: 60_000,
            delivery_timeout_ms: 120_000,
        }
    }
}

/// Brokers deduplicate only this many batches per producer, which limits those in flight.
const MAX_IDEMPOTENT_IN_FLIGHT: usize = 5;

impl ProducerConfig {
    /// Adjusts conflicting settings to valid values.
    pub(super) fn normalized(mut self) -> Self {
        self.idempotent &= self.acks == Acks::All;
        self.max_in_flight = self.max_in_flight.max(1);
        if self.idempotent {
            self.max_in_flight = self.max_in_flight.min(MAX_IDEMPOTENT_IN_FLIGHT);
        }
        self.buffer_bytes = self.buffer_bytes.clamp(1, tokio::sync::Semaphore::MAX_PERMITS);
        self
    }
}
