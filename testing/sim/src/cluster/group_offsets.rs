//! The offsets of groups: committed and read, as `broker::group::offsets` does around [`groups::Coordinator`].

use groups::coordinator::{CommitPartition, Committer};
use protocol::{ErrorCode, Str, Uuid};

use super::Mistake;
use super::client::topic_of;
use super::coordinator::{Coordinator, group_name};
use super::message::{GroupAnswer, GroupOffsets, Key};
use super::waits::Taken;
use super::world::World;

impl World {
    /// As `broker::group::operations` tells them: what was committed for a topic of before is not this one's.
    pub(super) fn offsets_of(
        &self,
        machine: usize,
        key: &Key,
        group: usize,
    ) -> Vec<(i32, Uuid, i64)> {
        let by_name = self.has(Mistake::OffsetsByName);
        let Some(process) = &self.machines[machine].process else { return Vec::new() };
        let hosted = process.partitions.get(key);
        let Some(coordinator) = hosted.and_then(|hosted| hosted.coordinator.as_ref()) else {
            return Vec::new();
        };
        let offset = |lane| {
            let topic_id = topic_of(&process.applied, &self.plan, lane)?;
            let (topic, index) = self.plan.lane(lane);
            let topic = (topic, (!by_name).then_some(&topic_id));
            Some((lane, topic_id, coordinator.offset(group, topic, index)))
        };
        (0..self.plan.lanes()).filter_map(offset).collect()
    }

    /// What the coordinator is given for a commit; `None` if this broker does not know one of the topics.
    pub(super) fn commit_request(
        &self,
        machine: usize,
        of: &GroupOffsets,
    ) -> Option<(Committer, Vec<CommitPartition>)> {
        let image = &self.machines[machine].process.as_ref()?.applied;
        let partitions = of.offsets.iter().map(|(id, offset)| {
            Some(CommitPartition {
                topic: id.topic.clone(),
                topic_id: image.topic(&id.topic)?.id,
                partition: id.partition,
                offset: *offset,
                leader_epoch: -1,
                metadata: Str::EMPTY,
            })
        });
        let committer = Committer {
            group_id: of.group.clone(),
            member_id: of.member.clone(),
            instance_id: None,
            generation: of.generation,
            retention_ms: None,
            unknown_group: ErrorCode::ILLEGAL_GENERATION,
        };
        Some((committer, partitions.collect::<Option<_>>()?))
    }

    pub(super) fn commit_all(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        offsets: &GroupOffsets,
    ) {
        let Some((committer, partitions)) = self.commit_request(machine, offsets) else {
            let unknown = GroupAnswer::Code(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
            return self.answer_member(machine, who, unknown);
        };
        let now = self.group_now(machine);
        let Some(Coordinator { groups, .. }) = self.coordinator(machine, &key) else { return };
        let outputs = groups.commit(&committer, &partitions, who, now);
        self.carry_out(machine, key, outputs, None);
    }

    /// A member commits an offset: written as a record, answered when that is committed.
    pub(super) fn commit(
        &mut self,
        machine: usize,
        who: (usize, u64),
        key: Key,
        (mut member_id, generation): (Str, i32),
        commit: (usize, i32, Uuid, i64),
    ) {
        let (now, at) = (self.group_now(machine), self.now());
        let unfenced = self.has(Mistake::CommitsUnfenced);
        let (group, lane, topic_id, offset) = commit;
        let (topic, partition) = self.plan.lane(lane);
        let client = who.0 - self.machines.len();
        let taken =
            Taken { group, generation, key: (topic_id, partition), log_offset: -1, client, at };
        let is_new = self.plan.has_subscribers(group);
        let unfenced = unfenced || (is_new && self.has(Mistake::SubscribersUnfenced));
        let Some(process) = self.process(machine) else { return };
        let known = process.applied.topic_by_id(&topic_id);
        if known.is_none_or(|of| of.partition(partition).is_none()) {
            let unknown = GroupAnswer::Code(ErrorCode::UNKNOWN_TOPIC_ID);
            return self.answer_member(machine, who, unknown);
        }
        let (group_id, mut generation) = (group_name(group), generation);
        let Some(Coordinator { groups, .. }) = self.coordinator(machine, &key) else { return };
        if unfenced && let Some(cell) = groups.cell(&group_id) {
            let group = cell.consumer_group();
            if let Some(present) = cell.group.members().next() {
                (member_id, generation) = (present.id.clone(), cell.group.generation());
            } else if let Some((id, present)) = group.and_then(|of| of.members.first_key_value()) {
                (member_id, generation) = (id.clone(), present.progress.epoch);
            }
        }
        let committer = Committer {
            group_id,
            member_id,
            instance_id: None,
            generation,
            retention_ms: None,
            unknown_group: match is_new {
                true => ErrorCode::GROUP_ID_NOT_FOUND,
                false => ErrorCode::ILLEGAL_GENERATION,
            },
        };
        let partition = CommitPartition {
            topic: Str::from_static(topic),
            topic_id,
            partition,
            offset,
            leader_epoch: -1,
            metadata: Str::EMPTY,
        };
        let outputs = groups.commit(&committer, &[partition], who, now);
        self.carry_out(machine, key, outputs, Some(taken));
    }
}
