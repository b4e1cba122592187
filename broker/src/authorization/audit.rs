//! Logs denials, and limits the lines of repeated requests. `api::audit` logs changes.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use http_server::audit::{admit_denial, truncate};
use parking_lot::Mutex;
use protocol::latest::ApiKey;
use security::acl::{Operation, ResourceType};

use crate::session::Identity;

/// Commits, and failures, that are logged at the start of a streak.
const LOGGED_REQUESTS: u32 = 5;
/// Time without requests that ends a streak.
const STREAK_TIMEOUT_MS: u64 = 600_000;
const MAX_STREAKS: usize = 50_000;

pub(crate) fn denied(
    identity: &Identity,
    api: ApiKey,
    operation: Operation,
    (resource_type, name): (ResourceType, &str),
) {
    let Some(left_out) = admit_denial() else { return };
    let resource = format!("{resource_type:?}:{name}");
    tracing::info!(
        target: "audit",
        interface = "kafka",
        principal = truncate(identity.principal.as_str()),
        address = %identity.peer.ip().to_canonical(),
        api = api.name(),
        ?operation,
        resource = truncate(&resource),
        outcome = "denied",
        left_out = (left_out > 0).then_some(left_out),
        "denied"
    );
}

/// Requests that ordinary clients repeat indefinitely, by connection and hash of the group.
///
/// An offset reset is the same request as the commit of a consumer with manually assigned
/// partitions. Only the consumer keeps repeating it. Clients also retry the automatic creation of
/// topics, which has no group.
#[derive(Debug, Default)]
pub(crate) struct Streaks(Mutex<BTreeMap<(SocketAddr, u64), Streak>>);

/// The requests of one connection for one group. Clones share the counts.
#[derive(Clone, Debug, Default)]
pub(crate) struct Streak {
    commits: Arc<AtomicU32>,
    failures: Arc<AtomicU32>,
    expires_ms: u64,
}

impl Streak {
    /// Returns whether further commits are omitted from the log.
    pub(crate) fn is_routine(&self) -> bool {
        self.commits.load(Ordering::Relaxed) >= LOGGED_REQUESTS
    }

    /// Counts a failed request, and returns whether to log it.
    pub(crate) fn admit_failure(&self) -> bool {
        self.failures.fetch_add(1, Ordering::Relaxed) < LOGGED_REQUESTS
    }

    /// Counts a successful commit.
    pub(crate) fn extend(&self) {
        self.commits.fetch_add(1, Ordering::Relaxed);
    }
}

impl Streaks {
    /// Returns the streak that a request belongs to.
    pub(crate) fn get(&self, peer: SocketAddr, group: &str, now_ms: u64) -> Streak {
        let group = BuildHasherDefault::<DefaultHasher>::new().hash_one(group);
        let mut streaks = self.0.lock();
        if streaks.len() >= MAX_STREAKS {
            // Forgetting a streak only logs more.
            streaks.clear();
        }
        let streak = streaks.entry((peer, group)).or_default();
        if now_ms >= streak.expires_ms {
            *streak = Streak::default();
        }
        streak.expires_ms = now_ms + STREAK_TIMEOUT_MS;
        streak.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_limited_and_do_not_hide_a_success() {
        let streak = Streak::default();
        assert_eq!((0..100).filter(|_| streak.admit_failure()).count(), 5);
        assert!(!streak.is_routine());
    }

    #[test]
    fn committing_consumer_does_not_hide_other_resets() {
        let streaks = Streaks::default();
        let is_logged = |peer, group, now_ms| {
            let streak = streaks.get(peer, group, now_ms);
            let is_logged = !streak.is_routine();
            streak.extend();
            is_logged
        };
        let [consumer, tool] = [1, 2].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        assert_eq!((0..100).filter(|ms| is_logged(consumer, "a", *ms)).count(), 5);
        assert!(is_logged(tool, "a", 100));
        assert!(is_logged(consumer, "b", 100));
        assert!(is_logged(consumer, "a", 100 + STREAK_TIMEOUT_MS));
    }
}
