//! Desired and last working settings of the broker and the Connect worker.
//!
//! Falling back to defaults is unsafe: the broker would delete week-old records and the worker
//! would use other offset topics. Defaults apply only if no object overrides them. If an object is
//! invalid or its file was not passed, the previous settings are kept.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::desired::{DEFAULT_NAME, Desired};
use super::kept::{self, KeptError};
use super::last_registry::LastRegistry;
use super::load::absolute;
use super::object::{Kind, ObjectKey, Origin};
use super::plan::Running;

const FILE: &str = "settings.json";

/// The `spec.config` of a Cluster or Connect.
pub(crate) type Config = BTreeMap<String, String>;

/// A configurable component.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Broker,
    Connect,
}

impl Part {
    pub(crate) const ALL: [Self; 2] = [Self::Broker, Self::Connect];

    /// Returns the kind that configures this component.
    pub(crate) fn kind(self) -> Kind {
        match self {
            Self::Broker => Kind::Cluster,
            Self::Connect => Kind::Connect,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Worked {
    /// Absolute path of the manifest that specified them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) file: Option<PathBuf>,
    pub(crate) config: Config,
}

/// The last working settings.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LastSettings {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    broker: Option<Worked>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    connect: Option<Worked>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) registry: Option<LastRegistry>,
}

impl LastSettings {
    /// Loads the settings from the data directory.
    ///
    /// # Errors
    /// If the file exists but cannot be read.
    pub(crate) fn load(folder: &Path) -> Result<Self, KeptError> {
        kept::read_json(folder, FILE)
    }

    pub(crate) fn of(&self, part: Part) -> Option<&Worked> {
        match part {
            Part::Broker => self.broker.as_ref(),
            Part::Connect => self.connect.as_ref(),
        }
    }

    /// Persists the running settings and their source files.
    ///
    /// # Errors
    /// If the directory is not writable.
    pub(crate) fn update(
        &mut self,
        folder: &Path,
        desired: &Desired,
        running: &Running,
    ) -> Result<(), KeptError> {
        let now = |part: Part| {
            let config = running.config(part);
            let described = desired.config(part).filter(|(_, wanted)| *wanted == config);
            let before = self.of(part).filter(|last| last.config == *config);
            let file = match described {
                Some((origin, _)) => Some(absolute(&origin.file)),
                None => before.and_then(|last| last.file.clone()),
            };
            Some(Worked { file, config: config.clone() })
        };
        let registry = LastRegistry::next(self.registry.as_ref(), desired, &running.registry);
        let now = Self { broker: now(Part::Broker), connect: now(Part::Connect), registry };
        if now != *self {
            kept::write_json(folder, FILE, &now)?;
            *self = now;
        }
        Ok(())
    }
}

/// Returns notes about startup settings that none of the given files declares.
pub(crate) fn notes(desired: &Desired, last: &LastSettings, running: &Running) -> Vec<String> {
    let note = |part: Part| {
        let worked = last.of(part).filter(|worked| !worked.config.is_empty())?;
        let (kind, file) = (part.kind().name(), worked.file.as_ref()?.display());
        Some(if running.config(part).is_empty() {
            format!("the {kind} in {file} was removed: its settings revert to the defaults")
        } else {
            format!("the settings of the {kind} in {file} stay as they were")
        })
    };
    let parts = Part::ALL.into_iter().filter(|part| desired.config(*part).is_none());
    parts.filter_map(note).collect()
}

impl Desired {
    /// Returns the origin and settings of the object that configures `part`.
    pub(crate) fn config(&self, part: Part) -> Option<(&Origin, &Config)> {
        match part {
            Part::Broker => self.cluster.as_ref().map(|c| (&c.origin, &c.spec.config)),
            Part::Connect => self.connect.as_ref().map(|c| (&c.origin, &c.spec.config)),
        }
    }

    /// Returns the key of the object that configures `part`, or the default key.
    pub(crate) fn object_of(&self, part: Part) -> ObjectKey {
        let name = match part {
            Part::Broker => self.cluster.as_ref().map(|cluster| &cluster.name),
            Part::Connect => self.connect.as_ref().map(|connect| &connect.name),
        };
        ObjectKey::new(part.kind(), name.map_or(DEFAULT_NAME, String::as_str))
    }

    /// Returns the settings for `part`, or `None` if its object may be unreadable and there are no
    /// previous settings.
    pub(crate) fn settings(&self, part: Part, last: Option<&Worked>) -> Option<Config> {
        if let Some((_, config)) = self.config(part) {
            return Some(config.clone());
        }
        let is_gone = match last.and_then(|last| last.file.as_deref()) {
            Some(file) => self.is_taken_out(part.kind(), file),
            None => !self.may_be_rejected(part.kind()),
        };
        if is_gone { Some(Config::new()) } else { last.map(|last| last.config.clone()) }
    }
}
