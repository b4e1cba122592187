//! Subjects, versions and ids by their names.

use std::str::FromStr;

use super::{Definition, State, Version};
use crate::error::Refusal;

/// Which versions a question is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shown {
    Live,
    All,
    Deleted,
}

impl Shown {
    pub(crate) fn has(self, version: &Version) -> bool {
        self == Shown::All || version.deleted == (self == Shown::Deleted)
    }
}

/// A version as a request names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Selector {
    Latest,
    Number(i32),
}

impl FromStr for Selector {
    type Err = Refusal;

    fn from_str(text: &str) -> Result<Self, Refusal> {
        match text.trim().parse() {
            Ok(-1) => Ok(Selector::Latest),
            Ok(number @ 1..) => Ok(Selector::Number(number)),
            _ if text.trim().eq_ignore_ascii_case("latest") => Ok(Selector::Latest),
            _ => Err(Refusal::InvalidVersion(text.to_owned())),
        }
    }
}

impl State {
    pub(super) fn entry(&self, subject: &str, version: i32) -> Option<&Version> {
        Some(&self.subjects.get(subject)?.get(&version)?.version)
    }

    /// A subject's versions, oldest first.
    pub(crate) fn versions<'a>(
        &'a self,
        subject: &str,
        shown: Shown,
    ) -> impl DoubleEndedIterator<Item = &'a Version> + use<'a> {
        let entries = self.subjects.get(subject).into_iter().flat_map(|versions| versions.values());
        entries.map(|entry| &entry.version).filter(move |version| shown.has(version))
    }

    /// All versions of a subject, or of all subjects.
    pub(super) fn within<'a>(
        &'a self,
        subject: Option<&'a str>,
    ) -> impl Iterator<Item = &'a Version> {
        let subjects = self.subjects.keys().filter(move |name| subject.is_none_or(|s| s == *name));
        subjects.flat_map(|subject| self.versions(subject, Shown::All))
    }

    /// The subjects that begin with `prefix` and have such versions, in order. A subject is deleted when all its versions are.
    pub(crate) fn subjects<'a>(
        &'a self,
        prefix: &'a str,
        shown: Shown,
    ) -> impl Iterator<Item = &'a str> {
        let names = self.subjects.range(prefix.to_owned()..).map(|(name, _)| name.as_str());
        names.take_while(move |name| name.starts_with(prefix)).filter(move |name| {
            shown == Shown::All || self.has(name, Shown::Live) == (shown == Shown::Live)
        })
    }

    pub(super) fn has(&self, subject: &str, shown: Shown) -> bool {
        self.versions(subject, shown).next_back().is_some()
    }

    pub(crate) fn require(&self, subject: &str, shown: Shown) -> Result<(), Refusal> {
        self.has(subject, shown).then_some(()).ok_or_else(|| Refusal::NoSubject(subject.to_owned()))
    }

    pub(crate) fn version(
        &self,
        subject: &str,
        selector: Selector,
        shown: Shown,
    ) -> Result<&Version, Refusal> {
        self.require(subject, shown)?;
        let (found, name) = match selector {
            Selector::Latest => (self.versions(subject, shown).next_back(), "latest".to_owned()),
            Selector::Number(number) => (self.entry(subject, number), number.to_string()),
        };
        found.filter(|version| shown.has(version)).ok_or(Refusal::NoVersion(name))
    }

    /// The versions that have an id, soft deleted ones too: data that was written with them is still there.
    pub(crate) fn uses(&self, id: i32) -> impl Iterator<Item = &Version> {
        let places = self.uses.get(&id).into_iter().flatten();
        places.filter_map(|(subject, version)| self.entry(subject, *version))
    }

    pub(crate) fn by_id(&self, id: i32) -> Result<&Definition, Refusal> {
        let definition = self.uses(id).next().map(|version| &*version.definition);
        definition.ok_or_else(|| Refusal::NoId(id.to_string()))
    }

    /// The versions that refer to one.
    pub(crate) fn referrers(&self, to: &Version) -> impl Iterator<Item = &Version> {
        let places = self.referrers.get(&(to.subject.clone(), to.version)).into_iter().flatten();
        places.filter_map(|(subject, version)| self.entry(subject, *version))
    }

    pub(crate) fn max_id(&self) -> i32 {
        self.max_id
    }

    pub(crate) fn count_ids(&self) -> usize {
        self.uses.len()
    }
}
