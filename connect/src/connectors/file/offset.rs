//! The source offset of a file: `{"position":14,"checksum":"14:1f2e3d4c"}`.
//!
//! `position` is as in Kafka. `checksum` is an extension that covers the preceding bytes. It is
//! prefixed with the position, so it is ignored if a user changes only the position.

use serde_json::Value;

use crate::api::OffsetMap;

pub const POSITION: &str = "position";
const CHECKSUM: &str = "checksum";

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

#[cfg(test)]
mod tests {
    use super::*;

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
