//! Applies [orphaned journal entries](crate::journal::orphans) when their log returns.
//!
//! The log may return to the same log directory or to another one of the node, at any later start.
//! Until then it counts as lost ([`LogDir::has_lost`]), or as incomplete ([`LogDir::incomplete_log`])
//! if an older copy is in its place. Its file of entries stays until one of these events, so it is
//! never applied to a log that has accepted other records in that log directory:
//!
//! - The log is opened with all its entries. The file is removed.
//! - The log is recreated, removed, set aside, or opened although the entries do not continue it.
//!   The file moves to [`crate::discarded`], or is removed if a full disk prevents that.
//!
//! An entry has no topic id and no leader epoch. A copy in another log directory gets the entries unless
//! its topic id differs from that of the directory in the log's place. They never overwrite its records,
//! but they extend a diverged or unrelated copy that ends exactly where they start.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::{LogDir, parse_dir};
use crate::checkpoint::PartitionName;
use crate::discarded::{Discard, Reason, partition_subject};
use crate::journal::{self, orphans};
use crate::log::LOG_SUFFIX;
use crate::{DiskError, DiskFailure, OpenMode};

#[doc(hidden)]
impl LogDir {
    /// Applies orphaned entries to the logs that were moved between a node's directories, even if an
    /// older copy is in their place. No log may be open.
    ///
    /// # Errors
    /// If a disk operation fails. The next start repeats the step.
    pub fn follow_moved_logs(dirs: &[&Self]) -> Result<(), DiskError> {
        for from in dirs {
            let names = from.known.lock().orphaned.clone();
            for name in &names {
                from.follow_log(name, dirs)?;
            }
        }
        Ok(())
    }

    /// Returns whether journal entries are kept for a log that was missing or outdated at replay.
    pub fn has_orphaned_entries(&self, topic: &str, partition: i32) -> bool {
        self.known.lock().orphaned.contains(&(topic.to_owned(), partition))
    }

    /// Stops waiting for a missing log. Returns the directory with its entries, if it had any.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub fn discard_orphaned_entries(
        &self,
        topic: &str,
        partition: i32,
        now_ms: i64,
    ) -> Result<Option<PathBuf>, DiskError> {
        if !self.has_orphaned_entries(topic, partition) {
            return Ok(None);
        }
        let name = (topic.to_owned(), partition);
        let subject = partition_subject(topic, partition);
        let discard = Discard::begin(&*self.disk, &self.path, &subject, Reason::Damaged, now_ms)?;
        // Dropping a `Discard` that is not kept would remove the only copy.
        let kept_in = discard.keep()?;
        self.disk.rename(&self.orphans_file(&name), &kept_in.join(log_name(&name)))?;
        self.disk.sync_dir(&kept_in)?;
        self.disk.sync_dir(&self.orphans_dir())?;
        self.known.lock().forget_orphans(&name);
        tracing::warn!(
            topic, partition, kept_in = %kept_in.display(),
            "discarding the journal's records of a log whose directory was missing or outdated"
        );
        Ok(Some(kept_in))
    }

    /// Finds the orphaned entries, and applies those whose log has returned.
    pub(super) fn load_orphans(&self) -> Result<(), DiskError> {
        if !self.disk.exists(&self.orphans_dir())? {
            return Ok(());
        }
        for name in self.disk.list(&self.orphans_dir())?.iter().filter_map(|name| parse_dir(name)) {
            self.known.lock().orphaned.insert(name.clone());
            self.replay_orphans(&name)?;
        }
        Ok(())
    }

    /// Applies a log's orphaned entries, if it has returned. Returns whether it now has them all. A
    /// log that they do not continue counts as incomplete.
    pub(super) fn replay_orphans(&self, name: &PartitionName) -> Result<bool, DiskError> {
        if !self.has_orphaned_entries(&name.0, name.1) || !self.has_segments(name)? {
            return Ok(false);
        }
        // The log needs recovery even after a clean shutdown.
        self.known.lock().opened.insert(name.clone());
        let is_complete = journal::replay_orphans(&*self.disk, &self.path, &log_name(name))?;
        if !is_complete {
            self.known.lock().outdated.insert(name.clone());
        }
        Ok(is_complete)
    }

    /// Like [`LogDir::discard_orphaned_entries`], but the copy expires from its last write on. A full
    /// disk keeps no copy, because deleting a topic must be able to free space.
    pub(super) fn forget_orphans(&self, name: &PartitionName) -> Result<(), DiskError> {
        if !self.has_orphaned_entries(&name.0, name.1) {
            return Ok(());
        }
        let path = self.orphans_file(name);
        let modified_ms = self.disk.open(&path, OpenMode::Read)?.modified_ms()?;
        match self.discard_orphaned_entries(&name.0, name.1, modified_ms.unwrap_or(0)) {
            Err(error) if error.is_transient() && error.failure == DiskFailure::Full => {
                tracing::warn!("removing {} without keeping a copy: {error}", path.display());
                self.remove_orphans(name)
            }
            discarded => discarded.map(drop),
        }
    }

    pub(super) fn remove_orphans(&self, name: &PartitionName) -> Result<(), DiskError> {
        self.disk.remove(&self.orphans_file(name))?;
        self.disk.sync_dir(&self.orphans_dir())?;
        self.known.lock().forget_orphans(name);
        Ok(())
    }

    /// Applies the entries of a missing or outdated log to its copies in the other directories. Any of
    /// them may be the original.
    fn follow_log(&self, name: &PartitionName, dirs: &[&Self]) -> Result<(), DiskError> {
        let is_outdated = self.known.lock().outdated.contains(name);
        if !is_outdated && self.has_segments(name)? {
            return Ok(());
        }
        let topic_id = self.known_topic_id(name);
        let mut is_found = false;
        for to in dirs.iter().filter(|to| to.path != self.path) {
            let ids = topic_id.as_ref().zip(to.known_topic_id(name));
            let is_other_topic = ids.is_some_and(|(own, others)| *own != others);
            if !is_other_topic && to.has_segments(name)? {
                self.copy_orphans(name, to)?;
                is_found = true;
            }
        }
        // An older copy keeps the entries until it is set aside, since only they show that it is outdated.
        if is_found && !is_outdated {
            self.remove_orphans(name)?;
        }
        Ok(())
    }

    /// Prefers the mark, because damage to `partition.metadata` is only repaired later.
    fn known_topic_id(&self, (topic, partition): &PartitionName) -> Option<String> {
        self.marked_topic_id(topic, *partition)
            .or_else(|| self.topic_id(&self.partition_dir(topic, *partition)).ok().flatten())
    }

    fn copy_orphans(&self, name: &PartitionName, to: &Self) -> Result<(), DiskError> {
        let source = self.orphans_file(name);
        if let Some(content) = self.disk.read_file(&source)? {
            orphans::write(&*to.disk, &to.path, Path::new(&log_name(name)), &content, &source)?;
            to.known.lock().orphaned.insert(name.clone());
            to.replay_orphans(name)?;
        }
        Ok(())
    }

    fn has_segments(&self, (topic, partition): &PartitionName) -> Result<bool, DiskError> {
        match self.disk.list(&self.partition_dir(topic, *partition)) {
            Ok(files) => Ok(files.iter().any(|file| file.ends_with(LOG_SUFFIX))),
            Err(error) if error.failure == DiskFailure::NotFound => Ok(false),
            Err(error) if error.source.kind() == ErrorKind::NotADirectory => Ok(false),
            Err(error) => Err(error),
        }
    }

    fn orphans_dir(&self) -> PathBuf {
        self.path.join(orphans::DIR_NAME)
    }

    fn orphans_file(&self, name: &PartitionName) -> PathBuf {
        self.orphans_dir().join(log_name(name))
    }
}

fn log_name((topic, partition): &PartitionName) -> String {
    format!("{topic}-{partition}")
}
