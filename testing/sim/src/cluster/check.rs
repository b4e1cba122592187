//! [`Checker`]: what must never happen.

use std::collections::{BTreeMap, BTreeSet};

use protocol::records::BatchHeader;

use super::CHURN_TOPIC;
use super::coordinator::{Coordinator, Offset};
use super::elections::Elections;
use super::group_check::GroupChecker;
use super::history::History;
use super::hosted::Hosted;
use super::message::Key;
use super::topic_check::TopicChecker;
use super::transaction_check::TransactionChecker;
use super::waits::Taken;
use crate::metadata_check::MetadataChecker;
use crate::quorum::check::Checker as Notes;

/// What the run has shown so far.
#[derive(Debug, Default)]
pub(super) struct Checker {
    /// Metadata is one history.
    pub(super) metadata: MetadataChecker,
    /// Numbers in the metadata are there for ever once they are acknowledged.
    pub(super) notes: Notes,
    pub(super) groups: GroupChecker,
    pub(super) topics: TopicChecker,
    pub(super) transactions: TransactionChecker,
    pub(super) elections: Elections,
    partitions: BTreeMap<Key, History>,
    producer_ids: BTreeSet<i64>,
    acknowledged: u32,
    /// The first broken promise, where no answer could carry it.
    pub(super) violation: Option<String>,
}

impl Checker {
    /// Something has happened to a replica.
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
                    "{machine} believes in {mark} of {topic}-{index}, which nobody has committed"
                ));
            }
            return Ok(());
        }
        let epoch = replica.assignment().leader_epoch;
        let start = replica.log().start_offset();
        of.has_sequences = !hosted.is_offsets();
        of.is_made_anew = &*hosted.topic == CHURN_TOPIC;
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

    /// A machine begins to lead: it has all that was committed under leaders before it.
    pub(super) fn leads(&mut self, machine: usize, key: Key, hosted: &Hosted) {
        let epoch = hosted.replica.assignment().leader_epoch;
        let of = self.partitions.entry(key).or_default();
        let other = *of.epochs.entry(epoch).or_insert(machine);
        let anew = self.elections.unclean_up_to(&key, epoch);
        let anew = anew.map_or(Ok(()), |unclean| of.begin_anew(hosted, unclean));
        let mut checked = anew.and_then(|()| of.is_in(hosted, epoch));
        if other != machine {
            checked = Err(format!("epoch {epoch} has two leaders, {other} and {machine}"));
        }
        let name = (&hosted.topic, key.1);
        self.note(checked.map_err(|e| format!("new leader {machine} of {name:?}: {e}")));
        self.looked_at(machine, key, hosted);
    }

    /// A compacted segment has taken its place in a log.
    pub(super) fn compacted(&mut self, machine: usize, key: Key, hosted: &Hosted) {
        let Some(of) = self.partitions.get(&key) else { return };
        let (log, mark) = (hosted.replica.log(), hosted.replica.high_watermark().offset);
        let kept = hosted
            .batches(log.start_offset(), log.end_offset())
            .and_then(|batches| of.keyed.are_kept(&batches, mark));
        self.note(kept.map_err(|e| format!("{machine}, {}-{}: {e}", hosted.topic, key.1)));
    }

    /// A replica has all that was ever committed.
    pub(super) fn has_all(&self, key: Key, hosted: &Hosted) -> Result<(), String> {
        self.partitions.get(&key).map_or(Ok(()), |of| of.is_in(hosted, i32::MAX))
    }

    /// How far a partition is committed.
    pub(super) fn end_of(&self, key: Key) -> i64 {
        self.partitions.get(&key).map_or(0, |of| of.end)
    }

    /// A producer is told that its batch is committed.
    pub(super) fn acknowledge(&mut self, key: Key, base: i64, crc: u32) -> Result<(), String> {
        self.acknowledged += 1;
        let has = self.partitions.entry(key).or_default().has(base, crc);
        has.map_err(|e| format!("{base} of {} is acknowledged, and {e}", key.1))
    }

    /// A consumer is given a batch.
    pub(super) fn read(&self, key: Key, header: &BatchHeader) -> Result<(), String> {
        let base = header.base_offset;
        let has =
            self.partitions.get(&key).map_or(Err("not committed"), |of| of.has(base, header.crc));
        has.map_err(|e| format!("{base} of {} is read, and {e}", key.1))
    }

    /// A leader tells how far records are committed: not less than its predecessors did.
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

    /// Whether nobody has led a partition since this epoch, and nothing of it was lost.
    pub(super) fn is_newest(&self, key: &Key, epoch: i32) -> bool {
        let of = self.partitions.get(key);
        of.is_some_and(|of| !of.has_lost() && of.epochs.keys().all(|other| *other <= epoch))
    }

    /// Whether an unclean election has lost anything of a partition, or may have.
    pub(super) fn has_lost(&self, key: &Key) -> bool {
        self.partitions.get(key).is_some_and(History::has_lost)
    }

    /// The sequence after that of a producer's last committed batch in a partition.
    pub(super) fn next_sequence(&self, key: &Key, producer: (i64, i16)) -> Option<i32> {
        self.partitions.get(key)?.next_sequence(producer)
    }

    /// A member is told that an offset is committed.
    pub(super) fn offset_told(&mut self, key: Key, offset: Offset) {
        let of = self.partitions.entry(key).or_default();
        let epoch = of.epochs.last_key_value().map_or(0, |(epoch, _)| *epoch);
        of.offsets.insert((offset, epoch));
    }

    /// An offset is committed that a coordinator took at a time, from a member of a generation.
    pub(super) fn offset_taken(&mut self, epoch: i32, taken: &Taken) {
        self.groups.positions.acknowledge(epoch, taken);
        let checked = self.groups.commits(taken.group, taken.generation, taken.at);
        let checked = checked.and_then(|()| self.groups.owners.commits(taken));
        self.note(checked);
    }

    pub(super) fn count_acknowledged(&mut self) {
        self.acknowledged += 1;
    }

    /// A coordinator begins to serve: it knows what was told under coordinators before it.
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

    /// A producer is given an id.
    pub(super) fn producer_id_given(&mut self, id: i64) -> Result<(), String> {
        if self.producer_ids.insert(id) {
            return Ok(());
        }
        Err(format!("producer id {id} is given to two producers"))
    }

    /// Leaders that there were, of all partitions.
    pub(super) fn elections(&self) -> u32 {
        self.partitions.values().map(|of| of.epochs.len() as u32).sum()
    }

    pub(super) fn acknowledged(&self) -> u32 {
        self.acknowledged
    }
}
