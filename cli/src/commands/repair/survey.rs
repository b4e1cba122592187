//! Reads the state of the quorum and of every broker, and waits while it is inconclusive.
//!
//! After a restart, the metadata lists a stopped broker until its session expires, and a running one
//! needs several seconds to check itself. Each round therefore lists the brokers again.
//!
//! A starting broker opens its port before it contacts the quorum, so only a connection attempt can
//! tell it from an offline one. That can take seconds, so the caller names the brokers to probe.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Context;
use client::{Admin, ApiError, ClientError};
use futures_util::future::join_all;
use health::node::Finding;
use health::report::{RESOURCE_TYPE, STATUS_KEY, Status};
use protocol::messages::describe_cluster_response::DescribeClusterBroker;
use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_quorum_response::{PartitionData, ReplicaState};
use protocol::messages::{DescribeClusterRequest, DescribeConfigsRequest};
use protocol::{ErrorCode, Str};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

use super::retry::{READ_TIMEOUT, retry};

pub(super) const NO_QUORUM: &str = "the metadata quorum is unreachable or has no leader. Start its voters, and \
     run `vltava repair DATA_DIR` on those that do not start. If a majority has lost its disks, run \
     `vltava repair DATA_DIR --sole-voter` on one that has not. If the only voter's metadata is \
     damaged or its disk is lost, stop all nodes and run `vltava repair DATA_DIR --metadata-from \
     BROKER_DATA_DIR` on it";
/// A replica of the metadata that has not fetched for this long is offline.
pub(super) const SILENCE_MS: i64 = 5_000;
/// Long enough for a broker's old session to expire, and for its first health check after that.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(30);
const STATUS_TIMEOUT: Duration = Duration::from_secs(5);
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(500);

pub(super) struct Survey {
    pub(super) quorum: PartitionData,
    /// All registered brokers, by id.
    pub(super) brokers: BTreeMap<i32, BrokerState>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum BrokerState {
    Checked(Vec<Finding>),
    /// It runs, but is fenced, has no controller or has not finished its first health check.
    NotReady,
    /// It is not fenced, but does not respond.
    Unreachable,
    /// It responds without a health report.
    NoReport,
    Offline,
}

impl Survey {
    /// Returns the first conclusive state, or the latest one after [`SURVEY_TIMEOUT`].
    pub(super) async fn wait(admin: &Admin, probed: &BTreeSet<i32>) -> anyhow::Result<Self> {
        let deadline = Instant::now() + SURVEY_TIMEOUT;
        let mut survey = Self::read(admin, probed).await?;
        if survey.is_pending() {
            let seconds = SURVEY_TIMEOUT.as_secs();
            tracing::warn!("waiting up to {seconds} s for all brokers to report their health");
        }
        while survey.is_pending() && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            survey = Self::read(admin, probed).await?;
        }
        Ok(survey)
    }

    pub(super) async fn read(admin: &Admin, probed: &BTreeSet<i32>) -> anyhow::Result<Self> {
        let quorum = retry(READ_TIMEOUT, || read_quorum(admin)).await.context(NO_QUORUM)?;
        let registered = retry(READ_TIMEOUT, || list_brokers(admin)).await;
        let registered = registered.context("cannot list the brokers")?;
        let reads = registered.values().map(|broker| read_state(admin, &quorum, broker, probed));
        let states = join_all(reads).await;
        Ok(Self { quorum, brokers: registered.into_keys().zip(states).collect() })
    }

    pub(super) fn is_ready(&self, id: i32) -> bool {
        matches!(self.brokers.get(&id), Some(BrokerState::Checked(_) | BrokerState::NoReport))
    }

    pub(super) fn is_offline(&self, id: i32) -> bool {
        match self.brokers.get(&id) {
            Some(state) => *state == BrokerState::Offline,
            // It is unregistered, or lacks the client's listener.
            None => !is_fetching(&self.quorum, id),
        }
    }

    /// Returns whether a ready broker reports that the cluster is a standby.
    pub(super) async fn is_standby(&self, admin: &Admin) -> bool {
        let checked = self.brokers.iter().filter(|(_, it)| matches!(it, BrokerState::Checked(_)));
        let reports = join_all(checked.map(|(id, _)| read_report(admin, *id))).await;
        reports.into_iter().flatten().flatten().any(|status| status.is_standby)
    }

    fn is_pending(&self) -> bool {
        let mut states = self.brokers.values();
        states.any(|state| matches!(state, BrokerState::NotReady | BrokerState::Unreachable))
    }
}

pub(super) fn is_online(quorum: &PartitionData, replica: &ReplicaState) -> bool {
    let replicas = quorum.current_voters.iter().chain(&quorum.observers);
    let now_ms = replicas.map(|replica| replica.last_fetch_timestamp).max().unwrap_or(0);
    replica.last_fetch_timestamp >= 0 && now_ms - replica.last_fetch_timestamp < SILENCE_MS
}

fn is_fetching(quorum: &PartitionData, id: i32) -> bool {
    let mut replicas = quorum.current_voters.iter().chain(&quorum.observers);
    replicas.any(|it| it.replica_id == id && is_online(quorum, it))
}

async fn read_quorum(admin: &Admin) -> anyhow::Result<PartitionData> {
    let quorum = admin.describe_quorum_replication().await?.log;
    // A broker that finds no leader responds with its own view, in which all voters are offline.
    if quorum.leader_id < 0 {
        return Err(ApiError::new(ErrorCode::LEADER_NOT_AVAILABLE).into());
    }
    Ok(quorum)
}

/// Returns the registered brokers by id.
async fn list_brokers(admin: &Admin) -> anyhow::Result<BTreeMap<i32, DescribeClusterBroker>> {
    let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
    let response = admin.request(None, &request).await?;
    ApiError::check(response.error_code)?;
    Ok(response.brokers.into_iter().map(|broker| (broker.broker_id, broker)).collect())
}

async fn read_state(
    admin: &Admin,
    quorum: &PartitionData,
    broker: &DescribeClusterBroker,
    probed: &BTreeSet<i32>,
) -> BrokerState {
    if broker.is_fenced {
        return read_fenced_state(quorum, broker, probed).await;
    }
    let Ok(report) = read_report(admin, broker.broker_id).await else {
        return BrokerState::Unreachable;
    };
    match report {
        Some(status) if status.is_starting || !status.has_controller => BrokerState::NotReady,
        Some(status) => BrokerState::Checked(status.findings),
        None => BrokerState::NoReport,
    }
}

/// Returns a broker's health report, or `None` if it responds without one.
async fn read_report(admin: &Admin, id: i32) -> anyhow::Result<Option<Status>> {
    let json = timeout(STATUS_TIMEOUT, read_config(admin, id, RESOURCE_TYPE, STATUS_KEY)).await??;
    Ok(json.and_then(|json| serde_json::from_str(&json).ok()))
}

async fn read_fenced_state(
    quorum: &PartitionData,
    broker: &DescribeClusterBroker,
    probed: &BTreeSet<i32>,
) -> BrokerState {
    let id = broker.broker_id;
    let is_running =
        is_fetching(quorum, id) || (probed.contains(&id) && accepts_connections(broker).await);
    if is_running { BrokerState::NotReady } else { BrokerState::Offline }
}

async fn accepts_connections(broker: &DescribeClusterBroker) -> bool {
    let Ok(port) = u16::try_from(broker.port) else { return false };
    let host: &str = &broker.host;
    matches!(timeout(PROBE_TIMEOUT, TcpStream::connect((host, port))).await, Ok(Ok(_)))
}

/// Returns `None` if the broker has no such key, or the user may not read it.
pub(super) async fn read_config(
    admin: &Admin,
    broker: i32,
    resource_type: i8,
    key: &'static str,
) -> Result<Option<Str>, ClientError> {
    let resource = DescribeConfigsResource {
        resource_type,
        resource_name: broker.to_string().into(),
        configuration_keys: Some(vec![Str::from(key)]),
    };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let response = admin.request(Some(broker), &request).await?;
    Ok(response.results.first().and_then(|result| result.configs.first()?.value.clone()))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn probed_broker_with_an_open_port_is_not_offline() {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let broker = DescribeClusterBroker {
            broker_id: 2,
            host: Str::from("127.0.0.1"),
            port: socket.local_addr().unwrap().port().into(),
            is_fenced: true,
            ..Default::default()
        };
        let quorum = PartitionData::default();
        let probed = BTreeSet::from([2]);
        assert_eq!(read_fenced_state(&quorum, &broker, &probed).await, BrokerState::Offline);

        let _listener = socket.listen(1).unwrap();
        assert_eq!(read_fenced_state(&quorum, &broker, &probed).await, BrokerState::NotReady);
        let unprobed = read_fenced_state(&quorum, &broker, &BTreeSet::new()).await;
        assert_eq!(unprobed, BrokerState::Offline);
    }
}
