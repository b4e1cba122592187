//! A new version of a subject.

use std::sync::Arc;

use super::lookup::Prepared;
use super::{Candidate, Decision, Definition, Mode, Record, Shown, State, Version};
use crate::error::Refusal;

/// The longest record of a schema. With its key it fits into the megabyte that brokers take by default.
const MAX_RECORD_BYTES: usize = 1_000_000;

impl State {
    /// The version that makes a registration needless, in any mode.
    pub(crate) fn registered(&self, candidate: &Candidate) -> Result<&Version, Refusal> {
        self.existing(candidate, &self.prepare(candidate)?).ok_or(Refusal::NoSchema)
    }

    fn existing(&self, candidate: &Candidate, prepared: &Prepared) -> Option<&Version> {
        self.matches(&candidate.subject, prepared).find(|found| {
            !found.deleted
                && candidate.id.is_none_or(|id| id == found.id)
                && candidate.version.is_none_or(|version| version == found.version)
        })
    }

    pub(crate) fn register(&self, candidate: &Candidate) -> Result<Decision<Version>, Refusal> {
        let subject = &candidate.subject;
        let prepared = self.prepare(candidate)?;
        if let Some(existing) = self.existing(candidate, &prepared) {
            return Ok(Decision { records: Vec::new(), answer: existing.clone() });
        }
        self.check_writable(subject)?;
        let (id, version) = match (self.mode(Some(subject)), candidate.id) {
            (Mode::Import, Some(id)) => self.admit_import(candidate, id, &prepared.definition)?,
            (Mode::Import, None) => {
                let why = format!("Subject {subject} is in import mode: give the schema's id");
                return Err(Refusal::NotPermitted(why));
            }
            (_, Some(_)) => {
                let why = format!("Subject {subject} is not in import mode: leave out the id");
                return Err(Refusal::NotPermitted(why));
            }
            (_, None) => self.admit(candidate, &prepared)?,
        };
        let new = Version {
            subject: subject.clone(),
            version,
            id,
            definition: Arc::new(prepared.definition),
            deleted: false,
            others: serde_json::Map::new(),
        };
        let record = Record::schema(&new);
        let bytes = record.value.as_ref().map_or(0, |value| value.len());
        if bytes > MAX_RECORD_BYTES {
            return Err(Refusal::InvalidSchema(format!(
                "it takes {bytes} bytes, and {MAX_RECORD_BYTES} can be stored; split it by references"
            )));
        }
        let mut records = vec![record];
        // A schema that comes back takes the place of its soft deleted versions.
        for old in self.versions(subject, Shown::Deleted) {
            if old.id == id && old.version < version && self.referrers(old).next().is_none() {
                records.extend(self.tombstones(&old.key()));
            }
        }
        Ok(Decision { records, answer: new })
    }

    /// The id and the version of a schema that passes all checks.
    fn admit(&self, candidate: &Candidate, prepared: &Prepared) -> Result<(i32, i32), Refusal> {
        let subject = &candidate.subject;
        if let Some(flaw) = prepared.parsed.flaw() {
            return Err(Refusal::InvalidSchema(flaw.to_string()));
        }
        for to in &prepared.definition.references {
            if self.entry(&to.subject, to.version).is_some_and(|target| target.deleted) {
                let why = format!("the reference '{}' names a version that is deleted", to.name);
                return Err(Refusal::InvalidSchema(why));
            }
        }
        let version = self.next_version(subject)?;
        if candidate.version.is_some_and(|asked| asked != version) {
            let why =
                format!("the next version of '{subject}' is {version}; others need import mode");
            return Err(Refusal::InvalidSchema(why));
        }
        let details = self.objections(subject, &prepared.parsed);
        if !details.is_empty() {
            return Err(Refusal::Incompatible { subject: subject.clone(), details });
        }
        // In the topic of another registry an id may stand for two schemas, of which only one is returned.
        let mut known = self.ids.get(&prepared.definition).into_iter().flatten().copied();
        let id = known
            .find(|id| self.by_id(*id) == Ok(&prepared.definition))
            .or(self.max_id.checked_add(1))
            .ok_or_else(|| Refusal::NotPermitted("all ids are used up".to_owned()))?;
        Ok((id, version))
    }

    /// An import is not checked for compatibility, but changes the meaning of no id and of no version.
    fn admit_import(
        &self,
        candidate: &Candidate,
        id: i32,
        definition: &Definition,
    ) -> Result<(i32, i32), Refusal> {
        let is_free = match (self.by_id(id), self.retired.get(&id)) {
            (Ok(known), _) => {
                known == definition
                    || self.parse(known).is_ok_and(|own| known.in_form(&own, false) == *definition)
            }
            (_, Some(retired)) => retired.fingerprint == self.fingerprint(definition),
            _ => true,
        };
        if !is_free {
            let why = format!(
                "Overwrite new schema with id {id} is not permitted: another schema has or had that id"
            );
            return Err(Refusal::NotPermitted(why));
        }
        let subject = &candidate.subject;
        let version = candidate.version.map_or_else(|| self.next_version(subject), Ok)?;
        match self.entry(subject, version) {
            Some(taken) if taken.id != id => Err(Refusal::NotPermitted(format!(
                "Version {version} of '{subject}' has the schema {}: delete it permanently first",
                taken.id
            ))),
            _ => Ok((id, version)),
        }
    }

    fn next_version(&self, subject: &str) -> Result<i32, Refusal> {
        let last = self.versions(subject, Shown::All).next_back().map_or(0, |last| last.version);
        let used_up = || Refusal::NotPermitted(format!("all versions of '{subject}' are used up"));
        // Another registry may have removed a version that a soft deleted one still refers to.
        let is_free = |next: &i32| !self.referrers.contains_key(&(subject.to_owned(), *next));
        (last..i32::MAX).map(|before| before + 1).find(is_free).ok_or_else(used_up)
    }
}
