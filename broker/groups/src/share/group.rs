//! Persisted share group state, and ShareGroupDescribe.

use std::collections::{BTreeMap, BTreeSet};

use protocol::messages::share_group_describe_response::{
    Assignment, DescribedGroup, Member, TopicPartitions,
};
use protocol::messages::{
    ShareGroupMemberMetadataValue as Profile, ShareGroupMetadataValue as GroupValue,
    ShareGroupTargetAssignmentMetadataValue as AssignmentValue,
};
use protocol::{Str, Uuid};

use crate::assignors::{Partitions, simple};
use crate::consumer::Topics;

/// The persisted state of a share group.
///
/// Each record type has a separate field, so the state does not depend on the order that compaction
/// leaves between them.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ShareGroup {
    pub(super) metadata: GroupValue,
    pub(super) assignment: AssignmentValue,
    pub(super) members: BTreeMap<Str, Profile>,
    pub(super) targets: BTreeMap<Str, Partitions>,
    pub(super) progress: BTreeMap<Str, Progress>,
    pub(super) topics: TopicStates,
}

/// A member's current epoch and assignment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Progress {
    pub(super) epoch: i32,
    /// The previous epoch, in case the response with the new one was lost.
    pub(super) previous_epoch: i32,
    pub(super) assigned: Partitions,
}

/// The topics that may have state in the share coordinator.
pub(super) type TopicStates = BTreeMap<Uuid, TopicState>;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TopicState {
    pub(super) name: Str,
    /// Partitions whose initialization was requested but not confirmed.
    pub(super) initializing: BTreeSet<i32>,
    pub(super) initialized: BTreeSet<i32>,
    /// Whether the deletion of the topic's state was requested but not confirmed.
    pub(super) is_deleting: bool,
}

/// A change to a share group, stored as one record. `None` is a tombstone.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Change {
    Group(Option<GroupValue>),
    Assignment(Option<AssignmentValue>),
    Profile(Str, Option<Box<Profile>>),
    Target(Str, Option<Partitions>),
    Progress(Str, Option<Progress>),
    Topics(Option<TopicStates>),
}

impl ShareGroup {
    /// Returns whether the group has no members.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Returns Kafka's name for the group's state.
    pub fn state_name(&self) -> &'static str {
        if self.is_empty() { "Empty" } else { "Stable" }
    }

    /// Returns the partitions that have delivery state.
    pub fn initialized(&self) -> Partitions {
        let topics = self.topics.iter().filter(|(_, topic)| !topic.initialized.is_empty());
        topics.map(|(id, topic)| (*id, topic.initialized.clone())).collect()
    }

    pub(crate) fn has_epoch(&self) -> bool {
        self.metadata.epoch > 0
    }

    pub(super) fn subscribed_topics(&self) -> BTreeSet<&Str> {
        self.members.values().flat_map(|member| &member.subscribed_topic_names).collect()
    }

    /// Applies a record. The group exists while it has any record.
    pub(crate) fn apply(group: &mut Option<Self>, change: &Change) {
        group.get_or_insert_default().change(change.clone());
        group.take_if(|group| *group == Self::default());
    }

    pub(super) fn change(&mut self, change: Change) {
        fn set<V>(map: &mut BTreeMap<Str, V>, id: Str, value: Option<V>) {
            match value {
                Some(value) => map.insert(id, value),
                None => map.remove(&id),
            };
        }
        match change {
            Change::Group(None) => *self = Self::default(),
            Change::Group(Some(metadata)) => self.metadata = metadata,
            Change::Assignment(assignment) => self.assignment = assignment.unwrap_or_default(),
            Change::Profile(id, profile) => set(&mut self.members, id, profile.map(|boxed| *boxed)),
            Change::Target(id, target) => set(&mut self.targets, id, target),
            Change::Progress(id, progress) => set(&mut self.progress, id, progress),
            Change::Topics(topics) => self.topics = topics.unwrap_or_default(),
        }
    }

    pub(crate) fn describe(&self, group_id: &Str, topics: &dyn Topics) -> DescribedGroup {
        let member = |(member_id, profile): (&Str, &Profile)| {
            let progress = self.progress.get(member_id).cloned().unwrap_or_default();
            let assigned = progress.assigned.into_iter().filter_map(|(topic_id, partitions)| {
                let topic_name = topics.by_id(&topic_id)?.name;
                let partitions = partitions.into_iter().collect();
                Some(TopicPartitions { topic_id, topic_name, partitions })
            });
            Member {
                member_id: member_id.clone(),
                rack_id: profile.rack_id.clone(),
                member_epoch: progress.epoch,
                client_id: profile.client_id.clone(),
                client_host: profile.client_host.clone(),
                subscribed_topic_names: profile.subscribed_topic_names.clone(),
                assignment: Assignment { topic_partitions: assigned.collect() },
            }
        };
        DescribedGroup {
            group_id: group_id.clone(),
            group_state: self.state_name().into(),
            group_epoch: self.metadata.epoch,
            assignment_epoch: self.assignment.assignment_epoch,
            assignor_name: simple::NAME.into(),
            members: self.members.iter().map(member).collect(),
            ..DescribedGroup::default()
        }
    }
}
