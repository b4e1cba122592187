//! Reads the source's committed records and imports them on the target.

use std::collections::{BTreeMap, HashMap};
use std::convert::Infallible;
use std::slice;
use std::time::{Duration, Instant};

use client::{AutoOffsetReset, ConsumeError, Consumer, ConsumerConfig, Isolation, TopicPartition};

use super::cursor::Cursor;
use super::import::Importer;
use super::logs::{Logs, offset_bounds};
use super::topics::Topic;
use super::{MigrateError, Migration, reconnect};
use crate::POLL_WAIT;
use crate::error::ErrorContext;
use crate::offsets::is_other_topic;
use crate::source::copying::BUFFER_BYTES;

/// Records per poll, and therefore per round of produce requests.
const MAX_POLL_RECORDS: usize = 20_000;
/// Interval of the check for partitions that advanced without records, such as past a marker.
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);

/// Returns the configuration of a consumer that reads committed records and never resets.
pub(super) fn consumer_config() -> ConsumerConfig {
    ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::None,
        isolation: Isolation::ReadCommitted,
        max_poll_records: MAX_POLL_RECORDS,
        ..ConsumerConfig::default()
    }
}

impl Migration {
    /// Copies until the first error. The outcome of the last write is then unknown, so the caller
    /// must resume from the target's log end offsets.
    pub(super) async fn copy_records(
        &self,
        topics: &[Topic],
        logs: &Logs,
    ) -> Result<Infallible, MigrateError> {
        let importer = Importer::new(reconnect(&self.target), topics);
        let ids =
            topics.iter().map(|topic| (topic.name.as_str(), topic.source.description.topic_id));
        let ids: HashMap<_, _> = ids.collect();
        let consumer = Consumer::new(&reconnect(&self.source), consumer_config());
        consumer.limit_buffer(BUFFER_BYTES);
        let mut cursors = assign(&consumer, logs)?;
        let mut last_sweep = Instant::now();
        loop {
            let mut pending: BTreeMap<_, Vec<_>> = BTreeMap::new();
            match consumer.poll_encoded(POLL_WAIT).await {
                Err(ConsumeError::NoPosition { partition, .. }) => {
                    pending.insert(partition, Vec::new());
                }
                polled => {
                    for fetched in polled.context("read from the source")? {
                        pending.entry(fetched.partition).or_default().extend(fetched.batches);
                    }
                }
            }
            if last_sweep.elapsed() >= SWEEP_INTERVAL {
                last_sweep = Instant::now();
                for partition in cursors.keys() {
                    pending.entry(partition.clone()).or_default();
                }
            }
            let mut writes = Vec::new();
            for (partition, batches) in pending {
                let expected = ids.get(partition.topic.as_str()).copied().unwrap_or_default();
                let is_recreated =
                    is_other_topic(expected, consumer.topic_id(&partition).unwrap_or_default());
                let Some(cursor) = cursors.get_mut(&partition).filter(|_| !is_recreated) else {
                    return Err(lost_position_error(&partition));
                };
                let Some(position) = consumer.position(&partition) else {
                    self.skip_deleted(&consumer, &partition, cursor.position()).await?;
                    continue;
                };
                let bytes = cursor.advance(&batches, position)?;
                writes.extend((!bytes.is_empty()).then_some((partition, bytes)));
            }
            importer.write(writes).await?;
        }
    }

    /// Moves one partition to the source's log start, if that has passed `from`. Restarting the
    /// whole copy instead might never finish, since Streams apps delete records continuously.
    async fn skip_deleted(
        &self,
        consumer: &Consumer,
        partition: &TopicPartition,
        from: i64,
    ) -> Result<(), MigrateError> {
        let bounds =
            offset_bounds(&self.source.admin(), slice::from_ref(partition), "source").await?;
        match bounds.get(partition) {
            Some(offsets) if offsets.start > from => seek(consumer, partition, from, offsets.start),
            _ => Err(lost_position_error(partition)),
        }
    }
}

fn lost_position_error(partition: &TopicPartition) -> MigrateError {
    MigrateError::retriable(format!("lost the position in {partition} on the source"))
}

/// Positions the consumer at `from`, or at the source's log `start` if that is later.
fn seek(
    consumer: &Consumer,
    partition: &TopicPartition,
    from: i64,
    start: i64,
) -> Result<(), MigrateError> {
    if 0 < from && from < start {
        tracing::warn!(%partition, from, to = start, "the source deleted offsets before they were copied");
    }
    Ok(consumer.seek(partition, from.max(start)).context("read from the source")?)
}

/// Positions the consumer at the target's log end offsets.
fn assign(
    consumer: &Consumer,
    logs: &Logs,
) -> Result<BTreeMap<TopicPartition, Cursor>, MigrateError> {
    consumer.assign(logs.keys().cloned().collect());
    let mut cursors = BTreeMap::new();
    for (partition, log) in logs {
        seek(consumer, partition, log.target.end, log.source.start)?;
        cursors.insert(partition.clone(), Cursor::new(partition.clone(), log.target.end));
    }
    Ok(cursors)
}
