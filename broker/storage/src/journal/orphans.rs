//! Keeps the entries of logs that are missing or outdated at replay.
//!
//! The broker drains a log's entries before it truncates, removes or moves the log, and an entry
//! starts within the durable part of its segment. No crash therefore leaves an entry without a
//! directory, or beyond the end of its log. An administrator has taken the directory away or replaced
//! it with an older copy, or the disk has lost the log's end.
//!
//! The entries may be the only copy of acknowledged records. Replay saves all entries of such a log in
//! `orphaned-entries/<log>`, in the journal's format, before it empties the journal. A crash can leave
//! only one of the journal's files for the next replay, so entries are added to an existing file.
//!
//! A damaged file makes its log incomplete, even after other entries are added to it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::format::{BLOCK_BYTES, CommitBuffer, StoredEntry};
use super::reader::{Reader, is_corruption};
use crate::discarded::copy_attributes;
use crate::{Disk, DiskError, OpenMode};

pub(crate) const DIR_NAME: &str = "orphaned-entries";
/// A suffix could make a log's name too long.
const TEMPORARY_FILE: &str = ".new";
/// The file is only replaced as a whole, so it has no leftovers of another generation.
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
        for (log, file) in self.0 {
            write(disk, dir, &log, &file.finish(), journal)?;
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

    /// Ends the entries with a block that a reader reports as damage.
    fn mark_damaged(&mut self) {
        self.end_commit();
        self.content.resize(self.content.len() + BLOCK_BYTES, 0);
    }

    fn finish(mut self) -> Vec<u8> {
        self.end_commit();
        // A reader treats damage in the last commit as a torn write, so that one has no entries.
        self.end_commit();
        self.content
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

/// Durably adds the entries in `content` to a log's file in the log directory `dir`. The file gets the
/// modification time of `original`, which replay passes on to the segments.
pub(crate) fn write(
    disk: &dyn Disk,
    dir: &Path,
    log: &Path,
    content: &[u8],
    original: &Path,
) -> Result<(), DiskError> {
    let parent = dir.join(DIR_NAME);
    let path = parent.join(log);
    let temporary = parent.join(TEMPORARY_FILE);
    disk.create_dir(&parent)?;
    disk.write_file_atomically(&temporary, content)?;
    if disk.exists(&path)? {
        disk.write_file_atomically(&temporary, &merge(disk, &path, &temporary)?)?;
    }
    copy_attributes(disk, original, &temporary)?;
    disk.rename(&temporary, &path)?;
    disk.sync_dir(&parent)?;
    disk.sync_dir(dir)
}

/// An entry whose fields sort it in the order of replay.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OwnedEntry {
    path: Vec<u8>,
    position: u64,
    bytes: Vec<u8>,
}

/// Returns the content of a file with the entries of both files, which is damaged if either is.
fn merge(disk: &dyn Disk, existing: &Path, new: &Path) -> Result<Vec<u8>, DiskError> {
    let mut entries = BTreeSet::new();
    let is_existing_intact = read_entries(disk, existing, &mut entries)?;
    let is_new_intact = read_entries(disk, new, &mut entries)?;
    let mut file = FileBuilder::with_first_commit();
    for OwnedEntry { path, position, bytes } in entries {
        file.push(&StoredEntry { path: &path, position, bytes: &bytes });
    }
    if !is_existing_intact || !is_new_intact {
        file.mark_damaged();
    }
    Ok(file.finish())
}

/// Adds a file's entries up to any damage. Returns whether the file is intact.
fn read_entries(
    disk: &dyn Disk,
    path: &Path,
    entries: &mut BTreeSet<OwnedEntry>,
) -> Result<bool, DiskError> {
    let mut reader = Reader::new(disk.open(path, OpenMode::Read)?, path.to_owned());
    let read = reader.read_commits(|commit| {
        for StoredEntry { path, position, bytes } in commit.entries {
            entries.insert(OwnedEntry { path: path.to_vec(), position, bytes: bytes.to_vec() });
        }
        Ok(())
    });
    match read {
        Ok(()) => Ok(true),
        Err(error) if is_corruption(&error) => Ok(false),
        Err(error) => Err(error),
    }
}
