//! ConsumerGroupDescribe.

use std::collections::BTreeMap;

use protocol::messages::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};
use protocol::{ErrorCode, Str, Uuid};

use super::group::ConsumerGroup;
use super::member::Member;
use super::topics::Topics;

/// `AuthorizedOperations` when nobody has asked for them.
const NOT_ASKED: i32 = i32::MIN;

impl ConsumerGroup {
    /// The group for ConsumerGroupDescribe. `assignor` is that of groups whose members do not ask for one.
    pub(crate) fn describe(
        &self,
        id: &Str,
        assignor: &'static str,
        topics: &dyn Topics,
    ) -> DescribedGroup {
        let member = |(member_id, member): (&Str, &Member)| {
            let (profile, progress) = (&member.profile, &member.progress);
            let assigned = progress.assigned.iter();
            let assigned = assigned.map(|(topic, of)| (topic, of.keys().copied().collect()));
            let target = self.target.get(member_id).into_iter().flatten();
            let target = target.map(|(topic, of)| (topic, of.iter().copied().collect()));
            DescribedMember {
                member_id: member_id.clone(),
                instance_id: profile.instance_id.clone(),
                rack_id: profile.rack_id.clone(),
                member_epoch: progress.epoch,
                client_id: profile.client_id.clone(),
                client_host: profile.client_host.clone(),
                subscribed_topic_names: profile.topics.iter().cloned().collect(),
                subscribed_topic_regex: profile.regex.clone(),
                assignment: assignment(assigned, topics),
                target_assignment: assignment(target, topics),
                member_type: if member.is_classic() { 0 } else { 1 },
            }
        };
        DescribedGroup {
            error_code: ErrorCode::NONE.0,
            error_message: None,
            group_id: id.clone(),
            group_state: self.state().name().into(),
            group_epoch: self.epoch,
            assignment_epoch: self.assignment_epoch,
            assignor_name: self.wanted_assignor().cloned().unwrap_or(assignor.into()),
            members: self.members.iter().map(member).collect(),
            authorized_operations: NOT_ASKED,
        }
    }
}

/// Topics that were deleted are left out: they have no name any more.
fn assignment<'a>(
    partitions: impl Iterator<Item = (&'a Uuid, Vec<i32>)>,
    topics: &dyn Topics,
) -> Assignment {
    let names: BTreeMap<Str, TopicPartitions> = partitions
        .filter_map(|(topic_id, partitions)| {
            let topic_name = topics.by_id(topic_id)?.name;
            Some((
                topic_name.clone(),
                TopicPartitions { topic_id: *topic_id, topic_name, partitions },
            ))
        })
        .collect();
    Assignment { topic_partitions: names.into_values().collect() }
}

/// The answer for a group that there is not.
pub(crate) fn no_group(id: &Str) -> DescribedGroup {
    DescribedGroup {
        error_code: ErrorCode::GROUP_ID_NOT_FOUND.0,
        error_message: Some(format!("Group {id} is not a consumer group.").into()),
        group_id: id.clone(),
        authorized_operations: NOT_ASKED,
        ..DescribedGroup::default()
    }
}
