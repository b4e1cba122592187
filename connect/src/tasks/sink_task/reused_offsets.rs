//! Detects that a partition has other records at offsets that the sink has already received.
//!
//! That happens after a truncation, a recreation of the topic, or a recovery of the cluster. Most sinks
//! just write the new records, and only report a truncation. A sink that
//! [identifies records by offset](crate::api::SinkTask::identifies_records_by_offset) would overwrite or
//! drop data, so it fails until its offsets are reset or altered.
//!
//! The metadata of such a sink's offsets names the last recovery, so a restored offset names an earlier
//! one. After a truncation, it is [`REWOUND`]. Resetting or altering an offset clears it.

use client::{CommittedOffset, ConsumerRecord, TopicPartition};
use protocol::{Str, Uuid};

use super::state::{SinkState, same_partition};
use super::{SinkLoop, destination};
use crate::api::{ConnectError, data_problem};

const RECOVERY_PREFIX: &str = "vltava.recovery=";
const REWOUND: &str = "vltava.rewound";

impl SinkLoop {
    /// Returns the arguments for committing offsets.
    pub(super) fn with_metadata(
        &self,
        state: &SinkState,
        offsets: Vec<(TopicPartition, i64)>,
    ) -> Vec<(TopicPartition, Uuid, i64, Str)> {
        let mut metadata = String::new();
        if self.task.identifies_records_by_offset() {
            metadata.push_str(RECOVERY_PREFIX);
            metadata.push_str(state.recovery_id.as_deref().unwrap_or_default());
        }
        self.append_destination(&mut metadata);
        let metadata = Str::from(metadata);
        offsets.into_iter().map(|(id, offset)| position(state, id, offset, &metadata)).collect()
    }

    /// Checks the offsets that the task would resume from.
    pub(super) fn check_committed(
        &self,
        state: &SinkState,
        committed: &[(TopicPartition, CommittedOffset)],
    ) -> Result<(), ConnectError> {
        if !self.task.identifies_records_by_offset() {
            return Ok(());
        }
        for (partition, CommittedOffset { offset, metadata, .. }) in committed {
            let (metadata, _) = destination::split(metadata);
            if metadata == REWOUND {
                return Err(failure(&rewound(partition, *offset)));
            }
            let ids = metadata.strip_prefix(RECOVERY_PREFIX).zip(state.recovery_id.as_deref());
            if ids.is_some_and(|(committed, current)| committed != current) {
                return Err(failure(&format!(
                    "{partition} was recovered from a backup, so its offsets after {offset} may be \
                     used again"
                )));
            }
        }
        Ok(())
    }

    /// Checks that polled records follow those that the task has received.
    pub(super) async fn check_order(
        &mut self,
        state: &mut SinkState,
        records: &[ConsumerRecord],
    ) -> Result<(), ConnectError> {
        for first in records.chunk_by(same_partition).filter_map(<[_]>::first) {
            let partition = first.topic_partition();
            let put = state.put.get(&partition);
            if self.task.identifies_records_by_offset() {
                if put.or(state.committed.get(&partition)) > Some(&first.offset) {
                    return Err(mark_rewound(state, partition, first.offset).await);
                }
            } else if put > Some(&first.offset) && !state.is_recreated(&partition) {
                let cause = rewound(&partition, first.offset);
                let message = format!(
                    "{cause}; the destination may have records that the topic has lost, so compare \
                     the two"
                );
                data_problem::report("OffsetsReused", &partition.topic, message);
            }
        }
        Ok(())
    }
}

/// Makes the failure outlast a restart. The commit also proves that no other task has the partition,
/// whose progress would look the same.
async fn mark_rewound(
    state: &mut SinkState,
    partition: TopicPartition,
    offset: i64,
) -> ConnectError {
    let cause = rewound(&partition, offset);
    let marked = position(state, partition, offset, &Str::from(REWOUND));
    match state.consumer.commit_with_metadata(vec![marked]).await {
        Ok(()) => failure(&cause),
        Err(error) => ConnectError::Retriable(format!("cannot confirm that {cause}: {error}")),
    }
}

fn position(
    state: &SinkState,
    partition: TopicPartition,
    offset: i64,
    metadata: &Str,
) -> (TopicPartition, Uuid, i64, Str) {
    let topic_id = state.consumer.topic_id(&partition).unwrap_or(Uuid::ZERO);
    (partition, topic_id, offset, metadata.clone())
}

fn rewound(partition: &TopicPartition, offset: i64) -> String {
    format!("{partition} was truncated or recreated, and has returned to offset {offset}")
}

fn failure(cause: &str) -> ConnectError {
    ConnectError::Fatal(format!(
        "{cause}. This sink identifies records by offset, so it would overwrite or drop some. Stop the \
         connector, give it a new destination, and reset or alter its offsets"
    ))
}
