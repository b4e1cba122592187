//! Listed files and the read queue.

use std::collections::BTreeMap;

use object_store::ObjectMeta;

use super::selection::{Rank, Stream};

/// Files of at least this size may be multipart uploads, and get a dedicated offset.
const LARGE_BYTES: u64 = 5 << 20;

/// Maximum number of files queued per listing.
pub(super) const MAX_QUEUED: usize = 50_000;

#[derive(Clone, Debug)]
pub(super) struct ListedFile {
    pub(super) stream: Stream,
    pub(super) rank: Rank,
    pub(super) size: u64,
    pub(super) modified_ms: i64,
    pub(super) version: String,
}

impl ListedFile {
    pub(super) fn is_large(&self) -> bool {
        self.size >= LARGE_BYTES
    }
}

/// Returns the version that distinguishes files at the same path. Some stores quote it
/// inconsistently.
pub(super) fn version(file: &ObjectMeta) -> String {
    match &file.e_tag {
        Some(tag) => tag.trim_matches('"').to_owned(),
        None => format!("{}-{}", file.size, file.last_modified.timestamp()),
    }
}

#[derive(Clone, Debug)]
pub(super) struct QueuedFile {
    pub(super) file: ListedFile,
    /// Cutoff time of the file's pass.
    pub(super) before_ms: i64,
    pub(super) skip: u64,
    /// Whether the file appeared after its pass.
    pub(super) is_late: bool,
}

impl QueuedFile {
    pub(super) fn has_own_offset(&self) -> bool {
        self.is_late || self.file.is_large()
    }
}

/// The next files in read order: late files, then current passes, then next passes.
#[derive(Debug)]
pub(super) struct Queue {
    files: BTreeMap<(bool, bool, Rank), QueuedFile>,
    capacity: usize,
    /// Whether the queue overflowed.
    pub(super) has_more: bool,
}

impl Queue {
    pub(super) fn new(capacity: usize) -> Queue {
        Queue { files: BTreeMap::new(), capacity, has_more: false }
    }

    pub(super) fn add(&mut self, queued: QueuedFile, is_of_next_pass: bool) {
        self.files.insert((!queued.is_late, is_of_next_pass, queued.file.rank.clone()), queued);
        if self.files.len() > self.capacity {
            self.files.pop_last();
            self.has_more = true;
        }
    }

    pub(super) fn into_files(self) -> impl Iterator<Item = QueuedFile> {
        self.files.into_values()
    }
}
