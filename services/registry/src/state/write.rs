//! Requests that register and delete schemas, or change configs and modes.
//!
//! A soft delete hides versions but keeps their ids readable. It must precede a permanent delete.
//! Configs and modes are global (subject `None`), and each subject can override them.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::query::Prepared;
use super::{
    Candidate, Decision, Definition, DeletedFilter, Key, Record, Selector, State, Version,
};
use crate::error::ApiError;
use crate::format::Level;

/// Maximum size of a schema record. With its key, it fits the brokers' default 1 MB limit.
const MAX_RECORD_BYTES: usize = 1_000_000;

impl Version {
    pub(super) fn key(&self) -> Key {
        Key::Schema { subject: self.subject.clone(), version: self.version }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Config {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) normalize: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_level: Option<Level>,
    /// Unknown fields from other registries. They are preserved and returned, but have no effect.
    #[serde(flatten)]
    pub(crate) others: Map<String, Value>,
}

impl Config {
    pub(super) fn without_subject(mut self) -> Config {
        self.others.retain(|key, value| {
            !value.is_null() && !matches!(key.as_str(), "subject" | "offset" | "ts")
        });
        self
    }

    /// Fills unset fields from `other`.
    fn or(mut self, other: Option<&Config>) -> Config {
        let Some(other) = other else { return self };
        self.normalize = self.normalize.or(other.normalize);
        self.compatibility_level = self.compatibility_level.or(other.compatibility_level);
        for (key, value) in &other.others {
            self.others.entry(key).or_insert_with(|| value.clone());
        }
        self
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub(crate) enum Mode {
    #[default]
    Readwrite,
    Readonly,
    /// When set globally, overrides the modes of subjects.
    ReadonlyOverride,
    /// Clients choose ids and versions.
    Import,
    /// Set only by other registries, which forward writes. Writes are rejected here.
    Forward,
}

fn owned(subject: Option<&str>) -> Option<String> {
    subject.map(str::to_owned)
}

impl State {
    /// Returns the version under which the schema is already registered, in any mode.
    pub(crate) fn registered(&self, candidate: &Candidate) -> Result<&Version, ApiError> {
        self.existing(candidate, &self.prepare(candidate)?).ok_or(ApiError::NoSchema)
    }

    fn existing(&self, candidate: &Candidate, prepared: &Prepared) -> Option<&Version> {
        self.matches(&candidate.subject, prepared).find(|found| {
            !found.deleted
                && candidate.id.is_none_or(|id| id == found.id)
                && candidate.version.is_none_or(|version| version == found.version)
        })
    }

    pub(crate) fn register(&self, candidate: &Candidate) -> Result<Decision<Version>, ApiError> {
        let subject = &candidate.subject;
        let prepared = self.prepare(candidate)?;
        if let Some(existing) = self.existing(candidate, &prepared) {
            return Ok(Decision { records: Vec::new(), output: existing.clone() });
        }
        self.check_writable(subject)?;
        let (id, version) = match (self.mode(Some(subject)), candidate.id) {
            (Mode::Import, Some(id)) => self.admit_import(candidate, id, &prepared.definition)?,
            (Mode::Import, None) => {
                let reason = format!("Subject {subject} is in import mode: give the schema's id");
                return Err(ApiError::NotPermitted(reason));
            }
            (_, Some(_)) => {
                let reason = format!("Subject {subject} is not in import mode: leave out the id");
                return Err(ApiError::NotPermitted(reason));
            }
            (_, None) => self.admit(candidate, &prepared)?,
        };
        let new = Version {
            subject: subject.clone(),
            version,
            id,
            definition: Arc::new(prepared.definition),
            deleted: false,
            others: Map::new(),
        };
        let record = Record::schema(&new);
        let bytes = record.value.as_ref().map_or(0, |value| value.len());
        if bytes > MAX_RECORD_BYTES {
            return Err(ApiError::InvalidSchema(format!(
                "it takes {bytes} bytes, and {MAX_RECORD_BYTES} can be stored; split it by references"
            )));
        }
        let mut records = vec![record];
        // A re-registered schema replaces its soft-deleted versions.
        for old in self.versions(subject, DeletedFilter::Deleted) {
            if old.id == id && old.version < version && self.referrers(old).next().is_none() {
                records.extend(self.tombstones(&old.key()));
            }
        }
        Ok(Decision { records, output: new })
    }

    /// Validates a schema and assigns its id and version.
    fn admit(&self, candidate: &Candidate, prepared: &Prepared) -> Result<(i32, i32), ApiError> {
        let subject = &candidate.subject;
        if let Some(defect) = prepared.parsed.defect() {
            return Err(ApiError::InvalidSchema(defect.to_string()));
        }
        for reference in &prepared.definition.references {
            if self
                .entry(&reference.subject, reference.version)
                .is_some_and(|target| target.deleted)
            {
                let reason =
                    format!("the reference '{}' names a version that is deleted", reference.name);
                return Err(ApiError::InvalidSchema(reason));
            }
        }
        let version = self.next_version(subject)?;
        if candidate.version.is_some_and(|requested| requested != version) {
            let reason =
                format!("the next version of '{subject}' is {version}; others need import mode");
            return Err(ApiError::InvalidSchema(reason));
        }
        let details = self.incompatibilities(subject, &prepared.parsed);
        if !details.is_empty() {
            return Err(ApiError::Incompatible { subject: subject.clone(), details });
        }
        // Another registry may have given one id to two schemas, of which only one is served.
        let mut existing_ids = self.ids.get(&prepared.definition).into_iter().flatten().copied();
        let id = existing_ids
            .find(|id| self.by_id(*id) == Ok(&prepared.definition))
            .or(self.max_id.checked_add(1))
            .ok_or_else(|| ApiError::NotPermitted("all ids are used up".to_owned()))?;
        Ok((id, version))
    }

    /// Imports skip compatibility checks, but must not redefine an id or version.
    fn admit_import(
        &self,
        candidate: &Candidate,
        id: i32,
        definition: &Definition,
    ) -> Result<(i32, i32), ApiError> {
        let is_free = match (self.by_id(id), self.retired.get(&id)) {
            (Ok(existing), _) => {
                existing == definition
                    || self
                        .parse(existing)
                        .is_ok_and(|parsed| existing.canonicalized(&parsed, false) == *definition)
            }
            (_, Some(retired)) => retired.fingerprint == self.fingerprint(definition),
            _ => true,
        };
        if !is_free {
            let reason = format!(
                "Overwrite new schema with id {id} is not permitted: another schema has or had that id"
            );
            return Err(ApiError::NotPermitted(reason));
        }
        let subject = &candidate.subject;
        let version = candidate.version.map_or_else(|| self.next_version(subject), Ok)?;
        match self.entry(subject, version) {
            Some(occupant) if occupant.id != id => Err(ApiError::NotPermitted(format!(
                "Version {version} of '{subject}' has the schema {}: delete it permanently first",
                occupant.id
            ))),
            _ => Ok((id, version)),
        }
    }

    fn next_version(&self, subject: &str) -> Result<i32, ApiError> {
        let last =
            self.versions(subject, DeletedFilter::All).next_back().map_or(0, |last| last.version);
        let exhausted =
            || ApiError::NotPermitted(format!("all versions of '{subject}' are used up"));
        // Another registry may have removed a version that a soft deleted one still refers to.
        let is_free = |next: &i32| !self.referrers.contains_key(&(subject.to_owned(), *next));
        (last..i32::MAX).map(|previous| previous + 1).find(is_free).ok_or_else(exhausted)
    }

    pub(crate) fn delete_version(
        &self,
        subject: &str,
        selector: Selector,
        permanent: bool,
    ) -> Result<Decision<i32>, ApiError> {
        let is_live = selector == Selector::Latest && !permanent;
        let found = self.version(
            subject,
            selector,
            if is_live { DeletedFilter::Live } else { DeletedFilter::All },
        )?;
        self.check_writable(subject)?;
        let output = found.version;
        let records = match (permanent, found.deleted) {
            (true, true) => self.delete_permanently(&[found])?,
            (true, false) => {
                return Err(ApiError::VersionNotSoftDeleted(subject.to_owned(), output));
            }
            (false, true) => return Err(ApiError::VersionSoftDeleted(subject.to_owned(), output)),
            (false, false) => {
                self.check_unreferenced(found, |referrer| !referrer.deleted)?;
                let mut records = vec![Record::schema(&Version { deleted: true, ..found.clone() })];
                if self.versions(subject, DeletedFilter::Live).nth(1).is_none() {
                    records.extend(self.delete_settings(subject));
                }
                records
            }
        };
        Ok(Decision { records, output })
    }

    /// Deletes a subject and returns its version numbers.
    pub(crate) fn delete_subject(
        &self,
        subject: &str,
        permanent: bool,
    ) -> Result<Decision<Vec<i32>>, ApiError> {
        let last = self.version(subject, Selector::Latest, DeletedFilter::All)?.version;
        self.check_writable(subject)?;
        let filter = if permanent { DeletedFilter::All } else { DeletedFilter::Live };
        let versions: Vec<_> = self.versions(subject, filter).collect();
        let records = match (permanent, self.has(subject, DeletedFilter::Live)) {
            (true, false) => self.delete_permanently(&versions)?,
            (true, true) => return Err(ApiError::SubjectNotSoftDeleted(subject.to_owned())),
            (false, false) => return Err(ApiError::SubjectSoftDeleted(subject.to_owned())),
            (false, true) => {
                for version in &versions {
                    self.check_unreferenced(version, |referrer| {
                        !referrer.deleted && referrer.subject != subject
                    })?;
                }
                [vec![Record::delete_subject(subject, last)], self.delete_settings(subject)]
                    .concat()
            }
        };
        Ok(Decision { records, output: versions.iter().map(|version| version.version).collect() })
    }

    /// Removes sorted versions of one subject. Soft-deleted referrers also block this, as their ids
    /// remain readable.
    fn delete_permanently(&self, versions: &[&Version]) -> Result<Vec<Record>, ApiError> {
        let is_retained = |other: &Version| {
            let found = versions.binary_search_by_key(&other.version, |version| version.version);
            !found.is_ok_and(|index| versions[index].subject == other.subject)
        };
        let mut retired = BTreeMap::new();
        for version in versions {
            self.check_unreferenced(version, is_retained)?;
            if !self.uses(version.id).any(is_retained) {
                retired.insert(version.id, self.fingerprint(&version.definition));
            }
        }
        let retired = retired.iter().map(|(id, fingerprint)| Record::retired_id(*id, fingerprint));
        Ok(retired.chain(versions.iter().flat_map(|v| self.tombstones(&v.key()))).collect())
    }

    fn check_unreferenced(
        &self,
        version: &Version,
        is_blocking: impl Fn(&Version) -> bool,
    ) -> Result<(), ApiError> {
        let ids: Vec<_> = self
            .referrers(version)
            .filter(|referrer| is_blocking(referrer))
            .map(|referrer| referrer.id)
            .collect();
        if ids.is_empty() {
            return Ok(());
        }
        Err(ApiError::Referenced {
            subject: version.subject.clone(),
            version: version.version,
            ids,
        })
    }

    /// Returns the effective config.
    pub(crate) fn config(&self, subject: Option<&str>) -> Config {
        let default = Config { compatibility_level: Some(self.default_level), ..Config::default() };
        let configured = self.configs.get(&owned(subject)).cloned().unwrap_or_default();
        configured.or(self.configs.get(&None)).or(Some(&default))
    }

    pub(crate) fn subject_config(&self, subject: &str) -> Result<&Config, ApiError> {
        self.configs
            .get(&owned(Some(subject)))
            .ok_or_else(|| ApiError::NoConfig(subject.to_owned()))
    }

    pub(super) fn level(&self, subject: &str) -> Level {
        self.config(Some(subject)).compatibility_level.unwrap_or_default()
    }

    pub(super) fn normalizes(&self, subject: &str) -> bool {
        self.config(Some(subject)).normalize == Some(true)
    }

    /// Merges `change` into the config.
    pub(crate) fn set_config(
        &self,
        subject: Option<&str>,
        change: Config,
    ) -> Result<Decision<()>, ApiError> {
        self.check_mode(subject)?;
        let config = change.or(self.configs.get(&owned(subject)));
        Ok(Decision { records: vec![Record::config(subject, &config)], output: () })
    }

    /// Deletes a config and returns the previously effective one.
    pub(crate) fn delete_config(
        &self,
        subject: Option<&str>,
    ) -> Result<Decision<Config>, ApiError> {
        self.check_mode(subject)?;
        if let Some(subject) = subject {
            self.subject_config(subject).map_err(|_| ApiError::NoSubject(subject.to_owned()))?;
        }
        let records = self.tombstones(&Key::Config { subject: owned(subject) }).collect();
        Ok(Decision { records, output: self.config(subject) })
    }

    /// Returns the effective mode.
    pub(crate) fn mode(&self, subject: Option<&str>) -> Mode {
        match self.modes.get(&None).copied().unwrap_or_default() {
            Mode::ReadonlyOverride => Mode::ReadonlyOverride,
            global => self.modes.get(&owned(subject)).copied().unwrap_or(global),
        }
    }

    pub(crate) fn subject_mode(&self, subject: &str) -> Result<Mode, ApiError> {
        let configured = self.modes.get(&owned(Some(subject))).copied();
        configured.ok_or_else(|| ApiError::NoMode(subject.to_owned()))
    }

    pub(crate) fn set_mode(
        &self,
        subject: Option<&str>,
        mode: Mode,
        force: bool,
    ) -> Result<Decision<()>, ApiError> {
        let begins_import = mode == Mode::Import && self.mode(subject) != Mode::Import;
        if begins_import
            && !force
            && self.versions_in_scope(subject).any(|version| !version.deleted)
        {
            let reason =
                "Cannot import since found existing subjects: delete them, or set force=true";
            return Err(ApiError::NotPermitted(reason.to_owned()));
        }
        Ok(Decision { records: vec![Record::mode(subject, mode)], output: () })
    }

    /// Deletes a mode and returns it.
    pub(crate) fn delete_mode(&self, subject: Option<&str>) -> Result<Decision<Mode>, ApiError> {
        let output = match subject {
            Some(name) => {
                self.subject_mode(name).map_err(|_| ApiError::NoSubject(name.to_owned()))?
            }
            None => self.mode(None),
        };
        let records = self.tombstones(&Key::Mode { subject: owned(subject) }).collect();
        Ok(Decision { records, output })
    }

    /// Removes the config and the mode of a subject that is deleted.
    pub(super) fn delete_settings(&self, subject: &str) -> Vec<Record> {
        let subject = Some(subject.to_owned());
        let config =
            self.configs.contains_key(&subject).then(|| Key::Config { subject: subject.clone() });
        let mode = self.modes.contains_key(&subject).then_some(Key::Mode { subject });
        config.iter().chain(&mode).flat_map(|key| self.tombstones(key)).collect()
    }

    pub(super) fn check_writable(&self, subject: &str) -> Result<(), ApiError> {
        self.check_mode(Some(subject))
    }

    fn check_mode(&self, subject: Option<&str>) -> Result<(), ApiError> {
        if matches!(self.mode(subject), Mode::Readwrite | Mode::Import) {
            return Ok(());
        }
        let scope = subject.map_or("The registry".to_owned(), |name| format!("Subject {name}"));
        Err(ApiError::NotPermitted(format!("{scope} is in read-only mode")))
    }
}
