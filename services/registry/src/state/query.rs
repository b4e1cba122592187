//! Read-only requests: lookups by subject, version, id or schema, and compatibility checks.

use std::str::FromStr;

use xxhash_rust::xxh3::xxh3_64;

use super::{Definition, Entry, State, Version};
use crate::error::ApiError;
use crate::format::{Level, Parsed};

/// Filter on the deletion state of versions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeletedFilter {
    Live,
    All,
    Deleted,
}

impl DeletedFilter {
    pub(crate) fn includes(self, version: &Version) -> bool {
        self == DeletedFilter::All || version.deleted == (self == DeletedFilter::Deleted)
    }
}

/// A version specifier in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Selector {
    Latest,
    Number(i32),
}

impl FromStr for Selector {
    type Err = ApiError;

    fn from_str(text: &str) -> Result<Self, ApiError> {
        match text.trim().parse() {
            Ok(-1) => Ok(Selector::Latest),
            Ok(number @ 1..) => Ok(Selector::Number(number)),
            _ if text.trim().eq_ignore_ascii_case("latest") => Ok(Selector::Latest),
            _ => Err(ApiError::InvalidVersion(text.to_owned())),
        }
    }
}

/// A schema that a client has sent for a subject.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    pub(crate) subject: String,
    pub(crate) definition: Definition,
    pub(crate) normalize: bool,
    /// The id requested by an import.
    pub(crate) id: Option<i32>,
    pub(crate) version: Option<i32>,
}

/// A candidate in the form in which it would be stored.
#[derive(Debug)]
pub(super) struct Prepared {
    pub(super) definition: Definition,
    pub(super) parsed: Parsed,
    normalize: bool,
}

impl State {
    pub(super) fn entry(&self, subject: &str, version: i32) -> Option<&Version> {
        Some(&self.subjects.get(subject)?.get(&version)?.version)
    }

    /// A subject's versions, oldest first.
    pub(crate) fn versions<'a>(
        &'a self,
        subject: &str,
        filter: DeletedFilter,
    ) -> impl DoubleEndedIterator<Item = &'a Version> + use<'a> {
        let entries = self.subjects.get(subject).into_iter().flat_map(|versions| versions.values());
        entries.map(|entry| &entry.version).filter(move |version| filter.includes(version))
    }

    /// All versions of a subject, or of all subjects.
    pub(super) fn versions_in_scope<'a>(
        &'a self,
        subject: Option<&'a str>,
    ) -> impl Iterator<Item = &'a Version> {
        let subjects = self.subjects.keys().filter(move |name| subject.is_none_or(|s| s == *name));
        subjects.flat_map(|subject| self.versions(subject, DeletedFilter::All))
    }

    /// The subjects that begin with `prefix` and have such versions, in order. A subject is deleted
    /// when all its versions are.
    pub(crate) fn subjects<'a>(
        &'a self,
        prefix: &'a str,
        filter: DeletedFilter,
    ) -> impl Iterator<Item = &'a str> {
        let names = self.subjects.range(prefix.to_owned()..).map(|(name, _)| name.as_str());
        names.take_while(move |name| name.starts_with(prefix)).filter(move |name| {
            filter == DeletedFilter::All
                || self.has(name, DeletedFilter::Live) == (filter == DeletedFilter::Live)
        })
    }

    pub(super) fn has(&self, subject: &str, filter: DeletedFilter) -> bool {
        self.versions(subject, filter).next_back().is_some()
    }

    pub(crate) fn require(&self, subject: &str, filter: DeletedFilter) -> Result<(), ApiError> {
        self.has(subject, filter)
            .then_some(())
            .ok_or_else(|| ApiError::NoSubject(subject.to_owned()))
    }

    pub(crate) fn version(
        &self,
        subject: &str,
        selector: Selector,
        filter: DeletedFilter,
    ) -> Result<&Version, ApiError> {
        self.require(subject, filter)?;
        let (found, name) = match selector {
            Selector::Latest => (self.versions(subject, filter).next_back(), "latest".to_owned()),
            Selector::Number(number) => (self.entry(subject, number), number.to_string()),
        };
        found.filter(|version| filter.includes(version)).ok_or(ApiError::NoVersion(name))
    }

    /// Returns the versions with this id, including soft-deleted ones, whose data may still exist.
    pub(crate) fn uses(&self, id: i32) -> impl Iterator<Item = &Version> {
        let subject_versions = self.uses.get(&id).into_iter().flatten();
        subject_versions.filter_map(|(subject, version)| self.entry(subject, *version))
    }

    pub(crate) fn by_id(&self, id: i32) -> Result<&Definition, ApiError> {
        let definition = self.uses(id).next().map(|version| &*version.definition);
        definition.ok_or_else(|| ApiError::NoId(id.to_string()))
    }

    /// The lowest id wins, so that a hash collision cannot replace a schema.
    pub(crate) fn id_of_guid(&self, guid: &str) -> Result<i32, ApiError> {
        let first = self.guids.get(guid).and_then(|uses| uses.first());
        first.map(|(id, _)| *id).ok_or_else(|| ApiError::NoId(guid.to_owned()))
    }

    pub(crate) fn referrers(&self, target: &Version) -> impl Iterator<Item = &Version> {
        let subject_versions =
            self.referrers.get(&(target.subject.clone(), target.version)).into_iter().flatten();
        subject_versions.filter_map(|(subject, version)| self.entry(subject, *version))
    }

    pub(crate) fn max_id(&self) -> i32 {
        self.max_id
    }

    pub(crate) fn count_ids(&self) -> usize {
        self.uses.len()
    }

    pub(super) fn prepare(&self, candidate: &Candidate) -> Result<Prepared, ApiError> {
        let mut definition = candidate.definition.clone();
        for reference in
            definition.references.iter_mut().filter(|reference| reference.version == -1)
        {
            let latest = self.versions(&reference.subject, DeletedFilter::Live).next_back();
            reference.version = latest.map_or(-1, |latest| latest.version);
        }
        let normalize = candidate.normalize || self.normalizes(&candidate.subject);
        let parsed = self.parse(&definition)?;
        Ok(Prepared { definition: definition.canonicalized(&parsed, normalize), parsed, normalize })
    }

    /// The versions of a subject that have this schema, newest first.
    pub(super) fn matches<'a>(
        &'a self,
        subject: &str,
        expected: &Prepared,
    ) -> impl Iterator<Item = &'a Version> {
        let hash = xxh3_64(expected.parsed.normalized.as_bytes());
        let entries = self.subjects.get(subject).into_iter().flat_map(|all| all.values().rev());
        entries.filter(move |entry| self.is_same(entry, expected, hash)).map(|entry| &entry.version)
    }

    /// Another registry may have stored the same schema as another text, so texts that differ are
    /// parsed.
    fn is_same(&self, entry: &Entry, expected: &Prepared, hash: u64) -> bool {
        let stored = &*entry.version.definition;
        let equals = |other: &Definition| {
            let Definition { schema_type, references, schema, .. } = &expected.definition;
            (&other.schema_type, &other.references, &other.schema)
                == (schema_type, references, schema)
        };
        let stored_hash =
            || self.parse(stored).ok().map(|parsed| xxh3_64(parsed.normalized.as_bytes()));
        equals(stored)
            || (*entry.normalized.get_or_init(stored_hash) == Some(hash)
                && self
                    .parse(stored)
                    .is_ok_and(|parsed| equals(&stored.canonicalized(&parsed, expected.normalize))))
    }

    pub(crate) fn lookup(
        &self,
        candidate: &Candidate,
        filter: DeletedFilter,
    ) -> Result<&Version, ApiError> {
        self.require(&candidate.subject, filter)?;
        let prepared = self.prepare(candidate)?;
        let found =
            self.matches(&candidate.subject, &prepared).find(|version| filter.includes(version));
        found.ok_or(ApiError::NoSchema)
    }

    /// Returns a schema's incompatibilities with one version, or with those that the subject's
    /// level covers.
    pub(crate) fn test(
        &self,
        candidate: &Candidate,
        against: Option<Selector>,
    ) -> Result<Vec<String>, ApiError> {
        let subject = &candidate.subject;
        let parsed = self.prepare(candidate)?.parsed;
        if let Some(defect) = parsed.defect() {
            return Err(ApiError::InvalidSchema(defect.to_string()));
        }
        match against {
            None | Some(Selector::Latest) if !self.has(subject, DeletedFilter::Live) => {
                Ok(Vec::new())
            }
            None => Ok(self.incompatibilities(subject, &parsed)),
            Some(selector) => {
                let old = self.version(subject, selector, DeletedFilter::Live)?;
                Ok(self.incompatibilities_of(old, self.level(subject), &parsed))
            }
        }
    }

    /// Returns the incompatibilities with the newest incompatible version.
    pub(super) fn incompatibilities(&self, subject: &str, new: &Parsed) -> Vec<String> {
        let level = self.level(subject);
        let earlier =
            self.versions(subject, DeletedFilter::Live).rev().take(level.versions_to_check());
        let mut incompatibilities = earlier.map(|old| self.incompatibilities_of(old, level, new));
        incompatibilities
            .find(|incompatibilities| !incompatibilities.is_empty())
            .unwrap_or_default()
    }

    fn incompatibilities_of(&self, old: &Version, level: Level, new: &Parsed) -> Vec<String> {
        match self.parse(&old.definition) {
            Ok(parsed) => level.incompatibilities(new, &parsed, old.version),
            Err(_) if level == Level::None => Vec::new(),
            Err(error) => vec![format!("version {} cannot be compared: {error}", old.version)],
        }
    }
}
