//! Reads a range of one partition, a record at a time.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::{Duration, Instant};

use client::{Client, ConsumeError, Consumer, ConsumerConfig, ConsumerRecord, TopicPartition};

use super::records::consumer_config;
use crate::error::{ClusterError, ErrorContext};

/// The fetch wait is short, because waiting at the end of one range delays the next range.
const FETCH_WAIT_MS: u32 = 10;
const POLL_TIMEOUT: Duration = Duration::from_millis(20);
/// Time without progress after which a read fails. A consumer does not report outages.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
const BUFFER_BYTES: usize = 2 << 20;

pub(super) struct Reader {
    consumer: Consumer,
    side: &'static str,
}

impl Reader {
    pub(super) fn new(client: &Client, side: &'static str) -> Self {
        let config = ConsumerConfig { fetch_max_wait_ms: FETCH_WAIT_MS, ..consumer_config() };
        let consumer = Consumer::new(client, config);
        consumer.limit_buffer(BUFFER_BYTES);
        Self { consumer, side }
    }

    pub(super) fn read<'a>(
        &'a mut self,
        partition: &'a TopicPartition,
        offsets: Range<i64>,
    ) -> Result<Records<'a>, ClusterError> {
        let action = format!("read {partition} on the {}", self.side);
        self.consumer.assign(Vec::new());
        if !offsets.is_empty() {
            self.consumer.assign(vec![partition.clone()]);
            self.consumer.seek(partition, offsets.start).context(&action)?;
        }
        let (consumer, polled) = (&self.consumer, VecDeque::new());
        Ok(Records { consumer, partition, remaining: offsets, polled, action })
    }
}

/// The committed records in a range of offsets.
pub(super) struct Records<'a> {
    consumer: &'a Consumer,
    partition: &'a TopicPartition,
    remaining: Range<i64>,
    polled: VecDeque<ConsumerRecord>,
    action: String,
}

impl Records<'_> {
    /// Returns the offset of the next record, or `None` at the end of the range.
    pub(super) async fn next_offset(&mut self) -> Result<Option<i64>, ClusterError> {
        let mut stalled_since = None;
        while self.polled.is_empty() && !self.remaining.is_empty() {
            if stalled_since.get_or_insert_with(Instant::now).elapsed() > STALL_TIMEOUT {
                return Err(ClusterError::Timeout(self.action.clone()));
            }
            self.polled = match self.consumer.poll(POLL_TIMEOUT).await {
                // The consumer's background task can raise this between `assign` and `seek`.
                Err(ConsumeError::NoPosition { .. })
                    if self.consumer.position(self.partition).is_some() =>
                {
                    continue;
                }
                polled => polled.context(&self.action)?.into(),
            };
            self.polled.retain(|record| self.remaining.contains(&record.offset));
            let position = self.consumer.position(self.partition);
            if let Some(position) = position.filter(|position| *position > self.remaining.start) {
                self.remaining.start = position;
                stalled_since = None;
            }
        }
        Ok(self.polled.front().map(|record| record.offset))
    }

    /// Takes the next record if it is at `offset`.
    pub(super) fn take(&mut self, offset: i64) -> Option<ConsumerRecord> {
        self.polled.pop_front_if(|record| record.offset == offset)
    }
}
