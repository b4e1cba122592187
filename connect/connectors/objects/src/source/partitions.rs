//! The source partitions: one for each stream, for each page of its recent files, and for each
//! large or late file.

use connect_api::{ConnectError, OffsetMap};

use super::position::{Position, Progress};
use super::recent;
use super::selection::{Rank, Selection, Stream};

const DIR: &str = "folder";
const TOPIC: &str = "topic";
const PARTITION: &str = "partition";
const PAGE: &str = "page";
const FILE: &str = "file";

/// Key in a file's offset.
pub(super) const VERSION: &str = "version";

pub(super) fn stream_partition(selection: &Selection, stream: &Stream) -> OffsetMap {
    let names = [(DIR, selection.dir.as_ref()), (TOPIC, stream.topic.as_str())];
    let names = names.into_iter().map(|(key, name)| (key.to_owned(), name.into()));
    names.chain(stream.partition.map(|number| (PARTITION.to_owned(), number.into()))).collect()
}

pub(super) fn page_partition(stream: &OffsetMap, number: usize) -> OffsetMap {
    let mut partition = stream.clone();
    partition.insert(PAGE.to_owned(), number.into());
    partition
}

pub(super) fn file_partition(path: &str) -> OffsetMap {
    OffsetMap::from_iter([(FILE.to_owned(), path.into())])
}

/// Validates a user-supplied offset.
pub(super) fn check(partition: &OffsetMap, offset: &OffsetMap) -> Result<(), ConnectError> {
    let has_text = |map: &OffsetMap, key| map.get(key).is_some_and(serde_json::Value::is_string);
    let is_valid = if has_text(partition, FILE) {
        has_text(offset, VERSION) && Progress::parse(offset).is_some()
    } else if !has_text(partition, DIR) || !has_text(partition, TOPIC) {
        false
    } else if partition.contains_key(PAGE) {
        recent::is_page(offset)
    } else {
        Position::parse(offset, |path| Rank { first: 0, path: path.to_owned() }).is_some()
    };
    if is_valid { Ok(()) } else { Err(foreign_offset_error(offset)) }
}

pub(super) fn foreign_offset_error(offset: &OffsetMap) -> ConnectError {
    ConnectError::fatal(format!(
        "{} is not an offset that this connector has for that partition; change one that it has written, or reset them",
        connect_api::canonical(offset)
    ))
}
