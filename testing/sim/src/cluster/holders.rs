//! Who may lead next has all that is committed: checked when it is committed, when the metadata changes, and when a log is opened, so
//! that no election has to show what is missing.

use std::collections::BTreeMap;

use quorum::image::PartitionImage;

use super::message::Key;
use super::world::World;

/// Where the logs of a process ended that is over.
pub(super) type Ends = BTreeMap<Key, i64>;

impl World {
    /// A leader has moved its high watermark: whoever may lead in its place holds what lies before.
    pub(super) fn holders_have_all(&mut self, leader: usize, key: Key) {
        let Some(process) = &self.machines[leader].process else { return };
        let Some(hosted) = process.partitions.get(&key) else { return };
        let (epoch, mark) =
            (hosted.replica.assignment().leader_epoch, hosted.replica.high_watermark().offset);
        // Who leads no more commits what nobody hears of.
        let known = self.known_partition(&key).filter(|of| of.leader_epoch == epoch);
        let Some(known) = known else { return };
        let lacks = may_lead(known).filter(|id| *id != leader).find_map(|id| {
            let end = self.end_at(id, &key)?;
            (end < mark).then_some((id, end))
        });
        if let (true, Some((id, end))) = (hosted.replica.is_leader(), lacks) {
            self.checker.note(Err(format!(
                "{leader}, epoch {epoch}: {mark} of {}-{} is committed, and {id}, which may lead, has {end}",
                hosted.topic, key.1
            )));
        }
    }

    /// The metadata has changed: whoever may lead by it has all that is committed.
    pub(super) fn heirs_have_all(&mut self) {
        if let Some(what) = self.lacking_heir().filter(|_| !self.plan.unclean) {
            self.checker.note(Err(what));
        }
    }

    fn lacking_heir(&self) -> Option<String> {
        let topics = self.checker.metadata.newest()?.topics().iter();
        let mut partitions = topics.flat_map(|topic| topic.iter().map(move |of| (topic, of)));
        partitions.find_map(|(topic, (index, of))| {
            let key = (topic.id, index);
            let committed = self.checker.end_of(key);
            let mut ends = may_lead(of).filter_map(|id| Some((id, self.end_at(id, &key)?)));
            let (id, end) = ends.find(|(_, end)| *end < committed)?;
            let name = &topic.name;
            Some(format!(
                "{id} may lead {name}-{index} and has {end}, and {committed} is committed"
            ))
        })
    }

    fn known_partition(&self, key: &Key) -> Option<&PartitionImage> {
        self.checker.metadata.newest()?.topic_by_id(&key.0)?.partition(key.1)
    }

    /// Where a machine's log ends, or ended when its process did.
    pub(super) fn end_at(&self, machine: usize, key: &Key) -> Option<i64> {
        let of = self.machines.get(machine)?;
        let hosted = of.process.as_ref().and_then(|process| process.partitions.get(key));
        let left = || of.ends.get(key).copied();
        hosted.map(|hosted| hosted.replica.log().end_offset()).or_else(left)
    }

    /// A broker has opened a log. If it may lead it has all that is committed.
    pub(super) fn opened_has_all(&mut self, machine: usize, key: Key) {
        if self.plan.unclean {
            return;
        }
        let known = self.known_partition(&key);
        let may_lead = known.is_some_and(|of| may_lead(of).any(|id| id == machine));
        let (end, committed) = (self.end_at(machine, &key), self.checker.end_of(key));
        if let Some(end) = end.filter(|end| may_lead && *end < committed) {
            self.checker.note(Err(format!(
                "{machine} opens {} and may lead it: it has {end}, and {committed} is committed",
                key.1
            )));
        }
    }
}

/// The machines that may lead next without a loss.
fn may_lead(partition: &PartitionImage) -> impl Iterator<Item = usize> {
    let all = partition.isr.iter().chain(&*partition.elr);
    all.filter_map(|id| usize::try_from(*id).ok())
}
