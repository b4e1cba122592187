//! Withdrawals: the broker proposes an ISR without itself for logs that are lost or unreadable.
//!
//! A partition directory that was deleted manually, as advised for a corrupt log, must not return
//! as an empty leader, or the followers would truncate to it. The replica first withdraws
//! ([`Partitions::pending_resignations`]), even if out of sync, so that unclean elections know it is empty.
//!
//! Reacts to log directory state changes, and retries opening partitions that lacked space or
//! descriptors.

use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use planted_bugs::planted;
use protocol::Uuid;
use quorum::MetadataImage;
use quorum::image::{PartitionImage, TopicImage};
use replica::{IsrOutcome, IsrProposal};
use storage::LogDir;
use tokio_util::sync::CancellationToken;

use super::PartitionProposal;
use super::directories::Placement;
use super::hosted::Partition;
use super::registry::{Partitions, Slot};

/// Unanswered withdrawals after which a non-essential replica gets an empty log anyway. Older
/// controllers reject them.
const MAX_RESIGNATION_ATTEMPTS: u32 = 5;

/// Polling interval, since nothing signals that descriptors are free again.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

impl Partitions {
    /// Returns the pending withdrawals. They cover lost logs, replicas in a full directory while
    /// others have space and, if another complete replica is online, logs that cannot be opened or
    /// failed a leader read. After a read failure the replica follows and may lead again, since the
    /// error may be transient.
    pub(crate) fn pending_resignations(&self, image: &MetadataImage) -> Vec<PartitionProposal> {
        let mut due = Vec::new();
        for topic in self.view().topics() {
            for (index, slot) in (0..).zip(&topic.slots) {
                let is_affected = match slot {
                    Slot::Lost | Slot::Offline => true,
                    Slot::Online(online) => online.take_read_failure() || self.is_closed(online),
                    Slot::NotHosted | Slot::NoSpace => false,
                };
                if !is_affected {
                    continue;
                }
                let partition =
                    image.topic_by_id(&topic.id).and_then(|existing| existing.partition(index));
                let resigns = |partition: &&PartitionImage| match slot {
                    Slot::Lost => self.must_report_loss((topic.id, index), partition),
                    _ => self.should_resign(slot, partition, image),
                };
                if let Some(partition) = partition.filter(resigns) {
                    let proposal = proposal_without(partition, self.node_id);
                    due.push(PartitionProposal { topic_id: topic.id, partition: index, proposal });
                }
            }
        }
        due
    }

    /// Returns whether the replica's directory is unwritable. If all are, the heartbeat reports
    /// that instead.
    fn is_closed(&self, partition: &Partition) -> bool {
        !partition.is_writable() && !self.directories().are_offline()
    }

    /// Whether a replica whose log cannot be opened or read leaves the partition to others.
    fn should_resign(
        &self,
        slot: &Slot,
        partition: &PartitionImage,
        image: &MetadataImage,
    ) -> bool {
        let id = self.node_id;
        let counts = match slot {
            // The broker is about to exit, and the log may open after the restart. Withdrawing would
            // mark it as empty, although it could be the last copy.
            Slot::Offline if self.directories().first().has_failed() => false,
            Slot::Offline => is_leader_or_candidate(partition, id),
            Slot::Online(online) if self.is_closed(online) => {
                is_leader_or_candidate(partition, id) && isr_suffices_without(online, partition, id)
            }
            _ => partition.leader == id,
        };
        counts && has_other_complete_replica(image, partition, id)
    }

    /// Returns whether a replica's log is lost and the controller has yet to be told.
    pub(super) fn has_lost(
        &self,
        log_dir: &LogDir,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> bool {
        planted!(LostLogRecreated, return false);
        // If the lookup fails, opening fails too and reports the cause.
        let is_lost = || log_dir.has_lost(&topic.name, index).unwrap_or(false);
        let lost = self.must_report_loss((topic.id, index), partition) && is_lost();
        if lost {
            self.record_loss(topic, index);
        }
        lost
    }

    /// Returns whether a log lost with its whole log directory has yet to be reported.
    pub(super) fn is_log_missing(
        &self,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> bool {
        let missed = self.must_report_loss((topic.id, index), partition);
        if missed {
            self.record_loss(topic, index);
        }
        missed
    }

    fn record_loss(&self, topic: &TopicImage, index: i32) {
        let mut resignation_attempts = self.resignation_attempts.lock();
        if let Entry::Vacant(entry) = resignation_attempts.entry((topic.id, index)) {
            entry.insert(0);
            tracing::error!(
                topic = %topic.name, partition = index,
                "the partition's directory and its records are missing: restoring it from the other replicas"
            );
        }
    }

    /// Returns whether a replica without its log must withdraw. A sole replica may restart empty,
    /// unless its whole log directory is missing and might return.
    pub(super) fn must_report_loss(&self, key: (Uuid, i32), partition: &PartitionImage) -> bool {
        let is_known = || {
            let resignation_attempts = self.resignation_attempts.lock().get(&key).copied();
            partition.emptied_replicas.contains(&self.node_id)
                || resignation_attempts.is_some_and(|count| count >= MAX_RESIGNATION_ATTEMPTS)
        };
        let may_be_elsewhere = || {
            let is_missing =
                matches!(self.directories().placement(&key), Some(Placement::Missing { .. }));
            partition.replicas.len() > 1 || is_missing
        };
        may_be_elsewhere() && (is_leader_or_candidate(partition, self.node_id) || !is_known())
    }

    /// Handles the outcome of a withdrawal.
    pub(crate) fn on_resignation_outcome(
        &self,
        proposal: &PartitionProposal,
        outcome: &IsrOutcome,
    ) {
        if let Some(count) =
            self.resignation_attempts.lock().get_mut(&(proposal.topic_id, proposal.partition))
        {
            let is_decided = matches!(outcome, IsrOutcome::Decided { .. });
            *count = if is_decided { MAX_RESIGNATION_ATTEMPTS } else { count.saturating_add(1) };
        }
    }

    /// Takes replicas in failed directories offline. Retries unopened ones periodically and when a
    /// directory becomes writable. Runs until `shutdown`.
    pub(crate) async fn watch_directories(self: Arc<Self>, shutdown: CancellationToken) {
        let mut changes = self.directories().changes();
        let watch = async {
            loop {
                // `self` owns the sender, so the channel error can be ignored.
                let changed = tokio::time::timeout(POLL_INTERVAL, changes.changed()).await.is_ok();
                let partitions = Arc::clone(&self);
                let check = move || partitions.check_directories(changed);
                // A panic is already reported, and the next change retries.
                tokio::task::spawn_blocking(check).await.ok();
            }
        };
        shutdown.run_until_cancelled(watch).await;
    }

    fn check_directories(&self, have_changed: bool) {
        if have_changed {
            self.close_failed();
            // Replicas in a full directory must withdraw.
            self.isr_expansion_needed().notify_one();
        }
        if self.directories().open().iter().any(|directory| directory.gate.is_open()) {
            self.reopen();
        }
    }
}

/// Returns whether the replica is the leader or a clean election candidate.
pub(crate) fn is_leader_or_candidate(partition: &PartitionImage, id: i32) -> bool {
    let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
    partition.leader == id || lists.iter().any(|ids| ids.contains(&id))
}

/// Returns whether the ISR is large enough without this replica. Withdrawing discards its
/// eligibility, and some replicas must keep it if all disks are full.
fn isr_suffices_without(online: &Partition, partition: &PartitionImage, id: i32) -> bool {
    let others = partition.isr.iter().filter(|other| **other != id).count();
    others >= partition.effective_min_isr(online.settings().rules.min_insync_replicas)
}

pub(super) fn has_other_complete_replica(
    image: &MetadataImage,
    partition: &PartitionImage,
    id: i32,
) -> bool {
    let mut holders = partition.isr.iter().chain(partition.elr.iter());
    holders.any(|other| *other != id && image.is_active(*other))
}

fn proposal_without(partition: &PartitionImage, id: i32) -> IsrProposal {
    let others = partition.isr.iter().filter(|other| **other != id);
    IsrProposal {
        isr: others.map(|other| (*other, -1)).collect(),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
    }
}
