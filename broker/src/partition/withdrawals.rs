//! Withdrawals: the broker proposes an ISR without itself for logs that are lost or unreadable.
//!
//! Handling of lost logs.
//!
//! A partition directory that was deleted manually, as advised for a corrupt log, must not return
//! as an empty leader, or the followers would truncate to it. The replica first withdraws
//! ([`super::withdrawals`]), even if out of sync, so that unclean elections know it is empty.
//!
//! Reacts to log directory state changes, and retries opening partitions that lacked space or
//! descriptors.

use std::collections::btree_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use protocol::Uuid;
use quorum::MetadataImage;
use quorum::image::{PartitionImage, TopicImage};
use replica::{IsrOutcome, IsrProposal};
use storage::LogDir;
use tokio_util::sync::CancellationToken;

use super::PartitionProposal;
use super::directories::Place;
use super::hosted::Partition;
use super::registry::{Partitions, Slot};

/// Unanswered withdrawals after which a non-essential replica gets an empty log anyway. Older
/// controllers reject them.
const MAX_UNDECIDED: u32 = 5;

/// Polling interval, since nothing signals that descriptors are free again.
const LOOK_INTERVAL: Duration = Duration::from_secs(5);

impl Partitions {
    /// Returns the pending withdrawals. They cover lost logs, replicas in a full directory while
    /// others have space and, if another complete replica is online, logs that cannot be opened or
    /// failed a leader read. After a read failure the replica follows and may lead again, since the
    /// error may be transient.
    pub(crate) fn withdrawals(&self, image: &MetadataImage) -> Vec<PartitionProposal> {
        let mut due = Vec::new();
        for topic in self.view().topics() {
            for (index, slot) in (0..).zip(&topic.slots) {
                let concerned = match slot {
                    Slot::Lost | Slot::Offline => true,
                    Slot::Online(online) => online.take_read_failure() || self.is_closed(online),
                    Slot::Elsewhere | Slot::NoRoom => false,
                };
                let known = image.topic_by_id(&topic.id).filter(|_| concerned);
                let partition = known.and_then(|known| known.partition(index));
                let withdraws = |of: &&PartitionImage| match slot {
                    Slot::Lost => self.reports_loss((topic.id, index), of),
                    _ => self.hands_over(slot, of, image),
                };
                if let Some(partition) = partition.filter(withdraws) {
                    let proposal = without(partition, self.node_id);
                    due.push(PartitionProposal { topic_id: topic.id, partition: index, proposal });
                }
            }
        }
        due
    }

    /// Returns whether the replica's directory is unwritable. If all are, the heartbeat reports
    /// that instead.
    fn is_closed(&self, partition: &Partition) -> bool {
        !partition.takes_writes() && !self.directories().are_offline()
    }

    /// Whether a replica whose log cannot be opened or read leaves the partition to others.
    fn hands_over(&self, slot: &Slot, partition: &PartitionImage, image: &MetadataImage) -> bool {
        let id = self.node_id;
        let counts = match slot {
            Slot::Offline => counts_on(partition, id),
            Slot::Online(online) if self.is_closed(online) => {
                counts_on(partition, id) && others_suffice(online, partition, id)
            }
            _ => partition.leader == id,
        };
        counts && others_have_all(image, partition, id)
    }

    /// Returns whether a replica's log is lost and the controller has yet to be told.
    pub(super) fn has_lost(
        &self,
        log_dir: &LogDir,
        topic: &TopicImage,
        index: i32,
        partition: &PartitionImage,
    ) -> bool {
        // If the lookup fails, opening fails too and reports the cause.
        let is_lost = || log_dir.has_lost(&topic.name, index).unwrap_or(false);
        let lost = self.reports_loss((topic.id, index), partition) && is_lost();
        if lost {
            self.note_loss(topic, index);
        }
        lost
    }

    /// Returns whether a log lost with its whole log directory has yet to be reported.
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
                "the partition's directory and its records are missing: restoring it from the other replicas"
            );
        }
    }

    /// Returns whether a replica without its log must withdraw. A sole replica may restart empty,
    /// unless its whole log directory is missing and might return.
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

    /// Handles the outcome of a withdrawal.
    pub(crate) fn withdrawn(&self, of: &PartitionProposal, outcome: &IsrOutcome) {
        if let Some(count) = self.undecided.lock().get_mut(&(of.topic_id, of.partition)) {
            let is_decided = matches!(outcome, IsrOutcome::Decided { .. });
            *count = if is_decided { MAX_UNDECIDED } else { count.saturating_add(1) };
        }
    }

    /// Takes replicas in failed directories offline. Retries unopened ones periodically and when a
    /// directory becomes writable. Runs until `shutdown`.
    pub(crate) async fn follow_directories(self: Arc<Self>, shutdown: CancellationToken) {
        let mut changes = self.directories().changes();
        let forever = async {
            loop {
                // `self` owns the sender, so the channel error can be ignored.
                let changed = tokio::time::timeout(LOOK_INTERVAL, changes.changed()).await.is_ok();
                let partitions = Arc::clone(&self);
                let look = move || partitions.look_at_directories(changed);
                // A panic is already reported, and the next change retries.
                tokio::task::spawn_blocking(look).await.ok();
            }
        };
        shutdown.run_until_cancelled(forever).await;
    }

    fn look_at_directories(&self, have_changed: bool) {
        if have_changed {
            self.close_failed();
            // Replicas in a full directory must withdraw.
            self.isr_wanted().notify_one();
        }
        if self.directories().open().iter().any(|directory| directory.gate.is_open()) {
            self.reopen();
        }
    }
}

/// Returns whether the replica is the leader or a clean election candidate.
pub(super) fn counts_on(partition: &PartitionImage, id: i32) -> bool {
    let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
    partition.leader == id || lists.iter().any(|ids| ids.contains(&id))
}

/// Returns whether the ISR is large enough without this replica. Withdrawing discards its
/// eligibility, and some replicas must keep it if all disks are full.
fn others_suffice(online: &Partition, partition: &PartitionImage, id: i32) -> bool {
    let others = partition.isr.iter().filter(|other| **other != id).count();
    others >= partition.effective_min_isr(online.settings().rules.min_insync_replicas)
}

fn others_have_all(image: &MetadataImage, partition: &PartitionImage, id: i32) -> bool {
    let mut holders = partition.isr.iter().chain(partition.elr.iter());
    holders.any(|other| *other != id && image.is_active(*other))
}

fn without(partition: &PartitionImage, id: i32) -> IsrProposal {
    let others = partition.isr.iter().filter(|other| **other != id);
    IsrProposal {
        isr: others.map(|other| (*other, -1)).collect(),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
    }
}
