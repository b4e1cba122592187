//! Leader election through a Kafka group.
//!
//! The election only stops instances from repeatedly fencing each other. The writer guarantees
//! mutual exclusion.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use client::{
    Assigned, BoxFuture, Client, ClientError, GroupConfig, GroupError, GroupMember, GroupProtocol,
    JoinedMember, LostReason,
};
use http_login::PeerClient;
use parking_lot::Mutex;
use protocol::{ErrorCode, Str};
use serde_json::json;
use tokio::sync::watch;

use super::assignor::{Elected, MemberMetadata, elect};
use crate::RegistryConfig;

/// The brokers' default minimum. Writes block for this long after a leader crash.
const SESSION_TIMEOUT_MS: u32 = 6_000;
const HEARTBEAT_INTERVAL_MS: u32 = 500;
/// Confluent uses the same type with a different protocol, so the coordinator rejects mixed groups.
const PROTOCOL_TYPE: &str = "sr";
const PROTOCOL: &str = "vltava-v1";
/// Limits on authenticating candidates, which must finish within the session timeout.
const MAX_CANDIDATES: usize = 3;
const AUTHENTICATION_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Leader {
    This,
    /// Another instance, with its URL if advertised.
    Other(Option<String>),
    /// No known leader, with the reason.
    Unknown(String),
}

#[derive(Debug)]
pub(crate) struct Election {
    member: GroupMember,
    participant: Arc<Participant>,
}

#[derive(Debug)]
struct Participant {
    url: Option<String>,
    topic: String,
    peers: PeerClient,
    leader: watch::Sender<Leader>,
    history: Mutex<History>,
}

/// This instance's election history.
#[derive(Debug, Default)]
struct History {
    led_in: Option<i32>,
    /// Number of times this instance has become leader.
    term: u64,
    /// Whether the join was rejected and has not been retried.
    is_rejected: bool,
}

impl Election {
    pub(super) fn join(
        client: &Client,
        config: &RegistryConfig,
        url: Option<String>,
        peers: PeerClient,
    ) -> Election {
        let group = GroupConfig {
            session_timeout_ms: SESSION_TIMEOUT_MS,
            heartbeat_interval_ms: HEARTBEAT_INTERVAL_MS,
            rebalance_timeout_ms: SESSION_TIMEOUT_MS,
            ..GroupConfig::new(&config.group_id)
        };
        let leader = watch::Sender::new(Leader::Unknown("the group has not answered".to_owned()));
        let participant = Arc::new(Participant {
            url,
            topic: config.topic.clone(),
            peers,
            leader,
            history: Mutex::default(),
        });
        Election {
            member: GroupMember::start(client, group, Arc::clone(&participant) as _),
            participant,
        }
    }

    pub(crate) fn member_id(&self) -> Str {
        self.member.member_id()
    }

    pub(crate) fn leader(&self) -> Leader {
        self.participant.leader.borrow().clone()
    }

    /// Waits until a leader other than `old` is elected.
    pub(crate) async fn wait_for_new_leader(&self, old: &Leader) {
        let is_new = |current: &Leader| current != old && !matches!(current, Leader::Unknown(_));
        // The sender lives as long as `self`.
        let _ = self.participant.leader.subscribe().wait_for(is_new).await;
    }

    /// Returns the current leadership term, or `None` if this instance is not the leader or was
    /// paused too long to be sure.
    pub(super) fn term(&self) -> Option<u64> {
        let is_leader = self.leader() == Leader::This && self.member.is_current();
        is_leader.then(|| self.participant.history.lock().term)
    }

    /// Steps down after being fenced, until the group elects this instance again.
    pub(super) fn step_down(&self) {
        self.participant.set_leader(Leader::Unknown("another instance has written".to_owned()));
        self.member.rejoin();
    }

    /// Retries a rejected join.
    pub(super) fn retry_join(&self) {
        if std::mem::take(&mut self.participant.history.lock().is_rejected) {
            self.member.rejoin();
        }
    }

    pub(super) async fn leave(&self) {
        self.member.leave().await;
    }
}

impl Participant {
    /// Elects the best candidate for this instance's topic that authenticates as a peer. The last
    /// candidate is not checked, since a lone instance may be unable to reach its own URL. Electing
    /// an impostor only blocks writes: forwarding authenticates the leader again.
    async fn elect_peer(&self, members: &[(&str, MemberMetadata)]) -> Option<Elected> {
        let mut candidates = members.to_vec();
        candidates.retain(|(_, metadata)| metadata.topic == self.topic);
        for _ in 0..candidates.len().saturating_sub(1).min(MAX_CANDIDATES) {
            let Elected { member_id, url: Some(url) } = elect(&candidates, &self.topic)? else {
                break;
            };
            let Err(error) =
                self.peers.authenticate(&url, &member_id, AUTHENTICATION_TIMEOUT).await
            else {
                break;
            };
            tracing::warn!(member_id, %error, "a group member is not eligible to lead");
            candidates.retain(|(id, _)| *id != member_id);
        }
        elect(&candidates, &self.topic)
    }

    fn set_leader(&self, leader: Leader) {
        if *self.leader.borrow() == leader {
            return;
        }
        match &leader {
            Leader::This => {
                self.history.lock().term += 1;
                tracing::info!("this instance leads the schema registry");
            }
            Leader::Other(url) => tracing::info!(url, "another instance leads the schema registry"),
            Leader::Unknown(reason) => tracing::warn!(reason, "the schema registry has no leader"),
        }
        self.leader.send_replace(leader);
    }
}

impl GroupProtocol for Participant {
    fn protocol_type(&self) -> Str {
        Str::from_static(PROTOCOL_TYPE)
    }

    fn protocols(&self) -> Vec<(Str, Bytes)> {
        let led_in = self.history.lock().led_in;
        let metadata = MemberMetadata { url: self.url.clone(), topic: self.topic.clone(), led_in };
        vec![(Str::from_static(PROTOCOL), json!(metadata).to_string().into())]
    }

    fn assign<'a>(
        &'a self,
        _protocol: &'a str,
        members: &'a [JoinedMember],
    ) -> BoxFuture<'a, Result<Vec<(Str, Bytes)>, ClientError>> {
        let read = |member: &'a JoinedMember| {
            Some((&*member.member_id, serde_json::from_slice(&member.metadata).ok()?))
        };
        let members: Vec<(&str, MemberMetadata)> = members.iter().filter_map(read).collect();
        Box::pin(async move {
            let peer = self.elect_peer(&members).await;
            let assignments = members.iter().map(|(id, MemberMetadata { topic, .. })| {
                let elected =
                    if *topic == self.topic { json!(peer) } else { json!(elect(&members, topic)) };
                (Str::copy(id), elected.to_string().into())
            });
            Ok(assignments.collect())
        })
    }

    /// The leader continues during a rebalance, which usually re-elects it.
    fn revoke(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    fn lost(&self, _reason: LostReason) {
        self.set_leader(Leader::Unknown("this instance has lost its group membership".to_owned()));
    }

    fn assigned(&self, assigned: Assigned) {
        self.set_leader(match serde_json::from_slice::<Elected>(&assigned.data) {
            Ok(elected) if elected.member_id == *assigned.member_id => {
                self.history.lock().led_in = Some(assigned.generation);
                Leader::This
            }
            Ok(elected) => Leader::Other(elected.url),
            Err(error) => Leader::Unknown(format!("the group's answer cannot be read: {error}")),
        });
    }

    fn failed(&self, error: GroupError) {
        self.history.lock().is_rejected = true;
        let code = match &error {
            GroupError::Refused { error, .. } => Some(error.code),
            GroupError::Client { error, .. } => error.code(),
        };
        let advice = match code {
            Some(ErrorCode::GROUP_AUTHORIZATION_FAILED) => "; give the registry Read on this group",
            Some(_) => "; stop other kinds of registries in this group",
            None => "",
        };
        self.set_leader(Leader::Unknown(format!("{error}{advice}")));
    }
}
