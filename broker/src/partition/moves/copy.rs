//! The copy of one replica's log.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use protocol::ErrorCode;
use protocol::records::{RecordsError, batches};
use storage::log::{AppendError, OpenError, Read, ReadError};
use storage::{DiskError, DiskFailure, Folder, FutureLog, Log};
use thiserror::Error;

use super::{Move, NO_TRUNCATION};
use crate::partition::hosted::{Inner, Partition};
use crate::partition::read::join;
use crate::partition::registry::Partitions;

/// Bytes copied per chunk, unless a batch is larger.
const CHUNK_BYTES: usize = 1 << 20;
/// Bytes of the copy that are written before they are synced.
const UNSYNCED_BYTES: u64 = 64 << 20;
/// Maximum bytes left for the final sync, which blocks writers.
const MAX_FINAL_SYNC_BYTES: u64 = 8 << 20;
/// Maximum chunks copied while writers are blocked. More are first copied without the lock.
const MAX_FINAL_CHUNKS: usize = 4;

/// The result of a copy step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// This many bytes were copied. More may remain.
    Copied(u64),
    /// The target directory is temporarily unwritable, or the log awaits a repair.
    Blocked,
    /// The move completed or was cancelled.
    Finished,
}

/// An error that aborts a move.
#[derive(Debug, Error)]
enum CopyError {
    #[error("cannot read the log")]
    Read(#[from] ReadError),
    #[error("the log contains an invalid batch: {0}")]
    Corrupt(#[from] RecordsError),
    #[error("cannot write the copy")]
    Append(#[from] AppendError),
    #[error("cannot write the copy")]
    Open(#[from] OpenError),
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("the log cannot be read completely")]
    Unreadable,
}

impl CopyError {
    fn is_segment_deleted(&self) -> bool {
        matches!(self, Self::Read(ReadError::Disk(error)) if error.failure == DiskFailure::NotFound)
    }

    /// Returns the target disk's error, if that was the cause.
    fn target_error(&self) -> Option<&DiskError> {
        match self {
            Self::Append(AppendError::Disk(error))
            | Self::Open(OpenError::Disk(error))
            | Self::Disk(error) => Some(error),
            _ => None,
        }
    }
}

/// Copies one replica's log.
pub(super) struct Copier {
    partition: Arc<Partition>,
    active_move: Arc<Move>,
    /// The future log, once created.
    future: Option<FutureLog>,
    unsynced: u64,
}

impl Copier {
    pub(super) fn new(partition: Arc<Partition>, active_move: Arc<Move>) -> Self {
        Self { partition, active_move, future: None, unsynced: 0 }
    }

    /// Copies a chunk, and promotes the future log once it has caught up.
    pub(super) fn step(&mut self, partitions: &Partitions) -> Step {
        let active_move = Arc::clone(&self.active_move);
        let gate = &active_move.to.gate;
        if !gate.is_open() && !gate.has_failed() {
            if self.future.is_none() && self.is_current(&self.partition.inner.lock()) {
                self.active_move.has_copy.store(false, Ordering::Release);
                return Step::Blocked;
            }
            // The copy occupies space that the target's partitions need.
            return self.abort("the target directory is full, or the move was cancelled");
        }
        let error = match self.copy(partitions) {
            Ok(step) => {
                if step == Step::Finished {
                    self.discard_future_log();
                }
                return step;
            }
            Err(error) => error,
        };
        // Rereading cannot fix an error on the target disk.
        let is_truncated = error.target_error().is_none() && self.active_move.is_truncated();
        if is_truncated || error.is_segment_deleted() {
            // The read raced with truncation or retention.
            return Step::Copied(0);
        }
        if matches!(error, CopyError::Read(ReadError::Corrupt { .. }))
            && self.partition.damage_error() != ErrorCode::CORRUPT_MESSAGE
        {
            // The move continues after the repair.
            return Step::Blocked;
        }
        // Deleting the copy frees the space on a full disk.
        let disk_error = error.target_error().filter(|error| error.failure != DiskFailure::Full);
        if let Some(error) = disk_error {
            gate.report_error(error);
            if error.is_transient() {
                return Step::Blocked;
            }
        }
        self.abort(&format!("{error}: {}", source(&error)))
    }

    fn abort(&mut self, reason: &str) -> Step {
        tracing::error!(
            partition = %self.partition, to = %self.active_move.to.name, "the replica stays in its log directory: {reason}"
        );
        self.discard_future_log();
        Step::Finished
    }

    fn copy(&mut self, partitions: &Partitions) -> Result<Step, CopyError> {
        let now_ms = partitions.now_ms();
        let Some(mut future) = self.ensure_future_log(now_ms)? else {
            return Ok(Step::Finished);
        };
        let copied = self.copy_chunk(&mut future.log, now_ms);
        let caught_up = matches!(copied, Ok(Some((_, true))));
        if caught_up && self.unsynced <= MAX_FINAL_SYNC_BYTES {
            return self.promote(partitions, future, now_ms);
        }
        if caught_up {
            // Records appended during the flush make a smaller next round.
            future.log.flush()?;
            self.unsynced = 0;
        }
        self.future = Some(future);
        Ok(copied?.map_or(Step::Finished, |(bytes, _)| Step::Copied(bytes)))
    }

    /// Returns the future log, creating it if needed, or `None` if the move was cancelled.
    fn ensure_future_log(&mut self, now_ms: i64) -> Result<Option<FutureLog>, CopyError> {
        if let Some(future) = self.future.take() {
            return Ok(Some(future));
        }
        self.unsynced = 0;
        let partition = &self.partition;
        {
            let inner = partition.inner.lock();
            if !self.is_current(&inner) {
                return Ok(None);
            }
            self.active_move.has_copy.store(true, Ordering::Release);
        }
        let config = partition.settings().log.clone();
        Ok(Some(self.active_move.to.log_dir.begin_future(
            log_dir_name(partition),
            config,
            now_ms,
        )?))
    }

    fn is_current(&self, inner: &Inner) -> bool {
        let is_this = inner
            .active_move
            .as_ref()
            .is_some_and(|current| Arc::ptr_eq(current, &self.active_move));
        is_this && !inner.replica.log().is_failed()
    }

    /// Copies a chunk. Returns its size and whether the copy caught up, or `None` if cancelled.
    fn copy_chunk(
        &mut self,
        copy: &mut Log,
        now_ms: i64,
    ) -> Result<Option<(u64, bool)>, CopyError> {
        let (read, end) = {
            let inner = self.partition.inner.lock();
            if !self.is_current(&inner) {
                return Ok(None);
            }
            let log = inner.replica.log();
            let truncation = self
                .active_move
                .truncation
                .swap(NO_TRUNCATION, Ordering::AcqRel)
                .min(log.end_offset());
            if truncation < copy.end_offset() {
                drop(inner);
                copy.truncate_to(truncation, now_ms)
                    .inspect_err(|_| self.active_move.record_truncation(truncation))?;
                return Ok(Some((0, false)));
            }
            (read_next(log, copy, now_ms)?, log.end_offset())
        };
        let bytes = append(copy, into_bytes(read)?, now_ms)?;
        self.unsynced += bytes;
        if self.unsynced >= UNSYNCED_BYTES {
            copy.flush()?;
            self.unsynced = 0;
        }
        self.active_move.end.store(copy.end_offset(), Ordering::Release);
        self.active_move.bytes.store(copy.size(), Ordering::Release);
        Ok(Some((bytes, bytes == 0 || copy.end_offset() >= end)))
    }

    /// Copies the remainder with writers blocked, and promotes the future log.
    fn promote(
        &mut self,
        partitions: &Partitions,
        mut future: FutureLog,
        now_ms: i64,
    ) -> Result<Step, CopyError> {
        let partition = Arc::clone(&self.partition);
        let mut inner = partition.inner.lock();
        if !self.is_current(&inner) {
            self.future = Some(future);
            return Ok(Step::Finished);
        }
        if self.active_move.is_truncated()
            || !copy_rest(inner.replica.log(), &mut future.log, now_ms)?
        {
            self.future = Some(future);
            return Ok(Step::Copied(0));
        }
        let from = partition.directory();
        let to = &self.active_move.to;
        future.log.take_state_of(inner.replica.log());
        let committed = inner.replica.high_watermark().offset;
        let adopted = to.log_dir.adopt(future, committed, now_ms);
        let mut log = adopted.inspect_err(|_| remove(to, &partition))?;
        log.take_state_of(inner.replica.log());
        log.set_config(inner.replica.log().config().clone());
        let key = (partition.topic_id, partition.index);
        if let Err(error) = partitions.directories().moved(key, to) {
            if error.is_transient() {
                drop(log);
                remove(to, &partition);
            } else {
                // The next start may use either log, so keep both and keep them identical.
                inner.replica.log_mut().fail();
            }
            partitions.directories().first().gate.report_error(&error);
            inner.active_move = None;
            return Ok(Step::Finished);
        }
        let (old, changed) = inner.replica.move_to(log);
        *partition.directory.write() = Arc::clone(to);
        inner.active_move = None;
        let wakeups = inner.wakeups_for(changed);
        drop(inner);
        wakeups.wake();
        partitions.notify_of_change();
        drop(old);
        // A new topic of the same name may get its log there.
        let mut renamed = (Vec::new(), Vec::new());
        partitions.with_image_lock(|| {
            renamed = from.log_dir.rename_to_remove(&[log_dir_name(&partition)]);
        });
        let (dirs, mut errors) = renamed;
        errors.extend(from.log_dir.remove_renamed(&dirs));
        report(&partition, errors);
        tracing::info!(%partition, from = %from.name, to = %to.name, "the replica has moved");
        Ok(Step::Finished)
    }

    /// Discards the future log, if any.
    fn discard_future_log(&mut self) {
        let mut inner = self.partition.inner.lock();
        if inner.active_move.as_ref().is_some_and(|current| Arc::ptr_eq(current, &self.active_move))
        {
            inner.active_move = None;
        }
        drop(inner);
        self.future = None;
        let to = &self.active_move.to;
        if !to.has_failed()
            && let Err(error) = to.log_dir.remove_future(&log_dir_name(&self.partition))
        {
            tracing::warn!(
                "cannot remove the copy left by a cancelled move; it uses disk space until the \
                 next start: {error}"
            );
        }
    }
}

fn log_dir_name(partition: &Partition) -> Folder {
    Folder {
        topic: partition.topic.to_string(),
        partition: partition.index,
        topic_id: Some(partition.topic_id.to_string()),
    }
}

fn remove(from: &super::Directory, partition: &Partition) {
    report(partition, from.log_dir.remove_logs(&[log_dir_name(partition)]));
}

fn report(partition: &Partition, errors: Vec<DiskError>) {
    for error in errors {
        tracing::error!(%partition, "cannot remove the original of a moved log: {error}");
    }
}

fn source(error: &CopyError) -> String {
    std::error::Error::source(error).map_or_default(ToString::to_string)
}

/// Reads the next chunk to copy.
fn read_next(log: &Log, copy: &mut Log, now_ms: i64) -> Result<Read, CopyError> {
    let start = log.local_start_offset();
    if log.is_offloaded() && copy.end_offset() < start {
        // The copy inherits the archived producers, so that its own snapshots are complete.
        let prefix = log.archived_prefix(now_ms).map_err(ReadError::Disk)?;
        if copy.size() > 0 {
            // The gap would be above the log start, where it hides archived records.
            copy.reset_to(copy.end_offset(), now_ms)?;
        }
        copy.resume_after(prefix, now_ms)?;
    }
    // Retention may have been faster than the copy.
    let is_behind = copy.size() == 0 || copy.end_offset() < start;
    let offset = if is_behind { start } else { copy.end_offset() };
    Ok(log.read(offset, log.end(), CHUNK_BYTES, true)?)
}

fn into_bytes(read: Read) -> Result<Bytes, CopyError> {
    let slice = match read {
        Read::Empty => return Ok(Bytes::new()),
        Read::Memory(slice) => slice,
        Read::Cold(cold) => cold.run_and_look(false)?.map_or_default(|found| found.slice),
    };
    join(&slice).map_err(|_| CopyError::Unreadable)
}

/// Appends batches unchanged and returns the byte count.
fn append(copy: &mut Log, records: Bytes, now_ms: i64) -> Result<u64, CopyError> {
    let mut appended = 0;
    for batch in batches(records) {
        let batch = batch?;
        batch.verify_crc()?;
        let base_offset = batch.header().base_offset;
        if copy.size() == 0 && copy.end_offset() != base_offset {
            copy.reset_to(base_offset, now_ms)?;
        }
        copy.append_as_follower(&batch, now_ms)?;
        appended += batch.bytes().len() as u64;
    }
    Ok(appended)
}

/// Copies the remainder. Returns `false` if it is too large to copy while writers wait.
fn copy_rest(log: &Log, copy: &mut Log, now_ms: i64) -> Result<bool, CopyError> {
    for _ in 0..MAX_FINAL_CHUNKS {
        // Or all of it was deleted, and the segment is still there.
        if log.size() == 0 || log.start_offset() == log.end_offset() {
            if copy.end_offset() != log.end_offset() || copy.size() > 0 {
                copy.reset_to(log.end_offset(), now_ms)?;
            }
            return Ok(true);
        }
        if copy.size() > 0 && copy.end_offset() == log.end_offset() {
            return Ok(true);
        }
        let read = read_next(log, copy, now_ms)?;
        if append(copy, into_bytes(read)?, now_ms)? == 0 {
            return Err(CopyError::Unreadable);
        }
    }
    Ok(copy.end_offset() == log.end_offset())
}

#[cfg(test)]
mod tests {
    use protocol::records::{Batch, BatchBuilder, Compression};
    use storage::log::LocalRetention;
    use storage::{LogConfig, LogDir, OsDisk};

    use super::*;

    #[test]
    fn truncated_copy_keeps_the_producers_of_evicted_segments() {
        let dir = tempfile::tempdir().unwrap();
        let logs = LogDir::open(Arc::new(OsDisk), dir.path()).unwrap();
        let open = |topic| logs.open_log(topic, 0, "id", LogConfig::default(), 0).unwrap().0;
        let mut log = open("original");
        let mut copy = open("copy");
        for producer in [8, 7] {
            let mut builder = BatchBuilder::new(Compression::None);
            builder.append(0, None, Some(b"value"), &[]).unwrap();
            builder.set_producer(producer, 0, 0);
            log.append(&Batch::parse(&builder.build().unwrap()).unwrap(), 1, None, 0).unwrap();
            log.roll(0).unwrap();
        }
        log.flush().unwrap();
        log.offload(1, LocalRetention { max_age_ms: -1, max_bytes: 0 }, 0).unwrap();
        assert_eq!(log.local_start_offset(), 1);

        assert!(copy_rest(&log, &mut copy, 0).unwrap());
        copy.take_state_of(&log);
        copy.truncate_to(1, 0).unwrap();
        assert!(copy.producers().contains(8));
        assert!(!copy.producers().contains(7));
    }
}
