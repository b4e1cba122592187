//! The source partition and offset of a file.

use connect_api::OffsetMap;
use serde_json::Value as Json;

use crate::error::SinkError;

const PATH: &str = "path";
const RECORDS: &str = "records";
const COMPLETE: &str = "complete";

pub(super) fn partition(path: &str) -> OffsetMap {
    OffsetMap::from_iter([(PATH.to_owned(), path.into())])
}

#[derive(Clone, Copy, Default)]
pub(super) struct FileOffset {
    /// The number of delivered records.
    pub(super) records: u64,
    pub(super) is_complete: bool,
}

impl FileOffset {
    pub(super) fn encode(self) -> OffsetMap {
        OffsetMap::from_iter([
            (RECORDS.to_owned(), self.records.into()),
            (COMPLETE.to_owned(), self.is_complete.into()),
        ])
    }

    pub(super) fn decode(
        partition: &OffsetMap,
        offset: &OffsetMap,
    ) -> Result<FileOffset, SinkError> {
        match (
            partition.get(PATH),
            offset.get(RECORDS).and_then(Json::as_u64),
            offset.get(COMPLETE),
        ) {
            (Some(Json::String(_)), Some(records), Some(&Json::Bool(is_complete))) => {
                Ok(FileOffset { records, is_complete })
            }
            _ => Err(SinkError::Fatal(format!(
                "a partition needs {PATH:?}, and its offset the number {RECORDS:?} and the boolean {COMPLETE:?}"
            ))),
        }
    }
}
