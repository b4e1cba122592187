//! Partitions and offsets of a running sink task.

use std::collections::{BTreeMap, HashSet};

use client::{Consumer, ConsumerRecord, TopicPartition};
use protocol::{Str, Uuid};
use tokio::time::Instant;

use super::buffer::ConsumerBuffer;
use crate::api::{SinkOffsets, SinkRecord};
use crate::tasks::subscription::Pattern;
use crate::tasks::supervision::Supervision;
use crate::transforms::Chain;

pub(super) struct SinkState {
    pub(super) consumer: Consumer,
    pub(super) open: Vec<TopicPartition>,
    /// IDs of the topics that `put` and `committed` refer to.
    pub(super) topic_ids: BTreeMap<TopicPartition, Uuid>,
    pub(super) recovery_id: Option<String>,
    /// Each partition's offset after the last record put.
    pub(super) put: SinkOffsets,
    pub(super) committed: SinkOffsets,
    /// The partitions whose committed offsets name another destination, until that is reported.
    pub(super) previous_destinations: Vec<(TopicPartition, String)>,
    /// Records to retry and their next offsets. Consumption pauses until the task accepts them.
    pub(super) retry_batch: Option<(Vec<SinkRecord>, SinkOffsets)>,
    /// Whether the consumer is paused, by request or because of `retry_batch`.
    pub(super) is_paused: bool,
    /// The error that the task returned for `retry_batch`.
    pub(super) retry_error: String,
    /// Time of the next commit.
    pub(super) due: Instant,
    /// Whether the task requested an early commit.
    pub(super) commit_requested: bool,
    pub(super) topics: HashSet<Str>,
    pub(super) chain: Chain,
    pub(super) pattern: Option<Pattern>,
    pub(super) supervision: Supervision,
    pub(super) buffer: ConsumerBuffer,
}

impl SinkState {
    /// Advances past trailing transaction markers and aborted records after an empty poll, so that
    /// the committed offset shows the connector as caught up.
    pub(super) fn skip_control_offsets(&mut self) {
        for partition in &self.open {
            let last_offset = self.put.get(partition).or_else(|| self.committed.get(partition));
            let position = self.consumer.position(partition);
            if let Some(position) = position.filter(|position| position > last_offset.unwrap_or(&0))
            {
                self.put.insert(partition.clone(), position);
            }
        }
    }

    pub(super) fn uncommitted(&self, offsets: &SinkOffsets) -> Vec<(TopicPartition, i64)> {
        let new = |(partition, offset): &(&TopicPartition, &i64)| {
            self.committed.get(*partition) != Some(*offset)
        };
        let new = offsets.iter().filter(new);
        new.map(|(partition, offset)| (partition.clone(), *offset)).collect()
    }

    /// Returns whether the topic was recreated with an ID other than that in `topic_ids`.
    pub(super) fn is_recreated(&self, partition: &TopicPartition) -> bool {
        let ids = self.topic_ids.get(partition).zip(self.consumer.topic_id(partition));
        ids.is_some_and(|(opened, read)| *opened != read)
    }

    /// Returns the partitions whose records come from a recreated topic.
    pub(super) fn take_recreated(&mut self, records: &[ConsumerRecord]) -> Vec<TopicPartition> {
        let mut replaced = Vec::new();
        for record in records.chunk_by(same_partition).filter_map(<[_]>::first) {
            let partition = record.topic_partition();
            let Some(id) = self.consumer.topic_id(&partition) else { continue };
            let before = self.topic_ids.insert(partition.clone(), id);
            if before.is_some_and(|before| before != id) {
                replaced.push(partition);
            }
        }
        replaced
    }
}

pub(super) fn same_partition(a: &ConsumerRecord, b: &ConsumerRecord) -> bool {
    (a.partition, &a.topic) == (b.partition, &b.topic)
}
