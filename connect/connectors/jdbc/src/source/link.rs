//! A source task's connection, made again whenever it is needed.

use connect_api::ConnectError;
use tokio::sync::watch;

use crate::database::Database;
use crate::dialect::Session;

pub(super) struct Link {
    session: Option<Box<dyn Session>>,
    has_connected: bool,
    /// What the task's status says.
    pub(super) note: watch::Sender<Option<String>>,
}

impl Link {
    pub(super) fn new(note: watch::Sender<Option<String>>) -> Link {
        Link { session: None, has_connected: false, note }
    }

    /// Fails only for a database that has never let this task in: then the configuration is likely to be wrong.
    pub(super) async fn session(
        &mut self,
        database: &Database,
    ) -> Result<&mut dyn Session, ConnectError> {
        let mut attempts = 0;
        let session = loop {
            if let Some(session) = self.session.take() {
                break session;
            }
            attempts += 1;
            match database.connect().await {
                Ok(session) => break session,
                Err(error) if !self.has_connected && attempts >= database.attempts => {
                    return Err(ConnectError::fatal(error.to_string()));
                }
                Err(error) => {
                    tracing::warn!(%error, "no connection to the database; trying again");
                    self.note.send_replace(Some(format!("{error}; trying again")));
                    tokio::time::sleep(database.backoff).await;
                }
            }
        };
        self.has_connected = true;
        Ok(&mut **self.session.insert(session))
    }

    /// After a failure the connection may be lost, or in the middle of a result.
    pub(super) fn discard(&mut self) {
        self.session = None;
    }
}
