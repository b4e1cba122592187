//! Small state files in the data directory, replaced atomically and durably.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::files::reason;

/// Settings may hold passwords.
const MODE: u32 = 0o600;

#[derive(Debug, thiserror::Error)]
#[error("cannot {verb} {path}: {reason}")]
pub(crate) struct KeptError {
    verb: &'static str,
    path: String,
    reason: String,
}

impl KeptError {
    fn new(verb: &'static str, path: &Path, reason: impl ToString) -> Self {
        Self { verb, path: path.display().to_string(), reason: reason.to_string() }
    }
}

/// Reads a file. Returns `None` if it does not exist.
///
/// # Errors
/// If the file exists but cannot be read.
pub(crate) fn read(folder: &Path, name: &str) -> Result<Option<Vec<u8>>, KeptError> {
    let path = folder.join(name);
    match std::fs::read(&path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(KeptError::new("read", &path, reason(&error))),
    }
}

/// Reads a JSON file. Returns the default if it does not exist.
///
/// # Errors
/// If the file exists but cannot be read.
pub(crate) fn read_json<T: DeserializeOwned + Default>(
    folder: &Path,
    name: &str,
) -> Result<T, KeptError> {
    let Some(bytes) = read(folder, name)? else { return Ok(T::default()) };
    serde_json::from_slice(&bytes).map_err(|e| KeptError::new("read", &folder.join(name), e))
}

/// Writes the file.
///
/// # Errors
/// If the directory is not writable.
pub(crate) fn write(folder: &Path, name: &str, bytes: &[u8]) -> Result<(), KeptError> {
    let (path, next) = (folder.join(name), folder.join(format!("{name}.next")));
    let options =
        || OpenOptions::new().write(true).create(true).truncate(true).mode(MODE).open(&next);
    let written = options().and_then(|mut file| {
        file.write_all(bytes)?;
        file.sync_all()?;
        std::fs::rename(&next, &path)?;
        File::open(folder)?.sync_all()
    });
    written.map_err(|error| KeptError::new("write", &path, reason(&error)))
}

/// Writes a value as pretty-printed JSON.
///
/// # Errors
/// If the directory is not writable.
pub(crate) fn write_json(
    folder: &Path,
    name: &str,
    value: &impl Serialize,
) -> Result<(), KeptError> {
    let failed = |error| KeptError::new("write", &folder.join(name), error);
    write(folder, name, &serde_json::to_vec_pretty(value).map_err(failed)?)
}
