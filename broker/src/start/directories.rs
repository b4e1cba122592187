//! Additional log directories (`log.dirs`). The first is the data directory, which holds the
//! metadata.

use std::path::{Path, PathBuf, absolute};
use std::sync::Arc;

use quorum::identity::{Identity, IdentityError, METADATA_DIR};
use storage::journal::JournalLimits;
use storage::{Disk, DiskError, LogDir, LogDirError, probe_room};
use tokio_util::sync::CancellationToken;

use super::StartError;
use super::copies::{Listed, reject_copies};
use super::data_dir::lock_dir;
use super::error::MovedLogError;
use crate::config::{Configs, keys, list_items};
use crate::entropy::SystemEntropy;
use crate::partition::{
    Directories, Directory, LogDirGate, OfflineDirectory, PlacementFile, Probe,
};

/// Free space required before a full directory accepts writes again.
const SPACE_BYTES: u64 = 8 << 20;
/// The probe file used to test for free space.
const SPACE_FILE: &str = "room.trial";

/// Returns the additional log directories. A list without the data directory was meant for another
/// broker and is ignored.
pub(super) fn additional(configs: &Configs, data_dir: &Path) -> Vec<PathBuf> {
    let Some(key) = [keys::LOG_DIRS, keys::LOG_DIR].into_iter().find(|key| configs.is_static(*key))
    else {
        return Vec::new();
    };
    let mut all: Vec<PathBuf> = Vec::new();
    for item in list_items(&configs.static_value(key)) {
        // Do not resolve symlinks: the target may be missing at another start, and placements use
        // the path.
        let path = absolute(item).unwrap_or_else(|_| PathBuf::from(item));
        let path: PathBuf = path.components().collect();
        if !all.iter().any(|other| is_same(other, &path)) {
            all.push(path);
        }
    }
    let count = all.len();
    all.retain(|path| !is_same(path, data_dir));
    if all.len() == count && count > 0 {
        let name = data_dir.display();
        tracing::warn!("{key} is not used: it does not include the data directory, {name}");
        all.clear();
    }
    all
}

/// Returns the additional directory that has the node's metadata, if the data directory has none.
pub(crate) fn misplaced_primary(
    disk: &dyn Disk,
    data_dir: &Path,
    additional: &[PathBuf],
    node_id: i32,
) -> Option<PathBuf> {
    if disk.exists(&data_dir.join(METADATA_DIR)).unwrap_or(true) {
        return None;
    }
    let is_primary = |dir: &&PathBuf| {
        disk.exists(&dir.join(METADATA_DIR)).unwrap_or(false)
            && Identity::read(disk, dir).is_ok_and(|owner| owner.node_id == node_id)
    };
    additional.iter().find(is_primary).cloned()
}

/// Whether two paths lead to one directory.
fn is_same(a: &Path, b: &Path) -> bool {
    let real = |path: &Path| path.canonicalize().or_else(|_| absolute(path));
    matches!((real(a), real(b)), (Ok(a), Ok(b)) if a == b)
}

/// Opens the additional directories. A failure takes only that directory's replicas offline.
pub(super) struct Opener<'a> {
    pub(super) disk: &'a Arc<dyn Disk>,
    /// The first directory's disk, with space reserved for metadata.
    pub(super) metadata_disk: &'a Arc<dyn Disk>,
    pub(super) identity: &'a Identity,
    pub(super) journal_limits: JournalLimits,
    pub(super) has_other_nodes: bool,
    pub(super) stop: &'a CancellationToken,
}

impl Opener<'_> {
    pub(super) fn open(
        &self,
        first: Directory,
        first_gate: &LogDirGate,
        paths: &[PathBuf],
    ) -> Result<Directories, StartError> {
        let dir = first.log_dir.path().to_owned();
        let mut placement_file = PlacementFile::read(self.metadata_disk, &dir)?;
        if placement_file.is_none() && !paths.is_empty() {
            placement_file = Some(PlacementFile::new(self.metadata_disk, &dir));
        }
        let mut additional = Vec::new();
        let mut closed = Vec::new();
        let mut listed = Vec::new();
        for path in paths {
            let name = path.display().to_string();
            let recorded_id =
                placement_file.as_ref().and_then(|placement_file| placement_file.id_at(&name));
            let opened = self.open_one(path, recorded_id.is_some(), &first.log_dir, first_gate);
            let found = opened.as_ref().ok().map(|directory| directory.id);
            let replaced = placement_file
                .as_ref()
                .map_or_default(|placement_file| placement_file.replaced_at(&name));
            listed.push(Listed { path, recorded_id, replaced, found });
            match opened {
                Ok(directory) => additional.push(directory),
                Err(OpenFailure::Fatal(error)) => return Err(error),
                Err(OpenFailure::Offline(reason)) => {
                    tracing::error!(
                        "the log directory {name} cannot be used, and its replicas are offline until it is available at startup: {reason}"
                    );
                    closed.push(OfflineDirectory { name, id: recorded_id });
                }
            }
        }
        reject_copies(&listed)?;
        let mut log_dirs: Vec<&LogDir> = vec![&first.log_dir];
        log_dirs.extend(additional.iter().map(|directory| &directory.log_dir));
        LogDir::follow_moved_logs(&log_dirs).map_err(MovedLogError)?;
        if let Some(placement_file) = &mut placement_file {
            let opened = additional
                .iter()
                .map(|directory| placement_file.opened(directory.id, &directory.name));
            if opened.fold(false, |any, changed| any | changed) {
                placement_file.write()?;
            }
        }
        Ok(Directories::new(first, additional, closed, placement_file))
    }

    fn open_one(
        &self,
        path: &Path,
        is_known: bool,
        first: &LogDir,
        first_gate: &LogDirGate,
    ) -> Result<Directory, OpenFailure> {
        if is_known && !self.disk.exists(path).unwrap_or(false) {
            // Recreating it would refill replicas whose disk may merely be unmounted.
            let reason = "it does not exist; if its disk is lost, create an empty directory";
            return Err(OpenFailure::Offline(reason.to_owned()));
        }
        // Earlier releases ignored the list, so it may name an unrelated directory, which is left
        // untouched.
        let fatal_if_known = |error: StartError| match is_known {
            true => OpenFailure::Fatal(error),
            false => OpenFailure::Offline(error.to_string()),
        };
        let failed = |error| match error {
            IdentityError::Disk(error) => OpenFailure::Offline(error.to_string()),
            other => fatal_if_known(other.into()),
        };
        self.identity.check_further(&**self.disk, path).map_err(failed)?;
        let is_foreign = has_foreign_files(&**self.disk, path);
        if !is_known && is_foreign.map_err(|error| OpenFailure::Offline(error.to_string()))? {
            let reason = "it has files but no meta.properties: use an empty directory";
            return Err(OpenFailure::Offline(reason.to_owned()));
        }
        let log_dir = lock_dir(self.disk, path, self.has_other_nodes, self.stop);
        let log_dir = log_dir.map_err(|error| match error {
            LogDirError::Locked { .. } => fatal_if_known(error.into()),
            other => OpenFailure::Offline(other.to_string()),
        })?;
        let identity = self.identity.establish_further(&**self.disk, path, &mut SystemEntropy);
        let identity = identity.map_err(failed)?;
        keep_copy(&identity, &**self.disk, path);
        let name = path.display().to_string();
        let log_dir = log_dir.sharing_memory_with(first);
        let gate = first_gate.sibling();
        Directory::start(identity.directory_id, name, log_dir, gate, self.journal_limits)
            .map_err(|error| OpenFailure::Fatal(StartError::Thread(error)))
    }
}

/// Writes the second copy of an identity. A full disk must not prevent a start.
pub(super) fn keep_copy(identity: &Identity, disk: &dyn Disk, dir: &Path) {
    if let Err(error) = identity.keep_copy(disk, dir) {
        tracing::warn!("meta.properties has no second copy until the next start: {error}");
    }
}

/// Returns whether a new log directory has foreign content, which could be mistaken for partitions.
pub(crate) fn has_foreign_files(disk: &dyn Disk, dir: &Path) -> Result<bool, DiskError> {
    if !disk.exists(dir)? || disk.exists(&dir.join("meta.properties"))? {
        return Ok(false);
    }
    // Allow leftovers from an interrupted first start or a new file system.
    let is_expected = |name: &String| {
        let prefixes = [".", "lost+found", "meta.properties", "folder-mark"];
        prefixes.iter().any(|prefix| name.starts_with(prefix))
    };
    Ok(!disk.list(dir)?.iter().all(is_expected))
}

enum OpenFailure {
    /// The broker can start without it.
    Offline(String),
    /// It has another owner, so the configuration is wrong.
    Fatal(StartError),
}

/// Returns a probe for free space in a full directory.
pub(super) fn probe(disk: &Arc<dyn Disk>, dir: &Path) -> Probe {
    let disk = Arc::clone(disk);
    let file = dir.join(SPACE_FILE);
    Arc::new(move || probe_room(&*disk, &file, SPACE_BYTES))
}

/// Returns the broker epoch of all directories' clean shutdown, or -1 if any was unclean or
/// unknown.
pub(super) fn clean_epoch(directories: &Directories) -> i64 {
    let Some(epoch) = directories.first().log_dir.clean_shutdown_epoch() else { return -1 };
    let is_clean = |log_dir: &LogDir| {
        let is_empty = || log_dir.partitions().is_ok_and(|partitions| partitions.is_empty());
        log_dir.clean_shutdown_epoch() == Some(epoch) || is_empty()
    };
    let all_clean = directories.open().iter().all(|directory| is_clean(&directory.log_dir));
    if all_clean { epoch } else { -1 }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::slice::from_ref;

    use super::*;

    #[test]
    fn rejects_new_log_directory_with_foreign_files() {
        let root = tempfile::tempdir().unwrap();
        let holds = |dir: &Path| has_foreign_files(&storage::disk::OsDisk, dir).unwrap();
        assert!(!holds(&root.path().join("missing")));
        for name in ["lost+found", ".lock", "folder-mark"] {
            std::fs::create_dir(root.path().join(name)).unwrap();
        }
        assert!(!holds(root.path()));
        std::fs::create_dir(root.path().join("backup-2025")).unwrap();
        assert!(holds(root.path()));
        std::fs::write(root.path().join("meta.properties"), "").unwrap();
        assert!(!holds(root.path()), "that file identifies the owner");
    }

    #[test]
    fn uses_list_only_if_it_includes_data_directory() {
        let root = tempfile::tempdir().unwrap();
        let [data, link, other] = ["data", "link", "other"].map(|name| root.path().join(name));
        std::fs::create_dir(&data).unwrap();
        std::os::unix::fs::symlink(&data, &link).unwrap();
        let read = |key: &str, dirs: &[&Path]| {
            let dirs: Vec<_> = dirs.iter().map(|dir| dir.display().to_string()).collect();
            let properties = BTreeMap::from([(key.to_owned(), dirs.join(", "))]);
            additional(&Configs::new(0, &properties).unwrap(), &data)
        };
        for key in ["log.dirs", "log.dir"] {
            assert_eq!(read(key, &[&other, &data, &other]), from_ref(&other));
            assert_eq!(read(key, &[&link, &other.join("")]), from_ref(&other));
            // Ignored, as in released versions.
            assert_eq!(read(key, &[&other]), <[PathBuf; 0]>::default());
            assert_eq!(read(key, &[&data]), <[PathBuf; 0]>::default());
        }
        assert!(additional(&Configs::new(0, &BTreeMap::new()).unwrap(), &data).is_empty());
    }
}
