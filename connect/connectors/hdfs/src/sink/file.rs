//! [`File`]: a file that is not committed yet, and the names that HDFS allows.

use connect_api::{DataError, Schema, TopicPartition};

use super::temporary::TemporaryFile;
use crate::error::SinkError;
use crate::settings::Settings;

/// The default of `dfs.namenode.fs-limits.max-component-length`.
const MAX_NAME: usize = 255;

#[derive(Debug)]
pub(super) struct File {
    pub(super) dir: String,
    pub(super) schema: Option<Schema>,
    pub(super) first: i64,
    pub(super) last: i64,
    pub(super) temporary: TemporaryFile,
}

impl File {
    /// Returns the final path, relative to the topic's directory.
    pub(super) fn destination(
        &self,
        settings: &Settings,
        partition: &TopicPartition,
    ) -> Result<String, SinkError> {
        let extension = settings.format.extension();
        let name = settings.layout.file_name(partition, self.first, Some(self.last), extension);
        if !is_allowed(&name) || name.contains('/') {
            return Err(SinkError::Fatal(format!(
                "HDFS allows no file with the name {name}: it may have {MAX_NAME} bytes, and no colon or slash; choose a shorter topic name, \
                 a lower filename.offset.zero.pad.width or another file.delim"
            )));
        }
        Ok(if self.dir.is_empty() { name } else { format!("{}/{name}", self.dir) })
    }
}

fn is_allowed(name: &str) -> bool {
    name.len() <= MAX_NAME && !name.contains(':')
}

/// A directory that the NameNode rejects would block the partition indefinitely.
pub(super) fn check_dir(dir: &str) -> Result<(), DataError> {
    if !dir.split('/').all(is_allowed) {
        return Err(DataError::new(format!(
            "the name of the record's directory has a colon or more than {MAX_NAME} bytes, which \
             HDFS does not allow"
        )));
    }
    Ok(())
}
