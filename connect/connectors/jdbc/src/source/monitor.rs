//! Follows which tables there are, and asks the worker for new tasks when that changes.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};

use connect_api::{ConnectError, ConnectorContext};
use parking_lot::Mutex;

use super::settings::Settings;
use crate::table::TableName;

#[derive(Debug, Default)]
struct Known {
    tables: Vec<TableName>,
    /// Whether tasks have been made of an earlier list.
    is_shared_out: bool,
}

/// A thread, because connectors are called outside a runtime. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct Monitor {
    known: Arc<Mutex<Known>>,
    _running: mpsc::Sender<()>,
}

impl Monitor {
    /// Waits for the first look. A database that does not answer is no error: it is asked again.
    pub(super) fn start(
        settings: Settings,
        context: ConnectorContext,
    ) -> Result<Monitor, ConnectError> {
        let known = Arc::new(Mutex::new(Known::default()));
        let ((running, stopped), (looked, first_look)) = (mpsc::channel(), mpsc::sync_channel(1));
        let (shared, limit) = (Arc::clone(&known), settings.startup_limit);
        let follow = move || {
            loop {
                let wait = look(&settings, &shared, &context);
                let _ = looked.try_send(());
                if stopped.recv_timeout(wait) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        };
        let thread = std::thread::Builder::new().name("jdbc-tables".to_owned()).spawn(follow);
        thread
            .map_err(|error| ConnectError::fatal(format!("failed to start a thread: {error}")))?;
        let _ = first_look.recv_timeout(limit);
        Ok(Monitor { known, _running: running })
    }

    pub(super) fn tables(&self) -> Vec<TableName> {
        let mut known = self.known.lock();
        known.is_shared_out = true;
        known.tables.clone()
    }
}

/// Gives the time until the next look.
fn look(
    settings: &Settings,
    known: &Mutex<Known>,
    context: &ConnectorContext,
) -> std::time::Duration {
    let Settings { database, selection, table_poll_interval, .. } = settings;
    match database.look(async |session| selection.list(database.dialect, session).await) {
        Ok(tables) => {
            let is_outdated = {
                let mut known = known.lock();
                std::mem::replace(&mut known.tables, tables) != known.tables && known.is_shared_out
            };
            if is_outdated {
                context.request_tasks();
            }
            *table_poll_interval
        }
        Err(error) => {
            tracing::warn!(connector = %context.name, %error, "the tables are not known; trying again");
            database.backoff.min(*table_poll_interval)
        }
    }
}
