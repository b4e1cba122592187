//! The failure that ends a log directory's writing life, as Kafka's `LogDirFailureChannel`.
//!
//! Linux reports an error of its own late write once for each open file, and takes the pages for clean afterwards: a second
//! sync succeeds and proves nothing. So the first failure counts for the whole directory and for good. Whoever meets it
//! records it here; from then on no flush succeeds, no checkpoint is written and no stop counts as clean.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use crate::{Disk, DiskError, OpenMode};

/// Says to the next process that the system's memory may hold records that are not on the disk. It needs not be durable: a
/// restart of the machine, which could take the file away, takes that memory away as well.
const MARKER: &str = ".write-failed";

/// Called with the first failure, from whatever thread has met it. It must not block.
pub type OnDirFailure = Box<dyn Fn(&DiskError) + Send + Sync>;

/// Whether a log directory has failed. All its logs share it.
#[derive(Default)]
pub struct LogDirFailure {
    /// The first failure, as text.
    first: OnceLock<String>,
    listener: OnceLock<OnDirFailure>,
    marker: Option<(Arc<dyn Disk>, PathBuf)>,
    /// The marker has been made, or cannot be.
    marked: OnceLock<()>,
}

impl LogDirFailure {
    /// For the directory `dir`, which the marker file goes to.
    pub(crate) fn of(disk: &Arc<dyn Disk>, dir: &Path) -> Arc<Self> {
        let marker = Some((Arc::clone(disk), dir.join(MARKER)));
        Arc::new(Self { marker, ..Self::default() })
    }

    /// Whether it has failed.
    pub fn has_failed(&self) -> bool {
        self.first.get().is_some()
    }

    /// Calls `listener` with the first failure from now on. There is one listener: a second is ignored.
    pub fn on_failure(&self, listener: OnDirFailure) {
        self.listener.get_or_init(|| listener);
    }

    /// Fails when the directory has failed before: `path` is what was to be written or synced.
    pub(crate) fn check(&self, path: &Path) -> Result<(), DiskError> {
        let Some(first) = self.first.get() else { return Ok(()) };
        self.mark();
        let source = io::Error::other(format!("an earlier write to this disk failed: {first}"));
        Err(DiskError::new("sync", path, source))
    }

    /// Ends the directory's writing life, whatever kind of error it was: the caller knows that it cannot go on.
    pub(crate) fn record(&self, error: &DiskError) {
        let is_first = self.first.set(error.to_string()).is_ok();
        self.mark();
        if let Some(listener) = self.listener.get().filter(|_| is_first) {
            // A file that is missing where it must be is a failure like any other.
            let source = io::Error::other(error.source.to_string());
            listener(&DiskError::new(error.op, &error.path, source));
        }
    }

    /// Makes the marker, once, before anybody hears of the failure: the process may end right then. Others wait for who makes it.
    fn mark(&self) {
        self.marked.get_or_init(|| {
            if let Some((disk, marker)) = &self.marker
                && let Err(error) = disk.open(marker, OpenMode::Create)
            {
                tracing::warn!("the next start will trust the page cache: {error}");
            }
        });
    }

    /// Whether the process before had to note a failure.
    pub(crate) fn is_marked(&self) -> Result<bool, DiskError> {
        self.marker.as_ref().map_or(Ok(false), |(disk, marker)| disk.exists(marker))
    }

    /// What the process before left in doubt has been written again.
    pub(crate) fn unmark(&self) -> Result<(), DiskError> {
        self.marker.as_ref().map_or(Ok(()), |(disk, marker)| disk.remove(marker))
    }
}

impl fmt::Debug for LogDirFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogDirFailure").field("first", &self.first).finish_non_exhaustive()
    }
}
