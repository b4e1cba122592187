//! Checks group invariants:
//!
//! - A partition has at most one owner per generation or epoch.
//! - A fetched offset is never older than the last acknowledged commit.
//! - An offset is removed only if its topic is deleted, or the retention period has elapsed since
//!   both its commit and the group becoming empty.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use groups::record::Entry;
use protocol::messages::{
    ConsumerGroupHeartbeatResponse, ConsumerGroupMemberMetadataKey as MemberKey,
    ConsumerGroupMetadataKey as GroupKey, StreamsGroupMemberMetadataKey,
};
use protocol::{Decoder, Message, Str, Uuid};

use super::client::{Kind, topic_of};
use super::coordinator::{Offset, group_name};
use super::hosted::Taken;
use super::message::Key;
use super::world::World;

/// `offsets.retention.minutes`, in milliseconds.
pub(super) const RETENTION_MS: i64 = 400;

/// A generation as observed by its members.
#[derive(Debug, Default)]
struct Generation {
    /// Time at which the first member received its assignment.
    told_at: u64,
    assigned: BTreeMap<Str, Vec<i32>>,
}

#[derive(Debug, Default)]
pub(super) struct GroupChecker {
    /// By group and generation.
    generations: BTreeMap<(usize, i32), Generation>,
    /// Requested offset commits.
    asked: BTreeSet<Offset>,
    /// Ownership in new-protocol groups.
    pub(super) owners: Owners,
    pub(super) positions: Positions,
    /// Number of assignments sent.
    pub(super) count: u32,
}

impl GroupChecker {
    /// Checks that assignments are stable and disjoint within a generation.
    pub(super) fn assigned(
        &mut self,
        now: u64,
        (group, generation): (usize, i32),
        member: Str,
        partitions: Vec<i32>,
    ) -> Result<(), String> {
        self.count += 1;
        let of = self
            .generations
            .entry((group, generation))
            .or_insert_with(|| Generation { told_at: now, assigned: BTreeMap::new() });
        if let Some(known) = of.assigned.get(&member)
            && *known != partitions
        {
            return Err(format!(
                "generation {generation} of group {group}: {member} was given {known:?}, and now {partitions:?}"
            ));
        }
        let others = of.assigned.iter().filter(|(other, _)| **other != member);
        for (other, theirs) in others {
            if let Some(both) = theirs.iter().find(|p| partitions.contains(p)) {
                return Err(format!(
                    "generation {generation} of group {group}: partition {both} was given to {other} and to {member}"
                ));
            }
        }
        of.assigned.insert(member, partitions);
        Ok(())
    }

    /// Records an offset commit request.
    pub(super) fn asks_to_commit(&mut self, offset: Offset) {
        self.asked.insert(offset);
    }

    /// Checks that a fetched offset was committed for this topic id, not just its name.
    pub(super) fn is_told(&self, offset: Offset) -> Result<(), String> {
        if self.asked.contains(&offset) {
            return Ok(());
        }
        let (group, (topic_id, partition), offset) = offset;
        Err(format!(
            "group {group} is told {offset} of partition {partition} of {topic_id}, which was \
             never committed for that topic"
        ))
    }

    /// Checks that a commit was not accepted from an already superseded generation.
    pub(super) fn commits(
        &self,
        group: usize,
        generation: i32,
        taken_at: u64,
    ) -> Result<(), String> {
        let newer = (group, generation + 1)..=(group, i32::MAX);
        let newer = self.generations.range(newer).find(|(_, of)| of.told_at < taken_at);
        newer.map_or(Ok(()), |((_, newer), _)| {
            Err(format!(
                "group {group} has had generation {newer}, and an offset of generation {generation} was taken after that"
            ))
        })
    }
}

/// Assignments sent to members.
#[derive(Debug, Default)]
pub(super) struct Owners {
    /// By group, epoch and partition.
    told: BTreeMap<(usize, i32, Key), Str>,
    /// Assignment times and clients in order, by group and partition.
    got: BTreeMap<(usize, Key), Vec<(u64, usize)>>,
    /// Deadline and client of each reservation for an absent static member, by group and partition.
    kept: BTreeMap<(usize, Key), (u64, usize)>,
    /// Number of partition moves between members.
    pub(super) moves: u32,
}

impl Owners {
    /// Records a member's partitions and checks that they have no other owner in this epoch.
    pub(super) fn has(
        &mut self,
        (group, epoch): (usize, i32),
        member: &Str,
        partitions: &BTreeSet<Key>,
    ) -> Result<(), String> {
        for key in partitions {
            let owner = self.told.entry((group, epoch, *key)).or_insert_with(|| member.clone());
            if owner != member {
                return Err(format!(
                    "epoch {epoch} of group {group}: {owner} and {member} have partition {} of {}",
                    key.1, key.0
                ));
            }
        }
        Ok(())
    }

    /// Reserves partitions at least until `until` for a static member whose temporary leave was
    /// acknowledged.
    pub(super) fn keep(&mut self, until: u64, group: usize, client: usize, of: &BTreeSet<Key>) {
        self.kept.extend(of.iter().map(|key| ((group, *key), (until, client))));
    }

    pub(super) fn is_back(&mut self, client: usize) {
        self.kept.retain(|_, (_, of)| *of != client);
    }

    pub(super) fn got(
        &mut self,
        now: u64,
        group: usize,
        client: usize,
        partitions: &[Key],
    ) -> Result<(), String> {
        for key in partitions {
            if let Some((until, other)) = self.kept.get(&(group, *key))
                && now < *until
            {
                return Err(format!(
                    "client {client} of group {group} gets partition {}, which is kept for {other} until {until}",
                    key.1
                ));
            }
            let owners = self.got.entry((group, *key)).or_default();
            self.moves += u32::from(owners.last().is_some_and(|(_, last)| *last != client));
            owners.push((now, client));
        }
        Ok(())
    }

    /// Checks that the client had not lost the partition when the coordinator accepted its commit.
    pub(super) fn commits(&self, taken: &Taken) -> Result<(), String> {
        let Some(owners) = self.got.get(&(taken.group, taken.key)) else { return Ok(()) };
        match owners.iter().rfind(|(at, _)| *at < taken.at) {
            Some((at, owner)) if *owner != taken.client => Err(format!(
                "client {owner} of group {} has had partition {} since {at}, and an offset of client {} was taken after that",
                taken.group, taken.key.1, taken.client
            )),
            _ => Ok(()),
        }
    }
}

/// Log positions of the latest acknowledged offset commits.
#[derive(Debug, Default)]
pub(super) struct Positions {
    /// By group and partition, then by the epoch of the coordinator that acknowledged it.
    acknowledged: BTreeMap<(usize, Key), BTreeMap<i32, i64>>,
}

impl Positions {
    pub(super) fn acknowledge(&mut self, epoch: i32, taken: &Taken) {
        let of = self.acknowledged.entry((taken.group, taken.key)).or_default();
        let newest = of.entry(epoch).or_insert(taken.log_offset);
        *newest = taken.log_offset.max(*newest);
    }

    /// Checks the offset at log position `place`, returned by the coordinator of `epoch`.
    fn told(&self, epoch: i32, (group, key): (usize, Key), place: i64) -> Result<(), String> {
        let known = self.acknowledged.get(&(group, key));
        let newest = known.and_then(|of| of.range(..=epoch).map(|(_, place)| *place).max());
        match newest {
            Some(newest) if newest > place => Err(format!(
                "group {group} is told its offset of partition {} at {place}, and the one at {newest} was acknowledged",
                key.1
            )),
            _ => Ok(()),
        }
    }
}

impl World {
    /// Checks that no other member still owns the partitions about to be assigned.
    pub(super) fn partitions_are_given(
        &mut self,
        machine: usize,
        key: Key,
        (to, id): (usize, u64),
        answer: &ConsumerGroupHeartbeatResponse,
    ) {
        let (Some(assignment), Some(client)) =
            (&answer.assignment, to.checked_sub(self.machines.len()))
        else {
            return;
        };
        let Kind::Subscriber(member) = &self.clients[client].kind else { return };
        let topics = assignment.topic_partitions.iter();
        let given: BTreeSet<Key> =
            topics.flat_map(|of| of.partitions.iter().map(|p| (of.topic_id, *p))).collect();
        let Some(process) = &self.machines[machine].process else { return };
        let hosted = process.partitions.get(&key);
        let Some(of) = hosted.and_then(|hosted| hosted.coordinator.as_ref()) else { return };
        let name = group_name(member.group);
        // A replaced coordinator does not know about newer members.
        if !self.checker.is_newest(&key, of.epoch) {
            return;
        }
        let consumers = of.groups.cell(&name).and_then(|cell| cell.consumer_group());
        let streams = of.groups.describe_streams(&name).members;
        let is_member = |id: &Str| {
            consumers.is_some_and(|group| group.members.contains_key(id))
                || streams.iter().any(|member| member.member_id == *id)
        };
        let others = self.clients.iter().enumerate().filter(|(number, _)| *number != client);
        let mut both = others.filter_map(|(number, other)| match &other.kind {
            Kind::Subscriber(other)
                if other.group == member.group && is_member(&other.id()) && !other.goes() =>
            {
                Some((number, other.owned.intersection(&given).next()?.1))
            }
            _ => None,
        });
        if let Some((other, partition)) = both.next().filter(|_| member.awaits(id)) {
            self.checker.note(Err(format!(
                "client {client} of group {name} is given partition {partition}, and client {other} has it still"
            )));
        }
    }

    /// Checks the offsets that a coordinator is about to return.
    pub(super) fn positions_are_told(&mut self, machine: usize, coordinator: &Key, group: usize) {
        let Some(process) = &self.machines[machine].process else { return };
        let hosted = process.partitions.get(coordinator);
        let Some(of) = hosted.and_then(|hosted| hosted.coordinator.as_ref()) else { return };
        let mut checked = Ok(());
        for lane in 0..self.plan.lanes() {
            let Some(topic_id) = topic_of(&process.applied, &self.plan, lane) else { continue };
            let (topic, index) = self.plan.lane(lane);
            let told = of.groups.offset(&group_name(group), (topic, Some(&topic_id)), index);
            // Expired offsets are absent.
            if let Some(told) = told {
                let key = (group, (topic_id, index));
                let positions = &self.checker.groups.positions;
                checked = checked.and_then(|()| positions.told(of.epoch, key, told.log_offset));
            }
        }
        self.checker.note(checked);
    }
}

/// Offset expirations recorded in a partition of `__consumer_offsets`.
#[derive(Debug, Default)]
pub(super) struct Expiries {
    /// Last commit time and topic id, by group, topic and partition.
    newest: BTreeMap<(Str, Str, i32), (i64, Uuid)>,
    /// Time of the last member record of each new-protocol group.
    members: BTreeMap<Str, i64>,
    /// Offsets removed early, which is valid only if their topic was deleted.
    early: Vec<(Uuid, String)>,
}

impl Expiries {
    /// Processes the next record. `written_ms` is on the coordinator's clock.
    pub(super) fn take(&mut self, entry: &Entry, written_ms: i64) {
        let Entry::Offset { group, topic, partition, committed } = entry else { return };
        let key = (group.clone(), topic.clone(), *partition);
        if let Some(committed) = committed {
            self.newest.insert(key, (committed.commit_ms, committed.topic_id));
            return;
        }
        let Some((commit_ms, topic_id)) = self.newest.remove(&key) else { return };
        let member_ms = self.members.get(group).copied().unwrap_or(commit_ms);
        let age = written_ms - commit_ms.max(member_ms);
        if age < RETENTION_MS {
            let what = format!(
                "the offset of group {group} for {partition} of {topic} is forgotten {age} ms after it was committed, or the group had a member"
            );
            self.early.push((topic_id, what));
        }
    }

    /// Processes a member record. Offset retention starts only when the group becomes empty.
    pub(super) fn see_member(&mut self, key: &Bytes, is_tombstone: bool, written_ms: i64) {
        let mut decoder = Decoder::new(key.clone());
        match decoder.i16() {
            // Both kinds of groups have the same fields in these keys.
            Ok(MemberKey::RECORD_TYPE | StreamsGroupMemberMetadataKey::RECORD_TYPE) => {
                if let Ok(member) = MemberKey::decode(&mut decoder, 0) {
                    self.members.insert(member.group_id, written_ms);
                }
            }
            // The group continues as a classic group, which has no per-member records.
            Ok(GroupKey::RECORD_TYPE) if is_tombstone => {
                if let Ok(group) = GroupKey::decode(&mut decoder, 0) {
                    self.members.remove(&group.group_id);
                }
            }
            _ => {}
        }
    }

    /// Checks that every removed offset had expired or belonged to a deleted topic.
    pub(super) fn check(&self, exists: impl Fn(&Uuid) -> bool) -> Result<(), String> {
        let early = self.early.iter().find(|(topic_id, _)| exists(topic_id));
        early.map_or(Ok(()), |(_, what)| Err(what.clone()))
    }
}
