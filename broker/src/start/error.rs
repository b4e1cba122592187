//! Why a broker does not start.

use std::path::PathBuf;

use quorum::identity::IdentityError;
use quorum::node::OpenError;
use storage::{DiskError, LogDirError};

use crate::config::PropertiesError;
use crate::listener::{self, ListenError};
use crate::partition::NotesError;
use crate::roles::RolesError;
use crate::voters::VotersError;

/// Why a broker could not be started.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// A property is unknown or its value not allowed.
    #[error(transparent)]
    Properties(#[from] PropertiesError),
    /// A port could not be opened.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The data folder could not be taken.
    #[error(transparent)]
    LogDir(#[from] LogDirError),
    /// The data folder is another node's or another cluster's.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The metadata log could not be read.
    #[error(transparent)]
    Metadata(#[from] OpenError),
    /// The voters are not given as they must be.
    #[error(transparent)]
    Voters(#[from] VotersError),
    /// The roles do not go with the voters.
    #[error(transparent)]
    Roles(#[from] RolesError),
    /// A cluster of several nodes needs a name that all of them are given.
    #[error(
        "a node that joins a cluster needs the cluster id (--cluster-id), which must be the same \
         on every node; any name works, for example {0}"
    )]
    ClusterId(String),
    /// The disk refused.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The broker failed before it was ready.
    #[error("{0}")]
    Failed(String),
    /// The system refused a thread or a task.
    #[error("failed to start a thread")]
    Thread(#[source] std::io::Error),
}

/// Why a new cluster is not begun in directories that another one has used.
#[derive(Debug, thiserror::Error)]
pub(super) enum FoundingError {
    /// A new cluster would not know the records that are there.
    #[error(
        "{} has records of a cluster, but neither its metadata nor a meta.properties that \
         identifies it: to join that cluster, start with --join-only; to create a new one, use \
         an empty data directory",
        .0.display()
    )]
    NotEmpty(PathBuf),
    /// A new cluster would not know the logs in a further directory.
    #[error(
        "{} has logs of a cluster whose metadata is not in the data directory: restore the \
         directory with the metadata, or use empty directories to create a new cluster",
        .0.display()
    )]
    WithoutMetadata(PathBuf),
}

impl From<FoundingError> for StartError {
    fn from(error: FoundingError) -> Self {
        Self::Failed(error.to_string())
    }
}

impl From<NotesError> for StartError {
    fn from(error: NotesError) -> Self {
        match error {
            NotesError::Disk(error) => Self::Disk(error),
            NotesError::Malformed { .. } => Self::Failed(error.to_string()),
        }
    }
}

impl From<listener::OpenError> for StartError {
    fn from(error: listener::OpenError) -> Self {
        match error {
            listener::OpenError::Properties(error) => error.into(),
            listener::OpenError::Listen(error) => error.into(),
        }
    }
}
