//! `vltava up --reset`: deletes the data and the output files of earlier runs.
//!
//! Only what `up` has created is deleted. A file sink also appends to an existing file, so
//! [`record_outputs`] notes the files that were absent when their sinks started. Every path is
//! checked before the first is deleted, so a rejected reset changes nothing.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use connect::connectors::file::journal::{hidden_files, matches_journal};
use crds::cluster::archive::URL;

use super::bootstrap::{self, VOTERS_FILE};
use super::desired::Desired;
use super::files::reason;
use super::reconcile::connector;
use super::reconcile::file::{self, FileRole};
use super::settings::{Component, LastSettings};
use super::state_file::{self, StateFileError};
use super::{MAX_BROKERS, edited_inputs, inventory, lock, settings};

const FILE: &str = "outputs.json";
const STATE_FILES: [&str; 8] = [
    FILE,
    VOTERS_FILE,
    edited_inputs::FILE,
    inventory::FILE,
    inventory::BACKUPS_FILE,
    inventory::RESTORES_FILE,
    inventory::RESTORE_HISTORY_FILE,
    settings::FILE,
];
/// The directories of the apps and of Kafka's Connect worker.
const STATE_DIRS: [&str; 2] = ["streams", "connect-java"];
/// The file that a running broker locks in its directory.
const BROKER_LOCK: &str = ".lock";

#[derive(Debug, thiserror::Error)]
pub(super) enum ResetError {
    #[error(
        "--reset deleted nothing: vltava up did not create {0}; move it, or choose another \
         --data-dir"
    )]
    ForeignData(PathBuf),
    #[error(
        "--reset deleted nothing: {0} has lines that the runs with this data directory did not \
         write; delete or move it yourself"
    )]
    ForeignOutput(PathBuf),
    #[error("--reset deleted nothing: it would delete the input {0}; use a copy as the input")]
    Input(PathBuf),
    #[error("--reset deleted nothing: another process uses {0}; stop it first")]
    InUse(PathBuf),
    #[error(
        "--reset deleted nothing: the Cluster's archive belongs to the existing data; choose \
         another --data-dir and another archive"
    )]
    Archive,
    #[error("cannot {verb} {path}: {reason}")]
    Io { verb: &'static str, path: PathBuf, reason: String },
    #[error(transparent)]
    Record(#[from] StateFileError),
}

fn io_error(verb: &'static str, path: &Path, error: &io::Error) -> ResetError {
    ResetError::Io { verb, path: path.to_owned(), reason: reason(error) }
}

/// Records the files that the sinks are about to create, and forgets those that a user has changed.
///
/// # Errors
/// If the record cannot be read or written.
pub(super) fn record_outputs(data_dir: &Path, desired: &Desired) -> Result<(), StateFileError> {
    let previous: BTreeSet<String> = state_file::read_json(data_dir, FILE)?;
    let mut created = previous.clone();
    for path in file::paths(desired, FileRole::Sink) {
        if fs::symlink_metadata(&path).is_err_and(|error| error.kind() == ErrorKind::NotFound) {
            created.insert(state_file::relative_path(data_dir, &path));
        } else if has_content(&path) && !matches_journal(&path) {
            created.remove(&state_file::relative_path(data_dir, &path));
        }
    }
    if created == previous {
        return Ok(());
    }
    state_file::write_json(data_dir, FILE, &created)
}

/// Returns whether `--reset` can be suggested: it is allowed, and the input can be read again.
pub(super) fn is_advisable(desired: &Desired, last: &LastSettings) -> bool {
    !has_archive(desired, last) && can_reread_input(desired)
}

/// Returns whether all sources read files, and write all input of the apps, directly or through
/// other apps. Otherwise a reset may delete the only copy of some records.
fn can_reread_input(desired: &Desired) -> bool {
    let mut from_files = BTreeSet::new();
    for source in desired.connectors.values().filter(|source| connector::is_source(source)) {
        if !file::running_source_path(source).is_some_and(|path| path.is_file()) {
            return false;
        }
        from_files.extend(connector::outputs(source));
    }
    let mut pending_inputs = desired.pending_apps.values().flat_map(|app| &app.topics.inputs);
    if !pending_inputs.all(|topic| from_files.contains(topic)) {
        return false;
    }
    desired.apps.iter().all(|(name, app)| {
        let others = desired.apps.iter().filter(|(other, _)| *other != name);
        let from_apps: Vec<String> = others.flat_map(|(_, other)| other.output_topics()).collect();
        let inputs = app.input_topics();
        inputs.iter().all(|topic| from_files.contains(topic) || from_apps.contains(topic))
    })
}

/// Deletes the contents of `data_dir`, which the caller has locked, and the sinks' files. Returns
/// the deleted output files.
///
/// # Errors
/// If a path is not `up`'s own, is an input, is in use or cannot be deleted.
pub(super) fn reset(data_dir: &Path, desired: &Desired) -> Result<Vec<PathBuf>, ResetError> {
    let data_dir = data_dir.canonicalize().map_err(|error| io_error("read", data_dir, &error))?;
    if bootstrap::has_data(&data_dir) && has_archive(desired, &LastSettings::load(&data_dir)?) {
        return Err(ResetError::Archive);
    }
    let sinks = file::paths(desired, FileRole::Sink);
    let data = data_entries(&data_dir, &sinks)?;
    let outputs = own_outputs(&data_dir, &sinks)?;
    let mut targets = outputs.clone();
    for sink in sinks.iter().filter(|sink| outputs.contains(sink) || !sink.exists()) {
        targets.extend(hidden_files(sink));
    }
    targets.extend(data.iter().cloned());
    check_inputs(desired, &targets)?;
    let mut locks = Vec::new();
    for path in outputs.iter().cloned().chain(data.iter().map(|dir| dir.join(BROKER_LOCK))) {
        if path.is_file() {
            locks.push(lock_unused(&path)?);
        }
    }
    for path in &targets {
        delete(path)?;
    }
    drop(locks);
    Ok(outputs)
}

/// Returns a warning for each sink whose target [`reset`] cannot clear.
pub(super) fn warnings(desired: &Desired) -> impl Iterator<Item = String> {
    let sinks = desired.connectors.iter().filter(|(_, sink)| {
        !connector::is_source(sink) && file::path_for(sink, FileRole::Sink).is_none()
    });
    sinks.map(|(name, _)| {
        format!(
            "warning: --reset does not clear the target of Connector/{name}, so it can keep \
             outdated rows and receive duplicates; to avoid that, stop vltava up, remove this \
             pipeline's data from the target, and reset again"
        )
    })
}

/// Returns whether the files or the last run configure an archive.
fn has_archive(desired: &Desired, last: &LastSettings) -> bool {
    last.get(Component::Broker).is_some_and(|last| last.config.contains_key(URL))
        || desired.config(Component::Broker).is_some_and(|(_, config)| config.contains_key(URL))
}

/// Lists the entries to delete in `data_dir`. The voters file shows that `up` has used the
/// directory. It comes last, so that an interrupted reset can be repeated.
fn data_entries(data_dir: &Path, sinks: &BTreeSet<PathBuf>) -> Result<Vec<PathBuf>, ResetError> {
    let unreadable = |error: io::Error| io_error("read", data_dir, &error);
    let voters = data_dir.join(VOTERS_FILE);
    let mut dirs = STATE_DIRS.map(|name| data_dir.join(name)).to_vec();
    dirs.extend((0..i32::from(MAX_BROKERS)).map(|id| bootstrap::broker_dir(data_dir, id)));
    let mut entries = Vec::new();
    for entry in fs::read_dir(data_dir).map_err(unreadable)? {
        let entry = entry.map_err(unreadable)?;
        let path = entry.path();
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_kept = name == lock::FILE || name == "lost+found" || name.starts_with('.');
        if is_kept || sinks.contains(&path) {
            continue;
        }
        // `up` creates no symbolic links, and neither test accepts one.
        let kind = entry.file_type().map_err(unreadable)?;
        let is_state_file =
            kind.is_file() && STATE_FILES.contains(&name.trim_end_matches(state_file::TEMP_SUFFIX));
        let is_state_dir = kind.is_dir() && dirs.contains(&path);
        let is_own = voters.is_file() && (is_state_file || is_state_dir);
        if !is_own {
            return Err(ResetError::ForeignData(path));
        }
        entries.push(path);
    }
    entries.sort_by_key(|path| *path == voters);
    Ok(entries)
}

/// Returns the files of `sinks` that a sink has created. Any other content would mix with the new
/// results, so it is an error.
fn own_outputs(data_dir: &Path, sinks: &BTreeSet<PathBuf>) -> Result<Vec<PathBuf>, ResetError> {
    let created: BTreeSet<String> = state_file::read_json(data_dir, FILE)?;
    let mut outputs = Vec::new();
    for path in sinks {
        if created.contains(&state_file::relative_path(data_dir, path)) && matches_journal(path) {
            outputs.push(path.clone());
        } else if has_content(path) {
            return Err(ResetError::ForeignOutput(path.clone()));
        }
    }
    Ok(outputs)
}

fn has_content(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| file.is_file() && file.len() > 0)
}

/// Fails if a manifest or a source's file is among `targets` or inside one, even through a link.
fn check_inputs(desired: &Desired, targets: &[PathBuf]) -> Result<(), ResetError> {
    let sources = file::paths(desired, FileRole::Source);
    for input in sources.iter().chain(desired.files.values()).chain(&desired.roots) {
        let Ok(real) = input.canonicalize() else { continue };
        if targets.iter().any(|target| real.starts_with(target) || input.starts_with(target)) {
            return Err(ResetError::Input(input.clone()));
        }
    }
    Ok(())
}

/// Takes the lock that a running sink or broker holds on `path`.
fn lock_unused(path: &Path) -> Result<File, ResetError> {
    let file = File::open(path).map_err(|error| io_error("open", path, &error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(fs::TryLockError::WouldBlock) => Err(ResetError::InUse(path.to_owned())),
        Err(fs::TryLockError::Error(error)) => Err(io_error("lock", path, &error)),
    }
}

fn delete(path: &Path) -> Result<(), ResetError> {
    let is_dir = fs::symlink_metadata(path).is_ok_and(|entry| entry.is_dir());
    let deleted = if is_dir { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match deleted {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(io_error("delete", path, &error)),
        _ => Ok(()),
    }
}
