//! The checkpoint of the partitions that had no other in-sync replica when they last had a leader.

use std::collections::BTreeMap;

use super::LogDir;
use crate::DiskError;
use crate::checkpoint::{self, PartitionName};

const FILE_NAME: &str = "sole-replica-checkpoint";

#[doc(hidden)]
impl LogDir {
    /// Returns each partition with its leader epoch. An unreadable file counts as empty, which only
    /// makes elections wait for the other replicas.
    pub fn read_sole_replicas(&self) -> BTreeMap<PartitionName, i64> {
        checkpoint::read(&*self.disk, &self.path.join(FILE_NAME)).unwrap_or_default()
    }

    /// Replaces the checkpoint.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write_sole_replicas(
        &self,
        partitions: &BTreeMap<PartitionName, i64>,
    ) -> Result<(), DiskError> {
        self.write_file(FILE_NAME, partitions)
    }
}
