//! Record of applied objects across passes and runs. It distinguishes removed objects from
//! unmanaged ones, which are never deleted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Instant;

use crds::TopicSpec;
use serde::{Deserialize, Serialize};

use super::archive::history::RestoreHistory;
use super::archive::plan::SkippedRestores;
use super::desired::{Desired, kafka_name_of};
use super::load::absolute;
use super::missing::Missing;
use super::object::{Declared, Kind, ObjectKey};
use super::plan::Plan;
use super::settings::LastSettings;
use super::state_file::{self, StateFileError};

pub(super) const FILE: &str = "applied.json";
pub(super) const BACKUPS_FILE: &str = "scheduled-backups.json";
pub(super) const RESTORES_FILE: &str = "skipped-restores.json";
pub(super) const RESTORE_HISTORY_FILE: &str = "restore-history.json";

/// The objects that were applied.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Inventory {
    objects: BTreeMap<ObjectKey, Applied>,
    pub(crate) settings: LastSettings,
    /// The backups that schedules have requested. They delete no others.
    pub(crate) scheduled_backups: BTreeSet<String>,
    pub(crate) skipped_restores: Option<SkippedRestores>,
    pub(crate) restore_history: RestoreHistory,
    missing: Missing,
}

/// State needed to clean up after an object is removed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Applied {
    /// Absolute path of its manifest.
    pub(crate) file: PathBuf,
    /// Kafka topic name. Earlier releases stored it only if the object enabled deletion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) topic: Option<String>,
    /// Kafka topic name, if the object enabled deletion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) delete_topic: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    kind: Kind,
    name: String,
    #[serde(flatten)]
    applied: Applied,
}

impl Inventory {
    /// Loads the record from the data directory. It is empty for a new directory.
    ///
    /// # Errors
    /// If a file exists but cannot be read.
    pub(crate) fn load(dir: &Path) -> Result<Self, StateFileError> {
        let entries: Vec<Entry> = state_file::read_json(dir, FILE)?;
        let objects = entries
            .into_iter()
            .map(|entry| (ObjectKey::new(entry.kind, entry.name), entry.applied));
        let settings = LastSettings::load(dir)?;
        let scheduled_backups = state_file::read_json(dir, BACKUPS_FILE)?;
        Ok(Self {
            objects: objects.collect(),
            settings,
            scheduled_backups,
            skipped_restores: state_file::read_json(dir, RESTORES_FILE)?,
            restore_history: state_file::read_json(dir, RESTORE_HISTORY_FILE)?,
            missing: Missing::default(),
        })
    }

    /// Saves the applied objects.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub(crate) fn save(&self, dir: &Path) -> Result<(), StateFileError> {
        let to_entry = |(key, applied): (&ObjectKey, &Applied)| Entry {
            kind: key.kind,
            name: key.name.clone(),
            applied: applied.clone(),
        };
        state_file::write_json(dir, FILE, &self.objects.iter().map(to_entry).collect::<Vec<_>>())
    }

    /// Saves the schedules' backups and the state of Restores. Call it before the plan is executed.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub(crate) fn save_archive(&mut self, dir: &Path, plan: &Plan) -> Result<(), StateFileError> {
        if self.scheduled_backups != plan.scheduled_backups {
            state_file::write_json(dir, BACKUPS_FILE, &plan.scheduled_backups)?;
            self.scheduled_backups.clone_from(&plan.scheduled_backups);
        }
        if self.skipped_restores != plan.skipped_restores {
            state_file::write_json(dir, RESTORES_FILE, &plan.skipped_restores)?;
            self.skipped_restores.clone_from(&plan.skipped_restores);
        }
        if self.restore_history != plan.restore_history {
            state_file::write_json(dir, RESTORE_HISTORY_FILE, &plan.restore_history)?;
            self.restore_history.clone_from(&plan.restore_history);
        }
        Ok(())
    }

    /// Records an applied object. Returns whether the record changed.
    pub(crate) fn record(&mut self, key: ObjectKey, applied: Applied) -> bool {
        self.objects.insert(key, applied.clone()) != Some(applied)
    }

    pub(crate) fn remove(&mut self, key: &ObjectKey) -> bool {
        self.objects.remove(key).is_some()
    }

    /// Returns whether the Topic `key` was applied to the Kafka topic `topic`.
    pub(crate) fn has_applied(&self, key: &ObjectKey, topic: &str) -> bool {
        self.objects.get(key).is_some_and(|applied| {
            let recorded = applied.topic.as_ref().or(applied.delete_topic.as_ref());
            recorded.is_none_or(|recorded| recorded == topic)
        })
    }

    /// Records declared objects and drops removed ones. Returns whether anything changed.
    pub(crate) fn update(&mut self, desired: &Desired, plan: &Plan) -> bool {
        let removed = plan.finalized.iter().filter(|key| self.remove(key)).count();
        let mut has_changed = removed > 0;
        for object in desired.topics.values() {
            has_changed |= self.update_topic(object, &plan.applied);
        }
        let connectors = desired.connectors.iter();
        let connectors = connectors.map(|(name, o)| (Kind::Connector, name, &o.origin));
        let apps = desired.apps.values().map(|app| &app.declared);
        let apps = apps.chain(desired.pending_apps.values().map(|app| &app.declared));
        let apps = apps.map(|app| (Kind::StreamsApp, &app.name, &app.origin));
        for (kind, name, origin) in connectors.chain(apps) {
            let key = ObjectKey::new(kind, name.clone());
            // Until it matches its spec, the connector may be an unmanaged one created through
            // REST.
            let is_managed = self.objects.contains_key(&key) || plan.applied.contains(&key);
            if kind == Kind::StreamsApp || is_managed {
                let applied = Applied { file: absolute(&origin.file), ..Applied::default() };
                has_changed |= self.record(key, applied);
            }
        }
        has_changed
    }

    /// Records a topic only once it matches its spec. Until then it may be unmanaged.
    fn update_topic(
        &mut self,
        object: &Declared<TopicSpec>,
        applied: &BTreeSet<ObjectKey>,
    ) -> bool {
        let key = ObjectKey::new(Kind::Topic, object.name.clone());
        let topic = kafka_name_of(object).to_owned();
        if !applied.contains(&key) && !self.has_applied(&key, &topic) {
            return self.remove(&key);
        }
        let should_delete = object.spec.deletion_policy == crds::DeletionPolicy::Delete;
        let delete_topic = should_delete.then(|| topic.clone());
        let file = absolute(&object.origin.file);
        self.record(key, Applied { file, topic: Some(topic), delete_topic })
    }

    /// Records which objects are missing from the files at `now`.
    pub(crate) fn update_missing(&mut self, desired: &Desired, now: Instant) {
        self.missing.update(desired, &self.objects, &self.settings, now);
    }

    pub(crate) fn missing(&self) -> &Missing {
        &self.missing
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = (&ObjectKey, &Applied)> {
        self.objects.iter()
    }
}
