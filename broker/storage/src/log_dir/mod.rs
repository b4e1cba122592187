//! A log directory: a folder a partition (`<topic>-<partition>`), and the files that say how the last shutdown
//! went, as in Kafka.
//!
//! The partitions' folders: which there are, and whose they are.

mod future;
mod offsets;
mod removal;

use std::io::{ErrorKind, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use thiserror::Error;

use crate::checkpoint::{CheckpointError, PartitionName};
use crate::failure::LogDirFailure;
use crate::log::{
    Claim, HotBudget, Log, LogConfig, LogShared, OpenError, OpenState, RecoveryReport,
};
use crate::names::Names;
use crate::{Disk, DiskError, DiskFile, OpenMode};
use offsets::Known;

pub use future::FutureLog;

const LOCK_FILE: &str = ".lock";
const CLEAN_FILE: &str = ".kafka_cleanshutdown";
/// Says which topic a partition's folder belongs to.
pub(crate) const METADATA_FILE: &str = "partition.metadata";
const DELETE_SUFFIX: &str = "-delete";
const STRAY_SUFFIX: &str = "-stray";
/// In the place of the topic's id when a folder does not say whose it is.
const UNCLAIMED: &str = "unclaimed";

/// Why a log directory cannot be used.
#[derive(Debug, Error)]
pub enum LogDirError {
    /// A call on the disk failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// A checkpoint file is broken.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// Another process uses the directory.
    #[error("{} is in use by another process: stop it, or choose another data directory", path.display())]
    Locked {
        /// The directory.
        path: PathBuf,
    },
}

/// A log directory that this process holds.
#[derive(Debug)]
pub struct LogDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    budget: HotBudget,
    clean: bool,
    clean_epoch: Option<i64>,
    known: Mutex<Known>,
    failure: Arc<LogDirFailure>,
    /// Of the logs' folders.
    names: Arc<Names>,
    /// Serialises writers of the checkpoint files.
    writing: Mutex<()>,
    lock: Arc<dyn DiskFile>,
}

/// A partition's folder, as it is found on the disk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Folder {
    /// The topic's name, from the folder's.
    pub topic: String,
    /// The partition, from the folder's name.
    pub partition: i32,
    /// The topic's id in Kafka's text form, from `partition.metadata`; `None` when that is not there, or torn, or cannot be read.
    pub topic_id: Option<String>,
}

impl Folder {
    fn name(&self) -> PartitionName {
        (self.topic.clone(), self.partition)
    }
}

impl LogDir {
    /// Opens a directory, making it if it is missing, and locks it against other processes. Folders of partitions
    /// that were being deleted are removed.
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
        let known = Known::read(&*disk, path)?;
        for name in disk.list(path)?.iter().filter(|name| name.ends_with(DELETE_SUFFIX)) {
            if let Err(error) = disk.remove_dir(&path.join(name)) {
                tracing::error!("cannot remove the files of a deleted partition: {error}");
            }
        }
        // From here on a crash is unclean.
        disk.remove(&clean_file)?;
        disk.sync_dir(path)?;
        Ok(Self {
            failure: LogDirFailure::of(&disk, path),
            disk,
            path: path.to_owned(),
            budget: HotBudget::default(),
            clean,
            clean_epoch,
            known: Mutex::new(known),
            names: Arc::default(),
            writing: Mutex::new(()),
            lock,
        })
    }

    /// The same; the logs of both directories keep recent batches in one and the same memory.
    #[must_use]
    pub fn sharing_memory_with(mut self, other: &LogDir) -> Self {
        self.budget = other.budget.clone();
        self
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The disk under it.
    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// Whether the last shutdown was clean.
    pub fn was_clean(&self) -> bool {
        self.clean
    }

    /// The broker epoch under which the last process stopped cleanly; `None` after an unclean stop, or when it did not know
    /// its epoch. A broker that registers with another one may have lost records (KIP-966).
    pub fn clean_shutdown_epoch(&self) -> Option<i64> {
        self.clean_epoch
    }

    /// Whether the directory has failed, and who is to be called when it does.
    pub fn failure(&self) -> &Arc<LogDirFailure> {
        &self.failure
    }

    /// Opens a partition's log, making its folder if it is missing. `topic_id` is Kafka's text form; a folder that
    /// belongs to another topic of the same name (deleted and made anew) is put aside under another name. One that does not
    /// say whose it is holds nothing that was flushed (a flush makes its metadata durable, too), and is put aside as well: it may
    /// be another topic's.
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
        let opened = self.open_or_make(topic, partition, topic_id, config, now_ms);
        if let Err(OpenError::Disk(error)) = &opened
            && error.leaves_in_doubt()
        {
            self.failure.record(error);
        }
        opened
    }

    fn open_or_make(
        &self,
        topic: &str,
        partition: i32,
        topic_id: &str,
        config: LogConfig,
        now_ms: i64,
    ) -> Result<(Log, RecoveryReport), OpenError> {
        let dir = self.folder(topic, partition);
        let name = (topic.to_owned(), partition);
        // A log that was open there changes nothing in the folder from here on.
        let before = self.known.lock().open.get(&name).cloned();
        if let Some(before) = before {
            before.leave();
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
            let known = self.known.lock();
            state.clean = self.clean && !known.opened.contains(&name);
            state.recovery_point = known.recovery_points.get(&name).copied().unwrap_or(0);
            state.start_offset = known.start_offsets.get(&name).copied().unwrap_or(0);
        } else {
            // Nothing is synced here: the cluster's metadata says that the partition exists, so an empty folder
            // that a crash takes is made again. The first flush makes the names durable.
            self.forget(std::slice::from_ref(&name));
            self.write_without(std::slice::from_ref(&name))?;
            self.make_folder(&dir, topic_id)?;
            state.clean = self.clean;
            state.is_new = true;
        }
        let (disk, budget) = (self.disk.clone(), self.budget.clone());
        let claim = Claim::new(Arc::clone(&self.names));
        let shared = LogShared::new(Arc::clone(&self.failure), claim);
        let shares = (budget, Arc::clone(&shared));
        let opened = Log::open_shared(disk, &dir, config, state, shares, now_ms)?;
        let known = &mut *self.known.lock();
        known.opened.insert(name.clone());
        known.open.insert(name, shared);
        Ok(opened)
    }

    /// Makes a log's folder, which says whose it is.
    fn make_folder(&self, dir: &Path, topic_id: &str) -> Result<(), DiskError> {
        self.disk.create_dir(dir)?;
        let metadata = format!("version: 0\ntopic_id: {topic_id}");
        let file = self.disk.open(&dir.join(METADATA_FILE), OpenMode::Create)?;
        file.write_at(&mut [IoSlice::new(metadata.as_bytes())], 0)
    }

    /// Notes that all logs were closed well, under which broker epoch (-1: not known), in Kafka's form (KIP-966): the last
    /// thing that a process does with the directory.
    ///
    /// After an unclean stop that is noted only once every log has been opened, and so recovered: a process that ends
    /// before it knows its partitions leaves them to the next one.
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
        // Who has not registered has not acknowledged anything either.
        let before = self.clean_epoch.filter(|_| broker_epoch < 0);
        let broker_epoch = before.unwrap_or(broker_epoch);
        let content = format!(r#"{{"version":0,"brokerEpoch":{broker_epoch}}}"#);
        // All that the process before left in doubt has been written again, and synced.
        self.failure.unmark()?;
        self.disk.write_file_atomically(&path, content.as_bytes())
    }

    /// Lets another process, or another broker of this one, take the directory. Nothing may be written to it afterwards.
    pub fn release(&self) {
        if let Some(raw) = self.lock.raw()
            && let Err(error) = rustix::fs::flock(&*raw, rustix::fs::FlockOperation::Unlock)
        {
            tracing::warn!(%error, "failed to unlock {}", self.path.display());
        }
    }

    fn folder(&self, topic: &str, partition: i32) -> PathBuf {
        self.path.join(format!("{topic}-{partition}"))
    }

    /// Partitions that have a folder, sorted. (Or a file of such a name: see [`LogDir::folders`].)
    ///
    /// # Errors
    /// When the directory cannot be listed.
    pub fn partitions(&self) -> Result<Vec<PartitionName>, DiskError> {
        let names = self.disk.list(&self.path)?;
        Ok(names.iter().filter_map(|name| parse_folder(name)).collect())
    }

    /// The folders of [`LogDir::partitions`] with the topic that each says it belongs to. Files that only have such a name are left
    /// out: they are somebody else's.
    ///
    /// # Errors
    /// When the directory cannot be listed, or the disk refuses for a reason that concerns more than one folder.
    pub fn folders(&self) -> Result<Vec<Folder>, DiskError> {
        let mut folders = Vec::new();
        for (topic, partition) in self.partitions()? {
            let topic_id = match self.topic_id(&self.folder(&topic, partition)) {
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
            // It becomes a part of a folder's name when the folder is put aside.
            let plain = |c: char| if c.is_ascii_alphanumeric() || c == '-' { c } else { '_' };
            let id =
                |line: &str| Some(line.strip_prefix("topic_id: ")?.chars().map(plain).collect());
            text.lines().find_map(id)
        }))
    }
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

fn parse_folder(name: &str) -> Option<PartitionName> {
    if name.starts_with('.') || name.ends_with(DELETE_SUFFIX) || name.ends_with(STRAY_SUFFIX) {
        return None;
    }
    let (topic, partition) = name.rsplit_once('-')?;
    let partition = partition.parse().ok().filter(|p| *p >= 0)?;
    (!topic.is_empty()).then(|| (topic.to_owned(), partition))
}
