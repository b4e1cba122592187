//! Follows which tables there are, and asks the worker for new tasks when that changes.

use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};

use connect_api::{ConnectError, ConnectorContext};
use parking_lot::Mutex;

use super::keys::STARTUP_LIMIT;
use super::settings::Settings;
use crate::error::DbError;
use crate::table::TableName;

#[derive(Debug, Default)]
struct CachedLayout {
    tables: Vec<TableName>,
    /// Whether tasks have been made of an earlier list.
    is_assigned: bool,
}

/// A thread, because connectors are called outside a runtime. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct Monitor {
    known: Arc<Mutex<CachedLayout>>,
    _running: mpsc::Sender<()>,
}

impl Monitor {
    /// Fails without a first list, so that running tasks are not replaced by one without tables.
    /// The worker then tries again.
    pub(super) fn start(
        settings: Settings,
        context: ConnectorContext,
    ) -> Result<Monitor, ConnectError> {
        let known = Arc::new(Mutex::new(CachedLayout::default()));
        let ((running, stopped), (looked, first_check)) = (mpsc::channel(), mpsc::sync_channel(1));
        let (shared, limit) = (Arc::clone(&known), settings.startup_limit);
        let follow = move || {
            loop {
                let result = check(&settings, &shared, &context);
                let mut wait = settings.table_poll_interval;
                if let Err(error) = &result {
                    tracing::warn!(connector = %context.name, %error, "the tables are not known; trying again");
                    wait = wait.min(settings.database.backoff);
                }
                let _ = looked.try_send(result);
                if stopped.recv_timeout(wait) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        };
        let thread = std::thread::Builder::new().name("jdbc-tables".to_owned()).spawn(follow);
        thread
            .map_err(|error| ConnectError::fatal(format!("failed to start a thread: {error}")))?;
        let late = |_| Err(DbError::Retriable(format!("no response within {STARTUP_LIMIT}")));
        first_check.recv_timeout(limit).unwrap_or_else(late).map_err(|failure| {
            ConnectError::retriable(failure.context("list the tables").to_string())
        })?;
        Ok(Monitor { known, _running: running })
    }

    pub(super) fn tables(&self) -> Vec<TableName> {
        let mut known = self.known.lock();
        known.is_assigned = true;
        known.tables.clone()
    }
}

fn check(
    settings: &Settings,
    known: &Mutex<CachedLayout>,
    context: &ConnectorContext,
) -> Result<(), DbError> {
    let Settings { database, selection, .. } = settings;
    let tables =
        database.query_once(async |session| selection.list(database.dialect, session).await)?;
    let is_outdated = {
        let mut known = known.lock();
        std::mem::replace(&mut known.tables, tables) != known.tables && known.is_assigned
    };
    if is_outdated {
        context.request_tasks();
    }
    Ok(())
}
