//! Inspects and creates the metadata directory.

use std::path::Path;

use storage::disk::{Disk, DiskError, DiskFailure};

use super::OpenError;
use super::state_file::{self, SavedState};
use crate::log;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Contents {
    /// Neither a log nor a state.
    Nothing,
    /// A replica that was never opened, with an initial state and no log.
    New,
    /// A replica that was opened.
    Replica,
}

/// Inspects the directory without modifying it.
pub(crate) fn inspect(disk: &dyn Disk, dir: &Path) -> Result<Contents, DiskError> {
    if has_log(disk, dir)? {
        return Ok(Contents::Replica);
    }
    match state_file::read(disk, dir) {
        Ok(None) => Ok(Contents::Nothing),
        Ok(Some(saved)) if saved == SavedState::default() => Ok(Contents::New),
        Err(OpenError::Disk(error)) => Err(error),
        Ok(Some(_)) | Err(_) => Ok(Contents::Replica),
    }
}

/// Whether there is a log or a snapshot.
pub(super) fn has_log(disk: &dyn Disk, dir: &Path) -> Result<bool, DiskError> {
    match disk.list(dir) {
        Ok(names) => Ok(names.iter().any(|name| log::is_log_file(name))),
        Err(error) if error.failure == DiskFailure::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}

/// Creates the directory and its initial state, atomically and durably.
pub(crate) fn create(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    let unfinished = dir.with_extension("new");
    disk.remove_dir(&unfinished)?;
    disk.create_dir(&unfinished)?;
    state_file::write(disk, &unfinished, &SavedState::default())?;
    disk.rename(&unfinished, dir)?;
    disk.sync_dir(dir.parent().unwrap_or(Path::new(".")))
}
