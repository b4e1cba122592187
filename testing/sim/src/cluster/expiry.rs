//! [`Expiries`]: an offset is forgotten when it has been committed, and its group empty, for long enough, or its topic is gone.

use std::collections::BTreeMap;

use bytes::Bytes;
use groups::record::Entry;
use protocol::messages::{
    ConsumerGroupMemberMetadataKey as MemberKey, ConsumerGroupMetadataKey as GroupKey,
    StreamsGroupMemberMetadataKey,
};
use protocol::{Decoder, Message, Str, Uuid};

/// `offsets.retention.minutes`, in milliseconds.
pub(super) const RETENTION_MS: i64 = 400;

/// What the records of a partition of `__consumer_offsets` say about when offsets were forgotten.
#[derive(Debug, Default)]
pub(super) struct Expiries {
    /// By group, topic and partition: when it was committed last, and for which topic.
    newest: BTreeMap<(Str, Str, i32), (i64, Uuid)>,
    /// When there was something to say about a member, by group: of those with the new protocol.
    members: BTreeMap<Str, i64>,
    /// Those that went too early, unless their topic was deleted.
    early: Vec<(Uuid, String)>,
}

impl Expiries {
    /// Takes the next record, which was written at this time of its coordinator's clock.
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

    /// Takes note of a record about a member. The offsets of its group stay as long as it has one, and then for the whole time again.
    pub(super) fn see_member(&mut self, key: &Bytes, is_tombstone: bool, written_ms: i64) {
        let mut decoder = Decoder::new(key.clone());
        match decoder.i16() {
            // Both kinds of groups have the same fields in these keys.
            Ok(MemberKey::RECORD_TYPE | StreamsGroupMemberMetadataKey::RECORD_TYPE) => {
                if let Ok(member) = MemberKey::decode(&mut decoder, 0) {
                    self.members.insert(member.group_id, written_ms);
                }
            }
            // It goes on as a classic group, whose members have no records of their own.
            Ok(GroupKey::RECORD_TYPE) if is_tombstone => {
                if let Ok(group) = GroupKey::decode(&mut decoder, 0) {
                    self.members.remove(&group.group_id);
                }
            }
            _ => {}
        }
    }

    /// Whether all that was forgotten had expired, or was of a topic that does not exist any more.
    pub(super) fn check(&self, exists: impl Fn(&Uuid) -> bool) -> Result<(), String> {
        let early = self.early.iter().find(|(topic_id, _)| exists(topic_id));
        early.map_or(Ok(()), |(_, what)| Err(what.clone()))
    }
}
