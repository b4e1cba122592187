//! A source task's connection, which reconnects on demand.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use connect_api::ConnectError;
use tokio::sync::watch;

use crate::database::Database;
use crate::dialect::Session;

/// Whether the reader waits for the database.
#[derive(Debug, Default)]
pub(super) struct Queries {
    /// Set from a connection request until a query succeeds.
    is_pending: AtomicBool,
    has_succeeded: AtomicBool,
}

impl Queries {
    pub(super) fn record_success(&self) {
        self.is_pending.store(false, Relaxed);
        self.has_succeeded.store(true, Relaxed);
    }

    /// Whether a query is under way or has failed, and none has succeeded since the last call.
    pub(super) fn take_is_waiting(&self) -> bool {
        !self.has_succeeded.swap(false, Relaxed) && self.is_pending.load(Relaxed)
    }
}

pub(super) struct ReconnectingSession {
    pub(super) queries: Arc<Queries>,
    session: Option<Box<dyn Session>>,
    /// The task's status message.
    pub(super) note: watch::Sender<Option<String>>,
}

impl ReconnectingSession {
    /// Connects initially. A failure restarts the task, which exposes a wrong URL or password.
    pub(super) async fn open(
        database: &Database,
        note: watch::Sender<Option<String>>,
    ) -> Result<ReconnectingSession, ConnectError> {
        let mut connected = database.connect().await;
        for _ in 1..database.attempts {
            if connected.is_ok() {
                break;
            }
            tokio::time::sleep(database.backoff).await;
            connected = database.connect().await;
        }
        let session = connected.map_err(|error| ConnectError::retriable(error.to_string()))?;
        Ok(ReconnectingSession { queries: Arc::default(), session: Some(session), note })
    }

    /// Retries indefinitely.
    pub(super) async fn session(&mut self, database: &Database) -> &mut dyn Session {
        self.queries.is_pending.store(true, Relaxed);
        let session = loop {
            if let Some(session) = self.session.take() {
                break session;
            }
            match database.connect().await {
                Ok(session) => break session,
                Err(error) => {
                    tracing::warn!(%error, "no connection to the database; trying again");
                    self.note.send_replace(Some(format!("{error}; trying again")));
                    tokio::time::sleep(database.backoff).await;
                }
            }
        };
        &mut **self.session.insert(session)
    }

    /// After a failure the connection may be lost, or in the middle of a result.
    pub(super) fn discard(&mut self) {
        self.session = None;
    }
}
