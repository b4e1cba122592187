//! Compares the copies of a partition's log before one is opened, and adopts strays.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use protocol::records::BatchHeader;

use super::offsets::{HIGH_WATERMARKS, RECOVERY_POINTS, START_OFFSETS};
use super::{Folder, LogDir, STRAY_SUFFIX};
use crate::log::inspect::{read_intact, seek_batch, segment_bases};
use crate::{Disk, DiskError, checkpoint};

/// A stray's former checkpoint entries, with the names of the checkpoint files in place of topics.
const STRAY_OFFSETS: &str = "stray-offset-checkpoint";

/// A directory that was set aside.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Stray {
    pub topic_id: String,
    pub partition: i32,
    pub path: PathBuf,
}

/// A log that is not open, in a partition's directory or in a stray.
#[derive(Debug)]
pub struct LogCopy {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    bases: Vec<i64>,
    start_offset: i64,
    recovery_point: i64,
    high_watermark: i64,
    /// Not below the checkpoints, so that a lost or damaged log does not pass for an old one.
    end_offset: i64,
    /// The leader epoch of the last offset, if its batch is readable.
    last_epoch: Option<i32>,
    /// The largest timestamp in the last readable batch.
    last_timestamp: Option<i64>,
    /// Whether it has the records of its [orphaned entries](super::orphans), if there are any.
    has_orphaned_records: Option<bool>,
    /// Whether its files reach `end_offset`. `None` for a missing log or a stray.
    reaches_end: Option<bool>,
}

impl LogCopy {
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns whether the log has segments.
    pub fn exists(&self) -> bool {
        !self.bases.is_empty()
    }

    pub fn end_offset(&self) -> i64 {
        self.end_offset
    }

    /// Returns the checkpointed high watermark.
    pub fn high_watermark(&self) -> i64 {
        self.high_watermark
    }

    /// Compares by last leader epoch, then by the journal's orphaned entries, and then by end offset.
    pub fn is_newer_than(&self, other: &Self) -> bool {
        if let (Some(own), Some(others)) = (self.last_epoch, other.last_epoch)
            && own != others
        {
            return own > others;
        }
        // An older copy in the original's place has the original's checkpoints, and thus its end offset.
        if let (Some(own), Some(others)) = (self.has_orphaned_records, other.has_orphaned_records)
            && own != others
        {
            return own;
        }
        if self.end_offset == other.end_offset
            && let (Some(own), Some(others)) = (self.reaches_end, other.reaches_end)
        {
            return own && !others;
        }
        (self.end_offset, self.exists()) > (other.end_offset, other.exists())
    }

    /// Compares by the timestamps of the last batches, which producers may set freely.
    pub fn has_later_records_than(&self, other: &Self) -> bool {
        self.last_timestamp > other.last_timestamp
    }

    /// Returns whether this log has the history of `other` below `end`, or `None` if retention,
    /// compaction or damage has removed the batch that would show it.
    ///
    /// Equal leader epochs prove nothing, because a rollback of the metadata reuses them.
    ///
    /// # Errors
    /// If a segment cannot be read.
    pub fn contains(&self, other: &Self, end: i64) -> Result<Option<bool>, DiskError> {
        if end <= 0 {
            return Ok(Some(true));
        }
        if !self.exists() || self.end_offset < end {
            return Ok(Some(false));
        }
        if let (Some(own), Some(others)) = (self.batch_at(end - 1)?, other.batch_at(end - 1)?) {
            return Ok(is_same_batch(&own, &others));
        }
        let has_no_records =
            other.bases.first().is_none_or(|base| end <= other.start_offset.max(*base));
        Ok(has_no_records.then_some(true))
    }

    fn batch_at(&self, offset: i64) -> Result<Option<BatchHeader>, DiskError> {
        let Some(base) = self.bases.iter().rfind(|base| **base <= offset) else { return Ok(None) };
        let batch = seek_batch(&*self.disk, &self.path, *base, offset)?;
        Ok(batch.filter(|it| (it.base_offset..it.next_offset()).contains(&offset)))
    }

    fn read_end(mut self) -> Result<Self, DiskError> {
        let last_base = self.bases.last().copied().unwrap_or(0);
        self.end_offset =
            last_base.max(self.start_offset).max(self.recovery_point).max(self.high_watermark);
        for base in self.bases.iter().rev() {
            let Some(last) = seek_batch(&*self.disk, &self.path, *base, i64::MAX)? else {
                continue;
            };
            self.last_timestamp = Some(last.max_timestamp);
            if last.next_offset() >= self.end_offset {
                self.end_offset = last.next_offset();
                self.last_epoch = Some(last.partition_leader_epoch);
            }
            break;
        }
        Ok(self)
    }
}

#[doc(hidden)]
impl LogDir {
    /// Lists the strays whose topic id is readable.
    ///
    /// # Errors
    /// If the directory cannot be listed.
    pub fn strays(&self) -> Result<Vec<Stray>, DiskError> {
        let names = self.disk.list(&self.path)?;
        let strays = names.iter().filter_map(|name| {
            let partition = stray_partition(name)?;
            let path = self.path.join(name);
            Some(Stray { topic_id: self.topic_id(&path).ok()??, partition, path })
        });
        Ok(strays.collect())
    }

    /// Inspects a partition's log, which need not exist.
    ///
    /// # Errors
    /// If its files cannot be read.
    pub fn inspect_log(&self, folder: &Folder) -> Result<LogCopy, DiskError> {
        let path = self.partition_dir(&folder.topic, folder.partition);
        let exists = self.topic_id(&path)? == folder.topic_id;
        let bases = if exists { segment_bases(&*self.disk, &path)? } else { Vec::new() };
        let mut copy = self.unread_copy(path, bases);
        {
            let known = self.known.lock();
            let name = folder.name();
            copy.start_offset = known.start_offsets.get(&name).copied().unwrap_or(0);
            copy.recovery_point = known.recovery_points.get(&name).copied().unwrap_or(0);
            copy.high_watermark = known.high_watermarks.get(&name).copied().unwrap_or(0);
            if copy.exists() && known.orphaned.contains(&name) {
                copy.has_orphaned_records = Some(!known.outdated.contains(&name));
            }
        }
        let mut copy = copy.read_end()?;
        if let Some(&last_base) = copy.bases.last() {
            let is_end_empty = copy.end_offset == last_base.max(copy.start_offset);
            copy.reaches_end = Some(copy.last_epoch.is_some() || is_end_empty);
        }
        Ok(copy)
    }

    /// Inspects a stray's log.
    ///
    /// # Errors
    /// If its segments cannot be read.
    pub fn inspect_stray(&self, stray: &Stray) -> Result<LogCopy, DiskError> {
        let bases = segment_bases(&*self.disk, &stray.path)?;
        let mut copy = self.unread_copy(stray.path.clone(), bases);
        // Without the file, which older versions did not write, the whole log is recovered.
        let saved = checkpoint::read(&*self.disk, &stray.path.join(STRAY_OFFSETS));
        let saved = saved.unwrap_or_default();
        let offset = |file: &str| saved.get(&(file.to_owned(), 0)).copied().unwrap_or(0);
        copy.start_offset = offset(START_OFFSETS);
        copy.recovery_point = offset(RECOVERY_POINTS);
        copy.high_watermark = offset(HIGH_WATERMARKS);
        copy.read_end()
    }

    /// Reads about `max_bytes` of a stray's batches from `offset`, up to any damage or a segment's end.
    ///
    /// # Errors
    /// If its files cannot be read.
    pub fn read_stray(
        &self,
        stray: &Stray,
        offset: i64,
        max_bytes: usize,
    ) -> Result<Bytes, DiskError> {
        read_intact(&*self.disk, &stray.path, offset, max_bytes)
    }

    /// Makes `stray` the partition's log, and sets aside any that is here. It is recovered as after
    /// a crash, and keeps the log start of the copy that it `replaces` if that is higher.
    ///
    /// # Errors
    /// If a disk operation fails. The next start can repeat the adoption.
    pub fn adopt_stray(
        &self,
        folder: &Folder,
        stray: &LogCopy,
        replaces: &LogCopy,
    ) -> Result<(), DiskError> {
        let dir = self.partition_dir(&folder.topic, folder.partition);
        if self.disk.exists(&dir)? {
            let displaced = Folder { topic_id: self.topic_id(&dir)?, ..folder.clone() };
            if let Some(error) = self.put_all_aside(&[displaced]).pop() {
                return Err(error);
            }
        }
        let start_offset = stray.start_offset.max(replaces.start_offset);
        self.write_checkpoints([(folder.name(), stray.recovery_point, start_offset)])?;
        if stray.high_watermark > self.high_watermark(&folder.topic, folder.partition).unwrap_or(0)
        {
            self.write_high_watermarks([(folder.name(), stray.high_watermark)])?;
        }
        self.known.lock().opened.insert(folder.name());
        self.disk.rename(&stray.path, &dir)?;
        self.sync_names()?;
        self.disk.remove(&dir.join(STRAY_OFFSETS))
    }

    /// Saves the checkpoint entries of a log that is about to be set aside. Without them, deleted
    /// records would reappear on adoption, and damage would be truncated as a torn write or count
    /// as uncommitted.
    pub(super) fn save_stray_offsets(&self, folder: &Folder) {
        let mut offsets = BTreeMap::new();
        {
            let known = self.known.lock();
            let files = [
                (START_OFFSETS, &known.start_offsets),
                (RECOVERY_POINTS, &known.recovery_points),
                (HIGH_WATERMARKS, &known.high_watermarks),
            ];
            for (file, entries) in files {
                if let Some(offset) = entries.get(&folder.name()).filter(|offset| **offset != 0) {
                    offsets.insert((file.to_owned(), 0), *offset);
                }
            }
        }
        if offsets.is_empty() {
            return;
        }
        let path = self.partition_dir(&folder.topic, folder.partition).join(STRAY_OFFSETS);
        if let Err(error) = checkpoint::write(&*self.disk, &path, &offsets) {
            tracing::warn!("cannot save the offsets of a stray directory: {error}");
            if error.leaves_in_doubt() {
                self.failure.record(&error);
            }
        }
    }

    fn unread_copy(&self, path: PathBuf, bases: Vec<i64>) -> LogCopy {
        LogCopy {
            disk: Arc::clone(&self.disk),
            path,
            bases,
            start_offset: 0,
            recovery_point: 0,
            high_watermark: 0,
            end_offset: 0,
            last_epoch: None,
            last_timestamp: None,
            has_orphaned_records: None,
            reaches_end: None,
        }
    }
}

/// Returns `None` if the batches differ, but compaction may be the cause.
fn is_same_batch(a: &BatchHeader, b: &BatchHeader) -> Option<bool> {
    if a.partition_leader_epoch != b.partition_leader_epoch {
        return Some(false);
    }
    if a.base_offset == b.base_offset && a.crc == b.crc {
        return Some(true);
    }
    let is_rewritten = |batch: &BatchHeader| {
        batch.record_count <= batch.last_offset_delta || batch.delete_horizon().is_some()
    };
    if is_rewritten(a) || is_rewritten(b) { None } else { Some(false) }
}

/// Parses the partition from `<topic>-<partition>[.<tag>].<topic id>-stray`.
fn stray_partition(name: &str) -> Option<i32> {
    let (rest, _) = name.strip_suffix(STRAY_SUFFIX)?.rsplit_once('.')?;
    rest.rsplit_once('-')?.1.split('.').next()?.parse().ok()
}
