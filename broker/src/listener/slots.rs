//! [`Open`]: counts connections for as long as they last.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

use super::limits::{Admission, Caller, ConnectionLimits, Connections};

#[derive(Debug)]
pub(super) struct Open {
    connections: Mutex<Connections>,
    ended: Notify,
    begun: Instant,
}

/// An open connection, until it is dropped.
pub(super) struct Slot {
    open: Arc<Open>,
    ip: IpAddr,
}

impl Open {
    pub(super) fn new() -> Arc<Self> {
        Arc::new(Self {
            connections: Mutex::default(),
            ended: Notify::new(),
            begun: Instant::now(),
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
        caller: Caller,
        limits: &ConnectionLimits,
    ) -> Result<(Slot, Duration), Admission> {
        let now_us = u64::try_from(self.begun.elapsed().as_micros()).unwrap_or(u64::MAX);
        let admission = self.connections.lock().admit(caller, limits, now_us);
        let Admission::Served { wait_us } = admission else { return Err(admission) };
        Ok((Slot { open: Arc::clone(self), ip: caller.ip }, Duration::from_micros(wait_us)))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.open.connections.lock().ended(self.ip);
        self.open.ended.notify_one();
    }
}
