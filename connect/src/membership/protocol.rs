//! Callbacks from the group client.

use std::time::{Duration, Instant};

use bytes::Bytes;
use client::{
    ApiError, Assigned, BoxFuture, ClientError, GroupError, GroupProtocol, JoinedMember, LostReason,
};
use connect_group::{Assignment, Heartbeat, PROTOCOL_TYPE, Protocol, Synced};
use protocol::{ErrorCode, Str};

use super::configs::BACK_OFF;
use super::{Admission, Shared, addresses};

impl Shared {
    pub(super) fn note_round(&self, differing: Option<Vec<i64>>) {
        let patience = self.worker.shared.settings.group().sync_timeout_ms;
        let patience = Duration::from_millis(patience.into());
        self.mismatch.lock().round(differing, patience, Instant::now());
    }

    /// Retries until the coordinator responds or rejects the request.
    async fn is_group_empty(&self) -> bool {
        let admin = self.worker.shared.client.admin();
        loop {
            match admin.describe_group(&self.names.group).await {
                Ok(group) => return group.state == "Empty",
                Err(error) if error.is_retriable() => tokio::time::sleep(BACK_OFF).await,
                Err(_) => return false,
            }
        }
    }

    fn take_assignment(&self, assigned: &Assigned) -> Admission {
        if let Some(sent) =
            Assignment::decode(&assigned.data).ok().filter(|_| !assigned.is_leader())
        {
            if sent.leader_url == self.names.url {
                self.update(|member, _| member.lost());
                return Admission::Refused(addresses::refusal(&self.names.url));
            }
            let has_failed = sent.failed && !self.names.shows_this_topic(&assigned.leader_id);
            self.note_round(has_failed.then(|| vec![sent.config_offset]));
        }
        let protocol = Protocol::from_name(&assigned.protocol);
        if self.mismatch.lock().is_certain {
            self.update(|member, _| member.lost());
            return Admission::OtherConfigTopic(protocol);
        }
        let Some(protocol) = protocol.filter(|_| !assigned.data.is_empty()) else {
            self.update(|member, _| member.lost());
            return Admission::OtherConfigTopic(protocol);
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
                Admission::Refused(format!("its leader's response cannot be read: {error}"))
            }
        }
    }
}

impl GroupProtocol for Shared {
    fn protocol_type(&self) -> Str {
        Str::from_static(PROTOCOL_TYPE)
    }

    fn before_join(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if self.member.lock().is_suspended() {
                let is_empty = self.is_group_empty().await;
                self.update(|member, _| member.group_described(is_empty));
            }
        })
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

    fn lost(&self, reason: LostReason) {
        self.update(|member, _| match reason {
            LostReason::NotAlive | LostReason::Expelled(ErrorCode::FENCED_INSTANCE_ID) => {
                member.lost();
            }
            _ => member.expelled(),
        });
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
