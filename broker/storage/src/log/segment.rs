//! One segment: a `.log` file with its `.index` and `.timeindex`, and a `.txnindex` where there are
//! transactions. Named by its first offset in 20 digits.

use std::io::{self, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use protocol::records::{BATCH_OVERHEAD, BatchHeader};

use super::aborted::{AbortedIndex, AbortedTransaction};
use super::empty_batches::EmptyBatches;
use super::index::{OffsetEntry, SparseIndex, TimeEntry};
use super::integrity::Integrity;
use super::walk::{Walk, WalkError};
use crate::buffered::{BatchBytes, BufferedFile, Buffering};
use crate::segment_file::SegmentFile;
use crate::{Disk, DiskError, DiskFailure, DiskFile, OpenMode};

/// No record yet: Kafka's value for "no timestamp".
const NO_TIMESTAMP: i64 = -1;
/// Buffer size of [`Segment::rewrite_from`].
const REWRITE_CHUNK_BYTES: usize = 1024 * 1024;

pub(crate) const LOG_SUFFIX: &str = ".log";
pub(super) const INDEX_SUFFIX: &str = ".index";
pub(super) const TIME_INDEX_SUFFIX: &str = ".timeindex";
pub(super) const ABORTED_INDEX_SUFFIX: &str = ".txnindex";
pub(super) const ABORTED_CHECKSUM_SUFFIX: &str = ".txncrc";
pub(super) const INDEX_SUFFIXES: [&str; 4] =
    [INDEX_SUFFIX, TIME_INDEX_SUFFIX, ABORTED_INDEX_SUFFIX, ABORTED_CHECKSUM_SUFFIX];

/// `<20 digits><suffix>`.
pub(crate) fn file_name(base_offset: i64, suffix: &str) -> String {
    format!("{base_offset:020}{suffix}")
}

/// Returns the name of the file with the records of the segment that starts at `base_offset`.
#[doc(hidden)]
#[must_use]
pub fn segment_file_name(base_offset: i64) -> String {
    file_name(base_offset, LOG_SUFFIX)
}

#[derive(Debug)]
pub(super) struct Indexes {
    pub(super) offsets: SparseIndex<OffsetEntry>,
    pub(super) times: SparseIndex<TimeEntry>,
    pub(super) aborted: AbortedIndex,
    /// Log bytes since the last entry.
    since_last: u64,
    /// Whether the files were deleted and must not be recreated.
    removed: bool,
    /// Whether another segment now owns these file names.
    replaced: bool,
}

/// A segment. Readers share it; one writer at a time (under the log's lock) appends.
#[derive(Debug)]
pub(super) struct Segment {
    base_offset: i64,
    log: Arc<SegmentFile>,
    max_timestamp: AtomicI64,
    /// Last offset of the batch with the largest timestamp.
    max_timestamp_offset: AtomicI64,
    /// Timestamp of the first batch, for `segment.ms`; -1 while empty.
    first_timestamp: AtomicI64,
    /// No transaction that was aborted in this segment has records before this offset.
    first_aborted: AtomicI64,
    /// A lower bound on [`Integrity::undecided`].
    first_undecided: AtomicI64,
    pub(super) empty_batches: EmptyBatches,
    indexes: Mutex<Indexes>,
    integrity: Mutex<Integrity>,
}

impl Segment {
    /// Creates an empty segment, discarding any old files with its names.
    pub(super) fn create(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        base_offset: i64,
    ) -> Result<Self, DiskError> {
        let path = dir.join(file_name(base_offset, LOG_SUFFIX));
        let file = disk.open_kept(&path, OpenMode::Create)?;
        if !file.is_empty()? {
            file.truncate(0)?;
            // A power failure would otherwise bring the old records back.
            file.sync()?;
        }
        // Index files are created on their first write or on seal.
        Ok(Self::new(disk, path, file, base_offset, 0, None))
    }

    /// Creates a new log's first segment, whose file is created on the first append.
    pub(super) fn first(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        base_offset: i64,
    ) -> Result<Self, DiskError> {
        let path = dir.join(file_name(base_offset, LOG_SUFFIX));
        let file = disk.create_kept(&path)?;
        Ok(Self::new(disk, path, file, base_offset, 0, None))
    }

    /// Opens a segment. With `indexed`, existing index files are trusted. Otherwise
    /// the caller must rebuild them.
    pub(super) fn open(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        base_offset: i64,
        indexed: bool,
    ) -> Result<(Self, bool), DiskError> {
        let path = dir.join(file_name(base_offset, LOG_SUFFIX));
        let file = disk.open_kept(&path, OpenMode::Write)?;
        let len = file.len()?;
        let mut loaded = None;
        if len == 0 {
            // Nothing is indexed, whatever files there are: an empty segment is sealed without any.
            return Ok((Self::new(disk, path, file, base_offset, len, None), indexed));
        }
        if indexed {
            let offsets = SparseIndex::load(disk.clone(), path.with_extension("index"))?;
            let times = SparseIndex::load(disk.clone(), path.with_extension("timeindex"))?;
            loaded = offsets.zip(times);
        }
        let has_indexes = loaded.is_some();
        let segment = Self::new(disk, path, file, base_offset, len, loaded);
        if has_indexes {
            segment.load_aborted(disk)?;
        }
        Ok((segment, has_indexes))
    }

    fn new(
        disk: &Arc<dyn Disk>,
        path: PathBuf,
        file: Arc<dyn DiskFile>,
        base_offset: i64,
        len: u64,
        indexes: Option<(SparseIndex<OffsetEntry>, SparseIndex<TimeEntry>)>,
    ) -> Self {
        let (offsets, times) = indexes.unwrap_or_else(|| {
            (
                SparseIndex::empty(disk.clone(), path.with_extension("index")),
                SparseIndex::empty(disk.clone(), path.with_extension("timeindex")),
            )
        });
        let aborted = AbortedIndex::empty(disk.clone(), path.with_extension("txnindex"));
        let (max_timestamp, max_timestamp_offset) = times.last().map_or((NO_TIMESTAMP, -1), |t| {
            (t.timestamp, base_offset + i64::from(t.relative_offset))
        });
        Self {
            base_offset,
            log: Arc::new(SegmentFile::new(file, path, len)),
            max_timestamp: AtomicI64::new(max_timestamp),
            max_timestamp_offset: AtomicI64::new(max_timestamp_offset),
            first_timestamp: AtomicI64::new(NO_TIMESTAMP),
            first_aborted: AtomicI64::new(i64::MAX),
            first_undecided: AtomicI64::new(i64::MAX),
            empty_batches: EmptyBatches::new(len),
            integrity: Mutex::new(Integrity::new(base_offset, len)),
            indexes: Mutex::new(Indexes {
                offsets,
                times,
                aborted,
                since_last: 0,
                removed: false,
                replaced: false,
            }),
        }
    }

    pub(super) fn base_offset(&self) -> i64 {
        self.base_offset
    }

    /// Returns the offset after its last batch.
    pub(super) fn end_offset(&self) -> i64 {
        self.integrity().end_offset
    }

    pub(super) fn integrity(&self) -> MutexGuard<'_, Integrity> {
        self.integrity.lock()
    }

    pub(super) fn path(&self) -> &Path {
        self.log.path()
    }

    pub(super) fn file(&self) -> &BufferedFile {
        self.log.file()
    }

    pub(super) fn segment_file(&self) -> &Arc<SegmentFile> {
        &self.log
    }

    pub(super) fn len(&self) -> u64 {
        self.log.len()
    }

    /// Returns the max timestamp in Unix milliseconds, or -1.
    pub(super) fn max_timestamp(&self) -> i64 {
        self.max_timestamp.load(Ordering::Relaxed)
    }

    pub(super) fn first_timestamp(&self) -> i64 {
        self.first_timestamp.load(Ordering::Relaxed)
    }

    pub(super) fn index_bytes(&self) -> u64 {
        self.indexes.lock().offsets.bytes()
    }

    /// Appends a batch. `aborts` is the transaction that it aborts, if any. A failed write is rolled
    /// back. If that also fails, the error is not [`crate::DiskFailure::Full`].
    pub(super) fn append(
        &self,
        header: &BatchHeader,
        batch: &BatchBytes<'_>,
        buffering: Option<&Arc<Buffering>>,
        index_interval_bytes: u32,
        aborts: Option<AbortedTransaction>,
    ) -> Result<u64, DiskError> {
        let position = self.len();
        let written = self
            .file()
            .append(batch, position, self.log.durable_len(), buffering)
            .and_then(|()| self.note(header, position, index_interval_bytes))
            .and_then(|()| aborts.map_or(Ok(()), |transaction| self.add_aborted(transaction)));
        if let Err(error) = written {
            self.file().truncate(position)?;
            return Err(error);
        }
        let len = position + header.size() as u64;
        self.integrity().extend(header, len);
        self.log.grow_to(len);
        Ok(position)
    }

    /// Appends prebuilt batches in one system call to a segment that has no readers yet.
    pub(super) fn append_all(
        &self,
        bytes: &[u8],
        headers: &[BatchHeader],
        index_interval_bytes: u32,
    ) -> Result<(), DiskError> {
        let mut position = self.len();
        let end = position + bytes.len() as u64;
        self.file().write_at(&mut [IoSlice::new(bytes)], position)?;
        for header in headers {
            self.note(header, position, index_interval_bytes)?;
            position += header.size() as u64;
            self.integrity().extend(header, position);
        }
        self.log.grow_to(end);
        Ok(())
    }

    /// Indexes a batch that begins at `position`, if an entry is due.
    pub(super) fn note(
        &self,
        header: &BatchHeader,
        position: u64,
        interval: u32,
    ) -> Result<(), DiskError> {
        let relative_offset = (header.last_offset() - self.base_offset) as u32;
        if position == 0 {
            self.first_timestamp.store(header.max_timestamp, Ordering::Relaxed);
        }
        if header.record_count == 0 {
            self.empty_batches.note(position + header.size() as u64);
        }
        if header.max_timestamp > self.max_timestamp() {
            self.max_timestamp.store(header.max_timestamp, Ordering::Relaxed);
            self.max_timestamp_offset.store(header.last_offset(), Ordering::Relaxed);
        }
        let indexes = &mut *self.indexes.lock();
        // Only the repair of several lost segments exceeds 4 GiB. Readers walk the batches after that.
        if indexes.since_last > u64::from(interval)
            && let Ok(position) = u32::try_from(position)
        {
            indexes.offsets.push(OffsetEntry { relative_offset, position })?;
            self.update_time_index(indexes)?;
            indexes.since_last = 0;
        }
        indexes.since_last += header.size() as u64;
        Ok(())
    }

    fn update_time_index(&self, indexes: &mut Indexes) -> Result<(), DiskError> {
        let timestamp = self.max_timestamp();
        if timestamp > indexes.times.last().map_or(NO_TIMESTAMP, |t| t.timestamp) {
            let offset = self.max_timestamp_offset.load(Ordering::Relaxed);
            let relative_offset = (offset - self.base_offset) as u32;
            indexes.times.push(TimeEntry { timestamp, relative_offset })?;
        }
        Ok(())
    }

    /// Syncs the batches. Does nothing if the segment was removed.
    pub(super) fn sync(&self) -> Result<(), DiskError> {
        match self.log.sync() {
            Err(error) if error.failure == DiskFailure::NotFound && self.is_removed() => Ok(()),
            other => other,
        }
    }

    /// Returns a lower bound on the records of transactions aborted in this segment.
    pub(super) fn first_aborted(&self) -> i64 {
        let first_undecided = self.first_undecided.load(Ordering::Relaxed);
        self.first_aborted.load(Ordering::Relaxed).min(first_undecided)
    }

    /// Adds to [`Integrity::undecided`].
    pub(super) fn mark_undecided(&self, offsets: Range<i64>) {
        let undecided = &mut self.integrity().undecided;
        let old = undecided.take().filter(|old| !old.is_empty()).unwrap_or_else(|| offsets.clone());
        let merged = old.start.min(offsets.start)..old.end.max(offsets.end);
        if !merged.is_empty() {
            self.first_undecided.fetch_min(merged.start, Ordering::Relaxed);
        }
        *undecided = Some(merged);
    }

    /// Replaces the entries of the transaction index, which readers never see incomplete.
    pub(super) fn replace_aborted(
        &self,
        disk: &Arc<dyn Disk>,
        entries: &[AbortedTransaction],
    ) -> Result<(), DiskError> {
        let indexes = &mut *self.indexes.lock();
        let mut new = AbortedIndex::empty(disk.clone(), self.path().with_extension("txnindex"));
        if indexes.aborted.has_file() || !entries.is_empty() {
            new.require_file();
        }
        entries.iter().try_for_each(|entry| new.push(*entry))?;
        self.first_aborted.store(new.first_offset(), Ordering::Relaxed);
        indexes.aborted = new;
        Ok(())
    }

    /// Loads the transaction index from its file.
    pub(super) fn load_aborted(&self, disk: &Arc<dyn Disk>) -> Result<(), DiskError> {
        let path = self.path().with_extension("txnindex");
        self.set_aborted(AbortedIndex::load(disk, path, self.base_offset)?);
        Ok(())
    }

    /// Indexes an aborted transaction whose marker is in this segment.
    pub(super) fn add_aborted(&self, transaction: AbortedTransaction) -> Result<(), DiskError> {
        let indexes = &mut *self.indexes.lock();
        indexes.aborted.push(transaction)?;
        self.first_aborted.store(indexes.aborted.first_offset(), Ordering::Relaxed);
        Ok(())
    }

    fn set_aborted(&self, aborted: AbortedIndex) {
        self.first_aborted.store(aborted.first_offset(), Ordering::Relaxed);
        self.indexes.lock().aborted = aborted;
    }

    /// Marks the transaction index as possibly incomplete.
    pub(super) fn mark_txn_index_stale(&self, disk: &Arc<dyn Disk>) {
        if self.aborted(|list| list.has_file()) {
            self.set_aborted(AbortedIndex::stale(
                disk.clone(),
                self.path().with_extension("txnindex"),
            ));
        }
    }

    /// Runs a closure on the transaction index.
    pub(super) fn aborted<R>(&self, look: impl FnOnce(&mut AbortedIndex) -> R) -> R {
        look(&mut self.indexes.lock().aborted)
    }

    /// Returns whether the files were deleted, waiting for any deletion in progress.
    pub(super) fn is_removed(&self) -> bool {
        self.indexes.lock().removed
    }

    /// Keeps the file open until it is synced. The previous process's writes may still be in
    /// writeback, whose errors reach only open descriptors.
    pub(super) fn hold_until_synced(&self) -> Result<(), DiskError> {
        self.file().write_at(&mut [], self.len())
    }

    /// Rewrites the file from `start`, so that the next sync really writes it to disk.
    pub(super) fn rewrite_from(&self, start: u64) -> Result<(), DiskError> {
        let mut at = start;
        let end = self.len();
        let mut chunk = vec![0; REWRITE_CHUNK_BYTES];
        while at < end {
            let want = chunk.len().min(usize::try_from(end - at).unwrap_or(usize::MAX));
            let read = self.file().fill_at(&mut chunk[..want], at)?;
            if read == 0 {
                break;
            }
            self.file().write_at(&mut [IoSlice::new(&chunk[..read])], at)?;
            at += read as u64;
        }
        Ok(())
    }

    /// Completes the indexes of a segment that gets no more batches and makes them durable.
    pub(super) fn seal(&self) -> Result<(), DiskError> {
        if self.len() == 0 {
            return Ok(());
        }
        let indexes = &mut *self.indexes.lock();
        if indexes.removed {
            // Removed by retention or truncation during a flush.
            return Ok(());
        }
        self.file().seal()?;
        self.update_time_index(indexes)?;
        indexes.offsets.seal()?;
        indexes.times.seal()?;
        indexes.aborted.seal()
    }

    /// Indexes the batches from the last indexed one, reading only their headers. Returns the offset
    /// after them, or `None` unless they are valid, in order and pass `is_expected`.
    pub(super) fn index_tail(
        &self,
        interval: u32,
        is_expected: impl Fn(&BatchHeader) -> bool,
    ) -> Result<Option<i64>, DiskError> {
        let Some(start) = self.last_indexed_position() else { return Ok(None) };
        let mut walk = Walk::new(self.file(), start, self.len());
        let mut next_offset = self.base_offset;
        loop {
            let header = match walk.peek() {
                Ok(Some(header)) => header,
                Ok(None) => return Ok(Some(next_offset)),
                Err(WalkError::Bad(_)) => return Ok(None),
                Err(WalkError::Disk(error)) => return Err(error),
            };
            let is_within = header.last_offset() <= self.base_offset + i64::from(i32::MAX);
            if header.base_offset < next_offset || !is_within || !is_expected(&header) {
                return Ok(None);
            }
            self.note(&header, walk.position(), interval)?;
            next_offset = header.next_offset();
            walk.skip(&header);
        }
    }

    /// Returns the last indexed position, or 0 without entries. Returns `None` if it is past the
    /// segment end, so the index is invalid.
    fn last_indexed_position(&self) -> Option<u64> {
        let last = self.indexes.lock().offsets.last().map_or(0, |e| u64::from(e.position));
        (last < self.len() || last == 0).then_some(last)
    }

    /// Reads the first batch's timestamp, unless its header is damaged.
    pub(super) fn load_first_timestamp(&self) -> Result<(), DiskError> {
        match Walk::new(self.file(), 0, self.len()).in_chunks_of(0).peek() {
            Ok(Some(header)) => self.first_timestamp.store(header.max_timestamp, Ordering::Relaxed),
            Ok(None) | Err(WalkError::Bad(_)) => {}
            Err(WalkError::Disk(error)) => return Err(error),
        }
        Ok(())
    }

    /// Durably truncates the segment at the batch boundary `position`, which has `end_offset`.
    pub(super) fn truncate(&self, position: u64, end_offset: i64) -> Result<(), DiskError> {
        self.integrity().truncate(position, end_offset);
        let indexes = &mut *self.indexes.lock();
        // A batch that begins before `position` also ends there or before.
        indexes.offsets.truncate(|e| u64::from(e.position) < position)?;
        indexes.since_last = 0;
        self.log.truncate(position)
    }

    /// Drops time and transaction index entries past `next_offset` after [`Segment::truncate`]. The
    /// caller rescans unindexed timestamps.
    pub(super) fn truncate_from(&self, next_offset: i64) -> Result<(), DiskError> {
        let indexes = &mut *self.indexes.lock();
        indexes.aborted.truncate(next_offset)?;
        self.first_aborted.store(indexes.aborted.first_offset(), Ordering::Relaxed);
        let base = self.base_offset;
        indexes.times.truncate(|e| base + i64::from(e.relative_offset) < next_offset)?;
        let (timestamp, offset) = indexes
            .times
            .last()
            .map_or((NO_TIMESTAMP, -1), |t| (t.timestamp, base + i64::from(t.relative_offset)));
        self.max_timestamp.store(timestamp, Ordering::Relaxed);
        self.max_timestamp_offset.store(offset, Ordering::Relaxed);
        Ok(())
    }

    /// Frees preallocated space, and closes the index files until the next lookup.
    pub(super) fn cool(&self) {
        self.file().cool();
        // The page cache may drop an idle file unnoticed.
        self.integrity().distrust(0..u64::MAX);
        // A concurrent lookup means that they are still in use.
        if let Some(mut indexes) = self.indexes.try_lock() {
            indexes.offsets.close();
            indexes.times.close();
            indexes.aborted.close();
        }
    }

    /// Returns the scan start for `offset`, or `None` if `cached` and it would block.
    pub(super) fn position_before(
        &self,
        offset: i64,
        cached: bool,
    ) -> Result<Option<u64>, DiskError> {
        let found = self.lock_indexes()?.offsets.floor(offset - self.base_offset, cached)?;
        Ok(found.map(|entry| entry.map_or(0, |e| u64::from(e.position))))
    }

    /// Returns the offset and position of the last index entry before `offset`.
    pub(super) fn entry_before(&self, offset: i64) -> Result<Option<(i64, u64)>, DiskError> {
        let key = offset.saturating_sub(self.base_offset + 1);
        let found = self.lock_indexes()?.offsets.floor(key, false)?.flatten();
        Ok(found.map(|e| (self.base_offset + i64::from(e.relative_offset), u64::from(e.position))))
    }

    /// Returns the last indexed batch boundary at or before `position`, or 0. Returns `None` if
    /// `cached` and it would block.
    pub(super) fn boundary_before(
        &self,
        position: u64,
        cached: bool,
    ) -> Result<Option<u64>, DiskError> {
        let within = |entry: &OffsetEntry| u64::from(entry.position) <= position;
        let found = self.lock_indexes()?.offsets.last_of(within, cached)?;
        Ok(found.map(|entry| entry.map_or(0, |e| u64::from(e.position))))
    }

    /// Returns the offset after the first indexed batch at or past `position`, if any. The outer
    /// `None` means that `cached` is set and it would block.
    pub(super) fn offset_after(
        &self,
        position: u64,
        cached: bool,
    ) -> Result<Option<Option<i64>>, DiskError> {
        let before = |entry: &OffsetEntry| u64::from(entry.position) < position;
        let found = self.lock_indexes()?.offsets.first_after(before, cached)?;
        let Some(Some(entry)) = found else { return Ok(found.map(|_| None)) };
        // A damaged entry must not yield too low a bound, so its batch has to confirm it.
        let mut header = [0; BATCH_OVERHEAD];
        self.file().read_cached_at(&mut header, u64::from(entry.position))?;
        let last = self.base_offset + i64::from(entry.relative_offset);
        let is_confirmed = BatchHeader::parse(&header).is_ok_and(|it| it.last_offset() <= last);
        Ok(Some(is_confirmed.then_some(last + 1)))
    }

    /// Returns the offset at which to start a search for `timestamp`.
    pub(super) fn offset_before_time(&self, timestamp: i64) -> Result<i64, DiskError> {
        let found = self.lock_indexes()?.times.floor(timestamp - 1, false)?.flatten();
        Ok(found.map_or(self.base_offset, |e| self.base_offset + i64::from(e.relative_offset)))
    }

    /// Locks the indexes. Fails if compaction replaced the segment, so the caller must query the
    /// log again.
    pub(super) fn lock_indexes(&self) -> Result<MutexGuard<'_, Indexes>, DiskError> {
        let indexes = self.indexes.lock();
        if indexes.replaced {
            return Err(DiskError::new("open", self.path(), io::ErrorKind::NotFound.into()));
        }
        Ok(indexes)
    }

    /// Deletes the index files before a compaction swap, so a crash cannot pair them with the new
    /// log file.
    pub(super) fn detach_indexes(&self, disk: &dyn Disk) -> Result<(), DiskError> {
        let indexes = &mut *self.indexes.lock();
        indexes.removed = true;
        indexes.replaced = true;
        self.remove_indexes(disk)
    }

    /// Records that a new segment has taken over the files, so that a pending flush leaves them alone.
    pub(super) fn mark_removed(&self) {
        self.indexes.lock().removed = true;
    }

    fn remove_indexes(&self, disk: &dyn Disk) -> Result<(), DiskError> {
        INDEX_SUFFIXES.iter().try_for_each(|suffix| {
            disk.remove(&self.path().with_extension(suffix.trim_start_matches('.')))
        })
    }

    /// Deletes the files. Existing readers continue while the file is open, and otherwise get
    /// [`crate::DiskFailure::NotFound`].
    pub(super) fn remove(&self, disk: &dyn Disk) -> Result<(), DiskError> {
        let indexes = &mut *self.indexes.lock();
        indexes.removed = true;
        disk.remove(self.path())?;
        self.remove_indexes(disk)
    }
}
