//! [`Update`]: brings one table in the metastore up to date. Each step may be repeated, and other
//! tasks do the same at the same time.

use std::collections::BTreeSet;

use super::backups::ColumnBackups;
use super::columns::Columns;
use super::metastore::Metastore;
use super::table::{PARAMETERS, Table};
use super::thrift::Struct;
use crate::error::SinkError;
use crate::hadoop::Hdfs;

/// Maximum read-modify-write attempts for a table or partition.
const MAX_CHANGES: usize = 20;

/// Marks a table that has partitions for the pre-existing directories.
const HAS_OLD_DIRS: &str = "vltava.folders.added";

pub(super) struct Update<'a> {
    pub(super) table: Table<'a>,
    pub(super) metastore: &'a mut Metastore,
    pub(super) hdfs: &'a Hdfs,
}

impl Update<'_> {
    /// Creates or extends the table, and returns the stored version.
    pub(super) async fn columns(&mut self, file: &Columns) -> Result<Struct, SinkError> {
        let mut has_old_dirs = false;
        for _ in 0..MAX_CHANGES {
            let backups = ColumnBackups::read(self.hdfs, &self.table.dir).await?;
            let Some(stored) = self.stored().await? else {
                let new = self.evolved(self.table.empty(), &backups, file)?;
                self.metastore.create_table(new).await?;
                continue;
            };
            let mut desired = self.evolved(stored.clone(), &backups, file)?;
            let is_new = stored.entry(PARAMETERS, HAS_OLD_DIRS).is_none();
            if is_new && has_old_dirs {
                desired = desired.with_entry(PARAMETERS, HAS_OLD_DIRS, "true");
            }
            let columns = Columns::from_table(&stored);
            if desired != stored {
                self.alter(desired).await?;
            } else if is_new {
                self.add_old_dirs(&stored).await?;
                has_old_dirs = true;
            } else if !backups.contains(&columns) {
                backups.replace(self.hdfs, &columns).await?;
            } else {
                return Ok(stored);
            }
        }
        Err(self.table.failure("keeps changing"))
    }

    /// Ensures that the partition exists with at least the columns of `table`.
    pub(super) async fn partition(&mut self, table: &Struct, dir: &str) -> Result<(), SinkError> {
        let mut table = table.clone();
        for _ in 0..MAX_CHANGES {
            let Some(new) = self.table.partition(&table, dir) else { return Ok(()) };
            let Some(stored) = self.metastore.partition(&new).await? else {
                self.add_partition(new, dir).await?;
                continue;
            };
            let desired = self.table.evolved_partition(stored.clone(), &table, dir);
            let desired = desired.map_err(|error| self.table.failure(&error.to_string()))?;
            if desired == stored {
                return Ok(());
            }
            self.metastore.alter_partition(desired).await?;
            // That may have overwritten a column which another task has added meanwhile.
            table = self.stored().await?.ok_or_else(|| self.table.failure("was dropped"))?;
        }
        Err(self.table.failure(&format!("has a partition {dir} that keeps changing")))
    }

    async fn stored(&mut self) -> Result<Option<Struct>, SinkError> {
        let stored = self.metastore.table(self.table.database, &self.table.name).await?;
        match stored.as_ref().and_then(|stored| self.table.difference(stored)) {
            Some(difference) => Err(self
                .table
                .failure(&format!("{difference}; drop it, or choose another hive.table.name"))),
            None => Ok(stored),
        }
    }

    async fn alter(&mut self, desired: Struct) -> Result<(), SinkError> {
        let rejection = self.metastore.alter_table(self.table.database, &self.table.name, desired);
        rejection.await?.map_or(Ok(()), |reason| {
            Err(self.table.failure(&format!(
                "cannot be changed: {reason}; change it by hand, or set hive.metastore.disallow.incompatible.col.type.changes=false in \
                 the metastore"
            )))
        })
    }

    async fn add_partition(&mut self, partition: Struct, dir: &str) -> Result<(), SinkError> {
        // Otherwise the metastore would create and own the directory.
        self.hdfs.make_dir(&format!("{}/{dir}", self.table.dir)).await?;
        self.metastore.add_partition(partition).await
    }

    async fn add_old_dirs(&mut self, stored: &Struct) -> Result<(), SinkError> {
        let mut dirs = BTreeSet::new();
        let add_parent =
            |path: &str| dirs.extend(path.rsplit_once('/').map(|(dir, _)| dir.to_owned()));
        self.hdfs.visible_files(&self.table.dir, add_parent).await?;
        for partition in dirs.iter().filter_map(|dir| self.table.partition(stored, dir)) {
            self.metastore.add_partition(partition).await?;
        }
        Ok(())
    }

    fn evolved(
        &self,
        table: Struct,
        backups: &ColumnBackups,
        file: &Columns,
    ) -> Result<Struct, SinkError> {
        self.table
            .evolved(table, &backups.columns, file)
            .map_err(|error| self.table.failure(&error.to_string()))
    }
}
