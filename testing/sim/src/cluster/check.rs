//! Safety checks: committed records survive, and a recreated topic inherits nothing from its
//! predecessor.
//!
//! Every eligible leader must have all committed records. This is checked on commit, metadata
//! change and log open, so detecting a violation needs no election.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::Uuid;
use protocol::records::{Batch, BatchHeader};
use quorum::MetadataImage;
use quorum::image::PartitionImage;
use sim_disk::data_dir;
use storage::{Disk, Folder};

use super::coordinator::{Coordinator, Offset};
use super::elections::Elections;
use super::group_check::GroupChecker;
use super::history::History;
use super::hosted::{Hosted, Taken};
use super::message::Key;
use super::transaction_check::TransactionChecker;
use super::world::World;
use super::{CHURN_TOPIC, Mistake};
use crate::metadata_check::MetadataChecker;
use crate::quorum::check::Checker as Notes;

#[derive(Debug, Default)]
pub(super) struct Checker {
    /// Checks that metadata has a single history.
    pub(super) metadata: MetadataChecker,
    /// Checks that acknowledged metadata writes are never lost.
    pub(super) notes: Notes,
    pub(super) groups: GroupChecker,
    pub(super) topics: TopicChecker,
    pub(super) transactions: TransactionChecker,
    pub(super) elections: Elections,
    partitions: BTreeMap<Key, History>,
    producer_ids: BTreeSet<i64>,
    acknowledged: u32,
    /// The first violation that could not be returned as an error.
    pub(super) violation: Option<String>,
}

impl Checker {
    /// Checks a replica after a change.
    pub(super) fn looked_at(&mut self, machine: usize, key: Key, hosted: &Hosted) {
        let checked = self.look(machine, key, hosted);
        self.note(checked);
    }

    pub(super) fn note(&mut self, checked: Result<(), String>) {
        if let Err(what) = checked {
            self.violation.get_or_insert(what);
        }
    }

    fn look(&mut self, machine: usize, key: Key, hosted: &Hosted) -> Result<(), String> {
        let replica = &hosted.replica;
        let mark = replica.high_watermark().offset;
        let (index, topic) = (key.1, &hosted.topic);
        let of = self.partitions.entry(key).or_default();
        if mark > replica.log().end_offset() {
            let end = replica.log().end_offset();
            return Err(format!(
                "{machine}: {mark} of {topic}-{index} is past the log's end {end}"
            ));
        }
        if !replica.is_leader() {
            if mark > of.believable_end() {
                return Err(format!(
                    "{machine} has high watermark {mark} for {topic}-{index}, which was never committed"
                ));
            }
            return Ok(());
        }
        let epoch = replica.assignment().leader_epoch;
        let start = replica.log().start_offset();
        of.has_sequences = !hosted.is_offsets();
        of.is_recreated = &*hosted.topic == CHURN_TOPIC;
        if start > of.end.max(mark) {
            return Err(format!(
                "{machine}, epoch {epoch}: {topic}-{index} starts at {start}, and {mark} is committed"
            ));
        }
        let known = of.marked((machine, epoch), mark);
        if mark < known {
            return Err(format!(
                "{machine}, epoch {epoch}: {known} of {topic}-{index} was committed, now {mark}"
            ));
        }
        for batch in hosted.batches(known.max(start), mark)? {
            let committed = match hosted.is_compacted {
                true => of.commit_keyed(&batch, epoch),
                false => of.commit(&batch, epoch, start),
            };
            committed.map_err(|e| format!("{machine}, {topic}-{index}: {e}"))?;
        }
        Ok(())
    }

    /// Checks that a new leader has all records committed by its predecessors.
    pub(super) fn leads(&mut self, machine: usize, key: Key, hosted: &Hosted) {
        let epoch = hosted.replica.assignment().leader_epoch;
        let of = self.partitions.entry(key).or_default();
        let other = *of.epochs.entry(epoch).or_insert(machine);
        let anew = self.elections.unclean_up_to(&key, epoch);
        let anew = anew.map_or(Ok(()), |unclean| of.start_over(hosted, unclean));
        let mut checked = anew.and_then(|()| of.is_in(hosted, epoch));
        if other != machine {
            checked = Err(format!("epoch {epoch} has two leaders, {other} and {machine}"));
        }
        let name = (&hosted.topic, key.1);
        self.note(checked.map_err(|e| format!("new leader {machine} of {name:?}: {e}")));
        self.looked_at(machine, key, hosted);
    }

    /// Checks a log after a compacted segment is swapped in.
    pub(super) fn compacted(&mut self, machine: usize, key: Key, hosted: &Hosted) {
        let Some(of) = self.partitions.get(&key) else { return };
        let (log, mark) = (hosted.replica.log(), hosted.replica.high_watermark().offset);
        let kept = hosted
            .batches(log.start_offset(), log.end_offset())
            .and_then(|batches| of.keyed.are_kept(&batches, mark));
        self.note(kept.map_err(|e| format!("{machine}, {}-{}: {e}", hosted.topic, key.1)));
    }

    /// Checks that a replica has all committed records.
    pub(super) fn has_all(&self, key: Key, hosted: &Hosted) -> Result<(), String> {
        self.partitions.get(&key).map_or(Ok(()), |of| of.is_in(hosted, i32::MAX))
    }

    /// Returns a partition's committed end offset.
    pub(super) fn end_of(&self, key: Key) -> i64 {
        self.partitions.get(&key).map_or(0, |of| of.end)
    }

    /// Checks a batch acknowledged to a producer.
    pub(super) fn acknowledge(&mut self, key: Key, base: i64, crc: u32) -> Result<(), String> {
        self.acknowledged += 1;
        let has = self.partitions.entry(key).or_default().has(base, crc);
        has.map_err(|e| format!("{base} of {} is acknowledged, and {e}", key.1))
    }

    /// Checks a batch returned to a consumer.
    pub(super) fn read(&self, key: Key, header: &BatchHeader) -> Result<(), String> {
        let base = header.base_offset;
        let has =
            self.partitions.get(&key).map_or(Err("not committed"), |of| of.has(base, header.crc));
        has.map_err(|e| format!("{base} of {} is read, and {e}", key.1))
    }

    /// Checks that a reported high watermark does not regress across leaders.
    pub(super) fn told_end(&self, key: Key, epoch: i32, end: i64) -> Result<(), String> {
        let before = self.partitions.get(&key).map_or(0, |of| of.committed_before(epoch));
        if before <= end {
            return Ok(());
        }
        Err(format!(
            "{before} was committed in {}, and the leader of epoch {epoch} tells {end}",
            key.1
        ))
    }

    /// Returns whether `epoch` is the latest leader epoch and no records were lost.
    pub(super) fn is_newest(&self, key: &Key, epoch: i32) -> bool {
        let of = self.partitions.get(key);
        of.is_some_and(|of| !of.has_lost() && of.epochs.keys().all(|other| *other <= epoch))
    }

    /// Returns whether an unclean election may have lost data in a partition.
    pub(super) fn has_lost(&self, key: &Key) -> bool {
        self.partitions.get(key).is_some_and(History::has_lost)
    }

    /// Returns the sequence number following a producer's last committed batch.
    pub(super) fn next_sequence(&self, key: &Key, producer: (i64, i16)) -> Option<i32> {
        self.partitions.get(key)?.next_sequence(producer)
    }

    /// Records an acknowledged offset commit.
    pub(super) fn offset_told(&mut self, key: Key, offset: Offset) {
        let of = self.partitions.entry(key).or_default();
        let epoch = of.epochs.last_key_value().map_or(0, |(epoch, _)| *epoch);
        of.offsets.insert((offset, epoch));
    }

    /// Checks a committed offset against the generation in which it was accepted.
    pub(super) fn offset_taken(&mut self, epoch: i32, taken: &Taken) {
        self.groups.positions.acknowledge(epoch, taken);
        let checked = self.groups.commits(taken.group, taken.generation, taken.at);
        let checked = checked.and_then(|()| self.groups.owners.commits(taken));
        self.note(checked);
    }

    pub(super) fn count_acknowledged(&mut self) {
        self.acknowledged += 1;
    }

    /// Checks that a new coordinator has loaded all previously acknowledged offsets.
    pub(super) fn coordinator_loaded(
        &self,
        key: Key,
        epoch: i32,
        coordinator: &Coordinator,
    ) -> Result<(), String> {
        let Some(of) = self.partitions.get(&key) else { return Ok(()) };
        let lost = |told: &&(Offset, i32)| {
            told.1 < epoch && !coordinator.has_seen(&told.0, of.keyed.place(&told.0))
        };
        match of.offsets.iter().find(lost) {
            None => Ok(()),
            Some(((group, (topic_id, partition), offset), told)) => Err(format!(
                "group {group} was told in epoch {told} that {offset} of {partition} of {topic_id} is committed, and the coordinator of epoch {epoch} does not know it"
            )),
        }
    }

    /// Checks an allocated producer id.
    pub(super) fn producer_id_given(&mut self, id: i64) -> Result<(), String> {
        if self.producer_ids.insert(id) {
            return Ok(());
        }
        Err(format!("producer id {id} is given to two producers"))
    }

    pub(super) fn elections(&self) -> u32 {
        self.partitions.values().map(|of| of.epochs.len() as u32).sum()
    }

    pub(super) fn acknowledged(&self) -> u32 {
        self.acknowledged
    }
}

/// Log end offsets of a stopped process.
pub(super) type Ends = BTreeMap<Key, i64>;

/// Returns the machines eligible for a clean election.
fn may_lead(partition: &PartitionImage) -> impl Iterator<Item = usize> {
    let all = partition.isr.iter().chain(&*partition.elr);
    all.filter_map(|id| usize::try_from(*id).ok())
}

/// History of the churn topic.
#[derive(Debug, Default)]
pub(super) struct TopicChecker {
    /// Partition count of every topic that has had this name.
    ids: BTreeMap<Uuid, usize>,
    /// Offset of the newest image checked.
    seen: u64,
    /// Partitions added after topic creation.
    pub(super) added: u32,
    /// CRCs of all batches that leaders have accepted, by partition.
    written: BTreeMap<Key, BTreeSet<u32>>,
    violation: Option<String>,
}

impl TopicChecker {
    pub(super) fn published(&mut self, image: &MetadataImage) -> Result<(), String> {
        if image.offset() <= self.seen {
            return Ok(());
        }
        self.seen = image.offset();
        let Some(topic) = image.topic(CHURN_TOPIC) else { return Ok(()) };
        let has = topic.partitions.len();
        let had = self.ids.insert(topic.id, has).unwrap_or(has);
        if has < had {
            return Err(format!("{} has had {had} partitions, and has {has}", topic.name));
        }
        self.added += (has - had) as u32;
        Ok(())
    }

    pub(super) fn deleted(&self) -> u32 {
        (self.ids.len() as u32).saturating_sub(1)
    }

    pub(super) fn is_of_churn(&self, key: &Key) -> bool {
        self.ids.contains_key(&key.0)
    }

    /// Records a batch accepted by a leader. `known` is whether the topic exists in its metadata.
    pub(super) fn written(&mut self, machine: usize, key: Key, batch: &Bytes, known: bool) {
        if !known {
            let what = format!("{machine} takes records for {key:?}, which it knows to be deleted");
            self.violation.get_or_insert(what);
        }
        if let Ok(batch) = Batch::parse(batch) {
            self.written.entry(key).or_default().insert(batch.header().crc);
        }
    }

    /// Checks that a replica holds only batches written to this topic id.
    pub(super) fn holds_its_own(
        &self,
        machine: usize,
        key: Key,
        hosted: &Hosted,
    ) -> Result<(), String> {
        if let Some(what) = &self.violation {
            return Err(what.clone());
        }
        if !self.is_of_churn(&key) {
            return Ok(());
        }
        let log = hosted.replica.log();
        let of = self.written.get(&key);
        for batch in hosted.batches(log.start_offset(), log.end_offset())? {
            let header = batch.header();
            if of.is_none_or(|written| !written.contains(&header.crc)) {
                let base = header.base_offset;
                return Err(format!(
                    "{machine} holds at {base} of {key:?} what was never written to that topic"
                ));
            }
        }
        Ok(())
    }
}

impl World {
    /// Checks eligible leaders after the high watermark advances.
    pub(super) fn holders_have_all(&mut self, leader: usize, key: Key) {
        let Some(process) = &self.machines[leader].process else { return };
        let Some(hosted) = process.partitions.get(&key) else { return };
        let (epoch, mark) =
            (hosted.replica.assignment().leader_epoch, hosted.replica.high_watermark().offset);
        // A deposed leader's commits are not observable.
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

    /// Checks eligible leaders after a metadata change.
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

    /// Returns a machine's log end offset, or its last one if the process has stopped.
    pub(super) fn end_at(&self, machine: usize, key: &Key) -> Option<i64> {
        let of = self.machines.get(machine)?;
        let hosted = of.process.as_ref().and_then(|process| process.partitions.get(key));
        let left = || of.ends.get(key).copied();
        hosted.map(|hosted| hosted.replica.log().end_offset()).or_else(left)
    }

    /// Checks a newly opened log if its broker is eligible to lead.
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

    /// Checks that every open replica has a directory with the matching topic id.
    pub(super) fn dirs_are_their_own(&mut self, machine: usize) {
        let of = &self.machines[machine];
        let Some(process) = of.process.as_ref().filter(|_| self.plan.churns) else { return };
        let Ok(folders) = of.disk.look(|| process.log_dir.folders()) else { return };
        let by_name = self.has(Mistake::FoldersByName);
        let is_open = |key: &Key, hosted: &Hosted| {
            let id = key.0.to_string();
            folders.iter().any(|folder| {
                (&*folder.topic, folder.partition) == (&*hosted.topic, key.1)
                    && (by_name || folder.topic_id.as_ref() == Some(&id))
            })
        };
        let lost = process.partitions.iter().find(|(key, hosted)| !is_open(key, hosted));
        if let Some((key, hosted)) = lost {
            let what = format!("{machine}'s folder of {}, {key:?}, is gone", hosted.topic);
            self.checker.note(Err(what));
        }
    }

    /// Checks that only existing partitions have live directories. Deleted ones must be removed or,
    /// if the broker was down, moved aside.
    pub(super) fn dirs_lack(&self) -> Option<String> {
        let image = self.checker.metadata.newest()?;
        let by_name = self.has(Mistake::FoldersByName);
        self.machines.iter().filter(|_| self.plan.churns).find_map(|machine| {
            let process = machine.process.as_ref()?;
            let (folders, names) = machine.disk.look(|| {
                Some((process.log_dir.folders().ok()?, machine.disk.list(&data_dir()).ok()?))
            })?;
            let id = machine.id as i32;
            let stray = folders.iter().find(|Folder { topic, partition, topic_id }| {
                !image.claims(id, topic, *partition, topic_id.as_deref().filter(|_| !by_name))
            });
            if let Some(stray) = stray {
                return Some(format!("{id} has a stray directory: {stray:?}"));
            }
            let left = |name: &&String| {
                // A directory without a topic id was never flushed, and is also moved aside.
                let stray = name.ends_with("-stray")
                    && !name.ends_with(".unclaimed-stray")
                    && !process.strays.contains(name);
                name.ends_with("-delete") || stray
            };
            names.iter().find(left).map(|name| format!("{id} was there, and keeps {name}"))
        })
    }
}
