//! A member that keeps what it has while it joins the next generation (KIP-429).

use std::convert::Infallible;
use std::time::{Duration, Instant};

use protocol::ErrorCode;

use super::coordinator::Coordinator;
use super::member::heartbeat;
use super::{LostReason, Shared};
use crate::ClientError;

impl Shared {
    /// The generation of what the member keeps, if it keeps something.
    pub(super) fn kept_generation(&self) -> Option<i32> {
        let generation = self.identity.lock().generation;
        (generation >= 0 && self.protocol.keeps_while_joining()).then_some(generation)
    }

    /// Where the member sends its joins. The coordinator reads nothing that comes behind one on the same connection before it has
    /// answered it, and commits and heartbeats of a member that works on must not wait for that.
    pub(super) fn joins_at(&self) -> &Coordinator {
        if self.kept_generation().is_some() { &self.joins } else { &self.coordinator }
    }

    /// Reports as lost what was kept, if the session has ended between two attempts to join: a coordinator may take the next one for
    /// that of a new member, and answer without an error.
    pub(super) fn lose_kept_if_expired(&self) {
        if self.kept_generation().is_some() && self.is_expired() {
            self.report_lost(LostReason::SessionTimeout);
        }
    }

    /// Reports as lost what was kept, if the coordinator has answered a join with an error after which others may have it.
    pub(super) fn lose_kept(&self, error: &ClientError) {
        let code = error.code().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR);
        let is_out = match code {
            // The generation has ended before the member knew what it was assigned: it still has what it had.
            ErrorCode::REBALANCE_IN_PROGRESS | ErrorCode::MEMBER_ID_REQUIRED => false,
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::FENCED_INSTANCE_ID => true,
            _ => !error.is_retriable(),
        };
        if is_out {
            self.report_lost(LostReason::Expelled(code));
        }
    }

    fn report_lost(&self, reason: LostReason) {
        self.identity.lock().generation = -1;
        self.protocol.lost(reason);
    }
}

/// Heartbeats of a member that works on while it joins: whether it may is known only as long as the coordinator answers. Does not end.
pub(super) async fn send_heartbeats(shared: &Shared) -> Infallible {
    if shared.kept_generation().is_none() {
        return std::future::pending().await;
    }
    let coordinator = &*shared.coordinator;
    let period = Duration::from_millis(shared.config.heartbeat_interval_ms.max(1).into());
    loop {
        tokio::time::sleep(period).await;
        let (sent, identity) = (Instant::now(), shared.identity.lock().clone());
        if identity.generation < 0 {
            continue;
        }
        match heartbeat(shared, coordinator, &identity).await {
            Ok(ErrorCode::NONE | ErrorCode::REBALANCE_IN_PROGRESS) => {
                shared.heard_of_coordinator(sent);
            }
            // The answer to the join says what this means.
            Ok(code) => coordinator.note(code.0),
            Err(error) => {
                tracing::debug!(group = shared.config.group_id, %error, "no heartbeat");
            }
        }
    }
}
