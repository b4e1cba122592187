//! Cooperative members, which keep their assignment while rejoining (KIP-429).

use std::time::{Duration, Instant};

use protocol::ErrorCode;

use super::coordinator::Coordinator;
use super::member::heartbeat;
use super::{LostReason, Shared};
use crate::ClientError;

impl Shared {
    /// Returns the generation of the retained assignment, if any.
    pub(super) fn retained_generation(&self) -> Option<i32> {
        let generation = self.identity.lock().generation;
        (generation >= 0 && self.protocol.keeps_while_joining()).then_some(generation)
    }

    /// Returns the connection for joins. A pending join blocks its connection, which must not delay
    /// a cooperative member's commits and heartbeats.
    pub(super) fn join_coordinator(&self) -> &Coordinator {
        if self.retained_generation().is_some() { &self.join_connection } else { &self.coordinator }
    }

    /// Reports the retained assignment as lost if the session expired between join attempts. The
    /// coordinator may silently accept the next join as a new member.
    pub(super) fn lose_retained_if_expired(&self) {
        if self.retained_generation().is_some() && self.is_expired() {
            self.report_lost(LostReason::SessionTimeout);
        }
    }

    /// Reports the retained assignment as lost if a join error means that it may be reassigned.
    pub(super) fn lose_retained_on_error(&self, error: &ClientError) {
        let code = error.code().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
        let is_expelled = match code {
            // The generation ended before the sync, so the member keeps its previous assignment.
            ErrorCode::REBALANCE_IN_PROGRESS | ErrorCode::MEMBER_ID_REQUIRED => false,
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::FENCED_INSTANCE_ID => true,
            _ => !error.is_retriable(),
        };
        if is_expelled {
            self.report_lost(LostReason::Expelled(code));
        }
    }

    fn report_lost(&self, reason: LostReason) {
        self.identity.lock().generation = -1;
        self.protocol.lost(reason);
    }
}

/// Sends heartbeats during a cooperative join, to keep confirming the assignment. Never returns.
pub(super) async fn send_heartbeats(shared: &Shared) -> ! {
    if shared.retained_generation().is_none() {
        std::future::pending::<!>().await;
    }
    let coordinator = &*shared.coordinator;
    let period = Duration::from_millis(shared.config.heartbeat_interval_ms.max(1).into());
    loop {
        tokio::time::sleep(period).await;
        let sent = Instant::now();
        let identity = shared.identity.lock().clone();
        if identity.generation < 0 {
            continue;
        }
        match heartbeat(shared, coordinator, &identity).await {
            Ok(ErrorCode::NONE | ErrorCode::REBALANCE_IN_PROGRESS) => {
                shared.renew_session(sent);
            }
            // The join response determines how to handle this error.
            Ok(code) => coordinator.observe_error(code.0),
            Err(error) => {
                tracing::debug!(group = shared.config.group_id, %error, "heartbeat failed");
            }
        }
    }
}
