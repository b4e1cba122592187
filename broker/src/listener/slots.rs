//! [`ConnectionCounter`]: counts connections for as long as they last.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::limits::{Admission, ConnectionLimits, Connections, Peer};
use crate::platform::Instant;

#[derive(Debug)]
pub(super) struct ConnectionCounter {
    connections: Mutex<Connections>,
    ended: Notify,
    created_at: Instant,
}

/// An open connection, until it is dropped.
pub(super) struct Slot {
    open: Arc<ConnectionCounter>,
    ip: IpAddr,
}

impl ConnectionCounter {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            connections: Mutex::default(),
            ended: Notify::new(),
            created_at: Instant::now(),
        })
    }

    pub(super) fn has_capacity(&self, limits: &ConnectionLimits) -> bool {
        self.connections.lock().has_capacity(limits)
    }

    /// Returns when a connection has ended.
    pub(super) async fn ended(&self) {
        self.ended.notified().await;
    }

    /// Counts a connection and returns its delay, or the rejection.
    pub(super) fn admit(
        self: &Arc<Self>,
        candidate: Peer,
        limits: &ConnectionLimits,
    ) -> Result<(Slot, Duration), Admission> {
        let now_us = u64::try_from(self.created_at.elapsed().as_micros()).unwrap_or(u64::MAX);
        let admission = self.connections.lock().admit(candidate, limits, now_us);
        let Admission::Accepted { wait_us } = admission else { return Err(admission) };
        Ok((Slot { open: Arc::clone(self), ip: candidate.ip }, Duration::from_micros(wait_us)))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.open.connections.lock().ended(self.ip);
        self.open.ended.notify_one();
    }
}
