//! Logs that are gone.
//!
//! A folder that was removed by hand, as the message about a corrupt log advises, must not come back as an empty log that leads:
//! the followers would truncate theirs to it. So the replica withdraws first ([`super::withdrawals`]), also where it is not in sync: an
//! unclean election would take it for one that has records.

use std::collections::btree_map::Entry;

use protocol::Uuid;
use quorum::image::{PartitionImage, TopicImage};
use replica::IsrOutcome;
use storage::LogDir;

use super::PartitionProposal;
use super::directories::Place;
use super::registry::Partitions;
use super::withdrawals::counts_on;

/// After so many withdrawals without a decision, a replica that nobody counts on gets its empty log: controllers of older versions
/// refuse them.
const MAX_UNDECIDED: u32 = 5;

impl Partitions {
    /// Whether the log of a replica is gone from its directory and the controller does not know.
    pub(super) fn has_lost(
        &self,
        log_dir: &LogDir,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> bool {
        // What cannot be looked up cannot be opened either, which says why.
        let is_lost = || log_dir.has_lost(&topic.name, index).unwrap_or(false);
        let lost = self.reports_loss((topic.id, index), partition) && is_lost();
        if lost {
            self.note_loss(topic, index);
        }
        lost
    }

    /// The same of a replica whose whole directory is gone, as another disk is in its place.
    pub(super) fn misses_log(
        &self,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> bool {
        let missed = self.reports_loss((topic.id, index), partition);
        if missed {
            self.note_loss(topic, index);
        }
        missed
    }

    fn note_loss(&self, topic: &TopicImage, index: i32) {
        let mut undecided = self.undecided.lock();
        if let Entry::Vacant(entry) = undecided.entry((topic.id, index)) {
            entry.insert(0);
            tracing::error!(
                topic = %topic.name, partition = index,
                "the partition's folder is gone, with the records that were in it: it is filled from the other replicas"
            );
        }
    }

    /// Whether a replica without its log has to withdraw. The only replica may begin anew: nobody has more. But where a whole directory is
    /// gone, it may come back.
    pub(super) fn reports_loss(&self, key: (Uuid, i32), partition: &PartitionImage) -> bool {
        let is_known = || {
            let undecided = self.undecided.lock().get(&key).copied();
            partition.emptied_replicas.contains(&self.node_id)
                || undecided.is_some_and(|count| count >= MAX_UNDECIDED)
        };
        let may_be_elsewhere = || {
            let is_gone = matches!(self.directories().place(&key), Some(Place::Gone { .. }));
            partition.replicas.len() > 1 || is_gone
        };
        may_be_elsewhere() && (counts_on(partition, self.node_id) || !is_known())
    }

    /// Takes what became of a withdrawal.
    pub(crate) fn withdrawn(&self, of: &PartitionProposal, outcome: &IsrOutcome) {
        if let Some(count) = self.undecided.lock().get_mut(&(of.topic_id, of.partition)) {
            let is_decided = matches!(outcome, IsrOutcome::Decided { .. });
            *count = if is_decided { MAX_UNDECIDED } else { count.saturating_add(1) };
        }
    }
}
