//! A standalone worker's offset file (`offset.storage.file.filename`).
//!
//! The file is replaced atomically by a rename, so the lock is held on a separate file.

mod disk;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::java_map::{self, Entries, FormatError};
use crate::api::{OffsetMap, canonical};
use crate::kafka::LogRecord;

/// Enough for several hundred thousand source partitions.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// An error accessing the offset file.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum OffsetFileError {
    #[error("cannot {action} {path}: {error}")]
    Io { action: &'static str, path: PathBuf, error: io::Error },
    #[error(
        "another worker uses the offsets in {0}; give each its own offset.storage.file.filename"
    )]
    Locked(PathBuf),
    #[error("cannot write {0}: the worker has stopped")]
    Closed(PathBuf),
    #[error("{0} cannot keep offsets: it is not a regular file")]
    NotRegular(PathBuf),
    #[error("the offsets in {0} may take at most {MAX_FILE_BYTES} bytes")]
    TooLarge(PathBuf),
    #[error(
        "{path} is damaged, or is not a file of offsets: {error}. Restore it, or remove it to let all sources start over"
    )]
    Format { path: PathBuf, error: FormatError },
}

/// A locked offset file and its contents.
#[derive(Debug)]
pub(crate) struct OffsetFile {
    path: PathBuf,
    entries: Entries,
    /// The file's original keys, by connector and partition. Kafka escapes JSON differently, and a
    /// partition must not get a second key.
    stored_keys: BTreeMap<(String, String), Vec<Bytes>>,
    /// None once the file is closed.
    lock: Option<File>,
}

impl OffsetFile {
    /// Locks and reads the file; one that is missing or empty has no offsets. Blocks.
    pub(crate) fn open(path: &Path) -> Result<OffsetFile, OffsetFileError> {
        // Resolve symlinks, to preserve them and to share one lock among all paths.
        let path = disk::resolve(path).map_err(io_error("find", path))?;
        if fs::symlink_metadata(&path).is_ok_and(|metadata| !metadata.is_file()) {
            return Err(OffsetFileError::NotRegular(path));
        }
        let lock = disk::lock(&path)?;
        let entries = read(&path)?;
        let mut stored_keys = BTreeMap::<_, Vec<_>>::new();
        for (partition, key) in
            entries.keys().filter_map(|key| Some((parse_partition_key(key)?, key)))
        {
            stored_keys.entry(partition).or_default().push(key.clone());
        }
        let mut file = OffsetFile { entries, stored_keys, path, lock: Some(lock) };
        // Detect an unwritable file before any source produces records.
        file.write(&[])?;
        Ok(file)
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = LogRecord> {
        let entries = self.entries.clone().into_iter();
        entries.map(|(key, value)| LogRecord { key: Some(key), value: Some(value) })
    }

    /// Durably writes offsets, removing those without a value. Blocks.
    pub(crate) fn write(&mut self, records: &[LogRecord]) -> Result<(), OffsetFileError> {
        if self.lock.is_none() {
            return Err(OffsetFileError::Closed(self.path.clone()));
        }
        let mut entries = self.entries.clone();
        for LogRecord { key, value } in records {
            let key = key.clone().unwrap_or_default();
            let stored =
                parse_partition_key(&key).and_then(|partition| self.stored_keys.get(&partition));
            for key in stored.map_or(std::slice::from_ref(&key), Vec::as_slice) {
                match value {
                    Some(value) => entries.insert(key.clone(), value.clone()),
                    None => entries.remove(key),
                };
            }
        }
        let content = java_map::encode(&entries)
            .filter(|content| content.len() as u64 <= MAX_FILE_BYTES)
            .ok_or_else(|| OffsetFileError::TooLarge(self.path.clone()))?;
        disk::replace(&self.path, &content).map_err(io_error("write", &self.path))?;
        self.entries = entries;
        Ok(())
    }

    /// Releases the file and prevents further writes by abandoned tasks.
    pub(crate) fn close(&mut self) {
        self.lock = None;
    }
}

pub(super) fn io_error(
    action: &'static str,
    path: &Path,
) -> impl FnOnce(io::Error) -> OffsetFileError {
    move |error| OffsetFileError::Io { action, path: path.to_owned(), error }
}

/// Parses a key's connector and partition, normalizing the JSON.
fn parse_partition_key(key: &[u8]) -> Option<(String, String)> {
    let (connector, partition): (String, OffsetMap) = serde_json::from_slice(key).ok()?;
    Some((connector, canonical(&partition)))
}

fn read(path: &Path) -> Result<Entries, OffsetFileError> {
    match fs::metadata(path).map(|metadata| metadata.len()) {
        Ok(0) => Ok(Entries::new()),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Entries::new()),
        Ok(length) if length > MAX_FILE_BYTES => Err(OffsetFileError::TooLarge(path.to_owned())),
        _ => java_map::decode(&fs::read(path).map_err(io_error("read", path))?)
            .map_err(|error| OffsetFileError::Format { path: path.to_owned(), error }),
    }
}

#[cfg(test)]
mod tests;
