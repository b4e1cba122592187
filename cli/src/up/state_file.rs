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
/// Ends the name of a file while it is being written.
pub(super) const TEMP_SUFFIX: &str = ".next";

#[derive(Debug, thiserror::Error)]
#[error("cannot {verb} {path}: {reason}")]
pub(crate) struct StateFileError {
    verb: &'static str,
    path: String,
    reason: String,
}

impl StateFileError {
    fn new(verb: &'static str, path: &Path, reason: impl ToString) -> Self {
        Self { verb, path: path.display().to_string(), reason: reason.to_string() }
    }
}

/// Reads a file. Returns `None` if it does not exist.
///
/// # Errors
/// If the file exists but cannot be read.
pub(crate) fn read(dir: &Path, name: &str) -> Result<Option<Vec<u8>>, StateFileError> {
    let path = dir.join(name);
    match std::fs::read(&path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(StateFileError::new("read", &path, reason(&error))),
    }
}

/// Reads a JSON file. Returns the default if it does not exist.
///
/// # Errors
/// If the file exists but cannot be read.
pub(crate) fn read_json<T: DeserializeOwned + Default>(
    dir: &Path,
    name: &str,
) -> Result<T, StateFileError> {
    let Some(bytes) = read(dir, name)? else { return Ok(T::default()) };
    serde_json::from_slice(&bytes).map_err(|e| StateFileError::new("read", &dir.join(name), e))
}

/// Writes the file.
///
/// # Errors
/// If the directory is not writable.
pub(crate) fn write(dir: &Path, name: &str, bytes: &[u8]) -> Result<(), StateFileError> {
    let path = dir.join(name);
    let temp_path = dir.join(format!("{name}{TEMP_SUFFIX}"));
    let options =
        || OpenOptions::new().write(true).create(true).truncate(true).mode(MODE).open(&temp_path);
    let written = options().and_then(|mut file| {
        file.write_all(bytes)?;
        file.sync_all()?;
        std::fs::rename(&temp_path, &path)?;
        File::open(dir)?.sync_all()
    });
    written.map_err(|error| StateFileError::new("write", &path, reason(&error)))
}

/// Deletes the file if it exists.
///
/// # Errors
/// If the directory is not writable.
pub(super) fn remove(dir: &Path, name: &str) -> Result<(), StateFileError> {
    let path = dir.join(name);
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(StateFileError::new("delete", &path, reason(&error)))
        }
        _ => Ok(()),
    }
}

/// Writes a value as pretty-printed JSON.
///
/// # Errors
/// If the directory is not writable.
pub(crate) fn write_json(
    dir: &Path,
    name: &str,
    value: &impl Serialize,
) -> Result<(), StateFileError> {
    let write_error = |error| StateFileError::new("write", &dir.join(name), error);
    write(dir, name, &serde_json::to_vec_pretty(value).map_err(write_error)?)
}

/// Returns `path` relative to `data_dir`, so that a record of it applies to a moved project.
pub(super) fn relative_path(data_dir: &Path, path: &Path) -> String {
    let data_dir = data_dir.canonicalize().unwrap_or_else(|_| data_dir.to_owned());
    for (depth, ancestor) in data_dir.ancestors().enumerate() {
        if let Ok(rest) = path.strip_prefix(ancestor) {
            return format!("{}{}", "../".repeat(depth), rest.display());
        }
    }
    path.display().to_string()
}
