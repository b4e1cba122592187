//! From a committed image to what a broker does, as `broker::cluster::metadata` and `broker::partition::registry` do it.

use std::sync::Arc;

use quorum::MetadataImage;
use quorum::image::{PartitionImage, TopicImage};
use replica::{Assignment, Rules};
use storage::DiskError;

use super::event::Task;
use super::message::Key;
use super::minimum;
use super::throttle::Throttle;
use super::world::World;
use super::{MAX_LAG_MS, Mistake};

/// The id of all topics, for who mistakes names for topics.
pub(super) const BY_NAME: &str = "any";

impl World {
    /// Acts by the newest image.
    pub(super) fn apply(&mut self, machine: usize) -> Result<(), String> {
        let early = self.has(Mistake::OpensBeforeRegistered);
        let noted = self.has(Mistake::EpochNotedUnflushed);
        let flush = self.plan.flush_before_ack && !noted;
        let behind = self.machines[machine].behind_until.saturating_sub(self.now());
        if behind > 0 {
            self.task(machine, behind, Task::Apply);
            return Ok(());
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.applying = false;
        let image = Arc::clone(&process.newest);
        let known = image.broker(machine as i32);
        let registered = process.broker_epoch >= 0
            && known.is_some_and(|broker| broker.epoch >= process.broker_epoch);
        let acts = registered || process.opened || (early && known.is_some());
        if acts && let Err(error) = self.act_on(machine, &image, registered, flush || noted) {
            return self.disk_failed(machine, &error);
        }
        let Some(process) = self.process(machine) else { return Ok(()) };
        process.applied = image;
        self.look_at_polls(machine, None)
    }

    fn act_on(
        &mut self,
        machine: usize,
        image: &Arc<MetadataImage>,
        registered: bool,
        durable: bool,
    ) -> Result<(), DiskError> {
        let late = self.has(Mistake::OpensBeforeRemoving);
        let Some(process) = self.process(machine) else { return Ok(()) };
        if registered {
            process.epoch_file.note(process.broker_epoch, durable)?;
        }
        if !process.opened {
            self.put_strays_aside(machine, image)?;
        }
        if !late {
            self.remove_what_leaves(machine, image)?;
        }
        let topics: Vec<Arc<TopicImage>> = image.topics().iter().cloned().collect();
        for topic in topics {
            let before = self.process(machine).and_then(|process| {
                process.applied.topic_by_id(&topic.id).map(|known| Arc::ptr_eq(known, &topic))
            });
            let same = before == Some(true) && self.bug.and_then(|bug| bug.replica()).is_none();
            let rules = self.rules(machine, image, &topic);
            for (index, partition) in topic.iter() {
                if self.overlooks(machine, (topic.id, index)) {
                    continue;
                }
                let min_insync_replicas = partition.effective_min_isr(rules.min_insync_replicas);
                let rules = Rules { min_insync_replicas, ..rules };
                self.host(machine, &topic, (topic.id, index), partition, (same, rules))?;
            }
        }
        if late {
            self.remove_what_leaves(machine, image)?;
        }
        self.folders_are_their_own(machine);
        self.forget_deleted(machine, image);
        Ok(())
    }

    /// The mistake of taking no notice of partitions that are added to a topic that is known.
    fn overlooks(&mut self, machine: usize, key: Key) -> bool {
        let mistaken = self.has(Mistake::AddedPartitionsIgnored);
        let Some(process) = self.process(machine).filter(|_| mistaken) else { return false };
        let known = process.applied.topic_by_id(&key.0);
        if known.is_some_and(|topic| topic.partition(key.1).is_none()) {
            process.unnoticed.insert(key);
        }
        process.unnoticed.contains(&key)
    }

    /// Makes one partition what the image says.
    fn host(
        &mut self,
        machine: usize,
        topic: &TopicImage,
        key: Key,
        partition: &PartitionImage,
        (same, rules): (bool, Rules),
    ) -> Result<(), DiskError> {
        let (now, _) = self.clocks(machine);
        let Some(process) = self.process(machine) else { return Ok(()) };
        if !partition.replicas.contains(&(machine as i32)) {
            return Ok(());
        }
        if let Some(hosted) = process.partitions.get_mut(&key) {
            if same && *hosted.replica.rules() == rules {
                // Nobody is woken by what does not concern it.
                return Ok(());
            }
            let configured = hosted.replica.set_rules(rules);
            self.react_to(machine, key, configured);
            let Some(process) = self.process(machine) else { return Ok(()) };
            let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
            let changed =
                hosted.replica.assign_with_eligible(assignment(partition), &partition.elr, now);
            self.react_to(machine, key, changed);
        } else if !self.open_partition(machine, topic, key, partition, rules)? {
            return Ok(());
        }
        let marks = Throttle::marks(self.plan.throttle, machine as i32, key.1, partition);
        if let Some(process) = self.process(machine)
            && let Some(hosted) = process.partitions.get_mut(&key)
        {
            hosted.marks = marks;
        }
        self.role_taken(machine, key);
        Ok(())
    }

    /// Clocks of a machine: one that never goes back, and the wall's.
    pub(super) fn clocks(&self, machine: usize) -> (i64, i64) {
        let (of, now) = (&self.machines[machine], self.now());
        (of.mono(now) as i64, of.wall(now))
    }

    fn rules(&self, machine: usize, image: &MetadataImage, topic: &TopicImage) -> Rules {
        let process = self.machines[machine].process.as_ref();
        let started_with = process.map_or(self.plan.min_isr, |process| process.started_with);
        Rules {
            min_insync_replicas: minimum::of_topic(image, topic, started_with),
            flush_before_ack: self.plan.flush_before_ack,
            max_lag_ms: MAX_LAG_MS,
            compacted: self.plan.is_compacted(&topic.name),
        }
    }
}

pub(super) fn assignment(partition: &PartitionImage) -> Assignment {
    Assignment {
        leader: partition.leader,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        replicas: Arc::clone(&partition.replicas),
        isr: Arc::clone(&partition.isr),
    }
}
