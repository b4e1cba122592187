//! A worker's fjall database, which is reopened after an error.
//!
//! After a write failure, such as a full volume, the database rejects all commits even once space
//! is freed. Acknowledged writes are on disk, so it is safe to close and reopen it.

use super::{CACHE_BYTES, StoreError};
use fjall::Database;
use parking_lot::Mutex;
use std::error::Error;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

const MAX_JOURNAL_BYTES: u64 = 128 * 1024 * 1024;
/// Flush and compaction threads. fjall's first thread only flushes, and spins while a compaction
/// waits for another thread, so add one for each of the four restoration threads.
const BACKGROUND_THREADS: usize = 5;

pub(super) struct SharedDatabase {
    path: PathBuf,
    /// `None` until reopening succeeds.
    database: Mutex<Option<Database>>,
    has_failed: AtomicBool,
}

impl SharedDatabase {
    /// Opens the database in `path`. An unreadable one is moved to `<path>.broken` and recreated.
    pub(super) fn open(path: &Path) -> Result<SharedDatabase, StoreError> {
        let database = Mutex::new(Some(open_or_create(path)?));
        Ok(SharedDatabase { path: path.to_owned(), database, has_failed: AtomicBool::new(false) })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the database, reopening it after a failure. All old handles must be dropped first.
    pub(super) fn database(&self) -> Result<Database, StoreError> {
        let mut database = self.database.lock();
        if self.has_failed.swap(false, Ordering::AcqRel) {
            tracing::warn!(path = %self.path.display(), "the local state is opened again after an error");
            *database = None;
        }
        let opened = match database.take() {
            Some(database) => database,
            None => open_or_create(&self.path)?,
        };
        Ok(database.insert(opened).clone())
    }

    /// Marks the database as failed on error.
    pub(super) fn checked<T>(&self, result: fjall::Result<T>) -> Result<T, StoreError> {
        if result.is_err() {
            self.has_failed.store(true, Ordering::Release);
        }
        Ok(result?)
    }
}

fn open_or_create(path: &Path) -> Result<Database, StoreError> {
    let directory = |source| StoreError::Directory { path: path.display().to_string(), source };
    std::fs::create_dir_all(path).map_err(directory)?;
    match open(path) {
        Ok(database) => Ok(database),
        Err(error @ (fjall::Error::Locked | fjall::Error::Io(_))) => Err(error.into()),
        Err(error) if is_out_of_space(&error) => Err(error.into()),
        Err(error) => {
            tracing::error!(%error, path = %path.display(),
                "the local state cannot be read; it is put aside and rebuilt from the changelogs");
            let broken = path.with_extension("broken");
            if broken.exists() {
                std::fs::remove_dir_all(&broken).map_err(directory)?;
            }
            std::fs::rename(path, &broken).map_err(directory)?;
            std::fs::create_dir_all(path).map_err(directory)?;
            Ok(open(path)?)
        }
    }
}

fn open(path: &Path) -> fjall::Result<Database> {
    Database::builder(path)
        .cache_size(*CACHE_BYTES)
        .max_journaling_size(MAX_JOURNAL_BYTES)
        .worker_threads(BACKGROUND_THREADS)
        .open()
}

/// Returns whether the error is a lack of space rather than corruption.
fn is_out_of_space(error: &fjall::Error) -> bool {
    let causes = std::iter::successors(error.source(), |error| (*error).source());
    causes.filter_map(|cause| cause.downcast_ref::<std::io::Error>()).any(|error| {
        matches!(
            error.kind(),
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded | ErrorKind::FileTooLarge
        )
    })
}
