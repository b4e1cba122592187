//! The files that file connectors read and write.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use crds::ConnectorState;
use crds::connector::resource::ConnectorSpec;

use crate::up::desired::Desired;
use crate::up::files::reason;
use crate::up::object::{Declared, ValidationError};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FileRole {
    Source,
    Sink,
}

fn role(connector: &Declared<ConnectorSpec>) -> Option<FileRole> {
    let uses = super::connector::uses(connector);
    match (uses.files_read.is_empty(), uses.files_written.is_empty()) {
        (false, _) => Some(FileRole::Source),
        (true, false) => Some(FileRole::Sink),
        (true, true) => None,
    }
}

/// Returns a file connector's role and absolute path. The worker cannot resolve manifest-relative
/// paths.
pub(crate) fn role_and_path(connector: &Declared<ConnectorSpec>) -> Option<(FileRole, PathBuf)> {
    let role = role(connector)?;
    let configured = connector.spec.config.get("file").filter(|path| !path.is_empty())?;
    let path = connector.origin.dir().join(configured);
    Some((role, std::path::absolute(&path).unwrap_or(path)))
}

/// Returns the path of a file connector with this `role`, with its directory in canonical form.
pub(crate) fn path_for(connector: &Declared<ConnectorSpec>, role: FileRole) -> Option<PathBuf> {
    let (found, path) = role_and_path(connector)?;
    let canonical = || Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?));
    (found == role).then(|| canonical().unwrap_or_else(|| path.clone()))
}

/// Returns [`path_for`] of a file source, unless it is paused or stopped.
pub(crate) fn running_source_path(connector: &Declared<ConnectorSpec>) -> Option<PathBuf> {
    if connector.spec.state != ConnectorState::Running {
        return None;
    }
    path_for(connector, FileRole::Source)
}

/// Returns [`path_for`] of all connectors.
pub(crate) fn paths(desired: &Desired, role: FileRole) -> BTreeSet<PathBuf> {
    desired.connectors.values().filter_map(|connector| path_for(connector, role)).collect()
}

/// Rejects an inaccessible file early, before the worker would fail on it.
pub(crate) fn check(connector: &Declared<ConnectorSpec>) -> Result<(), ValidationError> {
    let Some((role, path)) = role_and_path(connector) else { return Ok(()) };
    let reject = |message: String| Err(connector.reject(&["config", "file"], message));
    match role {
        FileRole::Source => match std::fs::File::open(&path).and_then(|file| file.metadata()) {
            Ok(metadata) if metadata.is_dir() => {
                reject(format!("{} is a directory; specify a file", path.display()))
            }
            Ok(_) => Ok(()),
            Err(error) => reject(format!(
                "cannot read {}: {}; make the file readable or correct 'file' (relative paths \
                 start at this YAML file's directory)",
                path.display(),
                reason(&error),
            )),
        },
        FileRole::Sink => match path.parent().filter(|dir| !dir.is_dir()) {
            Some(dir) => reject(format!(
                "directory {} does not exist; create it or correct 'file'",
                dir.display()
            )),
            None if path.is_dir() => {
                reject(format!("{} is a directory; specify a file", path.display()))
            }
            None => Ok(()),
        },
    }
}

/// Keeps the worker's `file` value if it names the same file, because offsets are keyed by path.
pub(super) fn keep_path(
    connector: &Declared<ConnectorSpec>,
    config: &mut BTreeMap<String, String>,
    stored: &BTreeMap<String, String>,
) {
    if let (Some(path), Some(stored)) = (config.get_mut("file"), stored.get("file"))
        && role(connector).is_some()
        && *path != *stored
        && is_same_file(Path::new(path.as_str()), Path::new(stored))
    {
        path.clone_from(stored);
    }
}

/// Returns whether `old` is a stale path to the same file, such as `pipeline/../lines.txt` after
/// `pipeline` is renamed.
pub(crate) fn was_same_file(old: &Path, path: &Path) -> bool {
    let is_missing = old.parent().is_some_and(|dir| !dir.exists());
    is_missing && is_same_file(&normalize(old), path)
}

/// Resolves `..` components lexically.
fn normalize(path: &Path) -> PathBuf {
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => {
                normalized.pop();
            }
            part => normalized.push(part),
        }
    }
    normalized
}

/// Returns whether two absolute paths have the same directory and name. A symlink counts as a
/// different file because its target can change.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    let dir = |path: &Path| path.parent()?.canonicalize().ok();
    one.is_absolute()
        && other.is_absolute()
        && one.file_name() == other.file_name()
        && dir(one).is_some_and(|one| dir(other) == Some(one))
}
