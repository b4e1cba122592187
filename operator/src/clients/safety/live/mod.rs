//! The real broker client, which maps queries and commands to the admin API and the Kafka protocol.
//! [`call`] finds the active controller, and [`origin`] checks that it belongs to this cluster.

mod call;
mod origin;

use std::collections::BTreeMap;

use reqwest::Method;

pub(crate) use self::origin::{KnownCluster, VerifiedHosts};

use super::{
    Brokers, Command, CommandResult, Query, ReplicaCounts, Response, RestartResponse, SafetyError,
};
use crate::clients::kafka::{KafkaClients, KafkaError};

/// A client for a cluster's brokers.
pub(crate) struct LiveBrokers<'a> {
    pub(crate) http: &'a reqwest::Client,
    /// The client for `/safety/` on secured brokers.
    pub(crate) https: Option<reqwest::Client>,
    pub(crate) kafka: &'a KafkaClients,
    /// Bootstrap address.
    pub(crate) address: String,
    /// The host of each existing broker.
    pub(crate) hosts: BTreeMap<i32, String>,
    /// Brokers with ready pods, which are tried first.
    pub(crate) ready: Vec<i32>,
    /// The dedicated controllers among `hosts`.
    pub(crate) controllers: Vec<i32>,
    pub(crate) admin_port: i32,
    pub(crate) kafka_port: i32,
    /// The cluster's recorded identity. `None` while it is being created.
    pub(crate) cluster: Option<KnownCluster>,
    pub(crate) verified_hosts: VerifiedHosts,
}

impl Brokers for LiveBrokers<'_> {
    async fn query(&self, query: &Query) -> Result<Response, SafetyError> {
        match query {
            Query::Restart(ids) => {
                let path = format!("/safety/restart?brokers={}", join_ids(ids));
                let response = self.call(Method::GET, &path).await?;
                let controllers = ids.iter().filter(|id| self.controllers.contains(id)).count();
                Ok(Response::Restart(allow_unregistered(response, controllers)))
            }
            Query::Replicas(ids) => {
                let path = format!("/safety/replicas?brokers={}", join_ids(ids));
                self.call(Method::GET, &path).await.map(Response::Replicas)
            }
            Query::Quorum => self.quorum().await.map(Response::Quorum),
            Query::Proposal => {
                self.call(Method::GET, "/safety/spread").await.map(Response::Proposal)
            }
            Query::Bandwidth => {
                self.call(Method::GET, "/safety/bandwidth").await.map(Response::Bandwidth)
            }
            Query::Features => {
                self.call(Method::GET, "/safety/features").await.map(Response::Features)
            }
            Query::Registered => {
                let cluster = self.kafka.cluster(&self.address).await?;
                match self.cluster.as_ref().filter(|expected| expected.id != cluster.id) {
                    Some(expected) => Err(SafetyError::Unknown(expected.mismatch(&cluster.id))),
                    None => Ok(Response::Registered(cluster.brokers)),
                }
            }
            Query::ReplicaCounts(topic) => {
                let topic = self.kafka.topic(&self.address, topic).await?;
                let count = |count: i32| usize::try_from(count).unwrap_or(0);
                Ok(Response::ReplicaCounts(topic.map(|topic| ReplicaCounts {
                    min: count(topic.replicas),
                    max: count(topic.max_replicas),
                })))
            }
            Query::Recovery(id) => Ok(Response::Recovery(self.is_recovering(*id).await)),
        }
    }

    fn enforce_min_isr(&self) -> bool {
        self.verified_hosts.is_nonempty()
    }

    async fn execute(&self, command: &Command) -> Result<CommandResult, SafetyError> {
        match command {
            Command::Drain(ids) => {
                self.post(&format!("/safety/drain?brokers={}", join_ids(ids))).await
            }
            Command::Evacuate(ids) => {
                let path = format!("/safety/evacuate?brokers={}", join_ids(ids));
                self.call(Method::POST, &path).await.map(CommandResult::Moves)
            }
            Command::Spread => {
                self.call(Method::POST, "/safety/spread").await.map(CommandResult::Moves)
            }
            Command::Resize { topic, replicas } => {
                let path = format!("/safety/resize?topic={topic}&replicas={replicas}");
                self.call(Method::POST, &path).await.map(CommandResult::Moves)
            }
            Command::SetThrottle(None) => self.post("/safety/bandwidth").await,
            Command::SetThrottle(Some(limit)) => {
                self.post(&format!("/safety/bandwidth?bytesPerSecond={limit}")).await
            }
            Command::RaiseFeatures => self.post("/safety/features").await,
            Command::CancelMoves(ids) => {
                self.post(&format!("/safety/stop-moves?brokers={}", join_ids(ids))).await
            }
            Command::Unregister(id) => {
                match self.post(&format!("/safety/unregister?broker={id}")).await {
                    // Already unregistered.
                    Err(SafetyError::NotFound(_)) => Ok(CommandResult::Done),
                    result => result,
                }
            }
            Command::AddVoter { id, directory_id } => {
                let host = self.hosts.get(id).cloned().unwrap_or_default();
                let port = u16::try_from(self.kafka_port).unwrap_or_default();
                self.kafka.add_voter(&self.address, *id, directory_id, &host, port).await?;
                Ok(CommandResult::Done)
            }
            Command::RemoveVoter { id, directory_id } => {
                self.kafka.remove_voter(&self.address, *id, directory_id).await?;
                Ok(CommandResult::Done)
            }
        }
    }
}

impl From<KafkaError> for SafetyError {
    fn from(failure: KafkaError) -> Self {
        match failure {
            KafkaError::Rejected(text) => Self::Rejected(text),
            KafkaError::Retriable(text) => Self::Unknown(text),
        }
    }
}

/// Removes the obstacles that only report dedicated controllers as unknown, since they never
/// register as brokers. The quorum check still covers them.
fn allow_unregistered(mut response: RestartResponse, controllers: usize) -> RestartResponse {
    let unknown = response.reasons.iter().filter(|reason| reason.kind == "broker").count();
    if controllers > 0 && unknown == controllers {
        response.reasons.retain(|reason| reason.kind != "broker");
        response.safe = response.reasons.is_empty();
    }
    response
}

fn join_ids(ids: &[i32]) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

#[cfg(test)]
mod tests;
