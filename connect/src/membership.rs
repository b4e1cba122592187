//! The worker's place in the group of its `group.id`: one member runs the connectors, the others wait.
//!
//! Sharing connectors among workers does not exist yet, so a second worker with the same topics would run every task a
//! second time. Workers are therefore members of one Kafka group. Its leader names the member that runs the connectors:
//! the one that does already, else the first. When that one ends, or is not heard of for the session timeout, the group
//! names another. A worker that comes back at its old address is known again (as a static member) and need not wait.
//!
//! Workers with another config topic have other connectors, though they may have left `group.id` as it was: the leader
//! names a member for each config topic.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use bytes::Bytes;
use client::{
    Assigned, BoxFuture, Client, ClientError, GroupConfig, GroupError, GroupMember, GroupProtocol,
    JoinedMember, LostReason,
};
use protocol::Str;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

/// The shortest session that brokers allow by default: after a worker was killed, another one waits for so long.
const SESSION_TIMEOUT_MS: u32 = 6_000;
const HEARTBEAT_INTERVAL_MS: u32 = 1_000;
/// Members join again at once: they give nothing up.
const REBALANCE_TIMEOUT_MS: u32 = 10_000;
const PROTOCOL_TYPE: &str = "connect";
/// Kafka Connect's own workers follow other protocols, so the coordinator keeps them and these apart.
const PROTOCOL: &str = "vltava-one-worker";

/// What the group says of this worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Place {
    /// It has not answered yet.
    Joining,
    /// This worker runs the connectors.
    Runs,
    /// The worker with this id does.
    Waits { runs: String },
    /// Another worker has joined under this one's name.
    Replaced,
    /// It does not take this worker.
    Refused(String),
}

/// What each member says when it joins.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Introduction {
    worker: String,
    /// Its config topic.
    configs: String,
    runs: bool,
    /// Whether its session timed out. The group may have named another worker since, whose tasks have processed more. If no
    /// other worker runs the connectors, because all brokers were away for example, this one goes on.
    #[serde(default)]
    lapsed: bool,
    /// How often it was sent an assignment for another config topic. The coordinator repeats an assignment to a member
    /// that comes back, also when it has other connectors now, until a member says something new.
    #[serde(default)]
    outdated: u32,
}

/// What the leader answers every member.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Decision {
    /// The name in the group of the worker that runs the connectors: it keeps it when it comes back, and the group then
    /// repeats an earlier decision.
    instance: String,
    /// The id by which people know it.
    worker: String,
    /// The config topic whose connectors it runs.
    configs: String,
}

/// The worker's membership; it leaves the group when this is dropped.
#[derive(Debug)]
pub(crate) struct Membership {
    member: GroupMember,
    place: watch::Receiver<Place>,
}

impl Membership {
    /// Joins the group. `worker` is the id by which people know the worker; `instance` is its name in the group, which
    /// it has again when it is started again, and nobody else has; `configs` is its config topic.
    pub(crate) fn join(
        client: &Client,
        group: &str,
        worker: &str,
        instance: String,
        configs: &str,
    ) -> Membership {
        let (sender, place) = watch::channel(Place::Joining);
        let config = GroupConfig {
            group_instance_id: Some(instance.clone()),
            session_timeout_ms: SESSION_TIMEOUT_MS,
            heartbeat_interval_ms: HEARTBEAT_INTERVAL_MS,
            rebalance_timeout_ms: REBALANCE_TIMEOUT_MS,
            ..GroupConfig::new(group)
        };
        let (worker, configs) = (worker.to_owned(), configs.to_owned());
        let protocol = OneWorker {
            worker,
            instance,
            configs,
            place: sender,
            expelled: AtomicBool::new(false),
            lapsed: AtomicBool::new(false),
            outdated: AtomicU32::new(0),
        };
        Membership { member: GroupMember::start(client, config, Arc::new(protocol)), place }
    }

    /// The place, now and later.
    pub(crate) fn place(&self) -> watch::Receiver<Place> {
        self.place.clone()
    }

    /// Asks the group anew, after it has refused this worker.
    pub(crate) fn try_again(&self) {
        self.member.rejoin();
    }

    /// Leaves, so that another worker need not wait.
    pub(crate) async fn leave(&self) {
        self.member.leave_for_good().await;
    }
}

#[derive(Debug)]
struct OneWorker {
    worker: String,
    instance: String,
    configs: String,
    place: watch::Sender<Place>,
    /// The group has gone on without this worker: another one may run the connectors since, and is further.
    expelled: AtomicBool,
    /// See [`Introduction::lapsed`].
    lapsed: AtomicBool,
    /// See [`Introduction::outdated`].
    outdated: AtomicU32,
}

impl GroupProtocol for OneWorker {
    fn protocol_type(&self) -> Str {
        Str::from_static(PROTOCOL_TYPE)
    }

    fn protocols(&self) -> Vec<(Str, Bytes)> {
        let runs = *self.place.borrow() == Place::Runs && !self.expelled.load(Ordering::Relaxed);
        let introduction = Introduction {
            worker: self.worker.clone(),
            configs: self.configs.clone(),
            runs,
            lapsed: self.lapsed.load(Ordering::Relaxed),
            outdated: self.outdated.load(Ordering::Relaxed),
        };
        vec![(Str::from_static(PROTOCOL), encode(&introduction))]
    }

    fn assign<'a>(
        &'a self,
        _protocol: &'a str,
        members: &'a [JoinedMember],
    ) -> BoxFuture<'a, Result<Vec<(Str, Bytes)>, ClientError>> {
        let answer = |member: &JoinedMember| {
            let decision = decide(members, &introduction(member)?.configs)?;
            Some((member.member_id.clone(), encode(&decision)))
        };
        Box::pin(std::future::ready(Ok(members.iter().filter_map(answer).collect())))
    }

    /// Connectors run on while the group decides: it decides for whoever runs them.
    fn revoke(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    /// Connectors run on until the group can be asked again: mostly the brokers are away, and then nobody else can run
    /// them either.
    fn lost(&self, reason: LostReason) {
        match reason {
            LostReason::Expelled(_) => self.expelled.store(true, Ordering::Relaxed),
            LostReason::SessionTimeout => self.lapsed.store(true, Ordering::Relaxed),
            LostReason::NotAlive => {}
        }
        tracing::warn!(?reason, "out of the group of Connect workers");
    }

    fn assigned(&self, assigned: Assigned) {
        let place = match serde_json::from_slice::<Decision>(&assigned.data) {
            // A member that comes back soon is sent again what was decided before.
            Ok(decision) if decision.configs != self.configs => {
                self.outdated.fetch_add(1, Ordering::Relaxed);
                let other = decision.configs;
                Place::Refused(format!(
                    "it takes this worker for one with the config topic {other}"
                ))
            }
            Ok(decision) if decision.instance == self.instance => Place::Runs,
            Ok(decision) => Place::Waits { runs: decision.worker },
            Err(error) => Place::Refused(format!("its leader's answer cannot be read: {error}")),
        };
        self.place.send_replace(place);
        self.expelled.store(false, Ordering::Relaxed);
        self.lapsed.store(false, Ordering::Relaxed);
    }

    /// The member does not take its place back by itself: the worker stops its connectors first, and joins anew.
    fn failed(&self, error: GroupError) {
        let place = match error.is_replaced() {
            true => Place::Replaced,
            false => Place::Refused(error.to_string()),
        };
        self.place.send_replace(place);
    }
}

fn encode(message: &impl Serialize) -> Bytes {
    // Strings and a flag can always be written.
    serde_json::to_vec(message).unwrap_or_default().into()
}

fn introduction(member: &JoinedMember) -> Option<Introduction> {
    serde_json::from_slice(&member.metadata).ok()
}

/// Names the member that runs the connectors of a config topic.
fn decide(members: &[JoinedMember], configs: &str) -> Option<Decision> {
    let introduced = members.iter().filter_map(|member| {
        let said = introduction(member).filter(|said| said.configs == configs)?;
        Some((member.instance_id.as_ref()?.to_string(), said))
    });
    // Members are compared by their names in the end, so that every leader decides the same.
    let (instance, said) =
        introduced.min_by_key(|(instance, said)| (!said.runs, said.lapsed, instance.clone()))?;
    Some(Decision { instance, worker: said.worker, configs: said.configs })
}

#[cfg(test)]
#[path = "membership_tests.rs"]
mod replaced;

#[cfg(test)]
mod tests {
    use super::*;
    use protocol::ErrorCode;

    fn introduce(id: &str, configs: &str, runs: bool) -> Bytes {
        let (worker, configs) = (format!("{id}:8083"), configs.to_owned());
        encode(&Introduction { worker, configs, runs, lapsed: false, outdated: 0 })
    }

    fn member(id: &'static str, runs: bool) -> JoinedMember {
        JoinedMember {
            member_id: id.into(),
            instance_id: Some(id.into()),
            metadata: introduce(id, "configs", runs),
        }
    }

    #[test]
    fn whoever_runs_the_connectors_goes_on() {
        let decide =
            |members: &[JoinedMember]| decide(members, "configs").map(|d| (d.instance, d.worker));
        let named = |id: &str| Some((id.to_owned(), format!("{id}:8083")));
        assert_eq!(decide(&[member("b", false), member("a", false)]), named("a"));
        assert_eq!(decide(&[member("a", false), member("b", true)]), named("b"));
        assert_eq!(decide(&[member("b", true), member("a", true)]), named("a"));
        let stranger =
            JoinedMember { metadata: Bytes::from_static(b"\0\x01"), ..member("a", true) };
        assert_eq!(decide(&[stranger, member("b", false)]), named("b"));
        assert_eq!(decide(&[]), None);
    }

    #[test]
    fn a_worker_that_slept_through_its_session_does_not_take_the_connectors_back() {
        let worker = OneWorker {
            worker: "a:8083".to_owned(),
            instance: "a".to_owned(),
            configs: "configs".to_owned(),
            place: watch::channel(Place::Runs).0,
            expelled: AtomicBool::new(false),
            lapsed: AtomicBool::new(false),
            outdated: AtomicU32::new(0),
        };
        let decided = |other_runs| {
            let (_, metadata) = worker.protocols().remove(0);
            let members = [JoinedMember { metadata, ..member("a", true) }, member("b", other_runs)];
            decide(&members, "configs").unwrap().instance
        };
        assert_eq!(decided(true), "a");
        worker.lost(LostReason::SessionTimeout);
        assert_eq!(decided(false), "a", "the brokers were away for both");
        assert_eq!(decided(true), "b", "the group has named b meanwhile");
        worker.lost(LostReason::Expelled(ErrorCode::UNKNOWN_MEMBER_ID));
        assert_eq!(decided(true), "b");
    }

    #[test]
    fn each_config_topic_has_a_worker() {
        let other = |id, runs| JoinedMember {
            metadata: introduce(id, "other-configs", runs),
            ..member(id, runs)
        };
        let members = [member("a", true), other("b", false), other("c", true)];
        let runs = |configs| decide(&members, configs).map(|decision| decision.instance);
        assert_eq!(runs("configs").as_deref(), Some("a"));
        assert_eq!(runs("other-configs").as_deref(), Some("c"));
    }
}
