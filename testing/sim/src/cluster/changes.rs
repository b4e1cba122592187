//! What administrators change while the cluster runs: where partitions are, who leads them, which brokers there are.

use quorum::controller::Reassignment;
use quorum::image::PartitionImage;

use super::event::Event;
use super::message::Call;
use super::world::World;
use super::{DATA_TOPIC, OFFSETS_TOPIC};

impl World {
    /// Others are given what these lead.
    pub(super) fn drain(&mut self, brokers: Vec<i32>) {
        if !self.healed {
            self.ask(Call::Drain(brokers));
        }
    }

    /// All machines but this one, as brokers.
    pub(super) fn all_but(&self, machine: usize) -> Vec<i32> {
        (0..self.machines.len() as i32).filter(|id| *id != machine as i32).collect()
    }

    /// All brokers that are not gone for good.
    pub(super) fn brokers(&self) -> Vec<i32> {
        (0..self.plan.machines).filter(|id| !self.is_gone(*id)).map(|id| id as i32).collect()
    }

    /// Others are given what a machine had that is gone for good, one partition after another.
    pub(super) fn evacuate(&mut self) {
        let Some(gone) = self.absent.filter(|machine| self.is_gone(*machine)) else { return };
        let Some(image) = self.checker.metadata.newest() else { return };
        let has_some = image.topics().iter().find_map(|topic| {
            let stays = |of: &PartitionImage| of.target_replicas().contains(&(gone as i32));
            let (partition, of) = topic.iter().find(|(_, of)| stays(of))?;
            Some((topic.name.to_string(), partition, of.target_replicas()))
        });
        let Some((topic, partition, mut replicas)) = has_some else { return };
        replicas.retain(|id| *id != gone as i32);
        let others = self.brokers().into_iter().filter(|id| !replicas.contains(id));
        let other = others.min();
        replicas.extend(other);
        let replicas = Some(replicas);
        self.ask(Call::Reassign(Reassignment { topic, partition, replicas }));
    }

    fn any_partition(&mut self) -> (String, i32) {
        match self.random.i32(0..=self.plan.lanes()) {
            0 => (OFFSETS_TOPIC.to_owned(), 0),
            lane => {
                let (topic, index) = self.plan.lane(lane - 1);
                (topic.to_owned(), index)
            }
        }
    }

    /// A partition shall be elsewhere, or not after all.
    pub(super) fn reassign(&mut self) {
        let (topic, partition) = self.any_partition();
        let mut all: Vec<i32> = (0..self.plan.machines as i32).collect();
        self.random.shuffle(&mut all);
        all.truncate(self.plan.replication_factor);
        let replicas = (self.random.u8(..4) > 0).then_some(all);
        self.say(|| format!("{topic}-{partition} shall be on {replicas:?}"));
        self.report.reassignments += 1;
        self.ask(Call::Reassign(Reassignment { topic, partition, replicas }));
    }

    pub(super) fn elect(&mut self) {
        let call = match self.random.u8(..3) {
            0 => Call::Elect { partitions: vec![self.any_partition()], unclean: false },
            1 => Call::Balance,
            _ => Call::Drain(vec![self.random.i32(0..self.plan.machines as i32)]),
        };
        self.ask(call);
    }

    /// Somebody would rather have any leader than all records.
    pub(super) fn elect_uncleanly(&mut self) {
        let newest = self.checker.metadata.newest().filter(|_| self.plan.unclean);
        let Some(topic) = newest.and_then(|image| image.topic(DATA_TOPIC)) else { return };
        let leaderless = topic.iter().find(|(_, of)| of.leader < 0).map(|(index, _)| index);
        let Some(partition) = leaderless else { return };
        self.say(|| format!("{DATA_TOPIC}-{partition} shall have any leader"));
        self.checker.elections.ask_for_any((topic.id, partition));
        let partitions = vec![(DATA_TOPIC.to_owned(), partition)];
        self.ask(Call::Elect { partitions, unclean: true });
    }

    /// A partition was in sync on one disk alone, which was lost before anything was committed: whoever leads now, nothing is missing.
    pub(super) fn elect_where_nothing_was(&mut self) {
        let Some(image) = self.checker.metadata.newest() else { return };
        let partitions = image.topics().iter().flat_map(|topic| {
            topic.iter().map(move |(index, of)| ((topic.id, index), topic.name.to_string(), of))
        });
        let mut lost = partitions.filter(|(key, _, of)| {
            let mut heirs = of.isr.iter().chain(of.elr.iter()).chain(of.last_known_elr.iter());
            of.leader < 0 && heirs.next().is_none() && self.checker.end_of(*key) == 0
        });
        let found = lost.next().map(|(key, topic, _)| (key, topic));
        drop(lost);
        let Some((key, topic)) = found else { return };
        self.say(|| format!("{topic}-{} never had anything, and shall have any leader", key.1));
        self.checker.elections.ask_for_first(key);
        self.ask(Call::Elect { partitions: vec![(topic, key.1)], unclean: true });
    }

    /// A broker is taken for gone for good, and it comes back: with its disk, or as another machine under the same id.
    pub(super) fn unregister(&mut self, victim: usize) {
        if !self.is_spare(victim) {
            return;
        }
        let longest = if self.random.bool() {
            self.replace_disk(victim, 4_000);
            2_000
        } else {
            1
        };
        let delay = self.random.u64(0..longest);
        self.at(delay, Event::Unregister(victim));
        self.and_others(victim);
    }

    /// The administrator's request goes out, unless everything is healed.
    pub(super) fn unregister_now(&mut self, victim: usize) {
        if !self.healed {
            self.say(|| format!("{victim} shall be unregistered"));
            self.report.unregistered += 1;
            let newest = self.checker.metadata.newest();
            let epoch = newest.and_then(|image| Some(image.broker(victim as i32)?.epoch));
            self.machines[victim].unregistered_in = epoch;
            self.ask(Call::Unregister(victim as i32));
        }
    }
}
