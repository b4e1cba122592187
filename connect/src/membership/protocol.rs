//! What the group's client reports, and what it asks.

use std::time::Instant;

use bytes::Bytes;
use client::{
    ApiError, Assigned, BoxFuture, ClientError, GroupError, GroupProtocol, JoinedMember, LostReason,
};
use connect_group::{Heartbeat, PROTOCOL_TYPE, Protocol, Synced, WorkerState};
use protocol::{ErrorCode, Str};

use super::names::worker_id;
use super::{Admission, Shared};

impl Shared {
    /// The members that have this worker's config topic; their ids are remembered.
    fn peers<'a>(&self, members: &'a [JoinedMember]) -> Vec<&'a JoinedMember> {
        let is_peer = |member: &&JoinedMember| self.names.is_peer(member.instance_id.as_deref());
        let peers: Vec<_> = members.iter().filter(is_peer).collect();
        let states = peers.iter().filter_map(|peer| WorkerState::decode(&peer.metadata).ok());
        *self.workers.lock() = states.map(|state| worker_id(&state.url).to_owned()).collect();
        peers
    }

    async fn assign_to(
        &self,
        protocol: &str,
        members: &[JoinedMember],
    ) -> Result<Vec<(Str, Bytes)>, String> {
        let protocol = Protocol::from_name(protocol).ok_or("the protocol was not offered")?;
        let peers = self.peers(members);
        let is_this =
            |peer: &&&JoinedMember| peer.instance_id.as_deref() == Some(&self.names.instance);
        let leader = peers.iter().find(is_this).ok_or("the leader is not among the members")?;
        self.prepare_to_assign().await;
        let states = peers.iter().map(|peer| (&*peer.member_id, &*peer.metadata));
        let assigned =
            self.update(|member, now| member.assign(protocol, &leader.member_id, states, now));
        let assigned = assigned.map_err(|error| error.to_string())?.into_iter();
        Ok(assigned.map(|(id, assignment)| (Str::copy(id), assignment.into())).collect())
    }

    fn take_assignment(&self, assigned: &Assigned) -> Admission {
        let protocol = Protocol::from_name(&assigned.protocol);
        let Some(protocol) = protocol.filter(|_| !assigned.data.is_empty()) else {
            self.update(|member, _| member.lost());
            return Admission::OtherConfigTopic;
        };
        let synced = Synced {
            generation: assigned.generation,
            protocol,
            is_leader: assigned.is_leader(),
            assignment: &assigned.data,
            sent_at: self.millis(*self.synced_at.lock()),
        };
        match self.update(|member, now| member.assigned(synced, now)) {
            Ok(()) => Admission::Admitted,
            Err(error) => {
                Admission::Refused(format!("its leader's answer cannot be read: {error}"))
            }
        }
    }
}

impl GroupProtocol for Shared {
    fn protocol_type(&self) -> Str {
        Str::from_static(PROTOCOL_TYPE)
    }

    fn protocols(&self) -> Vec<(Str, Bytes)> {
        let offered = self.update(|member, _| member.protocols()).into_iter();
        offered.map(|(protocol, state)| (Str::from_static(protocol.name()), state.into())).collect()
    }

    fn assign<'a>(
        &'a self,
        protocol: &'a str,
        members: &'a [JoinedMember],
    ) -> BoxFuture<'a, Result<Vec<(Str, Bytes)>, ClientError>> {
        Box::pin(async move {
            let code = ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
            let assigned = self.assign_to(protocol, members).await;
            assigned.map_err(|why| ApiError { code, message: Some(why) }.into())
        })
    }

    fn leads_again(&self, members: &[JoinedMember]) {
        self.peers(members);
    }

    fn revoke(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.update(|member, _| member.prepare_join());
            let mut updated = self.updated.subscribe();
            while !self.member.lock().may_join() && updated.changed().await.is_ok() {}
        })
    }

    fn keeps_while_joining(&self) -> bool {
        self.member.lock().keeps_while_joining()
    }

    fn lost(&self, _reason: LostReason) {
        self.update(|member, _| member.lost());
    }

    fn synced(&self, sent: Instant) {
        *self.synced_at.lock() = sent;
    }

    fn heartbeat_accepted(&self, sent: Instant, is_rebalancing: bool) {
        let answer = if is_rebalancing { Heartbeat::Rebalancing } else { Heartbeat::Accepted };
        self.update(|member, now| member.heartbeat_answered(answer, self.millis(sent), now));
    }

    fn assigned(&self, assigned: Assigned) {
        self.admission.send_replace(self.take_assignment(&assigned));
    }

    fn failed(&self, error: GroupError) {
        self.update(|member, _| member.lost());
        self.admission.send_replace(match error.is_replaced() {
            true => Admission::Replaced,
            false => Admission::Refused(error.to_string()),
        });
    }

    fn is_alive(&self) -> bool {
        self.member.lock().is_alive()
    }
}
