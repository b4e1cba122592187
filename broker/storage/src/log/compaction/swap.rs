//! How a rewritten segment takes the place of others, so that a crash at any point leaves the old ones or the new one.
//!
//! 1. The new segment is made durable in a folder of its own, [`WORK`], beside a note of the offsets that it covers.
//! 2. Its log file is renamed to that of the first old segment. That is the moment when it counts.
//! 3. The other old segments go, then the snapshots of producers before the new one's end, and the folder.
//!
//! An old snapshot may know a transaction as running whose marker is compacted away: with it a start would take it for running for ever.
//!
//! A start that finds the folder ([`finish`]) can tell by the log file in it which of them was reached.

use std::io::IoSlice;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::log::segment::{INDEX_SUFFIXES, LOG_SUFFIX, Segment, file_name};
use crate::producers::Producers;
use crate::{Disk, DiskError, OpenMode};

/// The folder of a run, in that of the log.
const WORK: &str = "compacting";
/// The note of the offsets: first and end.
const RANGE: &str = "range";

/// An empty folder for a new segment.
pub(super) fn begin(disk: &dyn Disk, dir: &Path) -> Result<PathBuf, DiskError> {
    drop_work(disk, dir)?;
    let work = dir.join(WORK);
    disk.create_dir(&work)?;
    Ok(work)
}

/// Removes the folder of a run.
pub(super) fn drop_work(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    let work = dir.join(WORK);
    if disk.exists(&work.join(RANGE))? {
        // First, and for good: without the log file beside it it would say that the new segment counts.
        disk.remove(&work.join(RANGE))?;
        disk.sync_dir(&work)?;
    }
    disk.remove_dir(&work)
}

/// The new segment is durable: notes what it covers.
pub(super) fn announce(disk: &dyn Disk, dir: &Path, range: &Range<i64>) -> Result<(), DiskError> {
    let work = dir.join(WORK);
    // The names of the segment's files come first, for the same reason.
    disk.sync_dir(&work)?;
    let file = disk.open(&work.join(RANGE), OpenMode::Create)?;
    let text = format!("{} {}\n", range.start, range.end);
    file.write_at(&mut [IoSlice::new(text.as_bytes())], 0)?;
    file.sync()?;
    disk.sync_dir(&work)?;
    disk.sync_dir(dir)
}

/// Ends or drops what an interrupted run has left in a log's folder, whose files have these names. Returns whether there was
/// anything.
pub(in crate::log) fn finish(
    disk: &dyn Disk,
    dir: &Path,
    names: &[String],
) -> Result<bool, DiskError> {
    if !names.iter().any(|name| name == WORK) {
        return Ok(false);
    }
    let work = dir.join(WORK);
    let covered = disk.read_file(&work.join(RANGE))?.and_then(|text| range(&text));
    if let Some(covered) = covered
        && !disk.exists(&work.join(file_name(covered.start, LOG_SUFFIX)))?
    {
        for name in names {
            let base = name.get(..20).and_then(|digits| digits.parse::<i64>().ok());
            if base.is_some_and(|base| base > covered.start && base < covered.end) {
                disk.remove(&dir.join(name))?;
            }
        }
        Producers::remove_snapshots(disk, dir, covered.end)?;
        // Some may have been renamed and others not: all are built anew.
        for suffix in INDEX_SUFFIXES {
            disk.remove(&dir.join(file_name(covered.start, suffix)))?;
        }
        disk.sync_dir(dir)?;
    }
    drop_work(disk, dir)?;
    Ok(true)
}

fn range(text: &[u8]) -> Option<Range<i64>> {
    // A crash before it was durable may have left a part.
    let (start, end) = std::str::from_utf8(text).ok()?.strip_suffix('\n')?.split_once(' ')?;
    Some(start.parse().ok()?..end.parse().ok()?)
}

/// Lets the new segment take the place of the old ones, which end at `end`.
pub(super) fn replace(
    disk: &dyn Disk,
    dir: &Path,
    old: &[Arc<Segment>],
    end: i64,
) -> Result<(), DiskError> {
    let (work, base_offset) = (dir.join(WORK), old[0].base_offset());
    for old in old {
        old.leave_indexes(disk)?;
    }
    let log = file_name(base_offset, LOG_SUFFIX);
    disk.rename(&work.join(&log), &dir.join(&log))?;
    for suffix in INDEX_SUFFIXES {
        let name = file_name(base_offset, suffix);
        // A list of aborted transactions there is only where there are transactions.
        if disk.exists(&work.join(&name))? {
            disk.rename(&work.join(&name), &dir.join(&name))?;
        }
    }
    // The new names are durable before the old ones go.
    disk.sync_dir(dir)?;
    for old in &old[1..] {
        disk.remove(old.path())?;
    }
    Producers::remove_snapshots(disk, dir, end)?;
    disk.sync_dir(dir)?;
    drop_work(disk, dir)
}
