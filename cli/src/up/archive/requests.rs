//! Reads and changes the brokers' backups and restores.

use std::fmt;
use std::time::Duration;

use archive_api::admin::{self, AdminError};
use archive_api::{RestoreRequest, Status};
use client::{Admin, ClientError};

pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum number of polls until the status shows a change.
const MAX_POLLS: usize = 25;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error(transparent)]
    Archive(#[from] AdminError),
}

impl RequestError {
    pub(crate) fn is_retriable(&self) -> bool {
        match self {
            Self::Client(error) => error.is_retriable(),
            Self::Archive(AdminError::Rejected { code, .. }) => code.is_retriable(),
            Self::Archive(_) => false,
        }
    }
}

/// An idempotent change of a backup or a restore.
#[derive(Debug, Clone)]
pub(crate) enum Change {
    CreateBackup(String),
    DeleteBackup(String),
    CreateRestore(String, RestoreRequest),
    DeleteRestore(String),
}

impl Change {
    /// Sends the change, and waits briefly for the status to show it, so that the next pass does
    /// not repeat it.
    pub(crate) async fn apply(&self, admin: &Admin) -> Result<(), RequestError> {
        let request = match self {
            Self::CreateBackup(name) => admin::create_backup(name),
            Self::DeleteBackup(name) => admin::delete_backup(name),
            Self::CreateRestore(name, request) => admin::create_restore(name, request),
            Self::DeleteRestore(name) => admin::delete_restore(name),
        };
        admin::check(&admin.request(None, &request).await?)?;
        for _ in 0..MAX_POLLS {
            if self.is_visible(&status(admin).await?) {
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    fn is_visible(&self, status: &Status) -> bool {
        if !status.is_known {
            return false;
        }
        match self {
            Self::CreateBackup(name) => status.backups.contains_key(name),
            Self::DeleteBackup(name) => !status.backups.contains_key(name),
            Self::CreateRestore(name, _) => status.restores.contains_key(name),
            Self::DeleteRestore(name) => !status.restores.contains_key(name),
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CreateBackup(name) => write!(f, "take backup {name}"),
            Self::DeleteBackup(name) => write!(f, "delete backup {name}"),
            Self::CreateRestore(name, _) => write!(f, "start restore {name}"),
            Self::DeleteRestore(name) => write!(f, "forget restore {name}"),
        }
    }
}

/// Returns the status of brokers that have an archive or a source to recover from.
pub(crate) async fn status(admin: &Admin) -> Result<Status, RequestError> {
    Ok(admin::status(&admin.request(None, &admin::describe()).await?)?)
}
