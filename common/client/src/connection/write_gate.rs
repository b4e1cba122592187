//! Delays queued requests while the connection is throttled or its lease is uncertain.

use super::Shared;
use crate::consumer::{LEASE_POLL_INTERVAL, LeaseState};

/// Waits until requests may be written. Returns `false` if the lease ends, even while throttled.
pub(super) async fn until_writable(shared: &Shared) -> bool {
    let Some(lease) = shared.lease.get() else {
        shared.throttle.wait().await;
        return true;
    };
    loop {
        match lease.state() {
            LeaseState::Ended => return false,
            LeaseState::Valid if !shared.throttle.is_throttled() => return true,
            LeaseState::Valid | LeaseState::Uncertain => {
                tokio::time::sleep(LEASE_POLL_INTERVAL).await;
            }
        }
    }
}
