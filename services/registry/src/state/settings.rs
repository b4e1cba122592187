//! Configs and modes: of the whole registry (the subject `None`), and of subjects, whose own ones win.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{Decision, Key, Record, State};
use crate::error::Refusal;
use crate::format::Level;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Config {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) normalize: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) compatibility_level: Option<Level>,
    /// What another registry has stored beyond that. It is kept and shown, and has no effect.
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

    /// The same, with what it leaves open taken from `other`.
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
    /// Of the whole registry, it wins over the modes of subjects.
    ReadonlyOverride,
    /// Clients name ids and versions.
    Import,
    /// Only in records of another registry, which sent writes elsewhere. It takes none here.
    Forward,
}

fn owned(subject: Option<&str>) -> Option<String> {
    subject.map(str::to_owned)
}

impl State {
    /// The config that counts.
    pub(crate) fn config(&self, subject: Option<&str>) -> Config {
        let default = Config { compatibility_level: Some(self.default_level), ..Config::default() };
        let own = self.configs.get(&owned(subject)).cloned().unwrap_or_default();
        own.or(self.configs.get(&None)).or(Some(&default))
    }

    pub(crate) fn own_config(&self, subject: &str) -> Result<&Config, Refusal> {
        self.configs.get(&owned(Some(subject))).ok_or_else(|| Refusal::NoConfig(subject.to_owned()))
    }

    pub(super) fn level(&self, subject: &str) -> Level {
        self.config(Some(subject)).compatibility_level.unwrap_or_default()
    }

    pub(super) fn normalizes(&self, subject: &str) -> bool {
        self.config(Some(subject)).normalize == Some(true)
    }

    /// Sets what `change` names, and keeps the rest.
    pub(crate) fn set_config(
        &self,
        subject: Option<&str>,
        change: Config,
    ) -> Result<Decision<()>, Refusal> {
        self.check_mode(subject)?;
        let config = change.or(self.configs.get(&owned(subject)));
        Ok(Decision { records: vec![Record::config(subject, &config)], answer: () })
    }

    /// The answer is the config that counted before.
    pub(crate) fn delete_config(&self, subject: Option<&str>) -> Result<Decision<Config>, Refusal> {
        self.check_mode(subject)?;
        if let Some(subject) = subject {
            self.own_config(subject).map_err(|_| Refusal::NoSubject(subject.to_owned()))?;
        }
        let records = self.tombstones(&Key::Config { subject: owned(subject) }).collect();
        Ok(Decision { records, answer: self.config(subject) })
    }

    /// The mode that counts.
    pub(crate) fn mode(&self, subject: Option<&str>) -> Mode {
        match self.modes.get(&None).copied().unwrap_or_default() {
            Mode::ReadonlyOverride => Mode::ReadonlyOverride,
            global => self.modes.get(&owned(subject)).copied().unwrap_or(global),
        }
    }

    pub(crate) fn own_mode(&self, subject: &str) -> Result<Mode, Refusal> {
        let own = self.modes.get(&owned(Some(subject))).copied();
        own.ok_or_else(|| Refusal::NoMode(subject.to_owned()))
    }

    pub(crate) fn set_mode(
        &self,
        subject: Option<&str>,
        mode: Mode,
        force: bool,
    ) -> Result<Decision<()>, Refusal> {
        let begins_import = mode == Mode::Import && self.mode(subject) != Mode::Import;
        if begins_import && !force && self.within(subject).any(|version| !version.deleted) {
            let why = "Cannot import since found existing subjects: delete them, or set force=true";
            return Err(Refusal::NotPermitted(why.to_owned()));
        }
        Ok(Decision { records: vec![Record::mode(subject, mode)], answer: () })
    }

    /// The answer is the mode that was set.
    pub(crate) fn delete_mode(&self, subject: Option<&str>) -> Result<Decision<Mode>, Refusal> {
        let answer = match subject {
            Some(name) => self.own_mode(name).map_err(|_| Refusal::NoSubject(name.to_owned()))?,
            None => self.mode(None),
        };
        let records = self.tombstones(&Key::Mode { subject: owned(subject) }).collect();
        Ok(Decision { records, answer })
    }

    /// Removes the config and the mode of a subject that is deleted.
    pub(super) fn forget_settings(&self, subject: &str) -> Vec<Record> {
        let subject = Some(subject.to_owned());
        let config =
            self.configs.contains_key(&subject).then(|| Key::Config { subject: subject.clone() });
        let mode = self.modes.contains_key(&subject).then_some(Key::Mode { subject });
        config.iter().chain(&mode).flat_map(|key| self.tombstones(key)).collect()
    }

    pub(super) fn check_writable(&self, subject: &str) -> Result<(), Refusal> {
        self.check_mode(Some(subject))
    }

    fn check_mode(&self, subject: Option<&str>) -> Result<(), Refusal> {
        if matches!(self.mode(subject), Mode::Readwrite | Mode::Import) {
            return Ok(());
        }
        let who = subject.map_or("The registry".to_owned(), |name| format!("Subject {name}"));
        Err(Refusal::NotPermitted(format!("{who} is in read-only mode")))
    }
}
