//! What keeps a queued request from the socket: a broker's pause, and a lease that is in doubt.

use super::Shared;
use crate::consumer::{ASK_AGAIN, Leave};

/// Waits until requests may be written. False when the connection's lease has ended, which it can within a pause.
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
