//! Reports records of other producers that block a group's translation. No I/O.

use client::TopicPartition;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ForeignRecords {
    /// The offset of the copy before which they are.
    pub(super) end: i64,
    /// The group's translated offset.
    pub(super) translated_offset: i64,
}

impl ForeignRecords {
    /// It offers a commit only where that skips no copy that the group has yet to read.
    pub(super) fn note(self, group: &str, partition: &TopicPartition) -> String {
        let ForeignRecords { end, translated_offset } = self;
        let alternative = if translated_offset >= end {
            "commit that offset for it there, which skips only them and copies of what it has read"
        } else {
            "let it continue on the source first, because a commit of that offset may skip \
             copies that it has not read"
        };
        format!(
            "the group {group} is not moved in {partition}, which has records of other producers before the offset {end}: let it read them \
             on the target, or {alternative}"
        )
    }
}
