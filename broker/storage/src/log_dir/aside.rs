//! How folders are put aside that belong to no partition of this node.

use std::path::{Path, PathBuf};

use super::removal::leaving_name;
use super::{Folder, LogDir, STRAY_SUFFIX, UNCLAIMED};
use crate::log::LOG_SUFFIX;
use crate::{DiskError, OpenMode};

/// A topic's id has 22 characters; a folder's metadata may say anything.
const MAX_ID_BYTES: usize = 64;

impl LogDir {
    /// Renames the folder of a partition that no topic claims; its records stay for the operator to decide about, and so do those of
    /// one that was put aside before. The new name has the id of the topic whose it says it is, if it does.
    ///
    /// # Errors
    /// When it cannot be renamed.
    pub fn put_aside(
        &self,
        topic: &str,
        partition: i32,
        topic_id: Option<&str>,
    ) -> Result<(), DiskError> {
        let topic_id = topic_id.map(str::to_owned);
        let folder = Folder { topic: topic.to_owned(), partition, topic_id };
        self.put_all_aside(&[folder]).pop().map_or(Ok(()), Err)
    }

    /// As [`LogDir::put_aside`], of several folders. Returns why some of them could not be renamed; the others were.
    pub fn put_all_aside(&self, folders: &[Folder]) -> Vec<DiskError> {
        let names: Vec<_> = folders.iter().map(Folder::name).collect();
        self.forget(&names);
        if let Err(error) = self.write_without_if_room(&names) {
            return vec![error];
        }
        let renamed = folders.iter().map(|folder| self.rename_aside(folder));
        let mut errors: Vec<_> = renamed.filter_map(Result::err).collect();
        if errors.len() < folders.len() {
            errors.extend(self.sync_names().err());
        }
        errors
    }

    fn rename_aside(&self, folder: &Folder) -> Result<(), DiskError> {
        let aside = self.name_aside(folder)?;
        self.disk.rename(&self.folder(&folder.topic, folder.partition), &aside)
    }

    /// A name that no folder with records has: one without any is removed to make room.
    fn name_aside(&self, folder: &Folder) -> Result<PathBuf, DiskError> {
        let tag = folder.topic_id.as_deref().unwrap_or(UNCLAIMED);
        let tag = &tag[..tag.floor_char_boundary(MAX_ID_BYTES)];
        let mut aside = self.path.join(leaving_name(folder, tag, STRAY_SUFFIX));
        let mut number = 1;
        while self.disk.exists(&aside)? {
            if !self.has_records(&aside) {
                self.disk.remove_dir(&aside)?;
                break;
            }
            number += 1;
            let tag = format!("{number}.{tag}");
            aside = self.path.join(leaving_name(folder, &tag, STRAY_SUFFIX));
        }
        Ok(aside)
    }

    /// Whether the folder of a partition holds records, as far as one can see.
    pub fn holds_records(&self, topic: &str, partition: i32) -> bool {
        self.has_records(&self.folder(topic, partition))
    }

    fn has_records(&self, dir: &Path) -> bool {
        let is_empty = |name: &String| {
            let file = self.disk.open(&dir.join(name), OpenMode::Read);
            file.and_then(|file| file.is_empty()).unwrap_or(false)
        };
        let names = self.disk.list(dir);
        names.map_or(true, |names| {
            names.iter().any(|name| name.ends_with(LOG_SUFFIX) && !is_empty(name))
        })
    }
}
