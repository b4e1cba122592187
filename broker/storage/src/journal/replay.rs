//! Recovery: writes the journal's entries back to their segments.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::io::{ErrorKind, IoSlice};
use std::ops::RangeInclusive;
use std::os::unix::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use planted_bugs::planted;

use super::format::{self, BLOCK_BYTES, Header, StoredEntry};
use super::limits::JournalLimits;
use super::sync::SegmentSyncer;
use super::{FILE_NAMES, mark};
use crate::segment_file::SegmentFile;
use crate::{Disk, DiskError, DiskFailure, DiskFile, OpenMode};

/// Durably applies all entries and empties the journal. An interrupted replay can be repeated.
///
/// # Errors
/// If a disk operation fails, or the journal is corrupt before its last commit. The journal is then
/// unchanged.
pub(crate) fn replay(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    let mut readers = Vec::new();
    for path in FILE_NAMES.map(|name| dir.join(name)) {
        match disk.open(&path, OpenMode::Write) {
            Ok(file) => readers.push(Reader { len: file.len()?, file, path, buffer: Vec::new() }),
            Err(error) if error.failure != DiskFailure::NotFound => return Err(error),
            Err(_) if mark::is_set(disk, dir)? => {
                return Err(corrupt(&path, "the file is missing"));
            }
            Err(_) => {}
        }
    }
    let Some(first) = readers.first() else { return Ok(()) };
    let syncer = SegmentSyncer::new(Arc::clone(&first.file), &JournalLimits::default());
    let mut segments = Segments { disk, dir, syncer, open: BTreeMap::new(), written_bytes: 0 };
    planted!(OneJournalFileReplayed, readers.truncate(1));
    // Entries agree where they overlap, so the order of the files does not matter.
    let mut runs = Vec::new();
    for reader in &mut readers {
        let sequences = reader.read_commits(|entry| segments.write(entry))?;
        runs.extend(sequences.map(|sequences| (sequences, &reader.path)));
    }
    runs.sort_by_key(|(sequences, _)| *sequences.start());
    if let [(older, path), (newer, _)] = &runs[..]
        && older.end().saturating_add(1) < *newer.start()
    {
        return Err(corrupt(path, "its last commit is damaged, but the other file continues it"));
    }
    segments.sync()?;
    if segments.written_bytes > 0 {
        let (bytes, dir) = (segments.written_bytes, dir.display());
        tracing::info!(bytes, %dir, "replayed the journal");
    }
    // Sync an empty file too, since a killed process may have truncated it.
    for reader in &readers {
        reader.file.truncate(0)?;
        planted!(ReplayedJournalUnsynced, continue);
        reader.file.sync()?;
    }
    mark::clear(disk, dir)
}

fn corrupt(path: &Path, reason: &str) -> DiskError {
    let message = format!(
        "the journal is corrupt: {reason}. Acknowledged records may be missing from this directory; \
         see \"Recover from a corrupt journal\" in the manual"
    );
    DiskError::new("replay", path, std::io::Error::new(ErrorKind::InvalidData, message))
}

/// Reads one of the journal's files.
struct Reader {
    file: Arc<dyn DiskFile>,
    path: PathBuf,
    len: u64,
    buffer: Vec<u8>,
}

impl Reader {
    /// Visits the entries of the file's generation, and returns the range of their commits.
    fn read_commits(
        &mut self,
        mut visit: impl FnMut(&StoredEntry<'_>) -> Result<(), DiskError>,
    ) -> Result<Option<RangeInclusive<u64>>, DiskError> {
        let mut position = BLOCK_BYTES as u64;
        if self.len <= position {
            // The salt is synced before any entry is written.
            return Ok(None);
        }
        let Some(Header { salt, .. }) = self.read_commit(0, None)? else {
            return Err(corrupt(&self.path, "its first block is damaged or has an unknown format"));
        };
        let mut sequences: Option<RangeInclusive<u64>> = None;
        let mut end = None;
        while position < self.len {
            let Some(header) = self.read_commit(position, Some(salt))? else {
                // A torn commit is the last one, so search the rest of the file for another.
                end.get_or_insert(position);
                position += BLOCK_BYTES as u64;
                continue;
            };
            let entries = format::entries(&self.buffer[..header.size]);
            let entries = entries.filter(|entries| entries.iter().all(is_for_segment));
            let Some(entries) = entries.filter(|_| end.is_none()) else {
                let at = end.unwrap_or(position);
                return Err(corrupt(&self.path, &format!("the commit at byte {at} is damaged")));
            };
            entries.iter().try_for_each(&mut visit)?;
            let first = sequences.map_or(header.sequence, |sequences| *sequences.start());
            sequences = Some(first..=header.sequence);
            position += header.size.next_multiple_of(BLOCK_BYTES) as u64;
        }
        Ok(sequences)
    }

    /// Reads a commit into the buffer. Returns `None` unless it is intact and has the given salt.
    fn read_commit(
        &mut self,
        position: u64,
        salt: Option<u64>,
    ) -> Result<Option<Header>, DiskError> {
        planted!(SaltIgnored, salt => None::<u64>);
        let header = Header::parse(self.read(position, format::HEADER_BYTES)?);
        let Some(header) = header.filter(|header| salt.is_none_or(|salt| salt == header.salt))
        else {
            return Ok(None);
        };
        let bytes = self.read(position, header.size)?;
        planted!(TornCommitReplayed, return Ok((bytes.len() == header.size).then_some(header)));
        Ok(header.verify(bytes).then_some(header))
    }

    /// Reads `size` bytes, or fewer at the end of the file.
    fn read(&mut self, position: u64, size: usize) -> Result<&[u8], DiskError> {
        if self.buffer.len() < size {
            self.buffer.resize(size, 0);
        }
        let mut filled = 0;
        while filled < size {
            match self.file.read_at(&mut self.buffer[filled..size], position + filled as u64)? {
                0 => break,
                read => filled += read,
            }
        }
        Ok(&self.buffer[..filled])
    }
}

fn relative_path<'a>(entry: &StoredEntry<'a>) -> &'a Path {
    Path::new(OsStr::from_bytes(entry.path))
}

/// Returns whether an entry can belong to a segment, so that replay writes nowhere else.
fn is_for_segment(entry: &StoredEntry<'_>) -> bool {
    let components: Vec<_> = relative_path(entry).components().collect();
    matches!(components[..], [Component::Normal(_), Component::Normal(_)])
        && entry.path.ends_with(b".log")
        && u32::try_from(entry.position).is_ok()
}

/// The segments that replay has written.
struct Segments<'a> {
    disk: &'a dyn Disk,
    dir: &'a Path,
    syncer: SegmentSyncer,
    /// By relative path. `None` for a segment that does not exist.
    open: BTreeMap<Vec<u8>, Option<Arc<SegmentFile>>>,
    written_bytes: u64,
}

impl Segments<'_> {
    /// Writes an entry even if the segment appears to have it, because the page cache may hold
    /// bytes whose writeback failed.
    fn write(&mut self, entry: &StoredEntry<'_>) -> Result<(), DiskError> {
        if !self.open.contains_key(entry.path) {
            let segment = self.open_segment(self.dir.join(relative_path(entry)))?;
            self.open.insert(entry.path.to_owned(), segment);
        }
        let Some(Some(segment)) = self.open.get(entry.path) else { return Ok(()) };
        segment.file().write_at(&mut [IoSlice::new(entry.bytes)], entry.position)?;
        let end = entry.position + entry.bytes.len() as u64;
        segment.grow_to(end.max(segment.len()));
        segment.mark_durable(end);
        self.written_bytes += entry.bytes.len() as u64;
        Ok(())
    }

    /// Never creates a segment: retention has deleted a missing one, or else opening its log
    /// reports the loss.
    fn open_segment(&mut self, path: PathBuf) -> Result<Option<Arc<SegmentFile>>, DiskError> {
        let mode = OpenMode::Write;
        planted!(DeletedSegmentReplayed, mode => OpenMode::Create);
        let mut opened = self.disk.open(&path, mode);
        if opened.as_ref().is_err_and(|error| error.failure == DiskFailure::Descriptors) {
            self.sync()?;
            opened = self.disk.open(&path, mode);
        }
        match opened {
            Ok(file) => Ok(Some(Arc::new(SegmentFile::new(file, path, 0)))),
            Err(error) if error.failure == DiskFailure::NotFound => Ok(None),
            Err(error) if error.source.kind() == ErrorKind::NotADirectory => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Syncs and closes the open segments.
    fn sync(&mut self) -> Result<(), DiskError> {
        let segments: Vec<_> = std::mem::take(&mut self.open).into_values().flatten().collect();
        planted!(ReplayUnsynced, return Ok(()));
        self.syncer.sync(&segments)
    }
}
