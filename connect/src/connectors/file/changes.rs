//! Detects changes to a fully read file without opening it.
//!
//! Polling backs off while a file is idle, so that hundreds of idle connectors use little CPU.

use std::fs::{File, Metadata};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Minimum poll interval.
pub const SHORTEST_WAIT: Duration = Duration::from_millis(100);

const MAX_WAIT: Duration = Duration::from_secs(1);

/// The poll interval is the idle time divided by this.
const IDLE_DIVISOR: u32 = 10;

/// A fingerprint of file metadata. All missing or inaccessible files have the same one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp(u64);

impl Stamp {
    pub fn of(path: &Path) -> Stamp {
        Stamp::with_open_files(path, &[])
    }

    /// Also covers open files, which the path no longer names after a rotation.
    pub(super) fn with_open_files(path: &Path, files: &[Arc<File>]) -> Stamp {
        let fields = |file: Metadata| {
            let times = [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()];
            (file.dev(), file.ino(), file.len(), times)
        };
        let mut hasher = DefaultHasher::new();
        std::fs::metadata(path).ok().map(fields).hash(&mut hasher);
        for file in files {
            file.metadata().ok().map(fields).hash(&mut hasher);
        }
        Stamp(hasher.finish())
    }
}

/// A fully read or missing file.
#[derive(Clone, Copy, Debug)]
pub struct Unchanged {
    /// The stamp taken before the read.
    pub stamp: Stamp,
    pub since: Instant,
}

impl Unchanged {
    /// Records a read that found no new data, given the stamp taken before it.
    pub fn after(last: Option<Unchanged>, stamp: Stamp, now: Instant) -> Unchanged {
        match last {
            Some(last) if last.stamp == stamp => last,
            _ => Unchanged { stamp, since: now },
        }
    }

    /// Returns the delay before the next check.
    pub fn wait(&self, now: Instant) -> Duration {
        (now.duration_since(self.since) / IDLE_DIVISOR).clamp(SHORTEST_WAIT, MAX_WAIT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backs_off_while_unchanged() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.txt");
        let missing = Stamp::of(&path);
        let started = Instant::now();
        let after = |seconds| started + Duration::from_secs(seconds);
        let unchanged = Unchanged::after(None, missing, started);
        assert_eq!(unchanged.wait(started), SHORTEST_WAIT);
        let unchanged = Unchanged::after(Some(unchanged), Stamp::of(&path), after(5));
        assert_eq!(unchanged.wait(after(5)), Duration::from_millis(500));
        assert_eq!(unchanged.wait(after(500)), MAX_WAIT);

        std::fs::write(&path, "a").unwrap();
        assert_ne!(Stamp::of(&path), missing);
        let changed = Unchanged::after(Some(unchanged), Stamp::of(&path), after(500));
        assert_eq!(changed.wait(after(500)), SHORTEST_WAIT);
    }
}
