//! A log directory as in Kafka: one `<topic>-<partition>` subdirectory per partition, and shutdown
//! state files.
//!
//! Lists partition directories and their topics.

mod copies;
mod future;
mod offsets;
mod orphans;
mod removal;
mod removed;
mod salvage;
mod sole_replicas;

use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use thiserror::Error;

use crate::checkpoint::{CheckpointError, PartitionName};
use crate::dir_entries::DirEntries;
use crate::failure::LogDirFailure;
use crate::journal::{self, Journal, JournalLimits};
use crate::log::{
    Claim, HotBudget, Log, LogConfig, LogShared, OpenError, OpenState, RecoveryReport, TornWrites,
};
use crate::{Disk, DiskError, DiskFile, OpenMode};
use offsets::{Checkpoints, UNKNOWN_RECOVERY_POINT};

#[doc(hidden)]
pub use copies::{LogCopy, Stray};
pub use future::FutureLog;
#[doc(hidden)]
pub use removed::RemovedLog;
#[doc(hidden)]
pub use salvage::{Deletions, Salvaged, SalvagedKind};

const LOCK_FILE: &str = ".lock";
const CLEAN_FILE: &str = ".kafka_cleanshutdown";
/// The file with a partition directory's topic id.
pub(crate) const METADATA_FILE: &str = "partition.metadata";
/// Precedes the topic id in the name of an empty file, which is a second copy of that id.
const TOPIC_ID_MARK: &str = "topic-id-";
const DELETE_SUFFIX: &str = "-delete";
const STRAY_SUFFIX: &str = "-stray";
/// Placeholder for a missing topic id.
const UNCLAIMED: &str = "unclaimed";

/// Why a log directory cannot be used.
#[derive(Debug, Error)]
pub enum LogDirError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// Another process uses the directory.
    #[error("{} is in use by another process: stop it, or choose another data directory", path.display())]
    Locked { path: PathBuf },
}

/// A log directory that this process holds.
#[derive(Debug)]
pub struct LogDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    budget: HotBudget,
    clean: bool,
    clean_epoch: Option<i64>,
    known: Mutex<Checkpoints>,
    failure: Arc<LogDirFailure>,
    journal: OnceLock<Arc<Journal>>,
    /// The entries of the partition directories.
    names: Arc<DirEntries>,
    /// Serialises writers of the checkpoint files.
    writing: Mutex<()>,
    lock: Arc<dyn DiskFile>,
}

/// A partition directory found on disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Folder {
    /// The topic name, from the directory name.
    pub topic: String,
    /// The partition, from the directory name.
    pub partition: i32,
    /// The topic id from `partition.metadata` in Kafka's text form. `None` if missing, torn or
    /// unreadable.
    pub topic_id: Option<String>,
}

impl Folder {
    fn name(&self) -> PartitionName {
        (self.topic.clone(), self.partition)
    }
}

impl LogDir {
    /// Opens or creates the directory and locks it. Completes interrupted partition deletions and
    /// replays the journal.
    ///
    /// # Errors
    /// [`LogDirError`].
    pub fn open(disk: Arc<dyn Disk>, path: &Path) -> Result<Self, LogDirError> {
        disk.create_dir(path)?;
        let lock = lock(&*disk, path)?;
        let clean_file = path.join(CLEAN_FILE);
        let clean_content = disk.read_file(&clean_file)?;
        let clean = clean_content.is_some();
        let clean_epoch = clean_content.and_then(|content| broker_epoch(&content));
        let known = Checkpoints::read(&*disk, path)?;
        for name in disk.list(path)?.iter().filter(|name| name.ends_with(DELETE_SUFFIX)) {
            if let Err(error) = disk.remove_dir(&path.join(name)) {
                tracing::error!("cannot remove the files of a deleted partition: {error}");
            }
        }
        let failure = LogDirFailure::of(&disk, path);
        journal::replay(&*disk, path, &failure)?;
        // From here on a crash is unclean.
        disk.remove(&clean_file)?;
        disk.sync_dir(path)?;
        let log_dir = Self {
            failure,
            disk,
            path: path.to_owned(),
            budget: HotBudget::default(),
            clean,
            clean_epoch,
            known: Mutex::new(known),
            journal: OnceLock::new(),
            names: Arc::default(),
            writing: Mutex::new(()),
            lock,
        };
        log_dir.load_orphans()?;
        Ok(log_dir)
    }

    /// Shares the in-memory tail budget with `other`.
    #[must_use]
    pub fn sharing_memory_with(mut self, other: &LogDir) -> Self {
        self.budget = other.budget.clone();
        self
    }

    /// Creates the journal, which the logs that are opened afterwards can use. Does nothing if there
    /// is one.
    ///
    /// # Errors
    /// If its files cannot be created.
    #[doc(hidden)]
    pub fn start_journal(&self, limits: JournalLimits) -> Result<(), DiskError> {
        if self.journal().is_none() {
            let disk = Arc::clone(&self.disk);
            let failure = Arc::clone(&self.failure);
            let journal = Journal::start(disk, &self.path, failure, limits)?;
            self.journal.get_or_init(|| Arc::new(journal));
        }
        Ok(())
    }

    /// Returns the journal, if it has been started.
    #[doc(hidden)]
    pub fn journal(&self) -> Option<&Arc<Journal>> {
        self.journal.get()
    }

    /// Syncs the segments and empties the journal, which then accepts no entries.
    ///
    /// # Errors
    /// If a disk operation fails. The next start replays the journal.
    #[doc(hidden)]
    pub fn close_journal(&self) -> Result<(), DiskError> {
        self.journal().map_or(Ok(()), |journal| journal.close())
    }

    /// Returns the directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the underlying disk.
    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// Whether the last shutdown was clean.
    pub fn was_clean(&self) -> bool {
        self.clean
    }

    /// The broker epoch under which the last process stopped cleanly; `None` after an unclean stop,
    /// or when it did not know its epoch. A broker that registers with another one may have lost
    /// records (KIP-966).
    pub fn clean_shutdown_epoch(&self) -> Option<i64> {
        self.clean_epoch
    }

    /// Returns the directory's failure state.
    pub fn failure(&self) -> &Arc<LogDirFailure> {
        &self.failure
    }

    /// Opens or creates a partition's log. `topic_id` is in Kafka's text form. A directory with
    /// another topic id is set aside. So is one without an id, which has no flushed data and may
    /// belong to another topic.
    ///
    /// # Errors
    /// [`OpenError`].
    pub fn open_log(
        &self,
        topic: &str,
        partition: i32,
        topic_id: &str,
        config: LogConfig,
        now_ms: i64,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let opened = self.open_or_create(topic, partition, topic_id, config, now_ms);
        if let Err(OpenError::Disk(error)) = &opened
            && error.leaves_in_doubt()
        {
            self.failure.record(error);
        }
        opened
    }

    fn open_or_create(
        &self,
        topic: &str,
        partition: i32,
        topic_id: &str,
        config: LogConfig,
        now_ms: i64,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let dir = self.partition_dir(topic, partition);
        let name = (topic.to_owned(), partition);
        self.release_log(&name)?;
        let has_replayed = self.replay_orphans(&name)?;
        if !has_replayed {
            // Only the entries show that the log is outdated.
            if self.known.lock().outdated.contains(&name) {
                self.mark_incomplete(topic, partition, 0)?;
            }
            self.discard_orphaned_entries(topic, partition, now_ms)?;
        }
        let mut exists = self.disk.exists(&dir)?;
        if exists {
            let stored = self.topic_id(&dir)?;
            if stored.as_deref() != Some(topic_id) {
                self.put_aside(topic, partition, stored.as_deref())?;
                exists = false;
            }
        }
        let mut state = OpenState::default();
        if exists {
            self.mark_topic_id(&dir, topic_id);
            let known = self.known.lock();
            state.clean = self.clean && !known.opened.contains(&name);
            state.recovery_point = known.recovery_points.get(&name).copied().unwrap_or(0);
            state.start_offset = known.start_offsets.get(&name).copied().unwrap_or(0);
        } else {
            // No sync is needed: an empty directory lost in a crash is recreated from the metadata.
            // The first flush makes it durable.
            self.forget(std::slice::from_ref(&name))?;
            self.checkpoint_without(std::slice::from_ref(&name))?;
            self.create_partition_dir(&dir, topic_id)?;
            state.clean = self.clean;
            state.is_new = true;
        }
        let mut torn_writes = TornWrites::Unflushed;
        if state.recovery_point == UNKNOWN_RECOVERY_POINT {
            state.recovery_point = 0;
            state.clean = false;
            // The end of a log is removed only once that loss is on record.
            torn_writes = match self.incomplete_log(topic, partition) {
                Some(_) => TornWrites::AtEnd,
                None => TornWrites::Rejected {
                    committed: self.high_watermark(topic, partition).unwrap_or(0),
                },
            };
        }
        let disk = self.disk.clone();
        let budget = self.budget.clone();
        let shared = self.new_shared();
        let shares = (budget, Arc::clone(&shared));
        let opened = Log::open_shared(disk, &dir, config, state, torn_writes, shares, now_ms)?;
        if has_replayed {
            self.remove_orphans(&name)?;
        }
        let end = opened.0.end_offset();
        if self.high_watermark(topic, partition) > Some(end) {
            // The log lost an unflushed tail. Its replacement must not count as committed.
            self.write_high_watermarks([(name.clone(), end)])?;
        }
        let known = &mut *self.known.lock();
        known.opened.insert(name.clone());
        known.open.insert(name, shared);
        Ok(opened)
    }

    /// Returns the second copy of a log's topic id. Logs of earlier releases have none.
    pub fn marked_topic_id(&self, topic: &str, partition: i32) -> Option<String> {
        let names = self.disk.list(&self.partition_dir(topic, partition)).ok()?;
        names.iter().find_map(|name| name.strip_prefix(TOPIC_ID_MARK)).map(str::to_owned)
    }

    /// A full disk must not keep a log closed, so a failure is left to the next start.
    fn mark_topic_id(&self, dir: &Path, topic_id: &str) {
        self.disk.open(&dir.join(format!("{TOPIC_ID_MARK}{topic_id}")), OpenMode::Create).ok();
    }

    fn new_shared(&self) -> Arc<LogShared> {
        let claim = Claim::new(Arc::clone(&self.names));
        LogShared::new(Arc::clone(&self.failure), claim, self.journal().cloned())
    }

    /// Creates a partition directory with its topic id file.
    fn create_partition_dir(&self, dir: &Path, topic_id: &str) -> Result<(), DiskError> {
        self.disk.create_dir(dir)?;
        let metadata = partition_metadata(topic_id);
        let file = self.disk.open(&dir.join(METADATA_FILE), OpenMode::Create)?;
        file.write_at(&mut [IoSlice::new(metadata.as_bytes())], 0)?;
        self.mark_topic_id(dir, topic_id);
        Ok(())
    }

    /// Writes Kafka's clean shutdown marker with `broker_epoch`, or -1 if unknown (KIP-966). Must
    /// be the last write to the directory.
    ///
    /// After an unclean shutdown, it is written only once every log has been recovered. Otherwise
    /// the next process recovers them.
    ///
    /// # Errors
    /// When the file cannot be written, or the directory has failed before.
    pub fn mark_clean(&self, broker_epoch: i64) -> Result<(), DiskError> {
        let path = self.path.join(CLEAN_FILE);
        self.failure.check(&path)?;
        if !self.clean {
            let present = self.folders()?;
            let known = self.known.lock();
            let was_opened = |of: &Folder| known.opened.contains(&(of.topic.clone(), of.partition));
            if !present.iter().all(was_opened) {
                return Ok(());
            }
        }
        // A broker that never registered has acknowledged nothing.
        let broker_epoch = match self.clean_epoch {
            Some(before) if broker_epoch < 0 => before,
            _ => broker_epoch,
        };
        let content = format!(r#"{{"version":0,"brokerEpoch":{broker_epoch}}}"#);
        // All suspect data from the previous process has been rewritten and synced.
        self.failure.unmark()?;
        self.disk.write_file_atomically(&path, content.as_bytes())
    }

    /// Releases the directory lock. No writes are allowed afterwards.
    pub fn release(&self) {
        self.journal().inspect(|journal| journal.release());
        if let Some(raw) = self.lock.raw()
            && let Err(error) = rustix::fs::flock(&*raw, rustix::fs::FlockOperation::Unlock)
        {
            tracing::warn!(%error, "failed to unlock {}", self.path.display());
        }
    }

    fn partition_dir(&self, topic: &str, partition: i32) -> PathBuf {
        self.path.join(format!("{topic}-{partition}"))
    }

    /// Returns the sorted partitions that have a directory or a file of that name. See
    /// [`LogDir::folders`].
    ///
    /// # Errors
    /// When the directory cannot be listed.
    pub fn partitions(&self) -> Result<Vec<PartitionName>, DiskError> {
        let names = self.disk.list(&self.path)?;
        Ok(names.iter().filter_map(|name| parse_dir(name)).collect())
    }

    /// Returns the directories of [`LogDir::partitions`] with their topic ids, skipping plain
    /// files.
    ///
    /// # Errors
    /// If listing fails, or a disk error affects more than one directory.
    pub fn folders(&self) -> Result<Vec<Folder>, DiskError> {
        let mut folders = Vec::new();
        for (topic, partition) in self.partitions()? {
            let topic_id = match self.topic_id(&self.partition_dir(&topic, partition)) {
                Err(error) if error.source.kind() == ErrorKind::NotADirectory => continue,
                Err(error) if !error.is_transient() && !error.leaves_in_doubt() => {
                    tracing::error!("identifying this directory by its name only: {error}");
                    None
                }
                read => read?,
            };
            folders.push(Folder { topic, partition, topic_id });
        }
        Ok(folders)
    }

    fn topic_id(&self, dir: &Path) -> Result<Option<String>, DiskError> {
        let content = self.disk.read_file(&dir.join(METADATA_FILE))?;
        Ok(content.and_then(|content| {
            let text = String::from_utf8_lossy(&content).into_owned();
            // Sanitize it, since it becomes part of a stray directory's name.
            let plain = |c: char| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' };
            let id =
                |line: &str| Some(line.strip_prefix("topic_id: ")?.chars().map(plain).collect());
            text.lines().find_map(id)
        }))
    }
}

/// Returns the content of a [`METADATA_FILE`].
pub(crate) fn partition_metadata(topic_id: &str) -> String {
    format!("version: 0\ntopic_id: {topic_id}")
}

/// The epoch in Kafka's `{"version":0,"brokerEpoch":7}`.
fn broker_epoch(content: &[u8]) -> Option<i64> {
    let text = std::str::from_utf8(content).ok()?;
    let (_, rest) = text.split_once(r#""brokerEpoch""#)?;
    let value = rest.trim_start().strip_prefix(':')?.trim_start();
    let end = value.find(|c: char| c != '-' && !c.is_ascii_digit()).unwrap_or(value.len());
    value.get(..end)?.parse().ok().filter(|epoch| *epoch >= 0)
}

fn lock(disk: &dyn Disk, path: &Path) -> Result<Arc<dyn DiskFile>, LogDirError> {
    let file = disk.open(&path.join(LOCK_FILE), OpenMode::Create)?;
    if let Some(raw) = file.raw() {
        let exclusive = rustix::fs::FlockOperation::NonBlockingLockExclusive;
        if rustix::fs::flock(&*raw, exclusive).is_err() {
            return Err(LogDirError::Locked { path: path.to_owned() });
        }
    }
    Ok(file)
}

fn parse_dir(name: &str) -> Option<PartitionName> {
    if name.starts_with('.') || name.ends_with(DELETE_SUFFIX) || name.ends_with(STRAY_SUFFIX) {
        return None;
    }
    let (topic, partition) = name.rsplit_once('-')?;
    let partition = partition.parse().ok().filter(|p| *p >= 0)?;
    (!topic.is_empty()).then(|| (topic.to_owned(), partition))
}
