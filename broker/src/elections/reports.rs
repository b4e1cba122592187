//! The controller's request for the state of a broker's logs, like GetReplicaLogInfo of KIP-966.
//!
//! It is JSON in the payload of a QuorumMessage, because a new variant of `ApiKey` would break its
//! users. The first byte distinguishes it from the other payloads.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use protocol::messages::QuorumMessageRequest;
use protocol::{ErrorCode, Uuid};
use quorum::MetadataImage;
use quorum::controller::{LogReport, PartitionReports, ReplicaReport};
use serde::{Deserialize, Serialize};

use crate::cluster::Cluster;
use crate::partition::Partitions;
use crate::peers::Channel;

const FIRST_BYTE: u8 = b'L';
/// A frozen broker delays the elections of other partitions by this long.
const TIMEOUT: Duration = Duration::from_secs(1);

/// A topic id and a partition index.
pub(super) type Key = (Uuid, i32);

#[derive(Debug, Serialize, Deserialize)]
struct Request {
    /// Each with its topic id in text form.
    partitions: Vec<(String, i32)>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Response {
    broker_epoch: i64,
    /// In the order of the request.
    logs: Vec<LogState>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum LogState {
    Open(LogReport),
    /// The log cannot be opened.
    Offline,
    /// The broker has not applied the assignment yet.
    Unknown,
}

/// Returns whether the payload of a QuorumMessage requests log reports.
pub(crate) fn is_report_request(request: &QuorumMessageRequest) -> bool {
    request.message.first() == Some(&FIRST_BYTE)
}

/// Responds to the controller.
///
/// # Errors
/// If the request is malformed.
pub(crate) fn serve(
    cluster: &Cluster,
    partitions: &Partitions,
    message: &[u8],
) -> Result<Bytes, serde_json::Error> {
    let request: Request = serde_json::from_slice(message.get(1..).unwrap_or_default())?;
    let view = partitions.view();
    let state = |(topic_id, index): &(String, i32)| {
        let topic = topic_id.parse().ok().and_then(|id: Uuid| view.by_id(&id));
        match topic.map(|topic| topic.partition(*index)) {
            Some(Ok(partition)) => LogState::Open(partitions.log_report(partition)),
            Some(Err(ErrorCode::KAFKA_STORAGE_ERROR)) => LogState::Offline,
            Some(Err(_)) | None => LogState::Unknown,
        }
    };
    let logs = request.partitions.iter().map(state).collect();
    let response = Response { broker_epoch: cluster.broker_epoch.load(), logs };
    serde_json::to_vec(&response).map(Bytes::from)
}

/// Asks the unfenced brokers about their replicas of these partitions. Omits those that do not respond.
pub(super) async fn collect(
    cluster: &Cluster,
    image: &MetadataImage,
    keys: &[Key],
) -> Vec<PartitionReports> {
    let mut positions_by_broker: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
    for (position, (topic_id, index)) in keys.iter().enumerate() {
        let partition = image.topic_by_id(topic_id).and_then(|topic| topic.partition(*index));
        for id in partition.iter().flat_map(|partition| partition.replicas.iter()) {
            if image.broker(*id).is_some_and(|broker| !broker.fenced) {
                positions_by_broker.entry(*id).or_default().push(position);
            }
        }
    }
    let calls = positions_by_broker.iter().map(|(broker, positions)| {
        let partitions = positions.iter().map(|at| (keys[*at].0.to_string(), keys[*at].1));
        call(cluster, *broker, Request { partitions: partitions.collect() })
    });
    let responses = join_all(calls.collect::<Vec<_>>()).await;

    let empty = |&(topic_id, partition): &Key| PartitionReports {
        topic_id,
        partition,
        replicas: BTreeMap::new(),
        waited: Duration::ZERO,
    };
    let mut reports: Vec<_> = keys.iter().map(empty).collect();
    for ((broker, positions), response) in positions_by_broker.into_iter().zip(responses) {
        let Some(Response { broker_epoch, logs }) = response else { continue };
        for (position, state) in positions.into_iter().zip(logs) {
            let log = match state {
                LogState::Open(log) => Some(log),
                LogState::Offline => None,
                LogState::Unknown => continue,
            };
            reports[position].replicas.insert(broker, ReplicaReport { broker_epoch, log });
        }
    }
    reports
}

async fn call(cluster: &Cluster, broker: i32, request: Request) -> Option<Response> {
    let mut message = vec![FIRST_BYTE];
    serde_json::to_writer(&mut message, &request).ok()?;
    let request = QuorumMessageRequest {
        cluster_id: cluster.id.clone(),
        node_id: cluster.node_id,
        message: message.into(),
        ..Default::default()
    };
    let response = cluster.call_broker(broker, Channel::Elections, &request, TIMEOUT).await;
    let response = response.inspect_err(|error| tracing::debug!(broker, "no log reports: {error}"));
    serde_json::from_slice(&response.ok()?.message).ok()
}
