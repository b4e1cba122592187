//! Applies records to the state. Compaction of earlier records does not affect the result.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::Hash;
use std::sync::{Arc, OnceLock};

use serde::de::DeserializeOwned;

use super::record::{DeleteSubjectValue, IdValue, ModeValue, RetiredIdValue, SchemaValue};
use super::{CONTEXT_PREFIX, Config, Entry, Key, Record, Retired, State, Version};

#[derive(Debug, thiserror::Error)]
pub(crate) enum SkipReason {
    #[error("it cannot be read: {0}")]
    Unreadable(#[from] serde_json::Error),
    #[error("the subject '{0}' is in a context, and this registry has none")]
    Context(String),
}

impl State {
    pub(crate) fn apply(&mut self, record: &Record) -> Result<(), SkipReason> {
        let key: Key = serde_json::from_slice(&record.key)?;
        if key != Key::Unknown && key.encode() != record.key {
            // Copy the key to avoid retaining the whole fetch buffer.
            self.legacy_keys.entry(key.clone()).or_default().insert(record.key.to_vec().into());
        }
        match key {
            Key::Schema { subject, .. } if subject.starts_with(CONTEXT_PREFIX) => {
                return Err(SkipReason::Context(subject));
            }
            Key::Schema { subject, version } => {
                self.cleared.remove(&(subject.clone(), version));
                let value = value(record).inspect_err(|_| {
                    if let Ok(Some(IdValue { id })) = value(record) {
                        self.max_id = self.max_id.max(id);
                    }
                })?;
                self.remove(&subject, version);
                if let Some(value) = value {
                    self.insert(subject, version, value);
                }
            }
            Key::Config { subject } => {
                set(&mut self.configs, subject, value(record)?.map(Config::without_subject));
            }
            Key::Mode { subject } => {
                set(&mut self.modes, subject, value(record)?.map(|value: ModeValue| value.mode));
            }
            Key::DeleteSubject { subject } => {
                if let Some(DeleteSubjectValue { version }) = value(record)?
                    && let Some(versions) = self.subjects.get_mut(&subject)
                {
                    versions.range_mut(..=version).for_each(|(_, e)| e.version.deleted = true);
                }
            }
            Key::ClearSubject { subject } if record.value.is_some() => {
                self.clear(subject.as_deref());
            }
            Key::RetiredId { id } => {
                if let Some(RetiredIdValue { fingerprint }) = value(record)? {
                    self.max_id = self.max_id.max(id);
                    self.retired.insert(id, Retired { fingerprint, is_recorded: true });
                }
            }
            Key::ClearSubject { .. } | Key::Unknown => {}
        }
        Ok(())
    }

    fn insert(&mut self, subject: String, version: i32, value: SchemaValue) {
        let SchemaValue { id, deleted, definition, mut others } = value;
        others.retain(|key, _| key != "subject" && key != "version");
        let definition = match self.ids.get_key_value(&definition) {
            Some((shared, _)) => Arc::clone(shared),
            None => Arc::new(definition),
        };
        let subject_version = (subject.clone(), version);
        for reference in &definition.references {
            let target = (reference.subject.clone(), reference.version);
            self.referrers.entry(target).or_default().insert(subject_version.clone());
        }
        self.max_id = self.max_id.max(id);
        if self.retired.get(&id).is_some_and(|retired| !retired.is_recorded) {
            self.retired.remove(&id);
        }
        self.uses.entry(id).or_default().insert(subject_version.clone());
        self.ids.entry(Arc::clone(&definition)).or_default().insert(id);
        let stored = Version { subject: subject.clone(), version, id, definition, deleted, others };
        self.guids.entry(stored.guid()).or_default().insert((id, subject_version));
        let entry = Entry { version: stored, normalized: OnceLock::new() };
        self.subjects.entry(subject).or_default().insert(version, entry);
    }

    fn remove(&mut self, subject: &str, version: i32) {
        let Some(versions) = self.subjects.get_mut(subject) else { return };
        let Some(entry) = versions.remove(&version) else { return };
        if versions.is_empty() {
            self.subjects.remove(subject);
        }
        let guid = entry.version.guid();
        let Version { id, definition, subject, .. } = entry.version;
        let subject_version = (subject, version);
        remove_from_set(&mut self.guids, &guid, &(id, subject_version.clone()));
        for reference in &definition.references {
            remove_from_set(
                &mut self.referrers,
                &(reference.subject.clone(), reference.version),
                &subject_version,
            );
        }
        let uses = self.uses.entry(id).or_default();
        uses.remove(&subject_version);
        if uses.is_empty() {
            self.uses.remove(&id);
            remove_from_set(&mut self.ids, &definition, &id);
            let retired =
                Retired { fingerprint: self.fingerprint(&definition), is_recorded: false };
            self.retired.entry(id).or_insert(retired);
        }
    }

    /// Drops soft-deleted versions, as other registries do before an import.
    fn clear(&mut self, subject: Option<&str>) {
        let deleted = self.versions_in_scope(subject).filter(|version| version.deleted);
        let subject_versions: Vec<_> = deleted.map(|v| (v.subject.clone(), v.version)).collect();
        for (subject, version) in subject_versions {
            self.remove(&subject, version);
            self.cleared.insert((subject, version));
        }
    }
}

fn value<T: DeserializeOwned>(record: &Record) -> serde_json::Result<Option<T>> {
    record.value.as_deref().map(serde_json::from_slice).transpose()
}

fn set<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
}

fn remove_from_set<K: Eq + Hash, V: Ord>(sets: &mut HashMap<K, BTreeSet<V>>, key: &K, member: &V) {
    if sets.get_mut(key).is_some_and(|set| set.remove(member) && set.is_empty()) {
        sets.remove(key);
    }
}
