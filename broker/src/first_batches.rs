//! [`FirstBatches`]: keeps a producer's later batches from overtaking its rejected first batch.
//!
//! A partition accepts any sequence number from a producer that it does not know, because it may
//! have forgotten the producer. Suppose that the first batch is rejected just before this broker
//! becomes the leader, and the second, which is already in flight, is appended. Every retry of the
//! first is then out of order until the producer drops it (KAFKA-15591).
//!
//! So the later batches fail with the first batch's retriable error until the partition knows the
//! producer. Unlike requiring sequence 0 on an empty log, this also covers logs with records, and
//! a producer can continue its sequence in a recreated topic. It does not cover a first batch that
//! another broker has rejected.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use protocol::ErrorCode;
use protocol::records::BatchHeader;

/// A rejection is kept for once to twice this time, which is the default `request.timeout.ms`.
const RETENTION_MS: u64 = 30_000;
/// Bounds the memory. Further rejections are not recorded.
const MAX_REJECTIONS: usize = 65_536;

/// The first batches that this broker has recently rejected with a retriable error.
#[derive(Debug, Default)]
pub(crate) struct FirstBatches {
    rejections: Mutex<Rejections>,
    /// Whether `rejections` may have entries, so that a Produce request usually needs no lock.
    is_in_use: AtomicBool,
}

#[derive(Debug, Default)]
struct Rejections {
    /// The error and its expiry time, by a hash of producer and partition. A collision only causes
    /// retries.
    by_key: BTreeMap<u64, (ErrorCode, u64)>,
    next_purge_ms: u64,
}

impl FirstBatches {
    /// Purges expired rejections, and returns whether any remain.
    pub(crate) fn has_rejections(&self, now_ms: u64) -> bool {
        if !self.is_in_use.load(Ordering::Relaxed) {
            return false;
        }
        let mut rejections = self.rejections.lock();
        if now_ms >= rejections.next_purge_ms {
            rejections.by_key.retain(|_, (_, expires_ms)| now_ms < *expires_ms);
            rejections.next_purge_ms = now_ms + RETENTION_MS;
        }
        let is_in_use = !rejections.by_key.is_empty();
        self.is_in_use.store(is_in_use, Ordering::Relaxed);
        is_in_use
    }

    /// Records that `batch` was rejected, if it is a first batch that its producer will retry.
    pub(crate) fn on_rejected(
        &self,
        partition: impl Hash,
        batch: &BatchHeader,
        error: ErrorCode,
        now_ms: u64,
    ) {
        if batch.has_producer() && batch.base_sequence == 0 && error.is_retriable() {
            let by_key = &mut self.rejections.lock().by_key;
            if by_key.len() < MAX_REJECTIONS {
                by_key.insert(key(partition, batch), (error, now_ms + RETENTION_MS));
                self.is_in_use.store(true, Ordering::Relaxed);
            }
        }
    }

    /// Returns the error of the first batch that `batch` follows. A retry of the first batch itself
    /// clears the rejection.
    pub(crate) fn check(&self, partition: impl Hash, batch: &BatchHeader) -> Option<ErrorCode> {
        let key = key(partition, batch);
        let by_key = &mut self.rejections.lock().by_key;
        if batch.base_sequence == 0 {
            by_key.remove(&key);
        }
        by_key.get(&key).map(|(error, _)| *error)
    }
}

fn key(partition: impl Hash, batch: &BatchHeader) -> u64 {
    let hasher = BuildHasherDefault::<DefaultHasher>::new();
    hasher.hash_one((partition, batch.producer_id, batch.producer_epoch))
}
