//! Reads the state of the quorum and of every broker, and waits while it is inconclusive.
//!
//! After a restart, the metadata lists a stopped broker until its session expires, and a running one
//! needs several seconds to check itself. Each round therefore lists the brokers again.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Context;
use client::{Admin, ApiError, ClientError};
use futures_util::future::join_all;
use health::node::Finding;
use health::report::{RESOURCE_TYPE, STATUS_KEY, Status};
use protocol::messages::describe_configs_request::DescribeConfigsResource;
use protocol::messages::describe_quorum_response::{PartitionData, ReplicaState};
use protocol::messages::{DescribeClusterRequest, DescribeConfigsRequest};
use protocol::{ErrorCode, Str};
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
const POLL_INTERVAL: Duration = Duration::from_millis(500);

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
    pub(super) async fn wait(admin: &Admin) -> anyhow::Result<Self> {
        let deadline = Instant::now() + SURVEY_TIMEOUT;
        let mut survey = Self::read(admin).await?;
        if survey.is_pending() {
            let seconds = SURVEY_TIMEOUT.as_secs();
            tracing::warn!("waiting up to {seconds} s for all brokers to report their health");
        }
        while survey.is_pending() && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            survey = Self::read(admin).await?;
        }
        Ok(survey)
    }

    async fn read(admin: &Admin) -> anyhow::Result<Self> {
        let quorum = retry(READ_TIMEOUT, || read_quorum(admin)).await.context(NO_QUORUM)?;
        let registered = retry(READ_TIMEOUT, || list_brokers(admin)).await;
        let registered = registered.context("cannot list the brokers")?;
        let reads =
            registered.iter().map(|(&id, &is_fenced)| read_state(admin, &quorum, id, is_fenced));
        let states = join_all(reads).await;
        Ok(Self { quorum, brokers: registered.into_keys().zip(states).collect() })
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

async fn read_quorum(admin: &Admin) -> anyhow::Result<PartitionData> {
    let quorum = admin.describe_quorum_replication().await?.log;
    // A broker that finds no leader responds with its own view, in which all voters are offline.
    if quorum.leader_id < 0 {
        return Err(ApiError::new(ErrorCode::LEADER_NOT_AVAILABLE).into());
    }
    Ok(quorum)
}

/// Returns the id of each registered broker, and whether it is fenced.
async fn list_brokers(admin: &Admin) -> anyhow::Result<BTreeMap<i32, bool>> {
    let request = DescribeClusterRequest { include_fenced_brokers: true, ..Default::default() };
    let response = admin.request(None, &request).await?;
    ApiError::check(response.error_code)?;
    Ok(response.brokers.iter().map(|broker| (broker.broker_id, broker.is_fenced)).collect())
}

async fn read_state(
    admin: &Admin,
    quorum: &PartitionData,
    id: i32,
    is_fenced: bool,
) -> BrokerState {
    if is_fenced {
        let mut replicas = quorum.current_voters.iter().chain(&quorum.observers);
        let is_running = replicas.any(|it| it.replica_id == id && is_online(quorum, it));
        return if is_running { BrokerState::NotReady } else { BrokerState::Offline };
    }
    let response = timeout(STATUS_TIMEOUT, read_config(admin, id, RESOURCE_TYPE, STATUS_KEY)).await;
    let Ok(Ok(json)) = response else { return BrokerState::Unreachable };
    match json.and_then(|json| serde_json::from_str::<Status>(&json).ok()) {
        Some(status) if status.is_starting || !status.has_controller => BrokerState::NotReady,
        Some(status) => BrokerState::Checked(status.findings),
        None => BrokerState::NoReport,
    }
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
