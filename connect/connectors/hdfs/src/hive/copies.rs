//! [`Copies`]: a table's columns, kept in HDFS.
//!
//! The metastore replaces a table as a whole, so a task may overwrite a column that another has
//! just added. Each task therefore sees to it that the columns it relies on are copied, and then
//! reads the table again. Each task that has changed the table reads the copies afterwards. So one
//! of the two notices.

use super::columns::Columns;
use crate::error::Failure;
use crate::hadoop::Hdfs;

/// In the topic's folder. Its name begins with a dot, so query engines leave it out.
const DIR: &str = ".columns";
/// More than an answer of the metastore may have.
const MAX_BYTES: usize = 32 << 20;

pub(super) struct Copies {
    folder: String,
    paths: Vec<String>,
    pub(super) columns: Vec<Columns>,
}

impl Copies {
    pub(super) async fn read(hdfs: &Hdfs, topic_folder: &str) -> Result<Copies, Failure> {
        let (folder, mut paths) = (format!("{topic_folder}/{DIR}"), Vec::new());
        hdfs.visible_files(&folder, |name| paths.push(format!("{folder}/{name}"))).await?;
        let mut columns = Vec::new();
        for path in &paths {
            // One that is gone was replaced by a task that reads the table afterwards.
            columns.extend(Columns::parse(&hdfs.read_end(path, MAX_BYTES).await?));
        }
        Ok(Copies { folder, paths, columns })
    }

    pub(super) fn have(&self, columns: &Columns) -> bool {
        let text = columns.text();
        self.columns.iter().any(|copy| copy.text() == text)
    }

    /// `columns` must include those of these copies.
    pub(super) async fn replace(self, hdfs: &Hdfs, columns: &Columns) -> Result<(), Failure> {
        let name = format!("{:016x}", fastrand::u64(..));
        let hidden = format!("{}/_{name}", self.folder);
        hdfs.create(&hidden, vec![columns.text().into()]).await?;
        hdfs.rename(&hidden, format!("{}/{name}", self.folder)).await?;
        for path in &self.paths {
            hdfs.remove(path).await?;
        }
        Ok(())
    }
}
