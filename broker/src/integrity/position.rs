//! The scrubber's position in a log directory, from which it continues after a restart.
//!
//! Segments are scrubbed in a fixed cyclic order, so restarts cannot starve any of them. A pass covers
//! all segments wherever it begins. The file therefore needs neither a sync nor a checksum.

use std::collections::BTreeMap;
use std::io::IoSlice;
use std::path::Path;

use storage::{Disk, DiskError, OpenMode};

const FILE: &str = "scrub-position";

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    /// The partition, as `<topic>-<index>`.
    pub(super) partition: String,
    pub(super) base_offset: i64,
}

impl Position {
    /// Records that this segment is the next to be scrubbed.
    pub(super) fn save(&self, disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        let line = format!("{} {}\n", self.partition, self.base_offset);
        let file = disk.open(&dir.join(FILE), OpenMode::Create)?;
        file.write_at(&mut [IoSlice::new(line.as_bytes())], 0)?;
        file.truncate(line.len() as u64)
    }

    fn load(disk: &dyn Disk, dir: &Path) -> Option<Self> {
        let content = disk.read_file(&dir.join(FILE)).ok()??;
        let line = std::str::from_utf8(&content).ok()?.lines().next()?;
        let (partition, base_offset) = line.split_once(' ')?;
        Some(Self { partition: partition.to_owned(), base_offset: base_offset.parse().ok()? })
    }
}

/// Returns `segments` in the order of a pass that begins at the saved position.
pub(super) fn resume<T>(
    disk: &dyn Disk,
    dir: &Path,
    mut segments: BTreeMap<Position, T>,
) -> Vec<(Position, T)> {
    let due = segments.split_off(&Position::load(disk, dir).unwrap_or_default());
    due.into_iter().chain(segments).collect()
}

#[cfg(test)]
mod tests {
    use storage::OsDisk;

    use super::*;

    #[test]
    fn pass_resumes_at_the_saved_position_and_covers_all_segments() {
        let dir = tempfile::tempdir().unwrap();
        let at =
            |partition: &str, base_offset| Position { partition: partition.into(), base_offset };
        let order = || {
            let segments = [(at("a-0", 0), 1), (at("a-0", 500), 2), (at("b-0", 9), 3)];
            Vec::from_iter(resume(&OsDisk, dir.path(), segments.into()).iter().map(|it| it.1))
        };
        assert_eq!(order(), [1, 2, 3]);
        at("a-0", 500).save(&OsDisk, dir.path()).unwrap();
        assert_eq!(order(), [2, 3, 1]);
        // Retention has deleted this segment.
        at("b-0", 0).save(&OsDisk, dir.path()).unwrap();
        assert_eq!(order(), [3, 1, 2]);
    }
}
