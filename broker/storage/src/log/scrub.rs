//! Scrubbing: verifies a whole segment and its indexes, as the device has them.

use std::cell::RefCell;
use std::collections::{HashMap, VecDeque};
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use planted_bugs::planted;
use protocol::records::{BatchHeader, TransactionMarker};
use rustix::fs::{OFlags, fcntl_setfl};

use super::aborted::AbortedState;
use super::error::ReadError;
use super::index::{OffsetEntry, TimeEntry};
use super::integrity::Defect;
use super::segment::Segment;
use super::shared::LogShared;
use super::unreadable::SkipUnreadable;
use super::verify::{Item, Verifier};
use super::walk::Source;
use super::{AbortedTransaction, Log};
use crate::buffered::BufferedFile;
use crate::{Disk, DiskError, DiskFailure, OpenMode};

/// The alignment of direct I/O.
const BLOCK_BYTES: usize = 4096;
/// Bytes per read from the device.
const READ_BYTES: usize = 1024 * 1024;

/// The verification of one segment. Run it without the log's lock.
#[derive(Debug)]
pub struct Scrub {
    disk: Arc<dyn Disk>,
    shared: Arc<LogShared>,
    segment: Arc<Segment>,
    is_closed: bool,
}

impl Log {
    /// Returns the base offset of each segment.
    #[doc(hidden)]
    pub fn segment_offsets(&self) -> Vec<i64> {
        self.segments.iter().map(|segment| segment.base_offset()).collect()
    }

    /// Plans the verification of the segment with this base offset, if it still exists.
    #[doc(hidden)]
    pub fn plan_scrub(&self, base_offset: i64) -> Option<Scrub> {
        let at = self.segments.binary_search_by_key(&base_offset, |it| it.base_offset()).ok()?;
        let segment = Arc::clone(&self.segments[at]);
        let disk = Arc::clone(&self.disk);
        let shared = Arc::clone(&self.shared);
        let is_closed = at + 1 < self.segments.len();
        (!self.failed && segment.len() > 0).then_some(Scrub { disk, shared, segment, is_closed })
    }
}

impl Scrub {
    /// Verifies the segment, and records the results in the log. Passes the size of each batch to
    /// `proceed`, which may sleep, and stops if that returns `false`. Blocks.
    ///
    /// With `has_copies`, bytes that the device cannot read count as damaged, so that they are replaced.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn run(
        &self,
        has_copies: bool,
        proceed: &mut dyn FnMut(u64) -> bool,
    ) -> Result<(), ReadError> {
        planted!(SegmentsNotScrubbed, return Ok(()));
        let file = match self.disk.open(self.segment.path(), OpenMode::Read) {
            Err(error) if error.failure == DiskFailure::NotFound => None,
            file => Some(file?),
        };
        let raw = file.as_ref().and_then(|file| file.raw());
        let skipping = SkipUnreadable { disk: &*self.disk, segment: &self.segment };
        let uncached = Uncached {
            direct: raw.filter(|raw| fcntl_setfl(raw, OFlags::DIRECT).is_ok()),
            file: self.segment.file(),
            cached: if has_copies { &skipping } else { self.segment.file() },
            buffer: RefCell::default(),
        };
        // The verifier comes first, so that it notices a truncation while the indexes are read.
        let mut verifier = Verifier::reading(&self.segment, &uncached);
        let result = self.verify(&mut verifier, proceed);
        if self.is_gone() {
            return Ok(());
        }
        if result.is_ok() && file.is_none() {
            verifier.report_defect(Defect::Deleted);
        }
        result
    }

    /// Returns whether the segment has damaged batches or a wrong index.
    pub fn needs_repair(&self) -> bool {
        self.segment.integrity().needs_repair()
    }

    fn is_gone(&self) -> bool {
        self.shared.is_released() || self.segment.is_removed()
    }

    fn verify(
        &self,
        verifier: &mut Verifier<'_>,
        proceed: &mut dyn FnMut(u64) -> bool,
    ) -> Result<(), ReadError> {
        let mut indexes = match IndexCheck::new(&self.segment) {
            Ok(indexes) => Some(indexes),
            Err(ReadError::Disk(error)) if error.is_transient() => return Err(error.into()),
            Err(_) => {
                verifier.report_defect(Defect::UnreadableIndex);
                None
            }
        };
        while let Some(item) = verifier.next()? {
            let Item::Batch(position, header) = item else {
                // The repair rebuilds the offset and time indexes, and the next pass checks them.
                indexes = None;
                continue;
            };
            let marker = verifier.marker(position, &header)?;
            if let Some(Err(defect)) =
                indexes.as_mut().map(|it| it.check(position, &header, marker))
            {
                verifier.report_defect(defect);
                indexes = None;
            }
            if !proceed(header.size() as u64) || self.is_gone() {
                return Ok(());
            }
        }
        if let Some(Err(defect)) = indexes.map(|it| it.finish(&self.segment, self.is_closed)) {
            verifier.report_defect(defect);
        }
        Ok(())
    }
}

/// Reads past the page cache, which can hide damage and which consumers need for other data.
#[derive(Debug)]
struct Uncached<'a> {
    direct: Option<Arc<File>>,
    file: &'a BufferedFile,
    cached: &'a dyn Source,
    buffer: RefCell<Buffer>,
}

/// The result of the last direct read.
#[derive(Debug, Default)]
struct Buffer {
    memory: Vec<u8>,
    /// The filled part of `memory`.
    filled: Range<usize>,
    position: u64,
}

impl Buffer {
    fn get(&self, position: u64, len: usize) -> Option<&[u8]> {
        let skipped = usize::try_from(position.checked_sub(self.position)?).ok()?;
        self.memory[self.filled.clone()].get(skipped..skipped + len)
    }

    fn load(&mut self, file: &File, position: u64) -> std::io::Result<()> {
        self.memory.resize(READ_BYTES + BLOCK_BYTES, 0);
        self.position = position - position % BLOCK_BYTES as u64;
        self.filled = 0..0;
        let start = self.memory.as_ptr().addr().wrapping_neg() % BLOCK_BYTES;
        let read = file.read_at(&mut self.memory[start..start + READ_BYTES], self.position)?;
        self.filled = start..start + read;
        Ok(())
    }
}

impl Source for Uncached<'_> {
    fn fill_at(&self, buf: &mut [u8], position: u64) -> Result<usize, DiskError> {
        let buffer = &mut *self.buffer.borrow_mut();
        if let Some(file) = &self.direct
            && position + buf.len() as u64 <= self.file.buffer_start()
            && (buffer.get(position, buf.len()).is_some() || buffer.load(file, position).is_ok())
            && let Some(bytes) = buffer.get(position, buf.len())
        {
            buf.copy_from_slice(bytes);
            return Ok(buf.len());
        }
        // This also reports a device error, and serves file systems that reject direct reads.
        self.cached.fill_at(buf, position)
    }
}

/// Compares a segment's index entries with its batches. It also accepts Kafka's entries, which may name
/// a later offset of the same append.
struct IndexCheck {
    base_offset: i64,
    offsets: VecDeque<OffsetEntry>,
    times: VecDeque<TimeEntry>,
    /// `None` if the index is known to be incomplete.
    aborted: Option<VecDeque<AbortedTransaction>>,
    last_indexed: i64,
    max_timestamp: i64,
    /// The first offset in this segment of each producer's open transaction.
    open: HashMap<i64, i64>,
    /// The offset of each producer's last marker in this segment.
    markers: HashMap<i64, i64>,
}

impl IndexCheck {
    fn new(segment: &Segment) -> Result<Self, ReadError> {
        let aborted = segment.read_aborted(|index| match index.state() {
            AbortedState::Known => index.all().map(Some),
            AbortedState::Missing | AbortedState::Stale => Ok(None),
        })?;
        let indexes = &mut *segment.lock_indexes()?;
        Ok(Self {
            base_offset: segment.base_offset(),
            offsets: indexes.offsets.all()?.into(),
            times: indexes.times.all()?.into(),
            aborted: aborted.map(VecDeque::from),
            last_indexed: -1,
            max_timestamp: -1,
            open: HashMap::new(),
            markers: HashMap::new(),
        })
    }

    fn check(
        &mut self,
        position: u64,
        header: &BatchHeader,
        marker: Option<TransactionMarker>,
    ) -> Result<(), Defect> {
        let last = header.last_offset() - self.base_offset;
        let end = position + header.size() as u64;
        while let Some(entry) = self.offsets.front().filter(|it| u64::from(it.position) < end) {
            let indexed = i64::from(entry.relative_offset);
            if u64::from(entry.position) != position || indexed < last.max(self.last_indexed) {
                return Err(Defect::OffsetIndex);
            }
            self.last_indexed = indexed;
            self.offsets.pop_front();
        }
        self.max_timestamp = self.max_timestamp.max(header.max_timestamp);
        while let Some(entry) =
            self.times.front().filter(|it| i64::from(it.relative_offset) <= last)
        {
            if entry.timestamp != self.max_timestamp {
                return Err(Defect::TimeIndex);
            }
            self.times.pop_front();
        }
        if self.has_right_abort(header, marker) { Ok(()) } else { Err(Defect::TransactionIndex) }
    }

    /// Returns whether the batch has the transaction index entry that it should. Compaction and earlier
    /// segments leave only bounds for an entry's offsets.
    fn has_right_abort(&mut self, header: &BatchHeader, marker: Option<TransactionMarker>) -> bool {
        let Some(entries) = &mut self.aborted else { return true };
        let id = header.producer_id;
        let offset = header.base_offset;
        let entry = entries.front().copied().filter(|it| it.last_offset <= header.last_offset());
        if !header.is_control() {
            if header.is_transactional() && header.record_count > 0 {
                self.open.entry(id).or_insert(offset);
            }
            return entry.is_none();
        }
        let first = self.open.remove(&id);
        let previous = self.markers.insert(id, offset).unwrap_or(-1);
        let is_abort = marker.is_some_and(|marker| !marker.is_commit);
        let Some(entry) = entry else { return !is_abort || first.is_none() };
        entries.pop_front();
        let stable = self.open.values().copied().min().unwrap_or(offset + 1);
        is_abort
            && (entry.producer_id, entry.last_offset) == (id, offset)
            && (previous + 1..=first.unwrap_or(offset)).contains(&entry.first_offset)
            && entry.stable_offset <= stable
    }

    /// Checks that no entry is left, unless it may be that of a concurrent append.
    fn finish(self, segment: &Segment, is_closed: bool) -> Result<(), Defect> {
        let end = segment.end_offset() - self.base_offset;
        if segment.max_timestamp() < self.max_timestamp || (is_closed && !self.times.is_empty()) {
            Err(Defect::TimeIndex)
        } else if is_closed && (self.last_indexed >= end || !self.offsets.is_empty()) {
            Err(Defect::OffsetIndex)
        } else if is_closed && self.aborted.is_some_and(|left| !left.is_empty()) {
            Err(Defect::TransactionIndex)
        } else {
            Ok(())
        }
    }
}
