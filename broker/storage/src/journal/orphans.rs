//! Keeps the entries of logs that are missing or outdated at replay.
//!
//! The broker drains a log's entries before it truncates, removes or moves the log, and an entry
//! starts within the durable part of its segment. No crash therefore leaves an entry without a
//! directory, or beyond the end of its log. An administrator has taken the directory away or replaced
//! it with an older copy, or the disk has lost the log's end.
//!
//! The entries may be the only copy of acknowledged records. Replay saves all entries of such a log in
//! `orphaned-entries/<log>`, in the journal's format, before it empties the journal.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::format::{CommitBuffer, StoredEntry};
use crate::discarded::copy_attributes;
use crate::{Disk, DiskError};

pub(crate) const DIR_NAME: &str = "orphaned-entries";
/// A suffix could make a log's name too long.
const TEMPORARY_FILE: &str = ".new";
/// The file is written once, so it has no leftovers of another generation.
const SALT: u64 = 0;

/// The contents of the files, by the name of the log's directory.
#[derive(Default)]
pub(super) struct Orphans(BTreeMap<PathBuf, FileBuilder>);

impl Orphans {
    /// Starts collecting the entries of a log.
    pub(super) fn add_log(&mut self, log: &Path) {
        self.0.entry(log.to_owned()).or_insert_with(FileBuilder::with_first_commit);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds an entry if its log was added.
    pub(super) fn collect(&mut self, entry: &StoredEntry<'_>) {
        if let Some(file) = self.0.get_mut(log_name(entry)) {
            file.push(entry);
        }
    }

    /// Writes the files durably. `journal` is the file with the last entries.
    pub(super) fn save(self, disk: &dyn Disk, dir: &Path, journal: &Path) -> Result<(), DiskError> {
        for (log, mut file) in self.0 {
            file.end_commit();
            write(disk, dir, &log, &file.content, journal)?;
            tracing::warn!(
                "{} is missing or ends before the journal's records of it: keeping them in {}",
                dir.join(&log).display(),
                dir.join(DIR_NAME).display()
            );
        }
        Ok(())
    }
}

#[derive(Default)]
struct FileBuilder {
    content: Vec<u8>,
    commit: CommitBuffer,
    sequence: u64,
}

impl FileBuilder {
    fn with_first_commit() -> Self {
        let mut file = Self::default();
        // The first commit has no entries.
        file.end_commit();
        file
    }

    fn push(&mut self, entry: &StoredEntry<'_>) {
        let fill = |bytes: &mut [u8]| {
            bytes.copy_from_slice(entry.bytes);
            true
        };
        // The entry was read from a commit, so it fits into an empty one.
        while !self.commit.push(entry.path, entry.position, entry.bytes.len(), fill) {
            self.end_commit();
        }
    }

    fn end_commit(&mut self) {
        let size = self.commit.padded_size();
        self.content.extend_from_slice(self.commit.finish(SALT, self.sequence, size));
        self.commit.clear();
        self.sequence += 1;
    }
}

/// Returns the name of the directory of the entry's log.
pub(super) fn log_name<'a>(entry: &'a StoredEntry<'_>) -> &'a Path {
    entry.relative_path().parent().unwrap_or(Path::new(""))
}

/// Durably writes a log's file into the log directory `dir`. It gets the modification time of
/// `original`, which replay passes on to the segments.
pub(crate) fn write(
    disk: &dyn Disk,
    dir: &Path,
    log: &Path,
    content: &[u8],
    original: &Path,
) -> Result<(), DiskError> {
    let parent = dir.join(DIR_NAME);
    let temporary = parent.join(TEMPORARY_FILE);
    disk.create_dir(&parent)?;
    disk.write_file_atomically(&temporary, content)?;
    copy_attributes(disk, original, &temporary)?;
    disk.rename(&temporary, &parent.join(log))?;
    disk.sync_dir(&parent)?;
    disk.sync_dir(dir)
}
