//! The `.log` file of a segment, and how much of it is durable.

use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use planted_bugs::planted;

use crate::buffered::BufferedFile;
use crate::{DiskError, DiskFailure, DiskFile};

/// An append-only file that a log shares with its flushes and with the journal.
///
/// The lengths satisfy `synced_len <= durable_len <= len`. The journal holds the bytes between the
/// first two.
#[derive(Debug)]
pub(crate) struct SegmentFile {
    file: BufferedFile,
    path: PathBuf,
    /// Bytes of whole batches. Published after the write, so that readers never pass it.
    len: AtomicU64,
    durable_len: AtomicU64,
    synced_len: AtomicU64,
    /// The last journal generation with bytes of this file, or 0.
    generation: AtomicU64,
    /// Locked during a sync. Linux reports a writeback error to only one sync of a handle, so the
    /// others must learn of it here.
    has_sync_failed: Mutex<bool>,
}

impl SegmentFile {
    /// Wraps a file whose `len` bytes are not known to be durable.
    pub(crate) fn new(file: Arc<dyn DiskFile>, path: PathBuf, len: u64) -> Self {
        Self {
            file: BufferedFile::new(file),
            path,
            len: AtomicU64::new(len),
            durable_len: AtomicU64::default(),
            synced_len: AtomicU64::default(),
            generation: AtomicU64::default(),
            has_sync_failed: Mutex::default(),
        }
    }

    pub(crate) fn file(&self) -> &BufferedFile {
        &self.file
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the path relative to the log directory, as `<topic>-<partition>/<offset>.log`.
    pub(crate) fn relative_path(&self) -> &[u8] {
        let path = self.path.as_os_str().as_bytes();
        let parent = path.rsplitn(3, |byte| *byte == b'/').nth(2);
        &path[parent.map_or(0, |parent| parent.len() + 1)..]
    }

    pub(crate) fn len(&self) -> u64 {
        self.len.load(Ordering::Acquire)
    }

    /// Publishes appended bytes.
    pub(crate) fn grow_to(&self, len: u64) {
        self.len.store(len, Ordering::Release);
    }

    pub(crate) fn durable_len(&self) -> u64 {
        self.durable_len.load(Ordering::Acquire)
    }

    pub(crate) fn generation(&self) -> u64 {
        self.generation.load(Ordering::Acquire)
    }

    /// Records that `generation` gets bytes of this file. Returns whether they are its first.
    pub(crate) fn join_generation(&self, generation: u64) -> bool {
        self.generation.swap(generation, Ordering::AcqRel) != generation
    }

    /// Records that the first `len` bytes are synced or in the journal.
    pub(crate) fn mark_durable(&self, len: u64) {
        self.durable_len.fetch_max(len, Ordering::AcqRel);
    }

    /// Records that a sync of the whole file system has covered the first `len` bytes.
    ///
    /// # Errors
    /// If an earlier or concurrent sync of this file fails. It may have dropped the dirty pages.
    pub(crate) fn mark_synced(&self, len: u64) -> Result<(), DiskError> {
        let _guard = self.lock_for_sync()?;
        self.file.inner().mark_synced(len);
        self.raise_synced_len(len);
        Ok(())
    }

    /// Waits for a running sync, and fails if any sync has failed.
    fn lock_for_sync(&self) -> Result<MutexGuard<'_, bool>, DiskError> {
        let has_failed = self.has_sync_failed.lock();
        if *has_failed {
            let source = io::Error::other("an earlier sync of this file failed");
            return Err(DiskError::new("sync", &self.path, source));
        }
        Ok(has_failed)
    }

    fn raise_synced_len(&self, len: u64) {
        self.mark_durable(len);
        self.synced_len.fetch_max(len, Ordering::AcqRel);
    }

    /// Returns whether some bytes are durable only in the journal.
    pub(crate) fn depends_on_journal(&self) -> bool {
        self.synced_len.load(Ordering::Acquire) < self.durable_len()
    }

    /// Syncs the file. After a failure, every later sync fails too.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        let has_failed = &mut *self.lock_for_sync()?;
        let len = self.len();
        planted!(FailedSyncRetried, _ = self.file.sync());
        self.file.sync().inspect_err(|error| {
            // The other errors come from reopening a file that had nothing to sync.
            *has_failed = !error.is_transient() && error.failure != DiskFailure::NotFound;
        })?;
        self.raise_synced_len(len);
        Ok(())
    }

    /// Durably truncates the file. No flush may be running, and the journal must hold none of it.
    pub(crate) fn truncate(&self, len: u64) -> Result<(), DiskError> {
        self.synced_len.fetch_min(len, Ordering::AcqRel);
        self.durable_len.fetch_min(len, Ordering::AcqRel);
        self.len.store(len, Ordering::Release);
        self.file.truncate(len)?;
        self.sync()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Call, HookedDisk};
    use crate::{Disk, OpenMode};

    #[test]
    fn file_system_sync_does_not_hide_a_failed_sync() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("0.log");
        let disk = HookedDisk::new(|call, _| match call {
            Call::Sync => Err(io::Error::other("device error")),
            _ => Ok(()),
        });
        let segment = SegmentFile::new(disk.open(&path, OpenMode::Create).unwrap(), path, 10);
        segment.mark_durable(10);
        segment.sync().unwrap_err();
        segment.mark_synced(10).unwrap_err();
        assert!(segment.depends_on_journal());
    }
}
