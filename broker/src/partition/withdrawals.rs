//! Withdrawals: this broker says of which replicas it cannot serve the logs, because they are gone, or cannot be opened or read. It
//! proposes the in-sync replicas without itself.

use quorum::MetadataImage;
use quorum::image::PartitionImage;
use replica::IsrProposal;

use super::PartitionProposal;
use super::hosted::Partition;
use super::registry::{Partitions, Slot};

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
