//! Soft deletes, which hide versions and keep their ids readable, and permanent ones, which come after them.

use std::collections::BTreeMap;

use super::{Decision, Key, Record, Selector, Shown, State, Version};
use crate::error::Refusal;

impl Version {
    pub(super) fn key(&self) -> Key {
        Key::Schema { subject: self.subject.clone(), version: self.version }
    }
}

impl State {
    /// The answer is the number of the version.
    pub(crate) fn delete_version(
        &self,
        subject: &str,
        selector: Selector,
        permanent: bool,
    ) -> Result<Decision<i32>, Refusal> {
        let is_live = selector == Selector::Latest && !permanent;
        let found =
            self.version(subject, selector, if is_live { Shown::Live } else { Shown::All })?;
        self.check_writable(subject)?;
        let answer = found.version;
        let records = match (permanent, found.deleted) {
            (true, true) => self.erase(&[found])?,
            (true, false) => {
                return Err(Refusal::VersionNotSoftDeleted(subject.to_owned(), answer));
            }
            (false, true) => return Err(Refusal::VersionSoftDeleted(subject.to_owned(), answer)),
            (false, false) => {
                self.check_unreferenced(found, |referrer| !referrer.deleted)?;
                let mut records = vec![Record::schema(&Version { deleted: true, ..found.clone() })];
                if self.versions(subject, Shown::Live).nth(1).is_none() {
                    records.extend(self.forget_settings(subject));
                }
                records
            }
        };
        Ok(Decision { records, answer })
    }

    /// The answer is the numbers of the versions.
    pub(crate) fn delete_subject(
        &self,
        subject: &str,
        permanent: bool,
    ) -> Result<Decision<Vec<i32>>, Refusal> {
        let last = self.version(subject, Selector::Latest, Shown::All)?.version;
        self.check_writable(subject)?;
        let shown = if permanent { Shown::All } else { Shown::Live };
        let versions: Vec<_> = self.versions(subject, shown).collect();
        let records = match (permanent, self.has(subject, Shown::Live)) {
            (true, false) => self.erase(&versions)?,
            (true, true) => return Err(Refusal::SubjectNotSoftDeleted(subject.to_owned())),
            (false, false) => return Err(Refusal::SubjectSoftDeleted(subject.to_owned())),
            (false, true) => {
                for version in &versions {
                    self.check_unreferenced(version, |by| !by.deleted && by.subject != subject)?;
                }
                [vec![Record::delete_subject(subject, last)], self.forget_settings(subject)]
                    .concat()
            }
        };
        Ok(Decision { records, answer: versions.iter().map(|version| version.version).collect() })
    }

    /// Removes versions of one subject, which are in order. Soft deleted referrers count too: their ids are still read.
    fn erase(&self, versions: &[&Version]) -> Result<Vec<Record>, Refusal> {
        let stays = |other: &Version| {
            let found = versions.binary_search_by_key(&other.version, |version| version.version);
            !found.is_ok_and(|index| versions[index].subject == other.subject)
        };
        let mut retired = BTreeMap::new();
        for version in versions {
            self.check_unreferenced(version, stays)?;
            if !self.uses(version.id).any(stays) {
                retired.insert(version.id, self.fingerprint(&version.definition));
            }
        }
        let retired = retired.iter().map(|(id, fingerprint)| Record::retired_id(*id, fingerprint));
        Ok(retired.chain(versions.iter().flat_map(|v| self.tombstones(&v.key()))).collect())
    }

    fn check_unreferenced(
        &self,
        version: &Version,
        counts: impl Fn(&Version) -> bool,
    ) -> Result<(), Refusal> {
        let ids: Vec<_> = self.referrers(version).filter(|by| counts(by)).map(|by| by.id).collect();
        if ids.is_empty() {
            return Ok(());
        }
        Err(Refusal::Referenced { subject: version.subject.clone(), version: version.version, ids })
    }
}
