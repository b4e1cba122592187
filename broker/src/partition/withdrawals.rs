//! Withdrawals: this broker says of which replicas it cannot serve the logs, because they are gone, or cannot be opened or read. It
//! proposes the in-sync replicas without itself.
//!
//! Logs that are gone.
//!
//! A folder that was removed by hand, as the message about a corrupt log advises, must not come back as an empty log that leads:
//! the followers would truncate theirs to it. So the replica withdraws first ([`super::withdrawals`]), also where it is not in sync: an
//! unclean election would take it for one that has records.
//!
//! What follows when a log directory takes no writes any more, or takes them again; and partitions that could not be opened for want of room
//! or descriptors, once there are some.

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

/// After so many withdrawals without a decision, a replica that nobody counts on gets its empty log: controllers of older versions
/// refuse them.
const MAX_UNDECIDED: u32 = 5;

/// Nobody says that descriptors are free again: it is looked so often.
const LOOK_INTERVAL: Duration = Duration::from_secs(5);

impl Partitions {
    /// The withdrawals that are due: of each replica whose log is gone, and of those that cannot be opened, or have failed a read as
    /// leader, where another replica that is there has everything. (One that has failed a read follows then, and may lead again: the
    /// disk may have failed for a moment.) So do those whose log directory is full while others are not.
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

    /// Whether a replica's log directory takes no writes. Where nothing takes any the heartbeats say it for all replicas.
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
                "the partition's directory and its records are missing: restoring it from the other replicas"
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

    /// Takes replicas offline whose directory has failed, and opens others each time that a directory takes writes again, and now and then
    /// while one does. Runs until `shutdown`.
    pub(crate) async fn follow_directories(self: Arc<Self>, shutdown: CancellationToken) {
        let mut changes = self.directories().changes();
        let forever = async {
            loop {
                // The sender belongs to this value: an error is as good as the end of the wait.
                let changed = tokio::time::timeout(LOOK_INTERVAL, changes.changed()).await.is_ok();
                let partitions = Arc::clone(&self);
                let look = move || partitions.look_at_directories(changed);
                // A panic there is a bug that shows itself; the next change tries again.
                tokio::task::spawn_blocking(look).await.ok();
            }
        };
        shutdown.run_until_cancelled(forever).await;
    }

    fn look_at_directories(&self, have_changed: bool) {
        if have_changed {
            self.close_failed();
            // The replicas in a full one hand over.
            self.isr_wanted().notify_one();
        }
        if self.directories().open().iter().any(|directory| directory.gate.is_open()) {
            self.reopen();
        }
    }
}

/// Whether the replica leads, or may be elected for what it holds.
pub(super) fn counts_on(partition: &PartitionImage, id: i32) -> bool {
    let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
    partition.leader == id || lists.iter().any(|ids| ids.contains(&id))
}

/// Whether enough replicas are in sync without this one. It has its log, and the controller would not count on it any more: where all are full
/// somebody has to keep what they hold.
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
