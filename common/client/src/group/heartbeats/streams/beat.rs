//! The heartbeats of a member of a streams group.

use std::time::{Duration, Instant};

use protocol::messages::leave_group_request::MemberIdentity;
use protocol::messages::{
    LeaveGroupRequest, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};
use protocol::{ErrorCode, Str};

use super::StreamsMember;
use super::answers::{Statuses, after_error};
use super::tasks::{self, Kind, Role, Tasks};
use crate::group::coordinator::Coordinator;
use crate::group::heartbeats::assignment::Member;
use crate::group::heartbeats::beat::{JOINING, LEAVE_TIMEOUT, LEAVING, Pace};
use crate::group::heartbeats::{AssignedConsumer, End};
use crate::group::{Identity, LostReason, Shared};
use crate::{ApiError, ClientError};

pub(super) struct Beat<'a> {
    shared: &'a Shared,
    who: &'a StreamsMember,
    epoch: i32,
    pace: Pace,
    joining_since: Instant,
    statuses: Statuses,
}

impl<'a> Beat<'a> {
    pub(super) fn new(shared: &'a Shared, who: &'a StreamsMember) -> Self {
        let (pace, statuses) = (Pace::new(shared), Statuses::default());
        Self { shared, who, epoch: JOINING, pace, joining_since: Instant::now(), statuses }
    }

    pub(super) fn epoch(&self) -> i32 {
        self.epoch
    }

    pub(super) fn is_delayed(&self) -> bool {
        self.statuses.is_delayed
    }

    pub(super) fn has_failed(&self) -> bool {
        self.pace.has_failed()
    }

    pub(super) fn pause(&self, member: &Member<Kind>) -> Duration {
        self.pace.pause(self.shared, member.unchanged())
    }

    /// Sends one heartbeat. Returns `None` if the membership continues.
    pub(super) async fn send(
        &mut self,
        member: &mut Member<Kind>,
        consumer: &dyn AssignedConsumer,
    ) -> Option<End> {
        let shared = self.shared;
        if !consumer.is_alive() {
            return Some(End::Lost(LostReason::NotAlive));
        }
        let (held, sent) = (member.held().clone(), Instant::now());
        let timeout = shared.heartbeat_timeout();
        let response = match exchange(&shared.coordinator, &self.request(&held), timeout).await {
            Ok(response) => response,
            Err(error) => {
                tracing::debug!(group = shared.config.group_id, %error, "no heartbeat");
                self.pace.failed();
                member.unanswered();
                return after_error(error, self.epoch == JOINING, shared.is_expired());
            }
        };
        self.epoch = response.member_epoch;
        self.pace.answered(response.heartbeat_interval_ms);
        shared.heard_of_coordinator(sent);
        shared.set_identity(self.who.member_id.clone(), self.epoch);
        member.answered((Vec::new(), held), tasks::assigned(&response), Instant::now());
        let taken = self.statuses.take(response.status.as_ref()?, self.joining_since.elapsed());
        taken.err().map(|error| End::Refused(error.into()))
    }

    /// Builds a heartbeat. Always lists the tasks, because the coordinator may await revocation of
    /// one that never started. Omits task offsets, which Kafka 4.3 rejects.
    fn request(&self, held: &Tasks) -> StreamsGroupHeartbeatRequest {
        let mut request = StreamsGroupHeartbeatRequest {
            active_tasks: Some(tasks::listed(held, Role::Active)),
            standby_tasks: Some(tasks::listed(held, Role::Standby)),
            warmup_tasks: Some(Vec::new()),
            ..request(&self.shared.coordinator, self.who.member_id.clone(), self.epoch)
        };
        if self.epoch == JOINING {
            let timeout_ms = self.shared.config.rebalance_timeout_ms;
            request.rebalance_timeout_ms = i32::try_from(timeout_ms).unwrap_or(i32::MAX);
            request.topology = Some(self.who.topology.clone());
            request.process_id = Some(self.who.process_id.clone());
            request.client_tags = Some(Vec::new());
        }
        request
    }
}

fn request(to: &Coordinator, member_id: Str, member_epoch: i32) -> StreamsGroupHeartbeatRequest {
    let group_id = Str::copy(&to.group);
    StreamsGroupHeartbeatRequest { group_id, member_id, member_epoch, ..Default::default() }
}

async fn exchange(
    coordinator: &Coordinator,
    request: &StreamsGroupHeartbeatRequest,
    timeout: Duration,
) -> Result<StreamsGroupHeartbeatResponse, ClientError> {
    let response = coordinator.call_within(request, timeout).await?;
    coordinator.note(response.error_code);
    ApiError::check_with(response.error_code, response.error_message.as_ref())?;
    Ok(response)
}

/// Removes a member from the group if present, without retrying.
pub(crate) async fn remove(coordinator: &Coordinator, member_id: Str) -> Result<(), ClientError> {
    match exchange(coordinator, &request(coordinator, member_id, LEAVING), LEAVE_TIMEOUT).await {
        Err(error) if error.code() != Some(ErrorCode::UNKNOWN_MEMBER_ID) => Err(error),
        _ => Ok(()),
    }
}

pub(super) async fn leave(shared: &Shared) {
    let Identity { member_id, .. } =
        std::mem::replace(&mut *shared.identity.lock(), Identity::NOBODY);
    if !member_id.is_empty()
        && let Err(error) = remove(&shared.coordinator, member_id).await
    {
        tracing::debug!(group = shared.config.group_id, %error, "leaving");
    }
}

/// Removes the predecessors of `who`. On failure they stay until their sessions expire.
pub(super) async fn remove_previous(shared: &Shared, who: &StreamsMember) {
    let group = &shared.config.group_id;
    if let Some(id) = &who.previous_member_id
        && let Err(error) = remove(&shared.coordinator, id.clone()).await
    {
        tracing::debug!(group, %error, "removing the previous member");
    }
    if who.previous_instance_id.is_some() {
        let group_instance_id = who.previous_instance_id.clone();
        let members = vec![MemberIdentity { group_instance_id, ..Default::default() }];
        let request =
            LeaveGroupRequest { group_id: Str::copy(group), members, ..Default::default() };
        if let Err(error) = shared.coordinator.call_within(&request, LEAVE_TIMEOUT).await {
            tracing::debug!(group, %error, "removing the previous static member");
        }
    }
}
