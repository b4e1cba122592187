//! Replicas that a broker cannot serve, and that others may count on, as `broker::partition::lost` has it: logs that are gone, or cannot
//! be opened or read. They withdraw: they propose the in-sync replicas without themselves.

use quorum::MetadataImage;
use quorum::controller::IsrChange;
use quorum::image::{PartitionImage, TopicImage};

use super::Mistake;
use super::calls::Purpose;
use super::message::{Call, Key};
use super::process::{Offline, Process};
use super::world::World;

/// Longest wait for an answer, a change of controller included.
const TIMEOUT_MS: u64 = 2_000;

impl World {
    /// Whether the log of a replica is gone and the controller does not know.
    pub(super) fn has_lost(
        &mut self,
        machine: usize,
        topic: &TopicImage,
        (key, partition): (Key, &PartitionImage),
    ) -> bool {
        if self.has(Mistake::RemovedFolderAccepted) {
            return false;
        }
        let Some(process) = self.process(machine) else { return false };
        let lost = reports_loss(partition, machine as i32)
            && process.log_dir.has_lost(&topic.name, key.1).unwrap_or(false);
        if lost && process.offline.insert(key, Offline::Lost).is_none() {
            let name = (topic.name.to_string(), key.1);
            self.say(|| format!("{machine}'s folder of {name:?} is gone"));
            if !self.machines[machine].removed.contains(&name) {
                let what = format!("{machine} misses a folder of {name:?} that nobody has removed");
                self.checker.note(Err(what));
            }
        }
        lost
    }

    /// Says which replicas of this broker nobody may count on. The metadata shows what became of it; what is refused is said again.
    pub(super) fn withdraw(&mut self, machine: usize) {
        // Its reads fail because it is dead, though the simulation ends it only at its next write.
        if self.machines[machine].disk.has_stopped() {
            return;
        }
        let Some(process) = self.process(machine).filter(|process| !process.withdrawing) else {
            return;
        };
        let changes = process.withdrawals(machine as i32);
        if changes.is_empty() {
            return;
        }
        process.withdrawing = true;
        let epoch = process.broker_epoch;
        self.say(|| format!("{machine} withdraws: {changes:?}"));
        let call = Call::Alter { broker: machine as i32, epoch, changes };
        self.call(machine, call, Purpose::Withdrawal, TIMEOUT_MS);
    }
}

impl Process {
    fn withdrawals(&self, id: i32) -> Vec<IsrChange> {
        let image = &self.applied;
        let withdraws = |key: &Key, of: &PartitionImage| match self.offline.get(key) {
            Some(Offline::Lost) => reports_loss(of, id),
            Some(Offline::Unreadable) => counts_on(of, id) && others_have_all(image, of, id),
            Some(Offline::Waits | Offline::MayOpen) => false,
            None => {
                let hosted = self.partitions.get(key);
                let failed = hosted.is_some_and(|hosted| hosted.read_failed.take());
                failed && of.leader == id && others_have_all(image, of, id)
            }
        };
        let topics = image.topics().iter();
        let partitions =
            topics.flat_map(|topic| topic.iter().map(move |(index, of)| ((topic.id, index), of)));
        let due = partitions.filter(|(key, of)| withdraws(key, of));
        due.map(|(key, of)| without(key, of, id)).collect()
    }
}

/// Whether a replica without its log has to withdraw.
fn reports_loss(partition: &PartitionImage, id: i32) -> bool {
    let is_known = partition.emptied_replicas.contains(&id);
    partition.replicas.len() > 1 && (counts_on(partition, id) || !is_known)
}

/// Whether the replica leads, or may be elected for what it holds.
fn counts_on(partition: &PartitionImage, id: i32) -> bool {
    let lists = [&partition.isr, &partition.elr, &partition.last_known_elr];
    partition.leader == id || lists.iter().any(|ids| ids.contains(&id))
}

fn others_have_all(image: &MetadataImage, partition: &PartitionImage, id: i32) -> bool {
    let mut holders = partition.isr.iter().chain(partition.elr.iter());
    holders.any(|other| *other != id && image.is_active(*other))
}

fn without(key: Key, partition: &PartitionImage, id: i32) -> IsrChange {
    let others = partition.isr.iter().filter(|other| **other != id);
    IsrChange {
        topic_id: key.0,
        partition: key.1,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        isr: others.map(|other| (*other, -1)).collect(),
    }
}
