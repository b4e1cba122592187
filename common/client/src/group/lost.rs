//! Handling of lost membership. The member rejoins unless it has been fenced.
//!
//! Only a static member (KIP-345) is fenced, by another process with the same `group.instance.id`.
//! Rejoining would make the two fence each other repeatedly.

use std::time::Duration;

use futures_util::FutureExt;
use protocol::ErrorCode;

use super::member::{heartbeat, leave};
use super::{GroupError, LostReason, MemberGeneration, Shared};
use crate::ApiError;

/// Gives up the membership, and waits until the member may join again, or is stopped.
pub(super) async fn lose(shared: &Shared, reason: LostReason) {
    tracing::warn!(group = shared.config.group_id, ?reason, "out of the group");
    let last = shared.identity.lock().clone();
    if reason == LostReason::NotAlive {
        leave(shared, &shared.coordinator).await;
    }
    *shared.identity.lock() = MemberGeneration::NON_MEMBER;
    shared.protocol.lost(reason.clone());
    let may_join = async {
        let is_replaced = match reason {
            LostReason::Expelled(code) => code == ErrorCode::FENCED_INSTANCE_ID,
            LostReason::SessionTimeout => is_replaced(shared, &last).await,
            LostReason::NotAlive => {
                wait_until_alive(shared).await;
                is_replaced(shared, &last).await
            }
        };
        if is_replaced {
            wait_while_fenced(shared).await;
        }
    };
    tokio::select! {
        () = shared.stop.cancelled() => {}
        () = may_join => {}
    }
}

/// Reports that the member was fenced and waits for an explicit rejoin request.
pub(super) async fn wait_while_fenced(shared: &Shared) {
    *shared.identity.lock() = MemberGeneration::NON_MEMBER;
    // Discard rejoin requests from before the fencing.
    let _ = shared.rejoin.notified().now_or_never();
    let instance_id = shared.config.group_instance_id.as_deref().unwrap_or_default();
    let message =
        format!("another member has joined with the same group.instance.id, {instance_id}");
    let error = ApiError { code: ErrorCode::FENCED_INSTANCE_ID, message: Some(message) };
    let error = GroupError::Refused { group: shared.config.group_id.clone(), error };
    tracing::warn!(%error, "not joining again");
    shared.protocol.failed(error);
    shared.rejoin.notified().await;
}

/// Checks whether this static member's last identity was fenced. Joining without a member id would
/// fence the new holder.
async fn is_replaced(shared: &Shared, last: &MemberGeneration) -> bool {
    if shared.config.group_instance_id.is_none() || last.member_id.is_empty() {
        return false;
    }
    let mut attempt = 0;
    loop {
        match heartbeat(shared, &shared.coordinator, last).await {
            // REBALANCE_IN_PROGRESS is also a conclusive response.
            Ok(code) if !code.is_retriable() || code == ErrorCode::REBALANCE_IN_PROGRESS => {
                return code == ErrorCode::FENCED_INSTANCE_ID;
            }
            Ok(code) => shared.coordinator.observe_error(code.0),
            // Joining fails for the same reason, and reports it.
            Err(error) if !error.is_retriable() => return false,
            Err(error) => {
                tracing::debug!(group = shared.config.group_id, %error, "asking for the place");
            }
        }
        tokio::time::sleep(shared.coordinator.client.config().backoff(attempt)).await;
        attempt += 1;
    }
}

/// Waits until the protocol is alive again.
pub(super) async fn wait_until_alive(shared: &Shared) {
    let period = Duration::from_millis(shared.config.heartbeat_interval_ms.max(1).into());
    while !shared.protocol.is_alive() {
        tokio::select! {
            () = shared.rejoin.notified() => {}
            () = tokio::time::sleep(period) => {}
        }
    }
}
