//! The source offset of a file: `{"position":14,"checksum":"14:1f2e3d4c"}`.
//!
//! `position` is as in Kafka. `checksum` is an extension that covers the preceding bytes. It is
//! prefixed with the position, so it is ignored if a user changes only the position.
//!
//! `inode` and `previous` identify the file and its predecessor after a rotation. They apply only to
//! a file that also matches its checksum. `modified` is the file's modification time in milliseconds,
//! which distinguishes later rotations from earlier ones. At position 0, it is at least that of the
//! newest rotated file.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde_json::Value;

use crate::api::OffsetMap;

pub const POSITION: &str = "position";
const CHECKSUM: &str = "checksum";
const INODE: &str = "inode";
const MODIFIED: &str = "modified";
const PREVIOUS: &str = "previous";

/// The position from which reading resumes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FileOffset {
    pub position: u64,
    pub checksum: Option<u32>,
}

impl FileOffset {
    /// Parses an offset. Returns `None` if it has no position.
    pub fn read(offset: &OffsetMap) -> Option<FileOffset> {
        let position = offset.get(POSITION).and_then(Value::as_u64)?;
        let checksum = offset.get(CHECKSUM).and_then(Value::as_str).and_then(|text| {
            let (checked_position, checksum) = text.split_once(':')?;
            (checked_position.parse() == Ok(position))
                .then(|| u32::from_str_radix(checksum, 16).ok())?
        });
        Some(FileOffset { position, checksum })
    }

    pub fn write(self) -> OffsetMap {
        let FileOffset { position, checksum } = self;
        let mut offset = OffsetMap::from_iter([(POSITION.to_owned(), position.into())]);
        if let Some(checksum) = checksum {
            offset.insert(CHECKSUM.to_owned(), format!("{position}:{checksum:08x}").into());
        }
        offset
    }
}

/// The files to which an offset refers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) inode: Option<u64>,
    /// The file's modification time when it last matched what was read.
    pub(super) modified: Option<SystemTime>,
    /// The end of the previous file, while that is watched for late writes.
    pub(super) previous: Option<Bookmark>,
}

/// A position in a rotated file, stored as `inode:position:checksum`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Bookmark {
    pub(super) inode: u64,
    pub(super) position: u64,
    pub(super) checksum: u32,
}

impl Origin {
    pub(super) fn read(offset: &OffsetMap) -> Origin {
        let text = |key: &str| offset.get(key).and_then(Value::as_str);
        let previous = text(PREVIOUS).and_then(|text| {
            let mut parts = text.split(':');
            Some(Bookmark {
                inode: parts.next()?.parse().ok()?,
                position: parts.next()?.parse().ok()?,
                checksum: u32::from_str_radix(parts.next()?, 16).ok()?,
            })
        });
        let modified_ms = offset.get(MODIFIED).and_then(Value::as_u64);
        let modified = modified_ms.and_then(|ms| UNIX_EPOCH.checked_add(Duration::from_millis(ms)));
        Origin { inode: text(INODE).and_then(|text| text.parse().ok()), modified, previous }
    }

    /// Returns whether `time` is later than `modified`, which is stored in whole milliseconds.
    pub(super) fn precedes(&self, time: SystemTime) -> bool {
        let difference = self.modified.and_then(|modified| time.duration_since(modified).ok());
        difference.is_some_and(|difference| difference >= Duration::from_millis(1))
    }

    pub(super) fn add_to(self, mut offset: OffsetMap) -> OffsetMap {
        if let Some(inode) = self.inode {
            // An inode can exceed the range of Connect's integers.
            offset.insert(INODE.to_owned(), inode.to_string().into());
        }
        if let Some(modified) = self.modified
            && let Ok(since_epoch) = modified.duration_since(UNIX_EPOCH)
            && let Ok(modified_ms) = i64::try_from(since_epoch.as_millis())
        {
            offset.insert(MODIFIED.to_owned(), modified_ms.into());
        }
        if let Some(Bookmark { inode, position, checksum }) = self.previous {
            offset.insert(PREVIOUS.to_owned(), format!("{inode}:{position}:{checksum:08x}").into());
        }
        offset
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn origin_is_optional_and_round_trips() {
        let offset = FileOffset { position: 14, checksum: Some(1) }.write();
        assert_eq!(Origin::read(&offset), Origin::default());
        let previous = Some(Bookmark { inode: 7, position: 9, checksum: 0x1f2e });
        let modified = Some(UNIX_EPOCH + Duration::from_millis(1_772_323_200_123));
        let origin = Origin { inode: Some(u64::MAX), modified, previous };
        assert_eq!(Origin::read(&origin.add_to(offset)), origin);
    }

    #[test]
    fn checksum_applies_only_to_its_position() {
        let offset = FileOffset { position: 14, checksum: Some(0x1f2e) };
        let mut written = offset.write();
        assert_eq!(FileOffset::read(&written), Some(offset));
        written.insert(POSITION.to_owned(), 3.into());
        assert_eq!(FileOffset::read(&written), Some(FileOffset { position: 3, checksum: None }));
    }

    #[test]
    fn encodes_offsets_in_stored_format() {
        let text =
            |checksum| Value::from(FileOffset { position: 14, checksum }.write()).to_string();
        assert_eq!(text(Some(0x1f2e)), r#"{"position":14,"checksum":"14:00001f2e"}"#);
        assert_eq!(text(None), r#"{"position":14}"#);
    }

    #[test]
    fn reads_position_without_checksum() {
        let read = |text: &str| FileOffset::read(&serde_json::from_str(text).unwrap());
        let alone = FileOffset { position: 5, checksum: None };
        assert_eq!(read(r#"{"position":5}"#), Some(alone));
        assert_eq!(read(r#"{"position":5,"checksum":7}"#), Some(alone));
        assert_eq!(read(r#"{"checksum":"5:00"}"#), None);
    }
}
