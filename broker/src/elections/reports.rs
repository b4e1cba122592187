//! The state of the logs that a broker has of partitions without a leader.
//!
//! In KIP-966, the controller asks for it. Here each broker sends it, because a dedicated controller
//! need not have the credentials or a route to call brokers. A broker repeats its reports until the
//! partition has a leader, so a new controller soon has them too.
//!
//! The message is JSON in the payload of a QuorumMessage, because a new variant of `ApiKey` would break
//! its users. The first byte distinguishes it from the other payloads.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use protocol::messages::QuorumMessageRequest;
use protocol::{ErrorCode, Uuid};
use quorum::MetadataImage;
use quorum::controller::{LogReport, PartitionReports, ReplicaReport};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{INTERVAL, Key, MAX_PARTITIONS_PER_ATTEMPT, leaderless};
use crate::cluster::{Cluster, to_controller};
use crate::partition::Partitions;

const FIRST_BYTE: u8 = b'L';
const REPEAT_INTERVAL: Duration = Duration::from_millis(500);
/// Includes the time to resolve, connect and authenticate, since reports have a dedicated connection.
const SEND_TIMEOUT: Duration = Duration::from_secs(5);
/// The controller forgets a report that has not been repeated for this long.
const MAX_AGE: Duration = Duration::from_secs(5);

#[derive(Debug, Serialize, Deserialize)]
struct Message {
    broker_epoch: i64,
    replicas: Vec<Replica>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Replica {
    topic_id: String,
    partition: i32,
    /// `None` if the log cannot be opened.
    log: Option<LogReport>,
}

#[derive(Debug, thiserror::Error)]
enum SendError {
    #[error(transparent)]
    NoController(#[from] to_controller::NoController),
    #[error("the controller returned {}", .0.name())]
    Rejected(ErrorCode),
}

/// Returns whether the payload of a QuorumMessage has log reports.
pub(crate) fn has_reports(request: &QuorumMessageRequest) -> bool {
    request.message.first() == Some(&FIRST_BYTE)
}

/// Sends this broker's reports to the active controller until `stop`.
pub(crate) async fn run(
    cluster: Arc<Cluster>,
    partitions: Arc<Partitions>,
    stop: CancellationToken,
) {
    let report = async {
        let mut is_failing = false;
        loop {
            let published = cluster.image.published();
            let keys = partitions_to_report(&cluster.image(), cluster.node_id);
            let sending = send_all(&cluster, &partitions, &keys);
            // A request that hangs on a former controller must not delay the report to the next one.
            let leader = cluster.quorum.leader_changes();
            let Some(result) = until_leader_changes(leader, |it| it.node_id, sending).await else {
                continue;
            };
            match &result {
                Err(error) if !is_failing => tracing::warn!(
                    "cannot send log reports, which elections need; will retry: {error}"
                ),
                Err(error) => tracing::debug!("cannot send log reports: {error}"),
                Ok(()) => {}
            }
            is_failing = result.is_err();
            // Limits the searches while the metadata keeps changing.
            sleep(INTERVAL).await;
            if keys.is_empty() {
                published.await;
            } else {
                _ = timeout(REPEAT_INTERVAL, published).await;
            }
        }
    };
    stop.run_until_cancelled(report).await;
}

fn partitions_to_report(image: &MetadataImage, node_id: i32) -> Vec<Key> {
    if image.broker(node_id).is_none_or(|broker| broker.fenced) {
        return Vec::new();
    }
    let hosted = leaderless(image).filter(|(_, partition)| partition.replicas.contains(&node_id));
    hosted.map(|(key, _)| key).collect()
}

/// Runs `work`, or cancels it and returns `None` when the leader changes.
async fn until_leader_changes<L, F: Future>(
    mut leader: watch::Receiver<L>,
    node_id: fn(&L) -> Option<i32>,
    work: F,
) -> Option<F::Output> {
    let initial = node_id(&leader.borrow_and_update());
    let change = async move {
        while leader.changed().await.is_ok() {
            if node_id(&leader.borrow_and_update()) != initial {
                return true;
            }
        }
        false
    };
    tokio::select! {
        output = work => Some(output),
        true = change => None,
    }
}

async fn send_all(
    cluster: &Cluster,
    partitions: &Partitions,
    keys: &[Key],
) -> Result<(), SendError> {
    for keys in keys.chunks(MAX_PARTITIONS_PER_ATTEMPT) {
        send(cluster, partitions, keys).await?;
    }
    Ok(())
}

async fn send(cluster: &Cluster, partitions: &Partitions, keys: &[Key]) -> Result<(), SendError> {
    let replicas = keys.iter().filter_map(|key| describe(cluster, partitions, *key)).collect();
    let reports = Message { broker_epoch: cluster.broker_epoch.load(), replicas };
    let mut message = vec![FIRST_BYTE];
    // Serializing plain structs to memory cannot fail.
    serde_json::to_writer(&mut message, &reports).ok();
    let request = QuorumMessageRequest {
        cluster_id: cluster.id.clone(),
        node_id: cluster.node_id,
        message: message.into(),
        ..Default::default()
    };
    let response = to_controller::call(cluster, &request, SEND_TIMEOUT).await?;
    match ErrorCode(response.error_code) {
        ErrorCode::NONE => Ok(()),
        error => Err(SendError::Rejected(error)),
    }
}

/// Returns `None` if the broker has not applied the assignment yet.
fn describe(cluster: &Cluster, partitions: &Partitions, key: Key) -> Option<Replica> {
    let (topic_id, index) = key;
    let log = match partitions.view().by_id(&topic_id)?.partition(index) {
        // Its log may still have records that a failover has discarded.
        Ok(partition) if partition.was_followed() && has_missed_promotion(cluster, key) => None,
        Ok(partition) => Some(partitions.log_report(partition)),
        Err(ErrorCode::KAFKA_STORAGE_ERROR) => None,
        Err(_) => return None,
    };
    Some(Replica { topic_id: topic_id.to_string(), partition: index, log })
}

fn has_missed_promotion(cluster: &Cluster, (topic_id, index): Key) -> bool {
    let image = cluster.image();
    let state = image.topic_by_id(&topic_id).and_then(|topic| topic.partition(index));
    state.is_none_or(|it| image.is_followed(it) || it.emptied_replicas.contains(&cluster.node_id))
}

/// The recent reports that this node has received, by partition and broker.
#[derive(Debug, Default)]
pub(crate) struct ReceivedReports(Mutex<BTreeMap<(Key, i32), (ReplicaReport, Instant)>>);

impl ReceivedReports {
    /// Stores the reports of a request.
    ///
    /// # Errors
    /// If the request is malformed.
    pub(crate) fn receive(&self, request: &QuorumMessageRequest) -> Result<(), ErrorCode> {
        let payload = request.message.get(1..).unwrap_or_default();
        let Message { broker_epoch, replicas } =
            serde_json::from_slice(payload).map_err(|_| ErrorCode::INVALID_REQUEST)?;
        let now = Instant::now();
        let mut received = self.0.lock();
        for Replica { topic_id, partition, log } in replicas {
            let topic_id: Uuid = topic_id.parse().map_err(|_| ErrorCode::INVALID_REQUEST)?;
            let report = ReplicaReport { broker_epoch, log };
            received.insert(((topic_id, partition), request.node_id), (report, now));
        }
        Ok(())
    }

    pub(super) fn remove_expired(&self) {
        let now = Instant::now();
        self.0.lock().retain(|_, (_, received_at)| now - *received_at < MAX_AGE);
    }

    /// Returns a partition's reports from the current processes of unfenced brokers.
    pub(super) fn get(&self, image: &MetadataImage, key: Key) -> PartitionReports {
        let mut replicas = BTreeMap::new();
        for ((_, id), (report, _)) in self.0.lock().range((key, i32::MIN)..=(key, i32::MAX)) {
            if image.broker(*id).is_some_and(|it| !it.fenced && it.epoch == report.broker_epoch) {
                replicas.insert(*id, report.clone());
            }
        }
        let (topic_id, partition) = key;
        PartitionReports { topic_id, partition, replicas, waited: Duration::ZERO }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_a_new_leader_cancels_a_pending_report() {
        let (sender, leader) = watch::channel(Some(1));
        let slow = async {
            sender.send_replace(Some(1));
            tokio::task::yield_now().await;
        };
        assert_eq!(until_leader_changes(leader.clone(), |it| *it, slow).await, Some(()));
        let hanging = async {
            sender.send_replace(Some(2));
            std::future::pending::<()>().await;
        };
        assert_eq!(until_leader_changes(leader, |it| *it, hanging).await, None);
    }
}
