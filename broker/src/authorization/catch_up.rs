//! A node starts from its last snapshot, and applies ACLs only after catching up with the cluster.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::sync::Notify;

use super::Authorization;
use crate::cluster::{Cluster, Lifecycle, to_controller};
use crate::session::{CloseReason, Identity};

/// Maximum time a request waits for the ACLs.
const MAX_WAIT: Duration = Duration::from_secs(30);
/// Timeout of one attempt to catch up with the active controller.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(5);
const BACKOFF: Duration = Duration::from_millis(100);

/// Set once, when the image has all that was committed before this node started.
#[derive(Debug, Default)]
pub(super) struct CaughtUp {
    is_set: AtomicBool,
    was_set: Notify,
}

impl CaughtUp {
    pub(super) fn is_set(&self) -> bool {
        self.is_set.load(Ordering::Acquire)
    }

    fn set(&self) {
        self.is_set.store(true, Ordering::Release);
        self.was_set.notify_waiters();
    }
}

impl Authorization {
    /// Whether the image has all that was committed before this node started. Known only where
    /// there are ACLs or SASL logins.
    pub(crate) fn is_caught_up(&self) -> bool {
        self.caught_up.is_set()
    }

    /// Waits until caught up. Returns `false` on timeout.
    pub(crate) async fn wait_until_caught_up(&self) -> bool {
        let was_set = self.caught_up.was_set.notified();
        self.caught_up.is_set() || tokio::time::timeout(MAX_WAIT, was_set).await.is_ok()
    }

    /// Waits until [`Self::can_authorize`]. On timeout the client is disconnected rather than denied,
    /// so it retries.
    pub(crate) async fn wait_for_acls(&self, identity: &Identity) -> Result<(), CloseReason> {
        if self.can_authorize(identity) {
            return Ok(());
        }
        if self.wait_until_caught_up().await {
            return Ok(());
        }
        let principal = identity.principal.as_str();
        tracing::warn!(
            ?principal,
            "this node does not know the ACLs yet: if the principal is that of a node, add it to super.users"
        );
        Err(CloseReason::AclsNotLoaded)
    }
}

/// Called once a node is serving. By then a broker has applied all metadata up to its registration.
pub(crate) async fn catch_up(
    authorization: &Authorization,
    cluster: &Cluster,
    lifecycle: &Lifecycle,
    has_sasl: bool,
) {
    let is_needed = authorization.is_enabled() || has_sasl;
    if !is_needed || !lifecycle.is_serving() {
        return;
    }
    while !cluster.roles.broker && !to_controller::catch_up(cluster, ATTEMPT_TIMEOUT).await {
        tokio::time::sleep(BACKOFF).await;
    }
    authorization.caught_up.set();
}
