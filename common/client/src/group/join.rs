//! One round of joining: JoinGroup, the leader's assignment, SyncGroup.

use std::time::{Duration, Instant};

use bytes::Bytes;
use protocol::messages::join_group_request::JoinGroupRequestProtocol;
use protocol::messages::join_group_response::JoinGroupResponseMember;
use protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use protocol::messages::{JoinGroupRequest, JoinGroupResponse, SyncGroupRequest};
use protocol::{ErrorCode, Str};

use super::{Assigned, JoinedMember, MemberGeneration, Shared};
use crate::{ApiError, ClientError};

/// Time allowed for a JoinGroup response beyond the rebalance timeout.
const JOIN_GRACE: Duration = Duration::from_secs(5);

impl Shared {
    fn instance_id(&self) -> Option<Str> {
        self.config.group_instance_id.as_deref().map(Str::copy)
    }

    pub(super) fn set_identity(&self, member_id: Str, generation: i32) {
        *self.identity.lock() = MemberGeneration { member_id, generation };
    }

    /// Makes one attempt to join. Member id errors update the identity for the next attempt.
    pub(super) async fn join_once(&self) -> Result<Assigned, ClientError> {
        self.protocol.before_join().await;
        let joined = self.join_group().await?;
        let is_leader = joined.leader == joined.member_id;
        let assignments = if is_leader && !joined.skip_assignment {
            self.assign(&joined).await?
        } else {
            Vec::new()
        };
        if is_leader && joined.skip_assignment {
            self.protocol.leads_again(&members(&joined));
        }
        // The process may be paused for longer than its session while awaiting the response.
        let sent = Instant::now();
        let data = self.sync_group(&joined, assignments).await?;
        self.renew_session(sent);
        self.protocol.synced(sent);
        self.set_identity(Str::copy(&joined.member_id), joined.generation_id);
        Ok(Assigned {
            member_id: Str::copy(&joined.member_id),
            generation: joined.generation_id,
            leader_id: Str::copy(&joined.leader),
            protocol: Str::copy(joined.protocol_name.as_deref().unwrap_or_default()),
            data: Bytes::copy_from_slice(&data),
        })
    }

    async fn join_group(&self) -> Result<JoinGroupResponse, ClientError> {
        let millis = |ms: u32| i32::try_from(ms).unwrap_or(i32::MAX);
        // Read separately, because the lock must not be held when calling the protocol.
        let member_id = self.identity.lock().member_id.clone();
        let request = JoinGroupRequest {
            group_id: Str::copy(&self.config.group_id),
            session_timeout_ms: millis(self.config.session_timeout_ms),
            rebalance_timeout_ms: millis(self.config.rebalance_timeout_ms),
            member_id,
            group_instance_id: self.instance_id(),
            protocol_type: self.protocol.protocol_type(),
            protocols: self
                .protocol
                .protocols()
                .into_iter()
                .map(|(name, metadata)| JoinGroupRequestProtocol { name, metadata })
                .collect(),
            ..Default::default()
        };
        let timeout = Duration::from_millis(self.config.rebalance_timeout_ms.into()) + JOIN_GRACE;
        let coordinator = self.join_coordinator();
        let response = coordinator.call_within(&request, timeout).await?;
        coordinator.observe_error(response.error_code);
        match ErrorCode(response.error_code) {
            ErrorCode::MEMBER_ID_REQUIRED => {
                self.set_identity(Str::copy(&response.member_id), -1);
            }
            ErrorCode::UNKNOWN_MEMBER_ID | ErrorCode::ILLEGAL_GENERATION => {
                *self.identity.lock() = MemberGeneration::NON_MEMBER;
            }
            _ => {}
        }
        ApiError::check(response.error_code)?;
        // Retained partitions move to the new generation. Commits and heartbeats of older ones are
        // now rejected.
        let generation = self.retained_generation().map_or(-1, |_| response.generation_id);
        // The coordinator now knows this id, even if the round fails.
        self.set_identity(Str::copy(&response.member_id), generation);
        Ok(response)
    }

    async fn assign(
        &self,
        joined: &JoinGroupResponse,
    ) -> Result<Vec<SyncGroupRequestAssignment>, ClientError> {
        let members = members(joined);
        let protocol = joined.protocol_name.as_deref().unwrap_or_default();
        let assigned = self.protocol.assign(protocol, &members).await?;
        Ok(assigned
            .into_iter()
            .map(|(member_id, assignment)| SyncGroupRequestAssignment { member_id, assignment })
            .collect())
    }

    async fn sync_group(
        &self,
        joined: &JoinGroupResponse,
        assignments: Vec<SyncGroupRequestAssignment>,
    ) -> Result<Bytes, ClientError> {
        let request = SyncGroupRequest {
            group_id: Str::copy(&self.config.group_id),
            generation_id: joined.generation_id,
            member_id: joined.member_id.clone(),
            group_instance_id: self.instance_id(),
            protocol_type: Some(self.protocol.protocol_type()),
            protocol_name: joined.protocol_name.clone(),
            assignments,
        };
        let timeout = Duration::from_millis(self.config.rebalance_timeout_ms.into()) + JOIN_GRACE;
        let coordinator = self.join_coordinator();
        let response = coordinator.call_within(&request, timeout).await?;
        coordinator.observe_error(response.error_code);
        if ErrorCode(response.error_code) == ErrorCode::UNKNOWN_MEMBER_ID {
            *self.identity.lock() = MemberGeneration::NON_MEMBER;
        }
        ApiError::check(response.error_code)?;
        Ok(response.assignment)
    }
}

fn members(joined: &JoinGroupResponse) -> Vec<JoinedMember> {
    let member = |m: &JoinGroupResponseMember| JoinedMember {
        member_id: m.member_id.clone(),
        instance_id: m.group_instance_id.clone(),
        metadata: m.metadata.clone(),
    };
    joined.members.iter().map(member).collect()
}
