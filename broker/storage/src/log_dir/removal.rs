//! How the folders of deleted partitions are removed, and what a folder is called that leaves.

use std::path::PathBuf;

use super::{DELETE_SUFFIX, Folder, LogDir, UNCLAIMED};
use crate::{DiskError, DiskFailure};

/// The longest name that file systems take.
const MAX_NAME_BYTES: usize = 255;

impl LogDir {
    /// Removes the folder of a partition of this very topic, if there is one: another topic of the same name may have its
    /// folder there by now. A crash in the middle leaves a folder that the next start removes.
    ///
    /// # Errors
    /// When it cannot be renamed or removed.
    pub fn remove_log(&self, topic: &str, partition: i32, topic_id: &str) -> Result<(), DiskError> {
        let topic_id = Some(topic_id.to_owned());
        let folder = Folder { topic: topic.to_owned(), partition, topic_id };
        self.remove_logs(&[folder]).pop().map_or(Ok(()), Err)
    }

    /// As [`LogDir::remove_log`], of several partitions. Returns why some of them could not be removed; the others were.
    pub fn remove_logs(&self, folders: &[Folder]) -> Vec<DiskError> {
        let (renamed, mut errors) = self.rename_to_remove(folders);
        if !renamed.is_empty() {
            errors.extend(self.remove_renamed(&renamed));
            // If there was no room before, there is now.
            let names: Vec<_> = folders.iter().map(Folder::name).collect();
            errors.extend(self.write_without_if_room(&names).err());
        }
        errors
    }

    /// The first half of [`LogDir::remove_logs`], after which other logs may have the names. Returns what is left for
    /// [`LogDir::remove_renamed`], which takes its time; after a crash the next start removes it.
    pub fn rename_to_remove(&self, folders: &[Folder]) -> (Vec<PathBuf>, Vec<DiskError>) {
        let mut errors = Vec::new();
        let mut keep = |result: Result<bool, DiskError>| {
            result.unwrap_or_else(|error| {
                errors.push(error);
                false
            })
        };
        let leaving: Vec<_> = folders.iter().filter(|of| keep(self.is_of_its_topic(of))).collect();
        let names: Vec<_> = leaving.iter().map(|folder| folder.name()).collect();
        self.forget(&names);
        if let Err(error) = self.write_without_if_room(&names) {
            errors.push(error);
            return (Vec::new(), errors);
        }
        let mut doomed = Vec::new();
        for folder in leaving {
            match self.rename_folder(folder) {
                Ok(renamed) => doomed.extend(renamed),
                Err(error) => errors.push(error),
            }
        }
        if !doomed.is_empty()
            && let Err(error) = self.sync_names()
        {
            errors.push(error);
            return (Vec::new(), errors);
        }
        (doomed, errors)
    }

    /// Removes what [`LogDir::rename_to_remove`] has renamed.
    pub fn remove_renamed(&self, folders: &[PathBuf]) -> Vec<DiskError> {
        folders.iter().filter_map(|dir| self.disk.remove_dir(dir).err()).collect()
    }

    /// Not so when the folder says that it is another topic's.
    fn is_of_its_topic(&self, folder: &Folder) -> Result<bool, DiskError> {
        let stored = self.topic_id(&self.folder(&folder.topic, folder.partition))?;
        Ok(stored.is_none() || stored == folder.topic_id)
    }

    /// Returns the new path; `None` when there is no folder.
    fn rename_folder(&self, folder: &Folder) -> Result<Option<PathBuf>, DiskError> {
        let tag = folder.topic_id.as_deref().unwrap_or(UNCLAIMED);
        let doomed = self.path.join(leaving_name(folder, tag, DELETE_SUFFIX));
        self.disk.remove_dir(&doomed)?;
        match self.disk.rename(&self.folder(&folder.topic, folder.partition), &doomed) {
            Err(error) if error.failure == DiskFailure::NotFound => Ok(None),
            renamed => renamed.map(|()| Some(doomed)),
        }
    }

    /// Makes renamed folders durable. As with any sync, a failure ends the directory's writing life.
    pub(super) fn sync_names(&self) -> Result<(), DiskError> {
        let synced = self.disk.sync_dir(&self.path);
        synced.inspect_err(|error| {
            if !error.is_transient() {
                self.failure.record(error);
            }
        })
    }
}

/// `<topic>-<partition>.<tag><suffix>`. As in Kafka the topic is cut where the name would be too long: the tag says which it is.
pub(super) fn leaving_name(folder: &Folder, tag: &str, suffix: &str) -> String {
    let rest = format!("-{}.{tag}{suffix}", folder.partition);
    let room = MAX_NAME_BYTES.saturating_sub(rest.len());
    let topic = &folder.topic[..folder.topic.floor_char_boundary(room)];
    format!("{topic}{rest}")
}
