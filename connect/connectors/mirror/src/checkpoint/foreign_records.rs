//! Reports records from other producers that block the translation of a group's offset. No I/O.

use client::TopicPartition;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ForeignRecords {
    /// The target offset before which the foreign records lie.
    pub(super) end: i64,
    /// The group's translated offset.
    pub(super) translated_offset: i64,
}

impl ForeignRecords {
    /// Returns the status message. It suggests a manual commit only if the commit would skip no
    /// replicated record that the group has yet to read.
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
