//! The open connections of a client.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use super::spawn;
use crate::connection::ConnectionConfig;
use crate::{CallError, ClientConfig, ClientSecurity, Connection};

/// A separate set of connections that isolates long-polling requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Lane(pub(super) u64);

impl Lane {
    /// Shared lane for short requests.
    pub(crate) const SHARED: Self = Self(0);
}

type Key = (String, Lane);
/// Locked while connecting, so that concurrent callers share the connection.
type Slot = Arc<tokio::sync::Mutex<Option<Connection>>>;

#[derive(Debug)]
pub(super) struct Pool {
    connector: Arc<Connector>,
    slots: Mutex<HashMap<Key, Slot>>,
}

#[derive(Debug)]
struct Connector {
    config: ConnectionConfig,
    security: ClientSecurity,
    /// A broker has accepted this client.
    has_connected: AtomicBool,
    /// Whether the last connection failed authentication and the failure was logged.
    is_rejected: AtomicBool,
}

impl Connector {
    async fn open(&self, address: &str) -> Result<Connection, CallError> {
        match Connection::open_secured(address, self.config.clone(), &self.security).await {
            Ok(connection) => {
                tracing::debug!(address, "connected");
                self.has_connected.store(true, Ordering::Relaxed);
                self.is_rejected.store(false, Ordering::Relaxed);
                Ok(connection)
            }
            Err(error)
                if error.is_authentication() && self.has_connected.load(Ordering::Relaxed) =>
            {
                if !self.is_rejected.swap(true, Ordering::Relaxed) {
                    tracing::warn!(%error, "the client keeps retrying");
                }
                Err(error.into_retriable())
            }
            Err(error) => Err(error),
        }
    }
}

impl Pool {
    pub(super) fn new(config: &ClientConfig, security: ClientSecurity) -> Self {
        let connector = Connector {
            config: ConnectionConfig {
                client_id: config.client_id.clone(),
                connect_timeout: Duration::from_millis(config.connect_timeout_ms.into()),
                request_timeout: config.request_timeout(),
                max_response_bytes: config.max_response_bytes,
            },
            security,
            has_connected: AtomicBool::new(false),
            is_rejected: AtomicBool::new(false),
        };
        Self { connector: Arc::new(connector), slots: Mutex::default() }
    }

    pub(super) fn security(&self) -> &ClientSecurity {
        &self.connector.security
    }

    /// Returns the open connection to `address`, or opens one.
    pub(super) async fn get(&self, address: &str, lane: Lane) -> Result<Connection, CallError> {
        let slot = Arc::clone(self.slots.lock().entry((address.to_owned(), lane)).or_default());
        if let Some(connection) =
            slot.try_lock().ok().and_then(|slot| open_connection(slot.as_ref()))
        {
            return Ok(connection);
        }
        let (address, connector) = (address.to_owned(), Arc::clone(&self.connector));
        spawn::run(async move {
            let mut slot = slot.lock().await;
            if let Some(connection) = open_connection(slot.as_ref()) {
                return Ok(connection);
            }
            *slot = None;
            let connection = connector.open(&address).await?;
            *slot = Some(connection.clone());
            Ok(connection)
        })
        .await
    }

    pub(super) fn is_open(&self, address: &str, lane: Lane) -> bool {
        let slots = self.slots.lock();
        let slot = slots.get(&(address.to_owned(), lane));
        slot.and_then(|s| s.try_lock().ok()?.as_ref().map(|c| !c.is_closed())).unwrap_or(false)
    }

    pub(super) fn close_lane(&self, lane: Lane) {
        self.slots.lock().retain(|(_, slot_lane), _| *slot_lane != lane);
    }
}

fn open_connection(slot: Option<&Connection>) -> Option<Connection> {
    slot.filter(|connection| !connection.is_closed()).cloned()
}
