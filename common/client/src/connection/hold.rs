//! Delays queued requests while the connection is throttled or its lease is uncertain.

use super::Shared;
use crate::consumer::{ASK_AGAIN, Leave};

/// Waits until requests may be written. Returns `false` if the lease ends, even while throttled.
pub(super) async fn until_writable(shared: &Shared) -> bool {
    let Some(lease) = shared.lease.get() else {
        shared.throttle.wait().await;
        return true;
    };
    loop {
        match lease.leave() {
            Leave::Ended => return false,
            Leave::Granted if !shared.throttle.is_paused() => return true,
            Leave::Granted | Leave::Doubtful => tokio::time::sleep(ASK_AGAIN).await,
        }
    }
}
