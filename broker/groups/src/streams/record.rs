//! Kafka's records of streams groups in `__consumer_offsets` (`StreamsGroup…Key`,
//! `StreamsGroup…Value`).

use std::sync::Arc;

use bytes::Bytes;
use protocol::messages::{
    StreamsGroupCurrentMemberAssignmentKey as ProgressKey,
    StreamsGroupMemberMetadataKey as ProfileKey, StreamsGroupMetadataKey as GroupKey,
    StreamsGroupTargetAssignmentMemberKey as TargetKey,
    StreamsGroupTargetAssignmentMetadataKey as AssignmentKey,
    StreamsGroupTargetAssignmentMetadataValue as AssignmentValue,
    StreamsGroupTopologyKey as TopologyKey,
};
use protocol::{DecodeError, Decoder, EncodeError, Message, Str};

use super::group::{Change, StreamsGroup};
use super::record_values::{epoch, group_value, progress, progress_value, target, target_value};
use super::topology::Topology;
use crate::consumer::record::{VERSION, record};
use crate::record::{KeyValue, decode_owned};

impl StreamsGroup {
    /// Returns the tombstones that delete the group and its members.
    pub(crate) fn tombstones(&self, id: &Str) -> Result<Vec<KeyValue>, EncodeError> {
        let mut removal = Vec::new();
        removal.extend(self.members.keys().map(|id| Change::Progress(id.clone(), None)));
        removal.extend(self.target.keys().map(|id| Change::Target(id.clone(), None)));
        removal.push(Change::Assignment(None));
        removal.extend(self.members.keys().map(|id| Change::Profile(id.clone(), None)));
        removal.extend([Change::Topology(None), Change::Group(None)]);
        removal.iter().map(|change| write(id, change)).collect()
    }
}

pub(crate) fn write(group: &Str, change: &Change) -> Result<KeyValue, EncodeError> {
    let group_id = group.clone();
    match change {
        Change::Group(payload) => {
            record(GroupKey::RECORD_TYPE, &GroupKey { group_id }, payload.map(group_value))
        }
        Change::Topology(payload) => {
            let value = payload.as_ref().map(|topology| topology.value().clone());
            record(TopologyKey::RECORD_TYPE, &TopologyKey { group_id }, value)
        }
        Change::Assignment(payload) => {
            let value = |(assignment_epoch, assignment_timestamp)| AssignmentValue {
                assignment_epoch,
                assignment_timestamp,
            };
            record(AssignmentKey::RECORD_TYPE, &AssignmentKey { group_id }, payload.map(value))
        }
        Change::Target(id, payload) => {
            let key = TargetKey { group_id, member_id: id.clone() };
            record(TargetKey::RECORD_TYPE, &key, payload.as_ref().map(target_value))
        }
        Change::Profile(id, payload) => {
            let key = ProfileKey { group_id, member_id: id.clone() };
            record(ProfileKey::RECORD_TYPE, &key, payload.as_deref().cloned())
        }
        Change::Progress(id, payload) => {
            let key = ProgressKey { group_id, member_id: id.clone() };
            record(ProgressKey::RECORD_TYPE, &key, payload.as_ref().map(progress_value))
        }
    }
}

/// Decodes a record into a group id and a change. Returns `None` for other record types.
pub(crate) fn read(
    key: &Bytes,
    value: Option<&Bytes>,
) -> Result<Option<(Str, Change)>, DecodeError> {
    let mut d = Decoder::new(key.clone());
    let (group_id, change) = match d.i16()? {
        GroupKey::RECORD_TYPE => (
            GroupKey::decode(&mut d, VERSION)?.group_id,
            Change::Group(decode_owned(value)?.map(epoch)),
        ),
        TopologyKey::RECORD_TYPE => {
            let topology = decode_owned(value)?.map(Topology::new).map(Arc::new);
            (TopologyKey::decode(&mut d, VERSION)?.group_id, Change::Topology(topology))
        }
        AssignmentKey::RECORD_TYPE => {
            let assignment =
                |value: AssignmentValue| (value.assignment_epoch, value.assignment_timestamp);
            let change = Change::Assignment(decode_owned(value)?.map(assignment));
            (AssignmentKey::decode(&mut d, VERSION)?.group_id, change)
        }
        TargetKey::RECORD_TYPE => {
            let key = TargetKey::decode(&mut d, VERSION)?;
            (
                key.group_id,
                Change::Target(Str::copy(&key.member_id), decode_owned(value)?.map(target)),
            )
        }
        ProfileKey::RECORD_TYPE => {
            let key = ProfileKey::decode(&mut d, VERSION)?;
            (
                key.group_id,
                Change::Profile(Str::copy(&key.member_id), decode_owned(value)?.map(Box::new)),
            )
        }
        ProgressKey::RECORD_TYPE => {
            let key = ProgressKey::decode(&mut d, VERSION)?;
            (
                key.group_id,
                Change::Progress(Str::copy(&key.member_id), decode_owned(value)?.map(progress)),
            )
        }
        _ => return Ok(None),
    };
    Ok(Some((Str::copy(&group_id), change)))
}
