//! Objects that no file describes any more: taken out by somebody, or only not seen.
//!
//! A deleted topic cannot be brought back, and a Topic may be missing for a moment only: its file is written in two steps, it
//! moves to another file, it is renamed and the new document has a mistake. So its topic is deleted only when the given
//! files would have the Topic, nothing in them is refused that may be it, and it has been missing as long as the operator waits.
//! The broker and the Connect worker keep their settings as long, and the schema registry runs as long.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::desired::Desired;
use super::files::is_description;
use super::last_registry::LastRegistry;
use super::memory::Applied;
use super::object::{Kind, ObjectKey};
use super::settings::{LastSettings, Part};

/// How long a topic, or a setting, outlives its object; the operator waits as long.
pub(crate) const GRACE: Duration = Duration::from_secs(20);

impl Desired {
    /// Whether an object of `kind` that was in `file`, and is in no file now, was taken out.
    ///
    /// Nothing is lost with a connector or an app that starts again when its object comes back.
    pub(crate) fn is_taken_out(&self, kind: Kind, file: &Path) -> bool {
        let can_be_made_again = matches!(kind, Kind::Connector | Kind::StreamsApp);
        self.is_given(file)
            && (can_be_made_again || !self.is_moved_inside(file) && !self.may_be_refused(kind))
    }

    /// Whether an object of `kind` may be among what is refused.
    pub(crate) fn may_be_refused(&self, kind: Kind) -> bool {
        !self.anonymous.is_empty() || self.refused.keys().any(|key| key.kind == kind)
    }

    /// Whether `file` is read if it is there. Folders are read without those inside them.
    fn is_given(&self, file: &Path) -> bool {
        let folder = file.parent().filter(|_| is_description(file)).map(real);
        let file = real(file);
        self.roots.iter().map(|root| real(root)).any(|root| root == file || Some(root) == folder)
    }

    /// Whether `file` is gone from a folder that was given, and a folder inside that one has a file of its name.
    fn is_moved_inside(&self, file: &Path) -> bool {
        let Some(name) = file.file_name().filter(|_| !file.exists()) else { return false };
        let folder = file.parent().map(real);
        let folder = self.roots.iter().find(|root| Some(real(root)) == folder);
        let entries = folder.and_then(|folder| std::fs::read_dir(folder).ok());
        entries.into_iter().flatten().flatten().any(|entry| entry.path().join(name).is_file())
    }
}

/// The one path of all those that lead to the same file, whether it is there or not.
pub(super) fn real(path: &Path) -> PathBuf {
    path.canonicalize().unwrap_or_else(|_| entry(path))
}

/// Where a file lies in the one path of its folder: if it is a link, not where that leads.
pub(super) fn entry(path: &Path) -> PathBuf {
    match (path.parent(), path.file_name()) {
        (Some(folder), Some(name)) => real(folder).join(name),
        _ => path.to_path_buf(),
    }
}

/// Objects that were taken out of the files, and for how long they have been missing: those that were applied, the SchemaRegistry, and
/// those that gave the broker and the Connect worker their settings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Missing {
    objects: BTreeMap<ObjectKey, (Instant, Duration)>,
}

impl Missing {
    /// Compares what was applied with the files as they are `now`. An object that is seen again begins anew.
    pub(crate) fn update(
        &mut self,
        desired: &Desired,
        applied: &BTreeMap<ObjectKey, Applied>,
        settings: &LastSettings,
        now: Instant,
    ) {
        let described = desired.keys();
        let applied = applied.iter().filter(|(key, applied)| {
            !described.contains(key) && desired.is_taken_out(key.kind, &applied.file)
        });
        let parts = Part::ALL.into_iter().filter(|part| {
            let file = settings.of(*part).and_then(|last| last.file.as_deref());
            desired.config(*part).is_none()
                && file.is_some_and(|file| desired.is_taken_out(part.kind(), file))
        });
        let parts = parts.map(|part| desired.object_of(part));
        let registry = settings.registry.as_ref().filter(|last| last.is_taken_out(desired));
        let keys = applied.map(|(key, _)| key.clone()).chain(parts);
        let missing = keys.chain(registry.map(LastRegistry::key)).map(|key| {
            let since = self.objects.get(&key).map_or(now, |(since, _)| *since);
            (key, (since, now.saturating_duration_since(since)))
        });
        self.objects = missing.collect();
    }

    /// Whether an object is known to be taken out.
    pub(crate) fn contains(&self, key: &ObjectKey) -> bool {
        self.objects.contains_key(key)
    }

    /// Whether an object was taken out so recently that it may come back.
    pub(crate) fn is_recent(&self, key: &ObjectKey) -> bool {
        self.objects.get(key).is_some_and(|(_, duration)| *duration < GRACE)
    }
}

/// Says what happens to an object at the end of the grace.
pub(crate) fn until(consequence: &str) -> String {
    format!(
        "no file describes it: {consequence} if it is still missing after {} s",
        GRACE.as_secs()
    )
}
