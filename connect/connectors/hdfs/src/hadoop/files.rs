//! Reading and writing files. No file stays open between two calls.

use std::time::Duration;

use bytes::Bytes;
use hdfs_native::file::FileWriter;
use hdfs_native::{HdfsError, WriteOptions};

use super::{Hdfs, NAME_DEADLINE, found};
use crate::error::Failure;

/// Timeout of a data transfer, whose size is roughly bounded by the task's memory budget.
const DATA_DEADLINE: Duration = Duration::from_secs(120);

impl Hdfs {
    /// Also creates parent directories.
    pub(crate) async fn create(&self, path: &str, chunks: Vec<Bytes>) -> Result<(), Failure> {
        self.call(("write", path), DATA_DEADLINE, |client, path| async move {
            write(client.create(&path, WriteOptions::default()).await?, chunks).await
        })
        .await
    }

    pub(crate) async fn append(&self, path: &str, chunks: Vec<Bytes>) -> Result<(), Failure> {
        self.call(("append to", path), DATA_DEADLINE, |client, path| async move {
            write(client.append(&path).await?, chunks).await
        })
        .await
    }

    /// Recovers an abandoned file's lease. Returns whether the file is now closed or missing.
    pub(crate) async fn close_by_force(&self, path: &str) -> Result<bool, Failure> {
        self.call(("close", path), NAME_DEADLINE, |client, path| async move {
            Ok(found(client.recover_lease(&path).await)?.unwrap_or(true))
        })
        .await
    }

    /// Reads up to `most` trailing bytes. A missing file is empty.
    pub(crate) async fn read_end(&self, path: &str, most: usize) -> Result<Bytes, Failure> {
        self.call(("read", path), DATA_DEADLINE, move |client, path| async move {
            let Some(file) = found(client.read(&path).await)? else { return Ok(Bytes::new()) };
            let length = file.file_length().min(most);
            file.read_range(file.file_length() - length, length).await
        })
        .await
    }
}

async fn write(mut file: FileWriter, chunks: Vec<Bytes>) -> Result<(), HdfsError> {
    for chunk in chunks {
        file.write_bytes(chunk).await?;
    }
    file.close().await
}
