//! Records which Restores were removed from the files. One that is declared again is a new request,
//! although the brokers still have the earlier result under the same name.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use archive_api::Status;
use serde::{Deserialize, Serialize};

use crate::up::desired::Desired;
use crate::up::load::absolute;
use crate::up::object::Kind;

/// The Restores that are or were declared, by their names on the brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RestoreHistory(BTreeMap<String, Entry>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    /// Absolute path of its manifest.
    file: PathBuf,
    was_removed: bool,
}

impl RestoreHistory {
    /// Marks the Restores that are not `declared` as removed, unless their file is invalid or was
    /// not passed.
    pub(super) fn mark_removed(&mut self, declared: &BTreeSet<String>, desired: &Desired) {
        if !desired.unreadable.is_empty() {
            return;
        }
        for (name, entry) in &mut self.0 {
            if !declared.contains(name) && desired.is_removed(Kind::Restore, &entry.file) {
                entry.was_removed = true;
            }
        }
    }

    /// Forgets the removed Restores of which the brokers have no result.
    pub(super) fn prune(&mut self, status: &Status) {
        if status.is_known {
            self.0.retain(|name, entry| !entry.was_removed || status.restores.contains_key(name));
        }
    }

    pub(super) fn was_removed(&self, name: &str) -> bool {
        self.0.get(name).is_some_and(|entry| entry.was_removed)
    }

    /// Records that the restore `name` belongs to the Restore that `file` now declares.
    pub(super) fn record(&mut self, name: &str, file: &Path) {
        self.0.insert(name.to_owned(), Entry { file: absolute(file), was_removed: false });
    }
}
