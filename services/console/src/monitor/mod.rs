//! Collects the evidence for the cluster's health, and keeps pages responsive during an outage.
//!
//! A client sends many requests to an arbitrary broker, and waits for a frozen one until they time
//! out. [`with_cluster`] therefore first probes all brokers in parallel, and then gives the page a
//! client that is connected only to those that responded.

pub(crate) mod canary;
mod observation;
mod probe;
pub(crate) mod problem;
pub(crate) mod report;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use client::{Client, ClientConfig, ClientError};
use futures_util::future::join_all;
use health::cluster::Quorum;
use protocol::messages::ApiVersionsRequest;
use tokio::sync::Mutex;

pub(crate) use self::observation::Observation;
use self::probe::{Probe, Replies};
use crate::{Context, Result};

/// How long a page may take before the brokers are probed again.
const RECHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How long after a failed probe the session's client may still select that broker.
const FAILOVER_TIME: Duration = Duration::from_mins(1);
/// How long a request for a failed broker may delay a page.
const OUTAGE_CONNECT_TIMEOUT_MS: u32 = 3000;
/// The known brokers, the bootstrap addresses, and the brokers that those list.
const MAX_ROUNDS: usize = 3;

/// Runs `page` with a new observation, and restarts it once if a broker fails in the meantime.
pub(crate) async fn with_cluster<T, F: Future<Output = Result<T>>>(
    cx: Context,
    page: impl Fn(Context, Arc<Observation>) -> F,
) -> Result<T> {
    let first = observe(&cx).await?;
    let attempt = page(fail_over(&cx, &first), Arc::clone(&first));
    let second = tokio::select! {
        result = attempt => return result,
        second = next_failure(&cx, &first) => second?,
    };
    let attempt = page(fail_over(&cx, &second), second);
    attempt.await
}

async fn next_failure(cx: &Context, before: &Observation) -> Result<Arc<Observation>> {
    loop {
        tokio::time::sleep(RECHECK_INTERVAL).await;
        let current = observe(cx).await?;
        if !before.responding().is_subset(&current.responding()) {
            return Ok(current);
        }
    }
}

fn fail_over(cx: &Context, observation: &Observation) -> Context {
    let Some(bootstrap) = observation.failover.clone() else { return cx.clone() };
    let mut config = ClientConfig { bootstrap, ..cx.client().config().clone() };
    if !observation.health.all_respond() {
        // The metadata still names the broker as a leader and coordinator.
        config.connect_timeout_ms = OUTAGE_CONNECT_TIMEOUT_MS;
        config.retry_timeout_ms = 0;
    }
    cx.with_client(Client::with_security(config, cx.client().security().clone()))
}

/// Concurrent requests of a session share one round of probes.
async fn observe(cx: &Context) -> Result<Arc<Observation>> {
    let requested_at = Instant::now();
    let mut monitor = cx.state::<Mutex<Monitor>>().lock_owned().await;
    if let Some((_, latest)) = monitor.latest.as_ref().filter(|(time, _)| *time > requested_at) {
        return latest.clone();
    }
    let result = monitor.observe(cx.client()).await.map(Arc::new);
    monitor.latest = Some((Instant::now(), result.clone()));
    result
}

/// A session's knowledge of the brokers.
#[derive(Default)]
struct Monitor {
    /// The ids of the last known brokers, by address. They stand in for a failed bootstrap broker.
    brokers: BTreeMap<String, i32>,
    probes: BTreeMap<String, Probe>,
    failed_at: Option<Instant>,
    latest: Option<(Instant, Result<Arc<Observation>>)>,
}

impl Monitor {
    async fn observe(&mut self, client: &Client) -> Result<Observation> {
        let mut replies = self.probe_all(client).await;
        if replies.values().all(Result::is_err) {
            // The console itself may have paused, and an error page does not refresh.
            replies = self.probe_all(client).await;
        }
        let Some((address, reply)) = probe::most_current(&replies) else {
            let error = replies.into_values().find_map(Result::err);
            return Err(error.map_or(ClientError::Incomplete("any address"), Into::into).into());
        };
        let quorum = match self.probes.get_mut(address) {
            Some(probe) if reply.status.has_controller => match probe.quorum().await {
                // The controller is slow, or about to be replaced.
                Quorum::Lost if reply.has_report => Quorum::Unknown,
                quorum => quorum,
            },
            _ => Quorum::Lost,
        };
        let mut observation = Observation::new(reply, &replies, quorum);
        for (address, _) in replies.iter().filter(|(_, reply)| reply.is_err()) {
            self.failed_at = Some(Instant::now());
            if let Some(&id) = self.brokers.get(address).filter(|id| self.last_responded(**id)) {
                tokio::spawn(close_if_frozen(client.clone(), id));
            }
        }
        if self.failed_at.is_some_and(|time| time.elapsed() < FAILOVER_TIME) {
            observation.failover = Some(vec![address.clone()]);
        }
        self.brokers = reply.nodes.iter().map(|node| (node.address.clone(), node.id)).collect();
        self.probes.retain(|address, _| self.brokers.contains_key(address));
        Ok(observation)
    }

    fn last_responded(&self, id: i32) -> bool {
        matches!(&self.latest, Some((_, Ok(latest))) if latest.health.responds(id))
    }

    async fn probe_all(&mut self, client: &Client) -> Replies {
        let mut replies = Replies::new();
        let mut due: Vec<_> = self.brokers.keys().cloned().collect();
        for _ in 0..MAX_ROUNDS {
            for address in &due {
                self.probes.entry(address.clone()).or_default();
            }
            let mut round = Vec::new();
            for (address, probe) in &mut self.probes {
                if due.contains(address) && !replies.contains_key(address) {
                    round.push(async move { (address.clone(), probe.run(client, address).await) });
                }
            }
            replies.extend(join_all(round).await);
            due = match probe::most_current(&replies) {
                Some((_, reply)) => reply.nodes.iter().map(|node| node.address.clone()).collect(),
                None => client.config().bootstrap.clone(),
            };
        }
        replies
    }
}

/// A client prefers its open connections, and closes one only when a request on it times out.
async fn close_if_frozen(client: Client, broker: i32) {
    let _ = client.admin().request_once(broker, &ApiVersionsRequest::default(), 0).await;
}
