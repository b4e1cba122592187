//! Recovery: writes the journal's entries back to their segments.

use std::collections::BTreeMap;
use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use planted_bugs::planted;

use super::format::StoredEntry;
use super::limits::JournalLimits;
use super::orphans::{self, Orphans};
use super::reader::{Reader, corrupt, is_corruption};
use super::sync::SegmentSyncer;
use super::{FILE_NAMES, version};
use crate::disk::evict_cached_pages;
use crate::failure::LogDirFailure;
use crate::log::LOG_SUFFIX;
use crate::segment_file::SegmentFile;
use crate::{Disk, DiskError, DiskFailure, FolderMark, OpenMode};

/// Durably applies all entries and empties the journal. An interrupted replay can be repeated.
///
/// # Errors
/// If a disk operation fails, or the journal is corrupt before its last commit. The journal is then
/// unchanged.
pub(crate) fn replay(
    disk: &dyn Disk,
    dir: &Path,
    failure: &LogDirFailure,
) -> Result<(), DiskError> {
    let is_copy = || Ok(FolderMark::read(disk, dir)? == FolderMark::Copy);
    apply_and_clear(disk, dir, is_copy).inspect_err(|error| {
        // A failed sync also concerns the bytes after the entries, which the next start must rewrite.
        if !is_corruption(error) && error.leaves_in_doubt() {
            failure.record(error);
        }
    })
}

/// Like [`replay`], but applies only the entries that are intact and continue their segments.
pub(crate) fn replay_intact_entries(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    apply_and_clear(disk, dir, || Ok(true))
}

/// Durably applies the [`orphans`] of a log that has returned. Returns whether it has them all, apart
/// from those that retention has deleted. Can be repeated until the log is opened.
pub(crate) fn replay_orphans(disk: &dyn Disk, dir: &Path, log: &str) -> Result<bool, DiskError> {
    let path = dir.join(orphans::DIR_NAME).join(log);
    let mut reader = Reader::new(disk.open(&path, OpenMode::Read)?, path);
    let modified_ms = reader.file.modified_ms()?;
    // The directory may be an older copy of the log.
    let mut replay = Replay::new(disk, dir, true, &reader);
    let read = reader.read_commits(|commit| {
        commit.entries.iter().try_for_each(|entry| replay.apply(entry, modified_ms))
    });
    let is_intact = read.is_ok();
    skip_corruption(read, true)?;
    replay.sync()?;
    let first = disk.list(&dir.join(log))?.into_iter().find(|name| name.ends_with(LOG_SUFFIX));
    let first = format!("{log}/{}", first.unwrap_or_default());
    // Only the skipped segments are left.
    Ok(is_intact && replay.segments.keys().all(|skipped| skipped.as_slice() < first.as_bytes()))
}

/// `may_skip` tells whether the logs do not claim to be complete, as in a copy of the directory.
fn apply_and_clear(
    disk: &dyn Disk,
    dir: &Path,
    may_skip: impl Fn() -> Result<bool, DiskError>,
) -> Result<(), DiskError> {
    let is_raised = version::is_raised(disk, dir)?;
    let mut readers = Vec::new();
    for path in FILE_NAMES.map(|name| dir.join(name)) {
        match disk.open(&path, OpenMode::Write) {
            Ok(file) => readers.push(Reader::new(file, path)),
            Err(error) if error.failure != DiskFailure::NotFound => return Err(error),
            Err(_) if is_raised == Some(true) && !may_skip()? => {
                return Err(corrupt(&path, "the file is missing"));
            }
            Err(_) => {}
        }
    }
    let mut ordered = Vec::new();
    for reader in &mut readers {
        ordered.push((reader.first_sequence()?, reader));
    }
    ordered.sort_by_key(|(sequence, _)| *sequence);
    planted!(OneJournalFileReplayed, ordered.truncate(1));
    if is_raised == Some(false) {
        // The version is durable before the first commit, so its file has been replaced since.
        for (_, reader) in ordered {
            let path = reader.path.clone();
            let reason =
                "meta.properties lacks `version=3`, so an older release may have changed the logs";
            let read = reader.read_commits(|_| Err(corrupt(&path, reason)));
            skip_corruption(read, may_skip()?)?;
        }
    } else if let Some((_, first)) = ordered.first() {
        let mut replay = Replay::new(disk, dir, may_skip()?, first);
        replay.run(ordered).inspect_err(|_| replay.backdate_segments())?;
    }
    // Sync an empty file too, since a killed process may have truncated it.
    for reader in &readers {
        reader.file.truncate(0)?;
        planted!(ReplayedJournalUnsynced, continue);
        reader.file.sync()?;
    }
    version::restore(disk, dir)
}

fn skip_corruption(read: Result<(), DiskError>, may_skip: bool) -> Result<(), DiskError> {
    match read {
        Err(error) if may_skip && is_corruption(&error) => {
            tracing::warn!(file = %error.path.display(), "skipping the damaged part of the journal");
            Ok(())
        }
        read => read,
    }
}

/// Returns whether the log has a segment after `segment`. Neither needs to exist.
fn has_later_segment(disk: &dyn Disk, segment: &Path) -> Result<bool, DiskError> {
    let Some(dir) = segment.parent() else { return Ok(false) };
    let is_later = |name: &String| name.ends_with(LOG_SUFFIX) && dir.join(name).as_path() > segment;
    match disk.list(dir) {
        Ok(names) => Ok(names.iter().any(is_later)),
        Err(error) if error.failure == DiskFailure::NotFound => Ok(false),
        Err(error) if error.source.kind() == ErrorKind::NotADirectory => Ok(false),
        Err(error) => Err(error),
    }
}

struct Replay<'a> {
    disk: &'a dyn Disk,
    dir: &'a Path,
    /// Whether entries may be skipped. The files of a copy may be from different moments.
    may_skip: bool,
    syncer: SegmentSyncer,
    /// The open segments by relative path. `None` for one that is skipped.
    segments: BTreeMap<Vec<u8>, Option<Segment>>,
    orphans: Orphans,
    written_bytes: u64,
}

struct Segment {
    file: Arc<SegmentFile>,
    /// When the journal file with its last entry was last written.
    modified_ms: Option<i64>,
    /// Whether [`Segment::has_on_disk`] has dropped its pages.
    is_evicted: bool,
}

impl<'a> Replay<'a> {
    fn new(disk: &'a dyn Disk, dir: &'a Path, may_skip: bool, reader: &Reader) -> Self {
        Self {
            disk,
            dir,
            may_skip,
            syncer: SegmentSyncer::new(Arc::clone(&reader.file), &JournalLimits::default()),
            segments: BTreeMap::new(),
            orphans: Orphans::default(),
            written_bytes: 0,
        }
    }

    /// Applies the files, each with its first sequence number and the older one first.
    fn run(&mut self, mut readers: Vec<(Option<u64>, &mut Reader)>) -> Result<(), DiskError> {
        let mut previous: Option<(u64, PathBuf)> = None;
        let mut newest_file = None;
        for (first, reader) in &mut readers {
            if let (Some((last, path)), Some(first)) = (&previous, *first)
                && last.saturating_add(1) < first
                && !self.may_skip
            {
                let reason = "its last commit is damaged, but the other file continues it";
                return Err(corrupt(path, reason));
            }
            let modified_ms = reader.file.modified_ms()?;
            let mut last = None;
            let read = reader.read_commits(|commit| {
                last = Some(commit.sequence);
                commit.entries.iter().try_for_each(|entry| self.apply(entry, modified_ms))
            });
            skip_corruption(read, self.may_skip)?;
            previous = last.map(|last| (last, reader.path.clone()));
            if last.is_some() {
                newest_file = Some(reader.path.clone());
            }
        }
        self.sync()?;
        if let Some(journal) = newest_file
            && !self.orphans.is_empty()
        {
            // The original log may also lack the entries that its older copy has accepted.
            for (_, reader) in readers {
                let read = reader.read_commits(|commit| {
                    commit.entries.iter().for_each(|entry| self.orphans.collect(entry));
                    Ok(())
                });
                skip_corruption(read, self.may_skip)?;
            }
            std::mem::take(&mut self.orphans).save(self.disk, self.dir, &journal)?;
        }
        if self.written_bytes > 0 {
            let bytes = self.written_bytes;
            let dir = self.dir.display();
            tracing::info!(bytes, %dir, "replayed the journal");
        }
        Ok(())
    }

    /// Writes an entry even if the segment appears to have it, because a killed process may not
    /// have recorded a failed writeback.
    fn apply(
        &mut self,
        entry: &StoredEntry<'_>,
        modified_ms: Option<i64>,
    ) -> Result<(), DiskError> {
        let log = orphans::log_name(entry);
        if !self.segments.contains_key(entry.path) {
            let path = self.dir.join(entry.relative_path());
            let file = self.open_segment(path.clone())?;
            let is_orphan = match file {
                Some(_) => false,
                // The segment may have been created after its directory was copied.
                None if self.may_skip => !self.disk.exists(&self.dir.join(log))?,
                None => !has_later_segment(self.disk, &path)?,
            };
            if is_orphan {
                self.orphans.add_log(log);
            }
            let segment = file.map(|file| Segment { file, modified_ms, is_evicted: false });
            self.segments.insert(entry.path.to_owned(), segment);
        }
        let Some(Some(segment)) = self.segments.get_mut(entry.path) else { return Ok(()) };
        // A gap in an earlier segment is damage, which leaves the log's end intact and is repaired.
        let is_orphan = !self.may_skip
            && segment.ends_before(entry)?
            && !has_later_segment(self.disk, segment.file.path())?;
        if is_orphan {
            self.orphans.add_log(log);
        }
        if is_orphan || (self.may_skip && !segment.agrees_with(entry)?) {
            // The segment is from another moment than the journal. Later entries could happen to
            // continue it.
            let path = segment.file.path().display();
            tracing::warn!("skipping the journal's entries for {path}: they do not continue it");
            segment.backdate();
            segment.file.sync()?;
            self.segments.insert(entry.path.to_owned(), None);
            return Ok(());
        }
        let written =
            segment.file.file().write_at(&mut [IoSlice::new(entry.bytes)], entry.position);
        // Overwriting needs free space on a copy-on-write file system.
        if let Err(error) = written
            && !(error.is_transient() && segment.has_on_disk(entry)?)
        {
            return Err(error);
        }
        let end = entry.position + entry.bytes.len() as u64;
        segment.file.grow_to(end.max(segment.file.len()));
        segment.file.mark_durable(end);
        segment.modified_ms = modified_ms;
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

    fn backdate_segments(&self) {
        self.segments.values().flatten().for_each(Segment::backdate);
    }

    /// Syncs and closes the open segments.
    fn sync(&mut self) -> Result<(), DiskError> {
        self.backdate_segments();
        let open = self.segments.extract_if(.., |_, segment| segment.is_some());
        let files: Vec<_> = open.filter_map(|(_, segment)| Some(segment?.file)).collect();
        planted!(ReplayUnsynced, return Ok(()));
        self.syncer.sync(&files)
    }
}

impl Segment {
    /// Returns the segment's bytes at the entry's position.
    fn read(&self, entry: &StoredEntry<'_>) -> Result<Vec<u8>, DiskError> {
        let mut buffer = vec![0; entry.bytes.len()];
        let len = self.file.file().fill_at(&mut buffer, entry.position)?;
        buffer.truncate(len);
        Ok(buffer)
    }

    /// Returns whether the entry would leave a gap.
    fn ends_before(&self, entry: &StoredEntry<'_>) -> Result<bool, DiskError> {
        // Most entries follow one that was just written, and need no system call.
        Ok(self.file.len() < entry.position && self.file.file().inner().len()? < entry.position)
    }

    /// Returns whether the entry leaves no gap, and changes only bytes that were never written.
    fn agrees_with(&self, entry: &StoredEntry<'_>) -> Result<bool, DiskError> {
        let agrees = |(present, new): (&u8, &u8)| present == new || *present == 0;
        Ok(!self.ends_before(entry)? && self.read(entry)?.iter().zip(entry.bytes).all(agrees))
    }

    /// Returns whether the disk has the entry's bytes. The page cache would also have those whose
    /// writeback has failed.
    fn has_on_disk(&mut self, entry: &StoredEntry<'_>) -> Result<bool, DiskError> {
        if !std::mem::replace(&mut self.is_evicted, true) {
            self.file.sync()?;
            evict_cached_pages(self.file.file().inner(), self.file.path())?;
        }
        Ok(self.read(entry)? == entry.bytes)
    }

    /// Undoes replay's change of the modification time. A follower of a compacted topic uses it to
    /// decide whether it was offline for long enough to have missed tombstones.
    fn backdate(&self) {
        let modified_ms = self.modified_ms.and_then(|ms| u64::try_from(ms).ok());
        if let (Some(file), Some(modified_ms)) = (self.file.file().inner().raw(), modified_ms)
            && let Err(error) = file.set_modified(UNIX_EPOCH + Duration::from_millis(modified_ms))
        {
            let path = self.file.path().display();
            tracing::warn!("cannot restore the modification time of {path}: {error}");
        }
    }
}
