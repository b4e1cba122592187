//! The settings of the broker and of the Connect worker: what their objects ask for, and what ran last.
//!
//! By the defaults a broker deletes records that are a week old, and a worker keeps its offsets in other topics. So they are used
//! only where no object asks for anything else. While an object has a mistake, or its file was not given, the settings
//! stay what they were.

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

/// Keys and values, as a Cluster or a Connect has them under `spec.config`.
pub(crate) type Config = BTreeMap<String, String>;

/// The two things that have settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Broker,
    Connect,
}

impl Part {
    pub(crate) const ALL: [Self; 2] = [Self::Broker, Self::Connect];

    /// The kind of the objects that describe it.
    pub(crate) fn kind(self) -> Kind {
        match self {
            Self::Broker => Kind::Cluster,
            Self::Connect => Kind::Connect,
        }
    }
}

/// Settings that worked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Worked {
    /// The file whose object asked for them, as an absolute path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) file: Option<PathBuf>,
    pub(crate) config: Config,
}

/// What ran last.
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
    /// What the data folder has.
    ///
    /// # Errors
    /// When the file is there and cannot be read.
    pub(crate) fn load(folder: &Path) -> Result<Self, KeptError> {
        kept::read_json(folder, FILE)
    }

    pub(crate) fn of(&self, part: Part) -> Option<&Worked> {
        match part {
            Part::Broker => self.broker.as_ref(),
            Part::Connect => self.connect.as_ref(),
        }
    }

    /// Keeps what is running, with the files that it comes from.
    ///
    /// # Errors
    /// When the folder cannot be written.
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

/// What a user should know of the first settings where no file that was given describes them.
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
    /// The object that describes `part`: where it is, and its settings.
    pub(crate) fn config(&self, part: Part) -> Option<(&Origin, &Config)> {
        match part {
            Part::Broker => self.cluster.as_ref().map(|c| (&c.origin, &c.spec.config)),
            Part::Connect => self.connect.as_ref().map(|c| (&c.origin, &c.spec.config)),
        }
    }

    /// The object that describes `part`, or would.
    pub(crate) fn object_of(&self, part: Part) -> ObjectKey {
        let name = match part {
            Part::Broker => self.cluster.as_ref().map(|cluster| &cluster.name),
            Part::Connect => self.connect.as_ref().map(|connect| &connect.name),
        };
        ObjectKey::new(part.kind(), name.map_or(DEFAULT_NAME, String::as_str))
    }

    /// What `part` should run with. `None` if an object may describe it that cannot be read, and nothing ran before.
    pub(crate) fn settings(&self, part: Part, last: Option<&Worked>) -> Option<Config> {
        if let Some((_, config)) = self.config(part) {
            return Some(config.clone());
        }
        let is_gone = match last.and_then(|last| last.file.as_deref()) {
            Some(file) => self.is_taken_out(part.kind(), file),
            None => !self.may_be_refused(part.kind()),
        };
        if is_gone { Some(Config::new()) } else { last.map(|last| last.config.clone()) }
    }
}
