//! Parsed objects, source locations and validation errors.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::yaml::{Node, Position, Segment};

/// Object kinds, in startup and display order.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub(crate) enum Kind {
    Cluster,
    User,
    Topic,
    SchemaRegistry,
    Connect,
    Connector,
    StreamsApp,
    Backup,
    ScheduledBackup,
    Restore,
}

impl Kind {
    pub(crate) const ALL: [Self; 10] = [
        Self::Cluster,
        Self::User,
        Self::Topic,
        Self::SchemaRegistry,
        Self::Connect,
        Self::Connector,
        Self::StreamsApp,
        Self::Backup,
        Self::ScheduledBackup,
        Self::Restore,
    ];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Cluster => "Cluster",
            Self::User => "User",
            Self::Topic => "Topic",
            Self::SchemaRegistry => "SchemaRegistry",
            Self::Connect => "Connect",
            Self::Connector => "Connector",
            Self::StreamsApp => "StreamsApp",
            Self::Backup => "Backup",
            Self::ScheduledBackup => "ScheduledBackup",
            Self::Restore => "Restore",
        }
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }
}

/// An object's identity. `up` has a single namespace.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub(crate) struct ObjectKey {
    pub(crate) kind: Kind,
    pub(crate) name: String,
}

impl ObjectKey {
    pub(crate) fn new(kind: Kind, name: impl Into<String>) -> Self {
        Self { kind, name: name.into() }
    }
}

impl fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind.name(), self.name)
    }
}

/// The document that an object was read from.
#[derive(Debug, Clone)]
pub(crate) struct Origin {
    pub(crate) file: Arc<Path>,
    pub(crate) root: Arc<Node>,
}

impl Origin {
    /// Returns the location of `path`, which starts at the document root.
    pub(crate) fn locate(&self, path: &[Segment]) -> Location {
        Location { file: Arc::clone(&self.file), at: self.root.locate(path) }
    }

    /// Like [`Self::locate`], for a path of mapping keys.
    pub(crate) fn at(&self, keys: &[&str]) -> Location {
        self.locate(&keys.iter().map(|key| Segment::key(*key)).collect::<Vec<_>>())
    }

    /// Returns the base directory for relative paths in the document.
    pub(crate) fn dir(&self) -> PathBuf {
        self.file.parent().map_or_default(Path::to_path_buf)
    }
}

/// A position in a file; shown as `file:line`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) file: Arc<Path>,
    pub(crate) at: Position,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.at.line)
    }
}

/// A validation error with its location and suggested fix.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{location}: {message}")]
pub(crate) struct ValidationError {
    pub(crate) location: Location,
    pub(crate) message: String,
}

impl ValidationError {
    pub(crate) fn new(location: Location, message: impl Into<String>) -> Self {
        Self { location, message: message.into() }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Declared<S> {
    pub(crate) name: String,
    pub(crate) origin: Origin,
    pub(crate) spec: S,
}

impl<S> Declared<S> {
    /// Creates an error located at a key of the spec.
    pub(crate) fn reject(&self, keys: &[&str], message: impl Into<String>) -> ValidationError {
        let path: Vec<&str> = std::iter::once("spec").chain(keys.iter().copied()).collect();
        ValidationError::new(self.origin.at(&path), message)
    }
}
