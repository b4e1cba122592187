//! Kafka's records of share groups in `__consumer_offsets` (`ShareGroup…Key`, `ShareGroup…Value`).

use std::collections::BTreeSet;

use bytes::Bytes;
use protocol::messages::share_group_current_member_assignment_value::TopicPartitions;
use protocol::messages::share_group_state_partition_metadata_value::{
    TopicInfo, TopicPartitionsInfo,
};
use protocol::messages::share_group_target_assignment_member_value::TopicPartition;
use protocol::messages::{
    ShareGroupCurrentMemberAssignmentKey as ProgressKey,
    ShareGroupCurrentMemberAssignmentValue as ProgressValue,
    ShareGroupMemberMetadataKey as ProfileKey, ShareGroupMetadataKey as GroupKey,
    ShareGroupStatePartitionMetadataKey as TopicsKey,
    ShareGroupStatePartitionMetadataValue as TopicsValue,
    ShareGroupTargetAssignmentMemberKey as TargetKey,
    ShareGroupTargetAssignmentMemberValue as TargetValue,
    ShareGroupTargetAssignmentMetadataKey as AssignmentKey,
};
use protocol::{DecodeError, Decoder, EncodeError, Message, Str, Uuid};

use super::group::{Change, Progress, TopicState, TopicStates};
use crate::assignors::Partitions;
use crate::consumer::record::{VERSION, record};
use crate::record::{KeyValue, decode_owned};

/// The only state of a member, because it never waits for a revocation.
const STABLE: i8 = 0;

pub(crate) fn write(group: &Str, change: Change) -> Result<KeyValue, EncodeError> {
    let group_id = group.clone();
    match change {
        Change::Group(value) => record(GroupKey::RECORD_TYPE, &GroupKey { group_id }, value),
        Change::Assignment(value) => {
            record(AssignmentKey::RECORD_TYPE, &AssignmentKey { group_id }, value)
        }
        Change::Profile(member_id, profile) => {
            let key = ProfileKey { group_id, member_id };
            record(ProfileKey::RECORD_TYPE, &key, profile.map(|boxed| *boxed))
        }
        Change::Target(member_id, target) => {
            let key = TargetKey { group_id, member_id };
            record(TargetKey::RECORD_TYPE, &key, target.map(target_value))
        }
        Change::Progress(member_id, progress) => {
            let key = ProgressKey { group_id, member_id };
            record(ProgressKey::RECORD_TYPE, &key, progress.map(progress_value))
        }
        Change::Topics(topics) => {
            record(TopicsKey::RECORD_TYPE, &TopicsKey { group_id }, topics.map(topics_value))
        }
    }
}

/// Decodes a record into a group id and a change. Returns `None` for other record types.
pub(crate) fn read(
    key: &Bytes,
    value: Option<&Bytes>,
) -> Result<Option<(Str, Change)>, DecodeError> {
    let decoder = &mut Decoder::new(key.clone());
    let (group_id, change) = match decoder.i16()? {
        GroupKey::RECORD_TYPE => {
            let key = GroupKey::decode(decoder, VERSION)?;
            (key.group_id, Change::Group(decode_owned(value)?))
        }
        AssignmentKey::RECORD_TYPE => {
            let key = AssignmentKey::decode(decoder, VERSION)?;
            (key.group_id, Change::Assignment(decode_owned(value)?))
        }
        ProfileKey::RECORD_TYPE => {
            let key = ProfileKey::decode(decoder, VERSION)?;
            let profile = decode_owned(value)?.map(Box::new);
            (key.group_id, Change::Profile(Str::copy(&key.member_id), profile))
        }
        TargetKey::RECORD_TYPE => {
            let key = TargetKey::decode(decoder, VERSION)?;
            let target = decode_owned(value)?.map(target);
            (key.group_id, Change::Target(Str::copy(&key.member_id), target))
        }
        ProgressKey::RECORD_TYPE => {
            let key = ProgressKey::decode(decoder, VERSION)?;
            let progress = decode_owned(value)?.map(progress);
            (key.group_id, Change::Progress(Str::copy(&key.member_id), progress))
        }
        TopicsKey::RECORD_TYPE => {
            let key = TopicsKey::decode(decoder, VERSION)?;
            (key.group_id, Change::Topics(decode_owned(value)?.map(topics)))
        }
        _ => return Ok(None),
    };
    Ok(Some((Str::copy(&group_id), change)))
}

/// Converts partitions to the topic entries of a message.
pub(super) fn by_topic<T>(partitions: &Partitions, entry: fn(Uuid, Vec<i32>) -> T) -> Vec<T> {
    partitions.iter().map(|(id, indexes)| entry(*id, indexes.iter().copied().collect())).collect()
}

fn target_value(target: Partitions) -> TargetValue {
    let entry = |topic_id, partitions| TopicPartition { topic_id, partitions };
    TargetValue { topic_partitions: by_topic(&target, entry) }
}

fn target(value: TargetValue) -> Partitions {
    let topics = value.topic_partitions.into_iter();
    topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect())).collect()
}

fn progress_value(progress: Progress) -> ProgressValue {
    let entry = |topic_id, partitions| TopicPartitions { topic_id, partitions };
    ProgressValue {
        member_epoch: progress.epoch,
        previous_member_epoch: progress.previous_epoch,
        state: STABLE,
        assigned_partitions: by_topic(&progress.assigned, entry),
    }
}

fn progress(value: ProgressValue) -> Progress {
    let topics = value.assigned_partitions.into_iter();
    let assigned = topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect()));
    Progress {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        assigned: assigned.collect(),
    }
}

fn topics_value(topics: TopicStates) -> TopicsValue {
    let mut value = TopicsValue::default();
    for (topic_id, topic) in topics {
        let entry = |partitions: &BTreeSet<i32>| {
            (!partitions.is_empty()).then(|| TopicPartitionsInfo {
                topic_id,
                topic_name: topic.name.clone(),
                partitions: partitions.iter().copied().collect(),
            })
        };
        value.initializing_topics.extend(entry(&topic.initializing));
        value.initialized_topics.extend(entry(&topic.initialized));
        if topic.is_deleting {
            value.deleting_topics.push(TopicInfo { topic_id, topic_name: topic.name });
        }
    }
    value
}

fn topics(value: TopicsValue) -> TopicStates {
    let mut topics = TopicStates::new();
    let named = |name| TopicState { name, ..TopicState::default() };
    for topic in value.initializing_topics {
        let state = topics.entry(topic.topic_id).or_insert(named(topic.topic_name));
        state.initializing.extend(topic.partitions);
    }
    for topic in value.initialized_topics {
        let state = topics.entry(topic.topic_id).or_insert(named(topic.topic_name));
        state.initialized.extend(topic.partitions);
    }
    for topic in value.deleting_topics {
        topics.entry(topic.topic_id).or_insert(named(topic.topic_name)).is_deleting = true;
    }
    topics
}
