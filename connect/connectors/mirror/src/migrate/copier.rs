//! Copies records, with one worker per leader of the source. It runs next to the monitor, so a slow
//! admin request delays no records.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Instant;

use client::{Admin, TopicPartition};
use futures_util::StreamExt;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use parking_lot::Mutex;
use protocol::messages::fetch_response::PartitionData;
use tokio::sync::Notify;

use super::fetch::fetch;
use super::import::{import, import_error};
use super::logs::Logs;
use super::pace::Throttle;
use super::partitions::{Partitions, Position};
use super::reader::CONCURRENT_READERS;
use super::topics::Failures;
use super::{MigrateError, Migration, reconnect};

/// The state that the monitor and the workers share. They must be polled by one task.
pub(super) struct Copier<'a> {
    migration: &'a Migration,
    partitions: Mutex<Partitions>,
    throttle: Mutex<Throttle>,
    /// Notified when partitions may need to be verified.
    updated: Notify,
    /// Notified when a partition has been verified.
    verified: Notify,
}

impl<'a> Copier<'a> {
    pub(super) fn new(migration: &'a Migration) -> Self {
        let throttle = Throttle::new(migration.options.max_bytes_per_second, Instant::now());
        Self {
            migration,
            partitions: Mutex::default(),
            throttle: Mutex::new(throttle),
            updated: Notify::new(),
            verified: Notify::new(),
        }
    }

    /// Copies the partitions of `logs` from now on. See [`Partitions::update`].
    pub(super) fn update(&self, logs: &mut Logs, failures: &mut Failures) {
        self.partitions.lock().update(logs, failures, Instant::now());
        self.updated.notify_waiters();
    }

    pub(super) fn fetched_bytes(&self) -> u64 {
        self.throttle.lock().total_bytes
    }

    pub(super) async fn run(&self) -> ! {
        let mut verifiers = pin!(join_all((0..CONCURRENT_READERS).map(|_| self.verify())));
        let mut workers = FuturesUnordered::new();
        let mut running = BTreeSet::<i32>::new();
        loop {
            let leaders = self.partitions.lock().source_leaders();
            for broker in leaders {
                if running.insert(broker) {
                    workers.push(self.copy_from(broker));
                }
            }
            tokio::select! {
                _ = &mut verifiers => {}
                Some(broker) = workers.next() => {
                    running.remove(&broker);
                }
                () = self.verified.notified() => {}
            }
        }
    }

    /// Verifies partitions indefinitely, so that they can be copied.
    async fn verify(&self) {
        let next = || self.partitions.lock().next_unverified();
        let mut cached = None;
        loop {
            let Some((partition, log)) = next() else {
                // Their metadata would be stale by the next time.
                cached = None;
                self.updated.notified().await;
                continue;
            };
            let readers = cached.get_or_insert_with(|| self.migration.readers());
            let result = self.migration.verify_tail(readers, &partition, &log).await;
            if result.is_err() {
                cached = None;
            }
            self.partitions.lock().verified(&partition, &log, result, Instant::now());
            self.verified.notify_one();
        }
    }

    /// Copies the partitions that `broker` leads until there are none, and returns its id. Each
    /// fetch overlaps with the import of the previous one.
    async fn copy_from(&self, broker: i32) -> i32 {
        let source = reconnect(&self.migration.source).admin();
        let target = reconnect(&self.migration.target).admin();
        let mut imports = Vec::new();
        let mut last_served: Option<TopicPartition> = None;
        loop {
            let mut positions = self.partitions.lock().positions(broker);
            if positions.is_empty() {
                return broker;
            }
            // A response is filled in request order, so the partitions take turns to be first.
            let served =
                positions.partition_point(|it| Some(&it.partition) <= last_served.as_ref());
            positions.rotate_left(served);
            let (fetched, imported) = tokio::join!(
                self.fetch(&source, broker, &positions),
                import(&target, std::mem::take(&mut imports))
            );
            let mut partitions = self.partitions.lock();
            let now = Instant::now();
            for (partition, result) in imported {
                if let Err(error) = result {
                    partitions.import_failed(&partition, import_error(&partition, &error), now);
                }
            }
            for (position, result) in positions.iter().zip(fetched) {
                if let Some(next) = partitions.fetched(position, result, now) {
                    last_served = Some(next.partition.clone());
                    imports.push(next);
                }
            }
        }
    }

    /// Fetches within the bandwidth limit.
    async fn fetch(
        &self,
        source: &Admin,
        broker: i32,
        positions: &[Position],
    ) -> Vec<Result<PartitionData, MigrateError>> {
        let delay = self.throttle.lock().delay(Instant::now());
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
        let max_bytes = self.throttle.lock().max_fetch_bytes();
        let sent_at = Instant::now();
        let fetched = fetch(source, broker, positions, max_bytes).await;
        let bytes = fetched.iter().flatten().map(|data| data.records.len()).sum();
        self.throttle.lock().record(bytes, sent_at);
        fetched
    }
}
