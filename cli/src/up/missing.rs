//! Tracks objects missing from the manifests, whether removed or temporarily unreadable.
//!
//! Topic deletion is irreversible, and a Topic can vanish briefly during a partial write, a move
//! between files or a faulty rename. A topic is therefore deleted only if the `-f` paths cover its
//! file, no rejected document could be that Topic, and the operator's grace period has elapsed. The
//! same period applies to broker and worker settings and to the schema registry.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::desired::Desired;
use super::files::is_manifest;
use super::inventory::Applied;
use super::last_registry::LastRegistry;
use super::object::{Kind, ObjectKey};
use super::settings::{Component, LastSettings};

/// Time for which a topic or setting outlives its object. Matches the operator's.
pub(crate) const GRACE_PERIOD: Duration = Duration::from_secs(20);

impl Desired {
    /// Returns whether a missing object of `kind`, last seen in `file`, counts as removed.
    ///
    /// Removing a connector or app loses nothing, because it restarts if its object returns.
    pub(crate) fn is_removed(&self, kind: Kind, file: &Path) -> bool {
        let can_be_recreated = matches!(kind, Kind::Connector | Kind::StreamsApp);
        self.is_covered(file)
            && (can_be_recreated || !self.is_moved_inside(file) && !self.may_be_rejected(kind))
    }

    /// Returns whether a rejected document could be an object of `kind`.
    pub(crate) fn may_be_rejected(&self, kind: Kind) -> bool {
        !self.unidentified.is_empty() || self.rejected.keys().any(|key| key.kind == kind)
    }

    /// Returns whether the `-f` paths cover `file`. Directories are not read recursively.
    fn is_covered(&self, file: &Path) -> bool {
        let dir = if is_manifest(file) { file.parent().map(canonicalize) } else { None };
        let file = canonicalize(file);
        self.roots
            .iter()
            .map(|root| canonicalize(root))
            .any(|root| root == file || Some(root) == dir)
    }

    /// Returns whether `file` appears to have moved into a subdirectory of a `-f` directory.
    fn is_moved_inside(&self, file: &Path) -> bool {
        let Some(name) = file.file_name() else { return false };
        if file.exists() {
            return false;
        }
        let dir = file.parent().map(canonicalize);
        let dir = self.roots.iter().find(|root| Some(canonicalize(root)) == dir);
        let entries = dir.and_then(|dir| std::fs::read_dir(dir).ok());
        entries.into_iter().flatten().flatten().any(|entry| entry.path().join(name).is_file())
    }
}

/// Canonicalizes `path`, which need not exist.
pub(super) fn canonicalize(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| canonicalize_parent(path))
}

/// Canonicalizes the parent of `path` without following a final symlink.
pub(super) fn canonicalize_parent(path: &Path) -> PathBuf {
    match (path.parent(), path.file_name()) {
        (Some(dir), Some(name)) => canonicalize(dir).join(name),
        _ => path.to_path_buf(),
    }
}

/// Removed objects and how long each has been missing. Covers applied objects, the SchemaRegistry,
/// and the sources of broker and worker settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Missing {
    objects: BTreeMap<ObjectKey, (Instant, Duration)>,
}

impl Missing {
    /// Compares the applied objects with the files at `now`. Reappearing resets an object's timer.
    pub(crate) fn update(
        &mut self,
        desired: &Desired,
        applied: &BTreeMap<ObjectKey, Applied>,
        settings: &LastSettings,
        now: Instant,
    ) {
        let declared = desired.keys();
        let applied = applied.iter().filter(|(key, applied)| {
            !declared.contains(key) && desired.is_removed(key.kind, &applied.file)
        });
        let components = Component::ALL.into_iter().filter(|component| {
            let file = settings.get(*component).and_then(|last| last.file.as_deref());
            desired.config(*component).is_none()
                && file.is_some_and(|file| desired.is_removed(component.kind(), file))
        });
        let components = components.map(|component| desired.object_of(component));
        let registry = settings.registry.as_ref().filter(|last| last.is_removed(desired));
        let keys = applied.map(|(key, _)| key.clone()).chain(components);
        let missing = keys.chain(registry.map(LastRegistry::key)).map(|key| {
            let since = self.objects.get(&key).map_or(now, |(since, _)| *since);
            (key, (since, now.saturating_duration_since(since)))
        });
        self.objects = missing.collect();
    }

    /// Returns whether an object is known to be removed.
    pub(crate) fn contains(&self, key: &ObjectKey) -> bool {
        self.objects.contains_key(key)
    }

    /// Returns whether a removed object is still in its grace period.
    pub(crate) fn is_recent(&self, key: &ObjectKey) -> bool {
        self.objects.get(key).is_some_and(|(_, duration)| *duration < GRACE_PERIOD)
    }
}

/// Describes what happens when the grace period ends.
pub(crate) fn grace_period_message(consequence: &str) -> String {
    format!(
        "no file describes it: {consequence} if it is still missing after {} s",
        GRACE_PERIOD.as_secs()
    )
}
