use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use planted_bugs::planted;
use protocol::messages::fetch_request::FetchPartition;
use protocol::{ErrorCode, Segment};
use replica::{Divergence, FollowerFetch, Noted, ReadRange, Registration, ServeError};
use storage::DiskFailure;
use storage::log::{
    AbortedSearch, AbortedTransaction, ColdRead, FoundBatches, LogSlice, Read, ReadError,
    TimestampedOffset,
};

use super::hosted::Partition;
use super::waiters::{PartitionEvent, Wakeups};
use crate::platform::observe;

/// Interval for rechecking replica liveness while DeleteRecords waits.
const LIVENESS_CHECK_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reader {
    /// A client: up to the high watermark.
    Consumer {
        /// Whether it supports fetching from followers (KIP-392).
        from_follower: bool,
        /// Whether it reads only up to the last stable offset (`isolation.level=read_committed`).
        committed_only: bool,
    },
    /// Another broker's replica: up to the log's end.
    Follower {
        id: i32,
        /// Its reported broker epoch, or -1.
        broker_epoch: i64,
        /// Its registration in the metadata.
        registered: Option<Registration>,
        /// The monotonic time of the request.
        monotonic_ms: i64,
    },
    /// The broker's own coordinators, while they load: up to the log's end.
    Local,
    /// Another broker that repairs its replica: up to the log's end, whatever this one's role.
    Repair,
}

impl Reader {
    /// Returns the event that this reader waits for.
    pub(crate) fn awaited_event(&self) -> PartitionEvent {
        match self {
            Self::Consumer { .. } => PartitionEvent::Committed,
            Self::Follower { .. } | Self::Local | Self::Repair => PartitionEvent::Appended,
        }
    }
}

/// One partition's part of a fetch.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ReadRequest {
    pub(crate) range: ReadRange,
    /// The leader epoch that the client knows, or -1.
    pub(crate) leader_epoch: i32,
    /// Epoch of the client's last record (KIP-595), or -1.
    pub(crate) last_fetched_epoch: i32,
    /// Where a follower's log starts, or -1.
    pub(crate) log_start_offset: i64,
    pub(crate) reader: Reader,
}

impl ReadRequest {
    /// Returns a follower's fetch state, registration and request time.
    fn follower_fetch(&self) -> Option<(FollowerFetch, Option<Registration>, i64)> {
        let Reader::Follower { id, broker_epoch, registered, monotonic_ms } = self.reader else {
            return None;
        };
        let fetch = FollowerFetch {
            id,
            broker_epoch,
            leader_epoch: self.leader_epoch,
            offset: self.range.offset,
            last_fetched_epoch: self.last_fetched_epoch,
            log_start_offset: self.log_start_offset,
        };
        Some((fetch, registered, monotonic_ms))
    }
}

#[derive(Debug)]
pub(crate) struct PartitionRead {
    pub(crate) error: ErrorCode,
    pub(crate) high_watermark: i64,
    pub(crate) last_stable_offset: i64,
    pub(crate) log_start_offset: i64,
    pub(crate) slice: LogSlice,
    /// Aborted transactions that may overlap the slice, for `read_committed` readers.
    pub(crate) aborted: Vec<AbortedTransaction>,
    /// Whether more data is available beyond the size limit.
    pub(crate) has_more: bool,
    /// Where the reader's log diverges from ours.
    pub(crate) diverging: Option<Divergence>,
    /// The leader hint: id and epoch.
    pub(crate) leader: Option<(i32, i32)>,
    /// Whether the read needs disk I/O and must be retried on a blocking thread.
    pub(crate) must_block: bool,
    /// Whether a consumer's offset is only in the archive. The slice is then empty.
    pub(crate) is_offloaded: bool,
    /// Whether a consumer's slice includes a batch without records.
    pub(super) has_empty_batch: bool,
}

impl PartitionRead {
    pub(crate) fn failed(error: ErrorCode) -> Self {
        Self {
            error,
            high_watermark: -1,
            last_stable_offset: -1,
            log_start_offset: -1,
            slice: LogSlice::default(),
            aborted: Vec::new(),
            has_more: false,
            diverging: None,
            leader: None,
            must_block: false,
            is_offloaded: false,
            has_empty_batch: false,
        }
    }
}

impl PartitionRead {
    /// Stores a log read and, if requested, its aborted transactions. Returns `false` if that would
    /// block.
    fn take(
        &mut self,
        read: Read,
        mut aborted: Option<AbortedSearch>,
        has_empty_batch: impl FnOnce(&ColdRead, &FoundBatches) -> Result<bool, ReadError>,
        cached: bool,
    ) -> Result<bool, ReadError> {
        let mut found_empty_batch = false;
        match read {
            Read::Empty => {}
            Read::Memory(slice) => self.slice = slice,
            Read::Cold(cold) => {
                let Some(found) = cold.run_and_look(cached)? else { return Ok(false) };
                if found.slice.len > 0
                    && let Some(search) = aborted.take()
                {
                    let Some(bound) = cold.bound_of(&found, cached)? else { return Ok(false) };
                    aborted = Some(search.up_to(bound));
                }
                found_empty_batch = has_empty_batch(&cold, &found)?;
                self.slice = found.slice;
                self.has_more = found.has_more;
            }
        }
        if self.slice.len > 0
            && let Some(search) = aborted
        {
            let Some(found) = search.run(cached)? else { return Ok(false) };
            self.aborted = found;
        }
        // Set last, so that an incomplete read is not filtered.
        self.has_empty_batch = found_empty_batch;
        Ok(true)
    }
}

/// A ListOffsets query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OffsetQuery {
    Earliest,
    /// The first offset on this broker's disk.
    EarliestLocal,
    /// The last offset of a tiered topic that is in a chunk of the archive.
    LatestTiered,
    /// The first offset of a tiered topic that is not.
    EarliestPendingUpload,
    Latest,
    /// The record with the largest timestamp. The caller has searched the archive before the offset
    /// `searched_to`.
    MaxTimestamp {
        searched_to: i64,
    },
    /// The first record at or after a Unix time in milliseconds. The caller has found none in the
    /// archive before the offset `searched_to`.
    AtTime {
        timestamp: i64,
        searched_to: i64,
    },
}

impl Partition {
    /// Reads batches. Locks: the partition's, for a lookup in memory. A tail read costs no system
    /// call; a cold one a few `pread`s of index and headers, outside the lock, and leaves the data
    /// to `sendfile`. With `cached` it never waits for the disk, and without it verifies the batches.
    pub(crate) fn read(&self, request: &ReadRequest, cached: bool) -> PartitionRead {
        let read = self.read_stored(request, cached);
        if !read.has_empty_batch {
            return read;
        }
        self.skip_gaps(*request, read, cached).unwrap_or_else(PartitionRead::failed)
    }

    /// Like [`Partition::read`], but returns a consumer's batches as they are stored.
    pub(super) fn read_stored(&self, request: &ReadRequest, cached: bool) -> PartitionRead {
        let (read, aborted, mut out) = {
            let inner = self.inner.lock();
            let mut out = PartitionRead::failed(ErrorCode::NONE);
            let served = match request.reader {
                Reader::Consumer { from_follower: true, .. } => {
                    inner.replica.serve_any(request.leader_epoch)
                }
                Reader::Repair => Ok(()),
                _ => inner.replica.serve(request.leader_epoch),
            };
            if let Err(error) = served {
                out.error = error.code();
                let assignment = inner.replica.assignment();
                out.leader = Some((assignment.leader, assignment.leader_epoch));
                return out;
            }
            out.high_watermark = inner.replica.high_watermark().offset;
            let stable = inner.replica.last_stable().offset;
            out.last_stable_offset = stable;
            out.log_start_offset = inner.replica.log().start_offset();
            out.diverging =
                inner.replica.divergence(request.last_fetched_epoch, request.range.offset);
            if out.diverging.is_some() {
                return out;
            }
            if self.must_read_archive(&inner, request) {
                match request.reader {
                    Reader::Consumer { .. } => out.is_offloaded = true,
                    _ => out.error = ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE,
                }
                return out;
            }
            let mut aborted = None;
            let read = match request.reader {
                Reader::Consumer { committed_only: true, .. } => {
                    let search = inner.replica.log().aborted_between(request.range.offset, stable);
                    aborted = Some(search).filter(|search| !search.is_empty());
                    planted!(AbortsNotListed, aborted = None);
                    inner.replica.read_stable(&request.range)
                }
                Reader::Consumer { .. } => inner.replica.read_committed(&request.range),
                Reader::Follower { .. } | Reader::Local | Reader::Repair => {
                    inner.replica.read_all(&request.range)
                }
            };
            planted!(UncommittedServed, read => read.and(inner.replica.read_all(&request.range)));
            (read, aborted, out)
        };
        let has_empty_batch = |cold: &ColdRead, found: &FoundBatches| match request.reader {
            Reader::Consumer { .. } => cold.has_empty_batch(found, self.is_compacted()),
            Reader::Follower { .. } | Reader::Local | Reader::Repair => Ok(false),
        };
        match read.and_then(|read| out.take(read, aborted, has_empty_batch, cached)) {
            Ok(is_complete) => out.must_block = !is_complete,
            Err(error) => {
                if matches!(&error, ReadError::Disk(error) if !error.is_transient()) {
                    self.suspect(request.range.offset);
                }
                // The records must not be returned without the aborted transaction list.
                out.error = self.read_failed(&error);
                out.slice = LogSlice::default();
            }
        }
        out
    }

    /// Validates a follower fetch without recording it.
    ///
    /// # Errors
    /// If the follower may not fetch.
    pub(crate) fn validate_follower_fetch(&self, request: &ReadRequest) -> Result<(), ServeError> {
        let Some((fetch, registered, _)) = request.follower_fetch() else { return Ok(()) };
        self.inner.lock().replica.admit_fetch(&fetch, registered).map(|_| ())
    }

    /// Updates follower state. Call once per fetch, before reading.
    ///
    /// # Errors
    /// As [`Partition::validate_follower_fetch`].
    pub(crate) fn update_follower_state(&self, request: &ReadRequest) -> Result<Noted, ServeError> {
        let Some((fetch, registered, monotonic_ms)) = request.follower_fetch() else {
            return Ok(Noted::default());
        };
        let mut inner = self.inner.lock();
        let update = inner.replica.note_fetch(&fetch, registered, monotonic_ms)?;
        let wakeups = inner.wakeups_for(update.changed);
        drop(inner);
        if update.may_join {
            self.request_isr_expansion();
        }
        if update.start_moved {
            self.log_start_changed.notify_waiters();
        }
        wakeups.wake();
        Ok(update)
    }

    /// Returns only the high watermark and last stable offset.
    pub(crate) fn read_offsets(&self) -> PartitionRead {
        let replica = &self.inner.lock().replica;
        PartitionRead {
            high_watermark: replica.high_watermark().offset,
            last_stable_offset: replica.last_stable().offset,
            log_start_offset: replica.log().start_offset(),
            ..PartitionRead::failed(ErrorCode::NONE)
        }
    }

    /// Records the high watermark sent to a follower.
    pub(crate) fn record_sent_high_watermark(&self, id: i32, high_watermark: i64) {
        self.inner.lock().replica.told(id, high_watermark);
    }

    /// Returns the id and end offset of each in-sync follower that has `offset` (KIP-392).
    pub(crate) fn read_replicas(&self, offset: i64) -> Vec<(i32, i64)> {
        self.inner.lock().replica.read_replicas(offset)
    }

    fn read_failed(&self, error: &ReadError) -> ErrorCode {
        match error {
            ReadError::OutOfRange { .. } => ErrorCode::OFFSET_OUT_OF_RANGE,
            // Retention may remove a segment's index under a reader; the client asks again.
            ReadError::Disk(e) if e.failure == DiskFailure::NotFound => {
                ErrorCode::OFFSET_NOT_AVAILABLE
            }
            // The repair logs the damage, once.
            ReadError::Corrupt { .. } if self.damage().is_some() => self.damage_error(),
            ReadError::Disk(_) | ReadError::Corrupt { .. } => {
                if matches!(error, ReadError::Disk(e) if e.failure == DiskFailure::Failed) {
                    self.read_failed.store(true, Ordering::Relaxed);
                }
                tracing::error!(partition = %self, "cannot read: {error}");
                ErrorCode::KAFKA_STORAGE_ERROR
            }
        }
    }

    /// Returns and clears the read failure flag.
    pub(super) fn take_read_failure(&self) -> bool {
        self.read_failed.load(Ordering::Relaxed) && self.read_failed.swap(false, Ordering::Relaxed)
    }

    /// Reads whole batches from `offset`, including uncommitted ones, for a loading coordinator.
    /// Empty at the log end. Blocks.
    ///
    /// # Errors
    /// If the read fails or the leader epoch changed, since a follower may lack committed records.
    pub(crate) fn read_local(
        &self,
        offset: i64,
        max_bytes: usize,
        leader_epoch: i32,
    ) -> Result<Bytes, ErrorCode> {
        let request = ReadRequest {
            range: ReadRange { offset, max_bytes, min_one: true },
            leader_epoch,
            last_fetched_epoch: -1,
            log_start_offset: -1,
            reader: Reader::Local,
        };
        let read = self.read(&request, false);
        read.error.ok()?;
        join(&read.slice)
    }

    pub(crate) fn start_offset(&self) -> i64 {
        self.inner.lock().replica.log().start_offset()
    }

    pub(crate) fn high_watermark(&self) -> i64 {
        self.inner.lock().replica.high_watermark().offset
    }

    /// Answers ListOffsets: offset, timestamp, leader epoch. `committed_only`: the end is the last
    /// stable offset. May block for all but earliest and latest; `None`: no such record.
    ///
    /// # Errors
    /// The error code for the client.
    pub(crate) fn list_offset(
        &self,
        query: OffsetQuery,
        committed_only: bool,
        leader_epoch: i32,
    ) -> Result<Option<TimestampedOffset>, ErrorCode> {
        let (search, end) = {
            let inner = self.inner.lock();
            inner.replica.serve(leader_epoch).map_err(ServeError::code)?;
            let log = inner.replica.log();
            let plain = |offset: i64| TimestampedOffset {
                offset,
                timestamp: -1,
                leader_epoch: log
                    .epochs()
                    .epoch_of(offset)
                    .unwrap_or_else(|| inner.replica.assignment().leader_epoch),
            };
            let start = log.start_offset();
            let local_start = log.local_start_offset();
            let is_tiered = self.settings().tiering.is_some();
            let pending = inner.archive.archived_end.unwrap_or(start).max(local_start);
            match query {
                OffsetQuery::Earliest => return Ok(Some(plain(start))),
                OffsetQuery::EarliestLocal => return Ok(Some(plain(local_start))),
                OffsetQuery::LatestTiered => {
                    return Ok((is_tiered && pending > start).then(|| plain(pending - 1)));
                }
                OffsetQuery::EarliestPendingUpload => return Ok(is_tiered.then(|| plain(pending))),
                OffsetQuery::AtTime { searched_to, .. }
                | OffsetQuery::MaxTimestamp { searched_to }
                    if searched_to.max(start) < local_start =>
                {
                    return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
                }
                _ => {}
            }
            let committed = inner.replica.committed_end(leader_epoch);
            let mut end = committed.map_err(ServeError::code)?;
            if committed_only {
                end = inner.replica.last_stable().offset;
            }
            if query == OffsetQuery::Latest {
                return Ok(Some(plain(end)));
            }
            (log.time_search(), end)
        };
        let found = match query {
            OffsetQuery::AtTime { timestamp, .. } => search.first_at(timestamp),
            _ => search.latest(),
        };
        let found = found.map_err(|error| self.read_failed(&error))?;
        Ok(found.filter(|found| found.offset < end))
    }

    /// Returns the largest timestamp on the disk, committed or not, or 0. Blocks.
    ///
    /// # Errors
    /// The error code for the client.
    pub(crate) fn local_max_timestamp(&self) -> Result<i64, ErrorCode> {
        let search = self.inner.lock().replica.log().time_search();
        let found = search.latest().map_err(|error| self.read_failed(&error))?;
        Ok(found.map_or(0, |found| found.timestamp.max(0)))
    }

    /// Answers OffsetForLeaderEpoch.
    ///
    /// # Errors
    /// The error code for the client.
    pub(crate) fn end_offset_for_epoch(
        &self,
        epoch: i32,
        current_leader_epoch: i32,
    ) -> Result<Option<(i32, i64)>, ErrorCode> {
        let inner = self.inner.lock();
        let found = inner.replica.epoch_end(epoch, current_leader_epoch);
        let found = found.map_err(ServeError::code)?;
        Ok(found.map(|found| (found.epoch, found.end_offset)))
    }

    /// Moves the log's start to `offset` (-1: to the high watermark) and returns it. The caller
    /// makes it durable.
    ///
    /// # Errors
    /// OFFSET_OUT_OF_RANGE past the high watermark. POLICY_VIOLATION on a topic that only compacts,
    /// unless it is being imported: its source may have been purged under another policy.
    pub(crate) fn delete_records(&self, offset: i64) -> Result<i64, ErrorCode> {
        let is_importing = self.settings().accepts_imports();
        let mut inner = self.inner.lock();
        inner.replica.serve(-1).map_err(ServeError::code)?;
        if inner.archive.is_sealed {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let high_watermark = inner.replica.high_watermark().offset;
        planted!(UncommittedDeleted, high_watermark => inner.replica.log().end_offset());
        let requested = if offset == -1 { high_watermark } else { offset };
        if requested < 0 || requested > high_watermark {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        if !inner.replica.log().config().delete && !is_importing {
            return Err(ErrorCode::POLICY_VIOLATION);
        }
        let start = inner.replica.log_mut().advance_start(requested);
        observe!(replica(Changed, (self.topic_id, self.index), &inner.replica));
        // Wake followers immediately. Their next fetch acknowledges the new start.
        let mut wakeups = Wakeups::default();
        inner.waiters.notify(PartitionEvent::Appended, &mut wakeups);
        drop(inner);
        wakeups.wake();
        Ok(start)
    }

    /// Waits until all replicas selected by `is_alive` have reached log start `start`, and returns
    /// the low watermark. Re-evaluates `is_alive` periodically to skip dead replicas.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER when the leadership ends meanwhile.
    pub(crate) async fn wait_for_low_watermark(
        &self,
        start: i64,
        is_alive: impl Fn(i32) -> bool,
    ) -> Result<i64, ErrorCode> {
        loop {
            let mut moved = std::pin::pin!(self.log_start_changed.notified());
            // Register before checking, so that no wakeup is lost.
            moved.as_mut().enable();
            let low = self.inner.lock().replica.low_watermark(&is_alive);
            let low = low.ok_or(ErrorCode::NOT_LEADER_OR_FOLLOWER)?;
            if low >= start {
                return Ok(low);
            }
            tokio::time::timeout(LIVENESS_CHECK_INTERVAL, moved).await.ok();
        }
    }
}

pub(crate) fn join(slice: &LogSlice) -> Result<Bytes, ErrorCode> {
    if let [Segment::Bytes(bytes)] = &slice.segments[..] {
        return Ok(bytes.clone());
    }
    use std::os::unix::fs::FileExt;
    let mut out = BytesMut::with_capacity(slice.len);
    for segment in &slice.segments {
        match segment {
            Segment::Bytes(bytes) => out.extend_from_slice(bytes),
            Segment::File(range) => {
                let at = out.len();
                out.resize(at + range.len as usize, 0);
                range
                    .file
                    .read_exact_at(&mut out[at..], range.position)
                    .map_err(|_| ErrorCode::KAFKA_STORAGE_ERROR)?;
            }
        }
    }
    Ok(out.freeze())
}

/// Builds one partition's read, given the bytes `used` so far. The first with records returns a
/// batch even above the limits, so that clients make progress (KIP-74).
pub(crate) fn read_request_for(
    requested: &FetchPartition,
    reader: Reader,
    max_bytes: usize,
    used: usize,
) -> ReadRequest {
    let partition_max = usize::try_from(requested.partition_max_bytes).unwrap_or(0);
    ReadRequest {
        range: ReadRange {
            offset: requested.fetch_offset,
            max_bytes: partition_max.min(max_bytes.saturating_sub(used)),
            min_one: used == 0,
        },
        leader_epoch: requested.current_leader_epoch,
        last_fetched_epoch: requested.last_fetched_epoch,
        log_start_offset: requested.log_start_offset,
        reader,
    }
}
