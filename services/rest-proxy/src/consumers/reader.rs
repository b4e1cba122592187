//! An instance's consumer and its polled but unsent records.
//!
//! The consumer never auto-commits, and is polled only when there are no unsent records. Partitions
//! move only during a poll, so unsent records always belong to the assignment. A request may be
//! cancelled at any await.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use client::{Client, CommitError, Consumer, ConsumerRecord, RebalanceEvent, TopicPartition};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::SubscriptionType;
use crate::embedded::Format;
use crate::error::RestError;
use crate::settings::ConsumerDefaults;

/// Unsent records that are older are fetched again, so that a slow client's consumer takes part in
/// rebalances.
const UNSENT_LIFETIME: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Reader {
    pub(crate) format: Format,
    pub(crate) settings: ConsumerDefaults,
    pub(crate) consumer: Consumer,
    pub(crate) deleted: CancellationToken,
    pub(super) client: Client,
    pub(super) subscription_type: SubscriptionType,
    unsent: VecDeque<ConsumerRecord>,
    /// Whether the next poll revokes partitions.
    is_revoked: bool,
    polled_at: Instant,
    committed_at: Instant,
    last_used_at: Instant,
}

pub(super) fn consumer(client: &Client, settings: &ConsumerDefaults) -> Consumer {
    let consumer = Consumer::new(client, settings.config.clone());
    consumer.limit_buffer(settings.buffer_bytes);
    consumer
}

impl Reader {
    pub(crate) fn new(client: &Client, format: Format, settings: ConsumerDefaults) -> Reader {
        let now = Instant::now();
        Reader {
            format,
            consumer: consumer(client, &settings),
            settings,
            deleted: CancellationToken::new(),
            client: client.clone(),
            subscription_type: SubscriptionType::None,
            unsent: VecDeque::new(),
            is_revoked: false,
            polled_at: now,
            committed_at: now,
            last_used_at: now,
        }
    }

    pub(super) fn touch(&mut self) {
        self.last_used_at = Instant::now();
    }

    pub(super) fn idle(&self) -> Duration {
        self.last_used_at.elapsed()
    }

    pub(crate) fn unsent(&self) -> &VecDeque<ConsumerRecord> {
        &self.unsent
    }

    /// Marks the first `count` unsent records as written to the client.
    pub(crate) fn mark_sent(&mut self, count: usize) {
        self.unsent.drain(..count.min(self.unsent.len()));
        self.touch();
    }

    /// Returns when there are unsent records, or after `wait`.
    pub(crate) async fn fill(&mut self, wait: Duration) -> Result<(), RestError> {
        let deadline = Instant::now() + wait;
        if self.polled_at.elapsed() > UNSENT_LIFETIME {
            self.rewind();
        }
        let has_partitions = self.refresh_pattern().await?;
        loop {
            if self.is_revoked || self.committed_at.elapsed() >= self.settings.commit_interval {
                self.maybe_auto_commit().await;
                self.is_revoked = false;
            }
            if !self.unsent.is_empty() {
                return Ok(());
            }
            if !has_partitions {
                tokio::time::sleep_until(deadline).await;
                return Ok(());
            }
            self.unsent = self.consumer.poll(deadline - Instant::now()).await?.into();
            self.polled_at = Instant::now();
            let events = self.consumer.take_rebalance_events();
            self.is_revoked = events.iter().any(|it| matches!(it, RebalanceEvent::Revoked(_)));
            if !self.unsent.is_empty() || self.polled_at >= deadline {
                return Ok(());
            }
        }
    }

    /// Omits partitions that were reset by topic recreation or log truncation, where an unsent
    /// record's offset would skip other records.
    fn first_unsent(&self) -> BTreeMap<TopicPartition, i64> {
        let mut offsets = BTreeMap::new();
        for record in &self.unsent {
            offsets.entry(record.topic_partition()).or_insert(record.offset);
        }
        offsets.retain(|partition, first| self.consumer.position(partition) > Some(*first));
        offsets
    }

    /// Seeks back to the unsent records and discards them.
    pub(super) fn rewind(&mut self) {
        for (partition, offset) in self.first_unsent() {
            // A partition that is not assigned has no position to move.
            let _ = self.consumer.seek(&partition, offset);
        }
        self.unsent.clear();
    }

    pub(crate) fn seek(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
    ) -> Result<(), RestError> {
        self.consumer.seek(partition, offset)?;
        self.unsent.retain(|it| it.partition != partition.partition || it.topic != partition.topic);
        Ok(())
    }

    /// Commits, for each assigned partition, the offset of the next record that the client will be
    /// sent.
    pub(crate) async fn commit(&self) -> Result<(), CommitError> {
        let unsent = self.first_unsent();
        let positions = self.consumer.assignment().into_iter().filter_map(|partition| {
            let offset = unsent.get(&partition).copied().or(self.consumer.position(&partition))?;
            Some((partition, offset))
        });
        self.consumer.commit(&positions.collect::<Vec<_>>()).await
    }

    /// If the commit fails, records are redelivered unless a later commit succeeds.
    pub(super) async fn maybe_auto_commit(&mut self) {
        self.committed_at = Instant::now();
        if self.settings.auto_commit
            && let Err(error) = self.commit().await
        {
            tracing::warn!(group = self.settings.config.group_id, %error, "an automatic commit failed");
        }
    }
}
