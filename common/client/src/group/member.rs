//! The task of a member: join, heartbeats, join again, leave.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures_util::FutureExt;
use protocol::messages::leave_group_request::MemberIdentity;
use protocol::messages::{HeartbeatRequest, LeaveGroupRequest};
use protocol::{ApiKey, ErrorCode, Str};

use super::coordinator::Coordinator;
use super::{Assigned, GroupError, LostReason, MemberGeneration, Shared, cooperative, lost};
use crate::{ApiError, ClientError};

const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Reason that a generation ended.
enum ExitReason {
    /// A rebalance was requested.
    Rebalance,
    Lost(LostReason),
    Stopped,
}

/// Runs the member until it leaves.
pub(super) async fn run(shared: Arc<Shared>) {
    let stop = shared.stop.clone();
    let mut is_joining = false;
    loop {
        let joined = tokio::select! {
            () = stop.cancelled() => {
                is_joining = true;
                break;
            }
            joined = join(&shared) => joined,
            never = cooperative::send_heartbeats(&shared) => never,
        };
        let Some(assigned) = joined else { continue };
        tracing::debug!(
            group = shared.config.group_id,
            generation = assigned.generation,
            leader = assigned.is_leader(),
            "joined"
        );
        shared.protocol.before_assigned(&assigned).await;
        shared.protocol.assigned(assigned);
        let mut end = heartbeat_until_rebalance(&shared).await;
        if matches!(end, ExitReason::Rebalance) {
            end = revoke_with_heartbeats(&shared).await;
        }
        match end {
            ExitReason::Rebalance => {}
            ExitReason::Stopped => break,
            ExitReason::Lost(reason) => {
                lost::lose(&shared, reason).await;
                // A join sent after the stop could fence this member's successor.
                if stop.is_cancelled() {
                    break;
                }
            }
        }
    }
    // A pending join may block either existing connection.
    let leave_coordinator = Coordinator::new(&shared.coordinator.client, &shared.config.group_id);
    leave(&shared, if is_joining { &leave_coordinator } else { &shared.coordinator }).await;
    shared.ended.cancel();
}

/// Joins with retries. Returns `None` after a reported failure and a rejoin request.
async fn join(shared: &Shared) -> Option<Assigned> {
    // A non-empty id means that the member was already in the group.
    let member_id = shared.identity.lock().member_id.clone();
    let mut attempt = 0;
    loop {
        let has_retained_assignment = shared.retained_generation().is_some();
        if has_retained_assignment {
            // This join carries the latest metadata and satisfies earlier rejoin requests.
            let _ = shared.rejoin.notified().now_or_never();
        }
        let error = match shared.join_once().await {
            Ok(assigned) => return Some(assigned),
            Err(e) => e,
        };
        if has_retained_assignment {
            shared.lose_retained_on_error(&error);
        }
        match error.code() {
            // The coordinator returned the member id to use.
            Some(ErrorCode::MEMBER_ID_REQUIRED) => continue,
            Some(
                ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::ILLEGAL_GENERATION
                | ErrorCode::REBALANCE_IN_PROGRESS,
            ) => {}
            Some(ErrorCode::FENCED_INSTANCE_ID)
                if !member_id.is_empty() && shared.identity.lock().member_id == member_id =>
            {
                lost::wait_while_fenced(shared).await;
                return None;
            }
            // The id is new: either another new member fenced it, or a new coordinator has not
            // loaded it yet.
            Some(ErrorCode::FENCED_INSTANCE_ID) => {
                *shared.identity.lock() = MemberGeneration::NON_MEMBER;
            }
            _ if error.is_retriable() => {}
            _ => {
                tracing::warn!(group = shared.config.group_id, %error, "cannot join");
                shared.protocol.failed(group_error(shared, error));
                shared.rejoin.notified().await;
                return None;
            }
        }
        tracing::debug!(group = shared.config.group_id, %error, "joining again");
        tokio::time::sleep(shared.coordinator.client.config().backoff(attempt)).await;
        shared.lose_retained_if_expired();
        attempt += 1;
    }
}

pub(super) fn group_error(shared: &Shared, error: ClientError) -> GroupError {
    let group = shared.config.group_id.clone();
    match error {
        ClientError::Api(error) => GroupError::Refused { group, error },
        error => GroupError::Client { group, error },
    }
}

/// Heartbeats of one generation.
struct HeartbeatTimer<'a> {
    shared: &'a Shared,
    interval: tokio::time::Interval,
}

impl<'a> HeartbeatTimer<'a> {
    fn new(shared: &'a Shared) -> Self {
        let period = Duration::from_millis(shared.config.heartbeat_interval_ms.max(1).into());
        let mut interval = tokio::time::interval_at(tokio::time::Instant::now() + period, period);
        interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        Self { shared, interval }
    }

    /// Waits for the next heartbeat. Returns `None` if the generation continues.
    async fn tick(&mut self) -> Option<ExitReason> {
        self.interval.tick().await;
        if !self.shared.protocol.is_alive() {
            return Some(ExitReason::Lost(LostReason::NotAlive));
        }
        let sent = Instant::now();
        let identity = self.shared.identity.lock().clone();
        let code = match heartbeat(self.shared, &self.shared.coordinator, &identity).await {
            Ok(code) => code,
            Err(error) => {
                tracing::debug!(group = self.shared.config.group_id, %error, "heartbeat failed");
                return self.end_if_expired();
            }
        };
        self.shared.coordinator.observe_error(code.0);
        match code {
            ErrorCode::NONE => {
                self.shared.renew_session(sent);
                None
            }
            ErrorCode::REBALANCE_IN_PROGRESS => {
                self.shared.renew_session(sent);
                Some(ExitReason::Rebalance)
            }
            ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::FENCED_INSTANCE_ID => Some(ExitReason::Lost(LostReason::Expelled(code))),
            _ => self.end_if_expired(),
        }
    }

    fn end_if_expired(&self) -> Option<ExitReason> {
        self.shared.is_expired().then_some(ExitReason::Lost(LostReason::SessionTimeout))
    }
}

/// Sends one heartbeat as `identity`.
pub(super) async fn heartbeat(
    shared: &Shared,
    coordinator: &Coordinator,
    identity: &MemberGeneration,
) -> Result<ErrorCode, ClientError> {
    let session = Duration::from_millis(shared.config.session_timeout_ms.into());
    let request = HeartbeatRequest {
        group_id: Str::copy(&shared.config.group_id),
        generation_id: identity.generation,
        member_id: identity.member_id.clone(),
        group_instance_id: shared.config.group_instance_id.as_deref().map(Str::copy),
    };
    let timeout = session.min(coordinator.client.config().request_timeout());
    let sent = Instant::now();
    let code = ErrorCode(coordinator.call_within(&request, timeout).await?.error_code);
    if matches!(code, ErrorCode::NONE | ErrorCode::REBALANCE_IN_PROGRESS) {
        shared.protocol.heartbeat_accepted(sent, code == ErrorCode::REBALANCE_IN_PROGRESS);
    }
    Ok(code)
}

/// Sends heartbeats until the generation ends.
async fn heartbeat_until_rebalance(shared: &Shared) -> ExitReason {
    let mut timer = HeartbeatTimer::new(shared);
    loop {
        tokio::select! {
            () = shared.stop.cancelled() => return ExitReason::Stopped,
            () = shared.rejoin.notified() => return ExitReason::Rebalance,
            end = timer.tick() => if let Some(end) = end { return end },
        }
    }
}

/// Runs the protocol's revocation while heartbeats continue.
async fn revoke_with_heartbeats(shared: &Shared) -> ExitReason {
    let mut timer = HeartbeatTimer::new(shared);
    let mut revoked = shared.protocol.revoke();
    loop {
        tokio::select! {
            () = shared.stop.cancelled() => return ExitReason::Stopped,
            () = &mut revoked => return ExitReason::Rebalance,
            end = timer.tick() => match end {
                None | Some(ExitReason::Rebalance) => {}
                Some(end) => return end,
            },
        }
    }
}

/// Sends LeaveGroup once. A static member does so only when leaving permanently.
pub(super) async fn leave(shared: &Shared, coordinator: &Coordinator) {
    let identity = std::mem::replace(&mut *shared.identity.lock(), MemberGeneration::NON_MEMBER);
    let instance_id = shared.config.group_instance_id.as_deref().map(Str::copy);
    let is_returning =
        instance_id.is_some() && !shared.is_leaving_permanently.load(Ordering::Relaxed);
    if identity.member_id.is_empty() || is_returning {
        return;
    }
    let leaving = async {
        let connection = coordinator.connection().await?;
        let mut request = LeaveGroupRequest {
            group_id: Str::copy(&shared.config.group_id),
            ..Default::default()
        };
        // Version 3 introduced batched leaves.
        if connection.version(ApiKey::LeaveGroup).is_some_and(|v| v >= 3) {
            let member = MemberIdentity {
                member_id: identity.member_id,
                group_instance_id: instance_id,
                ..Default::default()
            };
            request.members.push(member);
        } else {
            request.member_id = identity.member_id;
        }
        let response = connection.call(&request).await?;
        ApiError::check(response.error_code)?;
        Ok::<(), ClientError>(())
    };
    match tokio::time::timeout(LEAVE_TIMEOUT, leaving).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => {
            tracing::debug!(group = shared.config.group_id, %error, "failed to leave the group");
        }
        Err(_) => tracing::debug!(group = shared.config.group_id, "leaving: no answer"),
    }
}
