//! [`Update`]: brings one table in the metastore up to date. Each step may be repeated, and other tasks do the same at the same time.

use std::collections::BTreeSet;

use super::columns::Columns;
use super::copies::Copies;
use super::metastore::Metastore;
use super::table::{PARAMETERS, Table};
use super::thrift::Struct;
use crate::error::Failure;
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
    pub(super) async fn columns(&mut self, file: &Columns) -> Result<Struct, Failure> {
        let mut has_old_dirs = false;
        for _ in 0..MAX_CHANGES {
            let copies = Copies::read(self.hdfs, &self.table.folder).await?;
            let Some(stored) = self.stored().await? else {
                let new = self.evolved(self.table.empty(), &copies, file)?;
                self.metastore.create_table(new).await?;
                continue;
            };
            let mut wanted = self.evolved(stored.clone(), &copies, file)?;
            let is_new = stored.entry(PARAMETERS, HAS_OLD_DIRS).is_none();
            if is_new && has_old_dirs {
                wanted = wanted.with_entry(PARAMETERS, HAS_OLD_DIRS, "true");
            }
            let columns = Columns::of_table(&stored);
            if wanted != stored {
                self.alter(wanted).await?;
            } else if is_new {
                self.add_old_dirs(&stored).await?;
                has_old_dirs = true;
            } else if !copies.have(&columns) {
                copies.replace(self.hdfs, &columns).await?;
            } else {
                return Ok(stored);
            }
        }
        Err(self.table.failure("keeps changing"))
    }

    /// Ensures that the partition exists with at least the columns of `table`.
    pub(super) async fn partition(&mut self, table: &Struct, folder: &str) -> Result<(), Failure> {
        let mut table = table.clone();
        for _ in 0..MAX_CHANGES {
            let Some(new) = self.table.partition(&table, folder) else { return Ok(()) };
            let Some(stored) = self.metastore.partition(&new).await? else {
                self.add_partition(new, folder).await?;
                continue;
            };
            let wanted = self.table.evolved_partition(stored.clone(), &table, folder);
            let wanted = wanted.map_err(|error| self.table.failure(&error.to_string()))?;
            if wanted == stored {
                return Ok(());
            }
            self.metastore.alter_partition(wanted).await?;
            // That may have overwritten a column which another task has added meanwhile.
            table = self.stored().await?.ok_or_else(|| self.table.failure("was dropped"))?;
        }
        Err(self.table.failure(&format!("has a partition {folder} that keeps changing")))
    }

    async fn stored(&mut self) -> Result<Option<Struct>, Failure> {
        let stored = self.metastore.table(self.table.database, &self.table.name).await?;
        match stored.as_ref().and_then(|stored| self.table.difference(stored)) {
            Some(how) => Err(self
                .table
                .failure(&format!("{how}; drop it, or choose another hive.table.name"))),
            None => Ok(stored),
        }
    }

    async fn alter(&mut self, wanted: Struct) -> Result<(), Failure> {
        let refusal = self.metastore.alter_table(self.table.database, &self.table.name, wanted);
        refusal.await?.map_or(Ok(()), |why| {
            Err(self.table.failure(&format!(
                "cannot be changed: {why}; change it by hand, or set hive.metastore.disallow.incompatible.col.type.changes=false in \
                 the metastore"
            )))
        })
    }

    async fn add_partition(&mut self, partition: Struct, folder: &str) -> Result<(), Failure> {
        // Otherwise the metastore would create and own the directory.
        self.hdfs.make_dir(&format!("{}/{folder}", self.table.folder)).await?;
        self.metastore.add_partition(partition).await
    }

    async fn add_old_dirs(&mut self, stored: &Struct) -> Result<(), Failure> {
        let mut folders = BTreeSet::new();
        let note =
            |path: &str| folders.extend(path.rsplit_once('/').map(|(folder, _)| folder.to_owned()));
        self.hdfs.visible_files(&self.table.folder, note).await?;
        for partition in folders.iter().filter_map(|folder| self.table.partition(stored, folder)) {
            self.metastore.add_partition(partition).await?;
        }
        Ok(())
    }

    fn evolved(&self, table: Struct, copies: &Copies, file: &Columns) -> Result<Struct, Failure> {
        self.table
            .evolved(table, &copies.columns, file)
            .map_err(|error| self.table.failure(&error.to_string()))
    }
}
