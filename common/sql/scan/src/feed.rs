//! Fetches the committed records in ranges of offsets.
//!
//! The consumer retries indefinitely while a topic is missing or a partition has no leader. So a
//! feed also checks the topic at intervals, and turns those states into errors.

use std::time::{Duration, Instant};

use client::{
    AutoOffsetReset, ConsumeError, Consumer, ConsumerConfig, EncodedPartition, Isolation,
};
use sql_types::{Error, Result, SqlState};

use crate::snapshot::Extent;
use crate::topic::Topic;

/// The limit of the fetched data that is not yet decoded.
const BUFFER_BYTES: usize = 16 << 20;
const MAX_POLL_RECORDS: usize = 1024;
/// A poll does not end when it passes only transaction markers or aborted records. This is the
/// delay until the new position is noticed.
pub(crate) const POSITION_INTERVAL: Duration = Duration::from_millis(10);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time for which available leaders may send nothing, as under a quota.
const MAX_STALL: Duration = Duration::from_secs(120);

#[derive(Debug)]
pub(crate) struct Feed {
    topic: Topic,
    consumer: Consumer,
    /// The offsets that have not been returned. No range is empty.
    remaining: Extent,
    checked_at: Instant,
}

impl Feed {
    /// Starts fetching on the current runtime. Leaders wait up to `max_wait` for new records.
    pub(crate) fn start(topic: Topic, extent: Extent, max_wait: Duration) -> Result<Self> {
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::None,
            isolation: Isolation::ReadCommitted,
            max_poll_records: MAX_POLL_RECORDS,
            fetch_max_wait_ms: max_wait.as_millis().try_into().unwrap_or(u32::MAX),
            ..ConsumerConfig::default()
        };
        let consumer = Consumer::new(&topic.client, config);
        consumer.limit_buffer(BUFFER_BYTES);
        let remaining = Extent::new();
        let mut feed = Self { topic, consumer, remaining, checked_at: Instant::now() };
        feed.add(extent)?;
        Ok(feed)
    }

    pub(crate) fn add(&mut self, mut extent: Extent) -> Result<()> {
        extent.retain(|_, range| !range.is_empty());
        self.remaining.extend(extent.clone());
        self.assign();
        for (index, range) in extent {
            let sought = self.consumer.seek(&self.topic.partition(index), range.start);
            sought.map_err(|error| self.failed(error))?;
        }
        Ok(())
    }

    /// Stops reading a partition before the end of its range.
    pub(crate) fn finish(&mut self, partition: i32) {
        if self.remaining.remove(&partition).is_some() {
            self.assign();
        }
    }

    fn assign(&self) {
        self.consumer.assign(self.remaining.keys().map(|it| self.topic.partition(*it)).collect());
    }

    pub(crate) fn remaining(&self) -> &Extent {
        &self.remaining
    }

    /// Waits for records that exist, or until the positions advance without any.
    pub(crate) async fn next(&mut self) -> Result<Vec<EncodedPartition>> {
        let started_at = Instant::now();
        let offsets = count_offsets(&self.remaining);
        loop {
            if self.checked_at.elapsed() >= CHECK_INTERVAL {
                self.topic.confirm().await?;
                self.topic.ends(&Vec::from_iter(self.remaining.keys().copied())).await?;
                self.checked_at = Instant::now();
            }
            let polled = self.poll(POSITION_INTERVAL).await?;
            if count_offsets(&self.remaining) < offsets {
                return Ok(polled);
            }
            if started_at.elapsed() >= MAX_STALL {
                let seconds = MAX_STALL.as_secs();
                return Err(self
                    .topic
                    .unavailable(format!("no record has arrived for {seconds} s")));
            }
        }
    }

    /// Returns the next records within the ranges, or none after `timeout`.
    pub(crate) async fn poll(&mut self, timeout: Duration) -> Result<Vec<EncodedPartition>> {
        let mut polled = match self.consumer.poll_encoded(timeout).await {
            Ok(polled) => polled,
            // The consumer looked for a position between `assign` and `seek`.
            Err(ConsumeError::NoPosition { partition, .. })
                if self.has_position(partition.partition) =>
            {
                Vec::new()
            }
            Err(error @ ConsumeError::NoPosition { .. }) => {
                self.topic.confirm().await?;
                return Err(self.failed(error));
            }
            Err(error) => return Err(self.failed(error)),
        };
        for EncodedPartition { partition, batches, .. } in &mut polled {
            let range = self.remaining.get(&partition.partition).cloned().unwrap_or_default();
            let first = batches.first().and_then(|batch| batch.iter().next());
            if first.is_some_and(|record| record.offset() < range.start) {
                return Err(self.truncated(partition.partition));
            }
            let last = batches.last().and_then(|batch| batch.iter().last());
            let after_last = last.map(|record| record.offset().saturating_add(1));
            if self.advance(partition.partition, after_last)? {
                for batch in batches {
                    batch.retain(|record| record.offset() < range.end);
                }
            }
        }
        if polled.is_empty() {
            self.update_positions()?;
        }
        Ok(polled)
    }

    /// Also updates the partitions that have passed offsets without returning a record.
    pub(crate) fn update_positions(&mut self) -> Result<()> {
        for index in Vec::from_iter(self.remaining.keys().copied()) {
            self.advance(index, None)?;
        }
        Ok(())
    }

    /// Returns whether all records up to the last stable offset of the latest fetch were returned.
    pub(crate) fn is_drained(&self, index: i32) -> bool {
        self.consumer.current_lag(&self.topic.partition(index)).is_none_or(|lag| lag == 0)
    }

    fn has_position(&self, index: i32) -> bool {
        !self.remaining.contains_key(&index)
            || self.consumer.position(&self.topic.partition(index)).is_some()
    }

    /// Moves a range to the consumer's position, and returns whether that has finished it. The last
    /// offset of a range need not be a record.
    fn advance(&mut self, index: i32, after_last: Option<i64>) -> Result<bool> {
        let partition = self.topic.partition(index);
        if self.consumer.topic_id(&partition).is_some_and(|id| id != self.topic.id) {
            return Err(self.topic.recreated());
        }
        let Some(range) = self.remaining.get_mut(&index) else { return Ok(true) };
        // After a fetch that is out of range, the consumer returns its buffer without a position.
        let position = self.consumer.position(&partition).or(after_last).unwrap_or(range.start);
        if position < range.start {
            return Err(self.truncated(index));
        }
        range.start = position;
        let is_finished = range.is_empty();
        if is_finished {
            self.finish(index);
        }
        Ok(is_finished)
    }

    fn truncated(&self, index: i32) -> Error {
        self.topic.changed(format_args!("a new leader truncated partition {index}"))
    }

    fn failed(&self, error: ConsumeError) -> Error {
        match error {
            ConsumeError::NoPosition { partition, .. } => {
                let index = partition.partition;
                let event = format_args!("unread records of partition {index} were deleted");
                self.topic.changed(event).with_hint(
                    "run the query again, or exclude the oldest records by _timestamp or _offset",
                )
            }
            ConsumeError::Refused { error, .. } => self.topic.failed(&error.into()),
            ConsumeError::Client(error) => self.topic.failed(&error),
            error => self.topic.error(SqlState::IoError, error),
        }
    }
}

pub(crate) fn count_offsets(extent: &Extent) -> u64 {
    extent.values().map(|range| range.end.abs_diff(range.start)).fold(0, u64::saturating_add)
}
