//! Decides when a changed lag is worth a status write. No I/O.
//!
//! Lag changes constantly, and each write reaches etcd and every watcher, including the controller.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use crds::StreamsAppStatus;
use crds::lag::ConsumerLag;

/// Minimum interval between changes of `status.consumerLag`.
const GROUP_INTERVAL: Duration = Duration::from_secs(60);
/// Minimum interval between changes of the lag that Streams workers report.
const WORKER_INTERVAL: Duration = Duration::from_secs(10);

/// The last write of `status.consumerLag`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Written {
    pub(crate) lag: Option<ConsumerLag>,
    pub(crate) at: Instant,
}

impl Written {
    pub(crate) fn is_outdated(self, lag: Option<ConsumerLag>, now: Instant) -> bool {
        let Some(old) = self.lag else { return lag.is_some() };
        let differs = |old: i64, new: i64| old.abs_diff(new) > old.unsigned_abs() / 10;
        now.duration_since(self.at) >= GROUP_INTERVAL
            && lag.is_none_or(|new| {
                differs(old.records, new.records) || differs(old.seconds, new.seconds)
            })
    }
}

/// The times at which the lag in StreamsApp statuses recently changed, by UID.
///
/// A status write triggers a reconcile. For a busy app, that would find another lag and write
/// again.
#[derive(Debug, Default)]
pub(crate) struct LagThrottle(Mutex<HashMap<String, Instant>>);

impl LagThrottle {
    /// Keeps the lag of `before` in `status` if it changed recently.
    pub(crate) fn limit(
        &self,
        uid: &str,
        before: &StreamsAppStatus,
        status: &mut StreamsAppStatus,
        now: Instant,
    ) {
        let mut held = status.clone();
        held.lag = held.lag.map(|new| before.lag.unwrap_or(new));
        for (worker, before) in held.workers.iter_mut().zip(&before.workers) {
            worker.lag = worker.lag.map(|new| before.lag.unwrap_or(new));
        }
        let mut changes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        changes.retain(|_, at| now.duration_since(*at) < WORKER_INTERVAL);
        if changes.contains_key(uid) {
            *status = held;
        } else if *status != held {
            changes.insert(uid.to_owned(), now);
        }
    }
}
