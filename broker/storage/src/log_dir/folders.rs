//! The partitions' folders: which there are, and whose they are.

use std::io::ErrorKind;
use std::path::Path;

use super::{DELETE_SUFFIX, LogDir, METADATA_FILE, STRAY_SUFFIX};
use crate::DiskError;
use crate::checkpoint::PartitionName;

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
    pub(super) fn name(&self) -> PartitionName {
        (self.topic.clone(), self.partition)
    }
}

impl LogDir {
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
                    tracing::error!("this folder goes by its name: {error}");
                    None
                }
                read => read?,
            };
            folders.push(Folder { topic, partition, topic_id });
        }
        Ok(folders)
    }

    pub(super) fn topic_id(&self, dir: &Path) -> Result<Option<String>, DiskError> {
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

fn parse_folder(name: &str) -> Option<PartitionName> {
    if name.starts_with('.') || name.ends_with(DELETE_SUFFIX) || name.ends_with(STRAY_SUFFIX) {
        return None;
    }
    let (topic, partition) = name.rsplit_once('-')?;
    let partition = partition.parse().ok().filter(|p| *p >= 0)?;
    (!topic.is_empty()).then(|| (topic.to_owned(), partition))
}
