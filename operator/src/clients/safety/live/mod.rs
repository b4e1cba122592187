//! The real broker client, which maps queries and commands to the admin API and the Kafka protocol.
//! [`call`] finds the active controller, and [`origin`] checks that it belongs to this cluster.

mod call;
mod origin;

use std::collections::BTreeMap;

use reqwest::Method;

pub(crate) use self::origin::{KnownCluster, Witnesses};

use super::{Answer, Brokers, Copies, Done, Order, Question, RestartAnswer, SafetyFailure};
use crate::clients::kafka::{KafkaClients, KafkaFailure};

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
    pub(crate) witnesses: Witnesses,
}

impl Brokers for LiveBrokers<'_> {
    async fn ask(&self, question: &Question) -> Result<Answer, SafetyFailure> {
        match question {
            Question::Restart(ids) => {
                let path = format!("/safety/restart?brokers={}", list(ids));
                let answer = self.call(Method::GET, &path).await?;
                let controllers = ids.iter().filter(|id| self.controllers.contains(id)).count();
                Ok(Answer::Restart(allow_unregistered(answer, controllers)))
            }
            Question::Replicas(ids) => {
                let path = format!("/safety/replicas?brokers={}", list(ids));
                self.call(Method::GET, &path).await.map(Answer::Replicas)
            }
            Question::Quorum => self.quorum().await.map(Answer::Quorum),
            Question::Proposal => {
                self.call(Method::GET, "/safety/spread").await.map(Answer::Proposal)
            }
            Question::Bandwidth => {
                self.call(Method::GET, "/safety/bandwidth").await.map(Answer::Bandwidth)
            }
            Question::Features => {
                self.call(Method::GET, "/safety/features").await.map(Answer::Features)
            }
            Question::Registered => {
                let cluster = self.kafka.cluster(&self.address).await?;
                match self.cluster.as_ref().filter(|known| known.id != cluster.id) {
                    Some(known) => Err(SafetyFailure::Unknown(known.is_another(&cluster.id))),
                    None => Ok(Answer::Registered(cluster.brokers)),
                }
            }
            Question::Copies(topic) => {
                let topic = self.kafka.topic(&self.address, topic).await?;
                let count = |count: i32| usize::try_from(count).unwrap_or(0);
                Ok(Answer::Copies(topic.map(|topic| Copies {
                    fewest: count(topic.replicas),
                    most: count(topic.most_replicas),
                })))
            }
            Question::Recovery(id) => Ok(Answer::Recovery(self.recovers(*id).await)),
        }
    }

    fn are_strict(&self) -> bool {
        self.witnesses.is_any()
    }

    async fn order(&self, order: &Order) -> Result<Done, SafetyFailure> {
        match order {
            Order::Drain(ids) => {
                self.carry_out(&format!("/safety/drain?brokers={}", list(ids))).await
            }
            Order::Evacuate(ids) => {
                let path = format!("/safety/evacuate?brokers={}", list(ids));
                self.call(Method::POST, &path).await.map(Done::Moves)
            }
            Order::Spread => self.call(Method::POST, "/safety/spread").await.map(Done::Moves),
            Order::Resize { topic, replicas } => {
                let path = format!("/safety/resize?topic={topic}&replicas={replicas}");
                self.call(Method::POST, &path).await.map(Done::Moves)
            }
            Order::Limit(None) => self.carry_out("/safety/bandwidth").await,
            Order::Limit(Some(limit)) => {
                self.carry_out(&format!("/safety/bandwidth?bytesPerSecond={limit}")).await
            }
            Order::RaiseFeatures => self.carry_out("/safety/features").await,
            Order::StopMoves(ids) => {
                self.carry_out(&format!("/safety/stop-moves?brokers={}", list(ids))).await
            }
            Order::Unregister(id) => {
                match self.carry_out(&format!("/safety/unregister?broker={id}")).await {
                    // Already unregistered.
                    Err(SafetyFailure::NoSuch(_)) => Ok(Done::Done),
                    result => result,
                }
            }
            Order::AddVoter { id, directory_id } => {
                let host = self.hosts.get(id).cloned().unwrap_or_default();
                let port = u16::try_from(self.kafka_port).unwrap_or_default();
                self.kafka.add_voter(&self.address, *id, directory_id, &host, port).await?;
                Ok(Done::Done)
            }
            Order::RemoveVoter { id, directory_id } => {
                self.kafka.remove_voter(&self.address, *id, directory_id).await?;
                Ok(Done::Done)
            }
        }
    }
}

impl From<KafkaFailure> for SafetyFailure {
    fn from(failure: KafkaFailure) -> Self {
        match failure {
            KafkaFailure::Refused(text) => Self::Refused(text),
            KafkaFailure::Later(text) => Self::Unknown(text),
        }
    }
}

/// Removes the obstacles that only report dedicated controllers as unknown, since they never
/// register as brokers. The quorum check still covers them.
fn allow_unregistered(mut answer: RestartAnswer, controllers: usize) -> RestartAnswer {
    let unknown = answer.reasons.iter().filter(|reason| reason.kind == "broker").count();
    if controllers > 0 && unknown == controllers {
        answer.reasons.retain(|reason| reason.kind != "broker");
        answer.safe = answer.reasons.is_empty();
    }
    answer
}

fn list(ids: &[i32]) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    ids.join(",")
}

#[cfg(test)]
mod tests;
