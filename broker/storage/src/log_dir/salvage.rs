//! Opens a directory or a log whose damage may have cost the latest records.
//!
//! The affected logs are first listed in [`INCOMPLETE_LOGS`], so that their replicas do not pass for
//! complete after another restart. The damaged files are then copied to [`crate::discarded`].

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::offsets::{
    Checkpoints, HIGH_WATERMARKS, INCOMPLETE_LOGS, RECOVERY_POINTS, START_OFFSETS,
    UNKNOWN_RECOVERY_POINT,
};
use super::removal::has_records;
use super::{LogDir, LogDirError, METADATA_FILE, lock, parse_dir, partition_metadata};
use crate::checkpoint::{self, CheckpointError, PartitionName};
use crate::discarded::{Discard, Reason, copy_attributes, partition_subject};
use crate::log::LOG_SUFFIX;
use crate::{Disk, DiskError, DiskFile, journal};

/// Damage that [`LogDir::salvage`] has removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Salvaged {
    pub kind: SalvagedKind,
    /// The damaged file.
    pub path: PathBuf,
    /// The directory with its original.
    pub kept_in: PathBuf,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SalvagedKind {
    /// Every log in the directory is now incomplete.
    Journal,
    Checkpoint,
}

impl SalvagedKind {
    /// Returns the kind of a file that [`LogDir::salvage`] repairs, or `None` for any other.
    pub fn of(file: &Path) -> Option<Self> {
        let checkpoints = [RECOVERY_POINTS, START_OFFSETS, HIGH_WATERMARKS, INCOMPLETE_LOGS];
        if journal::FILE_NAMES.iter().any(|name| file.ends_with(name)) {
            Some(Self::Journal)
        } else {
            checkpoints.iter().any(|name| file.ends_with(name)).then_some(Self::Checkpoint)
        }
    }
}

/// Whether a damaged checkpoint of the log start offsets is removed, so that deleted records reappear.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deletions {
    Preserve,
    MayForget,
}

impl LogDirError {
    /// Returns whether [`LogDir::salvage`] can remove the cause.
    #[doc(hidden)]
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Disk(error) => journal::is_corruption(error),
            Self::Checkpoint(error) => matches!(error, CheckpointError::Malformed { .. }),
            Self::Locked { .. } => false,
        }
    }
}

#[doc(hidden)]
impl LogDir {
    /// Locks a directory without opening it, until the returned file is dropped.
    ///
    /// # Errors
    /// If it is in use, or a disk operation fails.
    pub fn lock(disk: &dyn Disk, path: &Path) -> Result<Arc<dyn DiskFile>, LogDirError> {
        lock(disk, path)
    }

    /// Like [`LogDir::open`], but removes a damaged journal or checkpoint first.
    ///
    /// An unreadable one counts as damaged only with [`Deletions::MayForget`], which an administrator
    /// requests. The broker cannot tell a bad sector from an outage of the device.
    ///
    /// # Errors
    /// If the directory is locked, or a disk operation fails.
    pub fn salvage(
        disk: Arc<dyn Disk>,
        path: &Path,
        deletions: Deletions,
        now_ms: i64,
    ) -> Result<(Self, Vec<Salvaged>), LogDirError> {
        let mut salvaged: Vec<Salvaged> = Vec::new();
        loop {
            let error = match Self::open(Arc::clone(&disk), path) {
                Ok(log_dir) => return Ok((log_dir, salvaged)),
                Err(error) => error,
            };
            let (kind, damaged) = match &error {
                LogDirError::Checkpoint(CheckpointError::Malformed { path, .. }) => {
                    if path.ends_with(START_OFFSETS) && deletions == Deletions::Preserve {
                        return Err(error);
                    }
                    (SalvagedKind::Checkpoint, PathBuf::from(path))
                }
                LogDirError::Disk(error) if journal::is_corruption(error) => {
                    (SalvagedKind::Journal, error.path.clone())
                }
                LogDirError::Disk(cause)
                | LogDirError::Checkpoint(CheckpointError::Disk(cause))
                    if cause.is_unreadable() && deletions == Deletions::MayForget =>
                {
                    let Some(kind) = SalvagedKind::of(&cause.path) else { return Err(error) };
                    (kind, cause.path.clone())
                }
                _ => return Err(error),
            };
            if salvaged.iter().any(|earlier| earlier.path == damaged) {
                return Err(error);
            }
            let _lock = lock(&*disk, path)?;
            let kept_in = match kind {
                SalvagedKind::Checkpoint => discard_checkpoint(&*disk, path, &damaged, now_ms)?,
                SalvagedKind::Journal => salvage_journal(&*disk, path, deletions, now_ms)?,
            };
            salvaged.push(Salvaged { kind, path: damaged, kept_in });
        }
    }

    /// Lets a log open with the records that remain, although `segment` is corrupt or records are
    /// missing after it. Returns the directory with the original segments from that one on.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub fn salvage_log(
        &self,
        topic: &str,
        partition: i32,
        segment: &Path,
        now_ms: i64,
    ) -> Result<PathBuf, DiskError> {
        let name = (topic.to_owned(), partition);
        self.mark_incomplete(topic, partition, 0)?;

        let dir = self.partition_dir(topic, partition);
        let first = segment.file_name().and_then(|name| name.to_str()).unwrap_or_default();
        let subject = partition_subject(topic, partition);
        let discard = Discard::begin(&*self.disk, &self.path, &subject, Reason::Damaged, now_ms)?;
        for file in self.disk.list(&dir)? {
            if file.ends_with(LOG_SUFFIX) && file.as_str() >= first {
                discard.copy_file(&dir, &file)?;
            }
        }
        let kept_in = discard.keep()?;

        let base_offset = first.strip_suffix(LOG_SUFFIX).and_then(|digits| digits.parse().ok());
        {
            let known = &mut *self.known.lock();
            let recovery_point = known.recovery_points.entry(name.clone()).or_default();
            *recovery_point = base_offset.unwrap_or(0).min(*recovery_point);
            // The log needs recovery even after a clean shutdown.
            known.opened.insert(name);
        }
        self.checkpoint()?;
        Ok(kept_in)
    }

    /// Returns the last known high watermark of a log that may lack its latest records.
    pub fn incomplete_log(&self, topic: &str, partition: i32) -> Option<i64> {
        let known = self.known.lock();
        if known.incomplete.is_empty() && known.outdated.is_empty() {
            return None;
        }
        let name = (topic.to_owned(), partition);
        let high_watermark = known.high_watermarks.get(&name).copied().unwrap_or(0);
        let outdated = known.outdated.contains(&name).then_some(high_watermark);
        known.incomplete.get(&name).copied().max(outdated)
    }

    /// Replaces the topic id of a log that is not open.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write_topic_id(&self, topic: &str, partition: i32, id: &str) -> Result<(), DiskError> {
        let path = self.partition_dir(topic, partition).join(METADATA_FILE);
        // A file that cannot be read may have another topic's id.
        self.disk.read_file(&path)?;
        self.disk.write_file_atomically(&path, partition_metadata(id).as_bytes())
    }

    pub fn has_incomplete_logs(&self) -> bool {
        let known = self.known.lock();
        !known.incomplete.is_empty() || !known.outdated.is_empty()
    }

    /// Records that a log has caught up, or that its loss was accepted. The next checkpoint makes that
    /// durable.
    pub fn mark_complete(&self, topic: &str, partition: i32) {
        if self.incomplete_log(topic, partition).is_some() {
            self.known.lock().mark_complete(&(topic.to_owned(), partition));
        }
    }

    /// Returns the offset up to which a log was durable at the last checkpoint. It is negative if the
    /// log had records, but the checkpoint was damaged.
    pub fn recovery_point(&self, topic: &str, partition: i32) -> Option<i64> {
        self.known.lock().recovery_points.get(&(topic.to_owned(), partition)).copied()
    }

    /// Records durably that a log may lack its latest records, and had reached `committed`.
    ///
    /// # Errors
    /// If the checkpoint cannot be written.
    pub fn mark_incomplete(
        &self,
        topic: &str,
        partition: i32,
        committed: i64,
    ) -> Result<(), DiskError> {
        self.known.lock().mark_incomplete((topic.to_owned(), partition), committed);
        let _writing = self.writing.lock();
        self.write_incomplete_logs()
    }
}

/// Removes a checkpoint, or replaces it if damage would go unnoticed without it.
fn discard_checkpoint(
    disk: &dyn Disk,
    dir: &Path,
    file: &Path,
    now_ms: i64,
) -> Result<PathBuf, LogDirError> {
    let name = file.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let discard = Discard::begin(disk, dir, name, Reason::Damaged, now_ms)?;
    discard.copy_readable(dir, name)?;
    let kept_in = discard.keep()?;
    if name == INCOMPLETE_LOGS {
        let mut known = Checkpoints::default();
        known.high_watermarks = checkpoint::read(disk, &dir.join(HIGH_WATERMARKS))?;
        mark_all_incomplete(disk, dir, known)?;
    } else if name == RECOVERY_POINTS {
        let names = logs_with_records(disk, dir)?.into_iter();
        let points = names.map(|name| (name, UNKNOWN_RECOVERY_POINT)).collect();
        checkpoint::write(disk, file, &points)?;
    } else {
        disk.remove(file)?;
        disk.sync_dir(dir)?;
    }
    Ok(kept_in)
}

/// Returns the logs that have records, or whose high watermark shows that they had some.
fn logs_with_records(disk: &dyn Disk, dir: &Path) -> Result<Vec<PartitionName>, DiskError> {
    // This file may be damaged too.
    let mut committed = checkpoint::read(disk, &dir.join(HIGH_WATERMARKS)).unwrap_or_default();
    committed.retain(|_, high_watermark| *high_watermark > 0);
    let mut names: Vec<_> = committed.into_keys().collect();
    for entry in disk.list(dir)? {
        let Some(name) = parse_dir(&entry) else { continue };
        if has_records(disk, &dir.join(&entry)) {
            names.push(name);
        }
    }
    Ok(names)
}

/// Replays what is intact, and empties the journal.
fn salvage_journal(
    disk: &dyn Disk,
    dir: &Path,
    deletions: Deletions,
    now_ms: i64,
) -> Result<PathBuf, LogDirError> {
    mark_all_incomplete(disk, dir, Checkpoints::read(disk, dir)?)?;
    let discard = Discard::begin(disk, dir, "journal", Reason::Damaged, now_ms)?;
    let mut unreadable = Vec::new();
    for name in journal::FILE_NAMES {
        if deletions == Deletions::Preserve {
            discard.copy_file(dir, name)?;
        } else if discard.copy_readable(dir, name)? {
            unreadable.push(name);
        }
    }
    let kept_in = discard.keep()?;
    for name in unreadable {
        // The copy has zeros for the bad sectors, which replay treats like any other damage.
        if let Some(content) = disk.read_file(&kept_in.join(name))? {
            let file = dir.join(name);
            let replacement = kept_in.join(format!("{name}.replacement"));
            disk.write_file_atomically(&replacement, &content)?;
            // Replay gives the journal's modification time to the segments.
            copy_attributes(disk, &file, &replacement)?;
            disk.rename(&replacement, &file)?;
            disk.sync_dir(dir)?;
        }
    }
    journal::replay_intact_entries(disk, dir)?;
    Ok(kept_in)
}

fn mark_all_incomplete(
    disk: &dyn Disk,
    dir: &Path,
    mut known: Checkpoints,
) -> Result<(), DiskError> {
    for name in disk.list(dir)?.iter().filter_map(|name| parse_dir(name)) {
        known.mark_incomplete(name, 0);
    }
    checkpoint::write(disk, &dir.join(INCOMPLETE_LOGS), &known.incomplete)
}
