//! Disk space reserved for writes that must succeed on a full disk.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::{Disk, DiskError, DiskFailure, DiskFile, FileIdentity, OpenMode};

/// Called when the reserve is released. The disk is full, and non-essential writes must stop.
pub type OnRelease = Box<dyn Fn(&DiskError) + Send + Sync>;

/// A placeholder file that is removed when the disk fills up.
///
/// The metadata log shares a disk with the records. When it is full, the quorum must still be able
/// to record that and elect new leaders.
pub struct Reserve {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    bytes: u64,
    held: AtomicBool,
    on_release: OnRelease,
}

impl Reserve {
    /// Creates the file if there is space. Otherwise [`Reserve::probe`] creates it later.
    pub fn open(
        disk: Arc<dyn Disk>,
        path: &Path,
        bytes: u64,
        on_release: OnRelease,
    ) -> Arc<Reserve> {
        let path = path.to_owned();
        let reserve = Self { disk, path, bytes, held: AtomicBool::new(false), on_release };
        if let Err(error) = reserve.fill() {
            tracing::warn!("cannot reserve disk space for the metadata: {error}");
            if error.failure == DiskFailure::Full {
                // Records must not take the little space that is left.
                (reserve.on_release)(&error);
            }
        }
        Arc::new(reserve)
    }

    /// Checks for free space of twice the reserve's size.
    ///
    /// # Errors
    /// If the disk is full or fails.
    pub fn probe(&self) -> Result<(), DiskError> {
        self.fill()?;
        probe_room(&*self.disk, &self.path.with_extension("trial"), self.bytes)
    }

    fn fill(&self) -> Result<(), DiskError> {
        if !self.held.load(Ordering::Acquire) {
            if let Err(error) = allocate(&*self.disk, &self.path, self.bytes) {
                free(&*self.disk, &self.path)?;
                return Err(error);
            }
            self.held.store(true, Ordering::Release);
        }
        Ok(())
    }

    /// Releases the reserve in response to `error`. Returns whether it was held.
    fn release(&self, error: &DiskError) -> bool {
        (self.on_release)(error);
        let held = self.held.swap(false, Ordering::AcqRel);
        if held {
            tracing::warn!("{error}; releasing the disk space reserved for the metadata");
        }
        held && free(&*self.disk, &self.path).is_ok()
    }

    fn with<T>(&self, mut call: impl FnMut() -> Result<T, DiskError>) -> Result<T, DiskError> {
        match call() {
            // A failed sync cannot be retried safely.
            Err(error)
                if error.is_transient()
                    && error.failure == DiskFailure::Full
                    && self.release(&error) =>
            {
                call()
            }
            other => other,
        }
    }
}

/// Checks for `bytes` of free space using a temporary file at `path`.
///
/// # Errors
/// If the disk is full or fails.
pub fn probe_room(disk: &dyn Disk, path: &Path, bytes: u64) -> Result<(), DiskError> {
    let allocated = allocate(disk, path, bytes);
    let freed = free(disk, path);
    allocated.and(freed)
}

fn allocate(disk: &dyn Disk, path: &Path, bytes: u64) -> Result<(), DiskError> {
    disk.open(path, OpenMode::Create)?.allocate(bytes)
}

/// Frees a file's space immediately, even if it is still open.
fn free(disk: &dyn Disk, path: &Path) -> Result<(), DiskError> {
    match disk.open(path, OpenMode::Write) {
        Ok(file) => file.truncate(0)?,
        Err(error) if error.failure == DiskFailure::NotFound => {}
        Err(error) => return Err(error),
    }
    disk.remove(path)
}

impl std::fmt::Debug for Reserve {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Reserve").field("held", &self.held).finish_non_exhaustive()
    }
}

/// A disk whose calls may use a reserve.
#[derive(Debug, Clone)]
pub struct ReservedDisk(pub Arc<Reserve>);

#[derive(Debug)]
struct ReservedFile {
    file: Arc<dyn DiskFile>,
    reserve: Arc<Reserve>,
}

impl ReservedDisk {
    fn disk(&self) -> &dyn Disk {
        &*self.0.disk
    }
}

impl Disk for ReservedDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> Result<Arc<dyn DiskFile>, DiskError> {
        let file = self.0.with(|| self.disk().open(path, mode))?;
        Ok(Arc::new(ReservedFile { file, reserve: Arc::clone(&self.0) }))
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        self.disk().remove(path)
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.0.with(|| self.disk().rename(from, to))
    }

    fn list(&self, dir: &Path) -> Result<Vec<String>, DiskError> {
        self.disk().list(dir)
    }

    fn exists(&self, path: &Path) -> Result<bool, DiskError> {
        self.disk().exists(path)
    }

    fn create_dir(&self, dir: &Path) -> Result<(), DiskError> {
        self.0.with(|| self.disk().create_dir(dir))
    }

    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError> {
        self.disk().remove_dir(dir)
    }

    fn sync_dir(&self, dir: &Path) -> Result<(), DiskError> {
        self.disk().sync_dir(dir)
    }

    fn update_file(
        &self,
        path: &Path,
        edit: &dyn Fn(&str) -> Option<String>,
    ) -> Result<(), DiskError> {
        self.0.with(|| self.disk().update_file(path, edit))
    }

    fn identity(&self, path: &Path) -> Result<Option<FileIdentity>, DiskError> {
        self.disk().identity(path)
    }
}

impl DiskFile for ReservedFile {
    fn read_at(&self, buf: &mut [u8], offset: u64) -> Result<usize, DiskError> {
        self.file.read_at(buf, offset)
    }

    fn read_cached_at(&self, buf: &mut [u8], offset: u64) -> Result<Option<usize>, DiskError> {
        self.file.read_cached_at(buf, offset)
    }

    fn write_at(&self, bufs: &mut [IoSlice<'_>], offset: u64) -> Result<(), DiskError> {
        // A partial write advances the slices, so each attempt gets a copy of them.
        self.reserve.with(|| self.file.write_at(&mut bufs.to_vec(), offset))
    }

    fn sync(&self) -> Result<(), DiskError> {
        self.file.sync()
    }

    fn truncate(&self, len: u64) -> Result<(), DiskError> {
        self.reserve.with(|| self.file.truncate(len))
    }

    fn allocate(&self, bytes: u64) -> Result<(), DiskError> {
        self.file.allocate(bytes)
    }

    fn len(&self) -> Result<u64, DiskError> {
        self.file.len()
    }

    fn modified_ms(&self) -> Result<Option<i64>, DiskError> {
        self.file.modified_ms()
    }

    fn raw(&self) -> Option<Arc<std::fs::File>> {
        self.file.raw()
    }
}
