//! Describes a replica's log for an election.

use quorum::controller::{Integrity, LogReport};

use super::hosted::Partition;
use super::registry::Partitions;

/// Logs that share none of their latest epochs are compared by their committed offsets.
const MAX_EPOCHS: usize = 16;

impl Partitions {
    pub(crate) fn log_report(&self, partition: &Partition) -> LogReport {
        let Partition { topic, index, .. } = partition;
        let incomplete = partition.directory().log_dir.incomplete_log(topic, *index);
        let replica = &partition.inner.lock().replica;
        let log = replica.log();
        let end_offset = log.end_offset();
        let with_records = log.epochs().entries().iter().filter(|it| it.start_offset < end_offset);
        let mut epochs: Vec<_> =
            with_records.rev().take(MAX_EPOCHS).map(|it| (it.epoch, it.start_offset)).collect();
        epochs.reverse();
        let integrity = match incomplete {
            _ if replica.has_been_in_sync() => Integrity::Verified,
            Some(_) => Integrity::Incomplete,
            None => Integrity::Unverified,
        };
        // The epoch without a leader follows that of the last leader.
        let leader_epoch = replica.assignment().leader_epoch;
        let was_alone = self.sole_replicas.lock().led_alone(topic, *index, leader_epoch - 1);
        LogReport {
            leader_epoch,
            epochs,
            end_offset,
            committed_offset: replica.high_watermark().offset.max(incomplete.unwrap_or(0)),
            integrity,
            last_damaged: log.damage().last().map(|damage| damage.offsets.end - 1),
            was_alone,
        }
    }
}
