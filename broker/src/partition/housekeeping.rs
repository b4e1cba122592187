//! Periodic retention, checkpoints and expiry, run on a blocking thread.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use planted_bugs::planted;
use storage::{DiskError, FlushTarget, LogDir};

use super::directories::Directory;
use super::registry::Partitions;

/// Keeps segments between the cut of a restore point and their upload.
#[derive(Debug, Default)]
pub(super) struct RetentionPause {
    /// A monotonic time.
    until_ms: AtomicU64,
    /// Whether retention has skipped a partition.
    is_due: AtomicBool,
}

impl Partitions {
    /// Stops retention from deleting segments, for at most `duration`.
    pub(crate) fn pause_retention(&self, duration: Duration) {
        let until_ms = self.clock.monotonic_ms() + duration.as_millis() as u64;
        self.retention_pause.until_ms.store(until_ms, Ordering::SeqCst);
    }

    /// Ends the pause, and applies retention if it was skipped. Blocks.
    pub(crate) fn resume_retention(&self, producer_expiration_ms: i64) {
        self.retention_pause.until_ms.store(0, Ordering::SeqCst);
        if self.retention_pause.is_due.swap(false, Ordering::SeqCst) {
            self.clean_up(self.now_ms(), producer_expiration_ms);
        }
    }

    fn skips_retention(&self) -> bool {
        planted!(RetentionNotPaused, return false);
        let pause = &self.retention_pause;
        let is_paused = self.clock.monotonic_ms() < pause.until_ms.load(Ordering::SeqCst);
        pause.is_due.fetch_or(is_paused, Ordering::SeqCst);
        is_paused
    }

    /// Applies retention, expires idle producers and releases idle partitions' memory.
    pub(crate) fn clean_up(&self, now_ms: i64, producer_expiration_ms: i64) {
        let mut has_removed = false;
        for partition in self.view().online() {
            let settings = partition.settings();
            let compaction = settings.compaction;
            let inner = &mut *partition.inner.lock();
            // A followed log has no retention limits, but has segments before its start to delete.
            if inner.archive.is_restoring && !inner.archive.is_followed {
                continue;
            }
            let high_watermark = inner.replica.high_watermark().offset;
            // Only closed segments are compacted, and no append may come to roll this one.
            if let Some(rules) = compaction
                && let Err(error) = inner.replica.roll_after(rules.max_lag_ms, now_ms)
            {
                tracing::warn!(%partition, "cannot close a segment for compaction: {error}");
            }
            let log = inner.replica.log_mut();
            if settings.tiering.is_none() && log.is_offloaded() {
                let start = log.advance_start(log.local_start_offset());
                tracing::info!(%partition, start, "tiering is off: deleted the archived records");
            }
            let removed = match self.skips_retention() {
                true => Ok(0),
                false => log.apply_retention(high_watermark, now_ms),
            };
            match removed {
                Ok(0) => {}
                Ok(removed) => {
                    has_removed = true;
                    tracing::info!(
                        %partition, removed, start = log.start_offset(), "retention removed segments"
                    );
                }
                Err(error) => tracing::error!(%partition, "retention failed: {error}"),
            }
            log.expire_producers(now_ms, producer_expiration_ms);
            if !std::mem::take(&mut inner.touched) {
                log.cool();
            }
        }
        if has_removed {
            self.free_removed_segments();
        }
    }

    /// Checkpoints the journals, which keep their segments open, and with them the space of removed ones.
    pub(crate) fn free_removed_segments(&self) {
        if let Err(error) = self.for_each_directory(checkpoint_journal) {
            tracing::error!("cannot checkpoint the journal: {error}");
        }
    }

    /// Writes buffered appends to their segment files.
    pub(crate) fn write_buffers(&self) -> Result<(), DiskError> {
        self.for_each_directory(|dir| {
            dir.journal().map_or(Ok(()), |journal| journal.write_buffers())
        })
    }

    /// Brings the averages of bytes in and out up to date.
    pub(crate) fn sample_traffic(&self, monotonic_ms: u64) {
        for partition in self.view().online() {
            partition.traffic.sample(partition.leads(), monotonic_ms);
        }
    }

    /// Flushes what is not on disk yet and writes the checkpoints, so that a restart after a crash
    /// scans little.
    ///
    /// # Errors
    /// If a disk operation fails. Returns the first error.
    pub(crate) fn checkpoint(&self) -> Result<(), DiskError> {
        let view = self.view();
        for partition in view.online() {
            if partition.inner.lock().replica.needs_flush() {
                partition.request_flush();
            }
        }
        self.for_each_directory(|log_dir| checkpoint_journal(log_dir).and(log_dir.checkpoint()))
    }

    /// Runs `write` for every log directory that has not failed. Returns the first error.
    pub(super) fn for_each_directory(
        &self,
        write: impl Fn(&LogDir) -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        let directories = self.directories().open().iter();
        // A failure of the first directory must reach the caller.
        let online =
            directories.enumerate().filter(|(at, directory)| *at == 0 || !directory.has_failed());
        let written: Vec<_> = online.map(|(_, directory)| write(&directory.log_dir)).collect();
        written.into_iter().collect()
    }

    /// Checkpoints the high watermarks, from which replicas resume after a crash.
    ///
    /// # Errors
    /// When it cannot be written.
    pub(crate) fn checkpoint_high_watermarks(&self) -> Result<(), DiskError> {
        self.record_high_watermarks();
        self.for_each_directory(LogDir::checkpoint_high_watermarks)
    }

    /// Checkpoints the recovery points if a partition is unreplicated. It has no checkpointed high
    /// watermark, and large appends bypass the journal, so nothing else reveals an older copy of its
    /// log. A recovery point covers only flushed records, so no crash leaves a log short of it.
    ///
    /// # Errors
    /// When the checkpoint cannot be written.
    pub(crate) fn checkpoint_unreplicated_logs(&self) -> Result<(), DiskError> {
        let view = self.view();
        if !view.online().any(|it| it.inner.lock().replica.assignment().replicas.len() == 1) {
            return Ok(());
        }
        self.for_each_directory(LogDir::checkpoint_recovery_points)
    }

    fn record_high_watermarks(&self) {
        for partition in self.view().online() {
            let replica = &partition.inner.lock().replica;
            // A sole replica's whole log is committed, so it needs no checkpoint.
            if replica.assignment().replicas.len() > 1 {
                replica.log().note_high_watermark(replica.high_watermark().offset);
            }
        }
    }

    /// Makes moved log starts durable (DeleteRecords).
    ///
    /// # Errors
    /// When the checkpoint cannot be written.
    pub(crate) fn checkpoint_log_start_offsets(&self) -> Result<(), DiskError> {
        self.for_each_directory(LogDir::checkpoint)
    }

    /// Releases the directory locks after [`Partitions::close`].
    pub(crate) fn release_dirs(&self) {
        self.directories().release();
    }

    /// Closes all logs and writes the clean shutdown marker with `broker_epoch` (or -1), so the
    /// next start skips recovery. No marker is written if the disk has failed since startup.
    ///
    /// # Errors
    /// If a disk operation fails. The next start runs recovery.
    pub(crate) fn close(&self, broker_epoch: i64) -> Result<(), DiskError> {
        let mut first_error = None;
        let mut unclean: Vec<Arc<Directory>> = Vec::new();
        for partition in self.view().online() {
            // Flush to complete pending commits, then reject further writes.
            let closed = partition.flush().and_then(|()| {
                let inner = &mut *partition.inner.lock();
                let closed = inner.replica.log_mut().close();
                inner.replica.log_mut().fail();
                closed
            });
            if let Err(error) = closed {
                tracing::error!(%partition, "cannot close the log: {error}");
                first_error.get_or_insert(error);
                unclean.push(partition.directory());
            }
        }
        // Checkpoint the closed logs even if others failed.
        self.record_high_watermarks();
        let mut written = Ok(());
        for directory in self.directories().open() {
            let is_clean = !unclean.iter().any(|other| Arc::ptr_eq(other, directory));
            let result = write_shutdown_state(directory, is_clean.then_some(broker_epoch));
            // Skip additional directories that have failed.
            if !directory.has_failed() || Arc::ptr_eq(directory, self.directories().first()) {
                written = written.and(result);
            }
        }
        first_error.map_or(written, Err)
    }
}

fn checkpoint_journal(log_dir: &LogDir) -> Result<(), DiskError> {
    log_dir.journal().map_or(Ok(()), |journal| journal.checkpoint())
}

/// Writes a directory's checkpoints, empties its journal and, if clean, writes its shutdown marker.
fn write_shutdown_state(directory: &Directory, clean_epoch: Option<i64>) -> Result<(), DiskError> {
    let log_dir = &directory.log_dir;
    // This comes first, because it frees space on a full disk.
    let journal_closed = log_dir.close_journal();
    log_dir.checkpoint().and_then(|()| log_dir.checkpoint_high_watermarks())?;
    if directory.has_failed() {
        tracing::warn!("{} has failed: not recording a clean shutdown", directory.name);
        return Ok(());
    }
    journal_closed?;
    clean_epoch.map_or(Ok(()), |epoch| log_dir.mark_clean(epoch))
}
