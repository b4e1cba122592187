//! The copy of one replica's log.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use protocol::records::{RecordsError, batches};
use storage::log::{AppendError, OpenError, Read, ReadError};
use storage::{DiskError, DiskFailure, Folder, FutureLog, Log};
use thiserror::Error;

use super::{Move, NO_CUT};
use crate::partition::hosted::{Inner, Partition};
use crate::partition::read::join;
use crate::partition::registry::Partitions;

/// Bytes copied per chunk, unless a batch is larger.
const CHUNK_BYTES: usize = 1 << 20;
/// Bytes of the copy that are written before they are synced.
const UNSYNCED_BYTES: u64 = 64 << 20;
/// Maximum bytes left for the final sync, which blocks writers.
const LAST_UNSYNCED_BYTES: u64 = 8 << 20;
/// Maximum chunks copied while writers are blocked. More are first copied without the lock.
const LAST_CHUNKS: usize = 4;

/// The result of a copy step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// This many bytes were copied. More may remain.
    Copied(u64),
    /// The target directory is temporarily unwritable.
    Waits,
    /// The move completed or was cancelled.
    Ended,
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
    fn is_of_removed_segment(&self) -> bool {
        matches!(self, Self::Read(ReadError::Disk(error)) if error.failure == DiskFailure::NotFound)
    }

    /// Returns the target disk's error, if that was the cause.
    fn of_target(&self) -> Option<&DiskError> {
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
    moving: Arc<Move>,
    /// The future log, once created.
    future: Option<FutureLog>,
    unsynced: u64,
}

impl Copier {
    pub(super) fn new(partition: Arc<Partition>, moving: Arc<Move>) -> Self {
        Self { partition, moving, future: None, unsynced: 0 }
    }

    /// Copies a chunk, and promotes the future log once it has caught up.
    pub(super) fn step(&mut self, partitions: &Partitions) -> Step {
        let moving = Arc::clone(&self.moving);
        let gate = &moving.to.gate;
        if !gate.is_open() && !gate.has_failed() {
            if self.future.is_none() && self.is_wanted(&self.partition.inner.lock()) {
                self.moving.has_copy.store(false, Ordering::Release);
                return Step::Waits;
            }
            // The copy occupies space that the target's partitions need.
            return self.stay("the target directory is full, or the move was cancelled");
        }
        let error = match self.copy(partitions) {
            Ok(step) => {
                if step == Step::Ended {
                    self.give_up();
                }
                return step;
            }
            Err(error) => error,
        };
        // Rereading cannot fix an error on the target disk.
        let is_cut = error.of_target().is_none() && self.moving.is_cut();
        if is_cut || error.is_of_removed_segment() {
            // The read raced with truncation or retention.
            return Step::Copied(0);
        }
        // Deleting the copy frees the space on a full disk.
        let refused = error.of_target().filter(|error| error.failure != DiskFailure::Full);
        if let Some(error) = refused {
            gate.refused(error);
            if error.is_transient() {
                return Step::Waits;
            }
        }
        self.stay(&format!("{error}: {}", source(&error)))
    }

    fn stay(&mut self, why: &str) -> Step {
        tracing::error!(
            partition = %self.partition, to = %self.moving.to.name, "the replica stays in its log directory: {why}"
        );
        self.give_up();
        Step::Ended
    }

    fn copy(&mut self, partitions: &Partitions) -> Result<Step, CopyError> {
        let now_ms = partitions.now_ms();
        let Some(mut future) = self.begun(now_ms)? else {
            return Ok(Step::Ended);
        };
        let copied = self.copy_chunk(&mut future.log, now_ms);
        let has_all = matches!(copied, Ok(Some((_, true))));
        if has_all && self.unsynced <= LAST_UNSYNCED_BYTES {
            return self.take_place(partitions, future, now_ms);
        }
        if has_all {
            // Records appended during the flush make a smaller next round.
            future.log.flush()?;
            self.unsynced = 0;
        }
        self.future = Some(future);
        Ok(copied?.map_or(Step::Ended, |(bytes, _)| Step::Copied(bytes)))
    }

    /// Returns the future log, creating it if needed, or `None` if the move was cancelled.
    fn begun(&mut self, now_ms: i64) -> Result<Option<FutureLog>, CopyError> {
        if let Some(future) = self.future.take() {
            return Ok(Some(future));
        }
        self.unsynced = 0;
        let partition = &self.partition;
        {
            let inner = partition.inner.lock();
            if !self.is_wanted(&inner) {
                return Ok(None);
            }
            self.moving.has_copy.store(true, Ordering::Release);
        }
        let config = partition.settings().log.clone();
        Ok(Some(self.moving.to.log_dir.begin_future(folder(partition), config, now_ms)?))
    }

    fn is_wanted(&self, inner: &Inner) -> bool {
        let is_this = inner.moving.as_ref().is_some_and(|known| Arc::ptr_eq(known, &self.moving));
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
            if !self.is_wanted(&inner) {
                return Ok(None);
            }
            let log = inner.replica.log();
            let cut = self.moving.cut.swap(NO_CUT, Ordering::AcqRel).min(log.end_offset());
            if cut < copy.end_offset() {
                drop(inner);
                copy.truncate_to(cut, now_ms).inspect_err(|_| self.moving.cut(cut))?;
                return Ok(Some((0, false)));
            }
            (read_next(log, copy)?, log.end_offset())
        };
        let bytes = append(copy, bytes_of(read)?, now_ms)?;
        self.unsynced += bytes;
        if self.unsynced >= UNSYNCED_BYTES {
            copy.flush()?;
            self.unsynced = 0;
        }
        self.moving.end.store(copy.end_offset(), Ordering::Release);
        self.moving.bytes.store(copy.size(), Ordering::Release);
        Ok(Some((bytes, bytes == 0 || copy.end_offset() >= end)))
    }

    /// Copies the remainder with writers blocked, and promotes the future log.
    fn take_place(
        &mut self,
        partitions: &Partitions,
        mut future: FutureLog,
        now_ms: i64,
    ) -> Result<Step, CopyError> {
        let partition = Arc::clone(&self.partition);
        let mut inner = partition.inner.lock();
        if !self.is_wanted(&inner) {
            self.future = Some(future);
            return Ok(Step::Ended);
        }
        if self.moving.is_cut() || !copy_rest(inner.replica.log(), &mut future.log, now_ms)? {
            self.future = Some(future);
            return Ok(Step::Copied(0));
        }
        let (from, to) = (partition.home(), &self.moving.to);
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
            partitions.directories().first().gate.refused(&error);
            inner.moving = None;
            return Ok(Step::Ended);
        }
        let (old, changed) = inner.replica.move_to(log);
        *partition.home.write() = Arc::clone(to);
        inner.moving = None;
        let wakeups = inner.news(changed);
        drop(inner);
        wakeups.wake();
        partitions.notify_of_change();
        drop(old);
        // A new topic of the same name may get its log there.
        let mut renamed = (Vec::new(), Vec::new());
        partitions
            .between_images(|| renamed = from.log_dir.rename_to_remove(&[folder(&partition)]));
        let (folders, mut errors) = renamed;
        errors.extend(from.log_dir.remove_renamed(&folders));
        report(&partition, errors);
        tracing::info!(%partition, from = %from.name, to = %to.name, "the replica has moved");
        Ok(Step::Ended)
    }

    /// Discards the future log, if any.
    fn give_up(&mut self) {
        let mut inner = self.partition.inner.lock();
        if inner.moving.as_ref().is_some_and(|known| Arc::ptr_eq(known, &self.moving)) {
            inner.moving = None;
        }
        drop(inner);
        self.future = None;
        let to = &self.moving.to;
        if !to.has_failed()
            && let Err(error) = to.log_dir.remove_future(&folder(&self.partition))
        {
            tracing::warn!(
                "cannot remove the copy left by a cancelled move; it uses disk space until the \
                 next start: {error}"
            );
        }
    }
}

fn folder(partition: &Partition) -> Folder {
    Folder {
        topic: partition.topic.to_string(),
        partition: partition.index,
        topic_id: Some(partition.topic_id.to_string()),
    }
}

fn remove(from: &super::Directory, partition: &Partition) {
    report(partition, from.log_dir.remove_logs(&[folder(partition)]));
}

fn report(partition: &Partition, errors: Vec<DiskError>) {
    for error in errors {
        tracing::error!(%partition, "cannot remove the original of a moved log: {error}");
    }
}

fn source(error: &CopyError) -> String {
    std::error::Error::source(error).map(ToString::to_string).unwrap_or_default()
}

/// Reads the next chunk to copy.
fn read_next(log: &Log, copy: &Log) -> Result<Read, ReadError> {
    // Retention may have been faster than the copy.
    let is_behind = copy.size() == 0 || copy.end_offset() < log.start_offset();
    let offset = if is_behind { log.start_offset() } else { copy.end_offset() };
    log.read(offset, log.end(), CHUNK_BYTES, true)
}

fn bytes_of(read: Read) -> Result<Bytes, CopyError> {
    let slice = match read {
        Read::Empty => return Ok(Bytes::new()),
        Read::Memory(slice) => slice,
        Read::Cold(cold) => cold.run_and_look(false)?.map(|found| found.slice).unwrap_or_default(),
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
    for _ in 0..LAST_CHUNKS {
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
        if append(copy, bytes_of(read_next(log, copy)?)?, now_ms)? == 0 {
            return Err(CopyError::Unreadable);
        }
    }
    Ok(copy.end_offset() == log.end_offset())
}
