//! Probes one broker over a dedicated connection, where no other request can delay the response.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client::{CallError, Client, Connection, ConnectionConfig};
use health::cluster::{Quorum, Voter};
use health::node::{Cause, Finding, is_almost_full};
use health::report::{STATUS_KEY, Status};
use http_login::delegation::broker_address;
use protocol::ErrorCode;
use protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use protocol::messages::metadata_response::MetadataResponseBroker;
use protocol::messages::{
    DescribeLogDirsRequest, DescribeQuorumRequest, DescribeQuorumResponse, MetadataRequest,
    MetadataResponse,
};

use super::report;
use crate::ui::format::bytes;

/// A broker that takes longer to return its metadata counts as down.
const TIMEOUT: Duration = Duration::from_secs(3);
/// Brokers log rejected requests, and frequent denials raise an alert.
const REJECTION_BACKOFF: Duration = Duration::from_mins(5);

/// The results of probes, by address.
pub(super) type Replies = BTreeMap<String, Result<Reply, CallError>>;

pub(super) struct Reply {
    pub(super) cluster_id: Option<String>,
    pub(super) nodes: Vec<Node>,
    /// The broker's report, or else what the standard APIs reveal.
    pub(super) status: Status,
    pub(super) has_report: bool,
}

/// A broker's entry in the metadata.
#[derive(Clone)]
pub(crate) struct Node {
    pub(crate) id: i32,
    pub(crate) address: String,
    pub(crate) rack: Option<String>,
}

impl From<&MetadataResponseBroker> for Node {
    fn from(broker: &MetadataResponseBroker) -> Self {
        let address = broker_address(&broker.host, broker.port);
        Self { id: broker.node_id, address, rack: broker.rack.as_ref().map(ToString::to_string) }
    }
}

/// Returns the reply whose metadata is least likely to be stale.
pub(super) fn most_current(replies: &Replies) -> Option<(&String, &Reply)> {
    let received = replies.iter().filter_map(|(address, it)| Some((address, it.as_ref().ok()?)));
    received.max_by_key(|(_, reply)| (reply.status.has_controller, reply.has_report))
}

/// When the broker last denied a request, or did not support it.
#[derive(Default)]
struct Rejection(Option<Instant>);

impl Rejection {
    fn is_recent(&self) -> bool {
        self.0.is_some_and(|time| time.elapsed() < REJECTION_BACKOFF)
    }

    fn record(&mut self) {
        self.0 = Some(Instant::now());
    }
}

#[derive(Default)]
pub(super) struct Probe {
    connection: Option<Connection>,
    supports_report: bool,
    report: Rejection,
    log_dirs: Rejection,
    quorum: Rejection,
}

impl Probe {
    pub(super) async fn run(&mut self, client: &Client, address: &str) -> Result<Reply, CallError> {
        let metadata =
            self.metadata(client, address).await.inspect_err(|_| *self = Self::default())?;
        let mut reply = Reply {
            cluster_id: metadata.cluster_id.as_ref().map(ToString::to_string),
            nodes: metadata.brokers.iter().map(Node::from).collect(),
            status: Status { has_controller: metadata.controller_id >= 0, ..Status::default() },
            has_report: false,
        };
        let id = reply.nodes.iter().find(|node| node.address == address).map(|node| node.id);
        let Some(id) = id else { return Ok(reply) };
        if let Some(status) = self.status(id).await {
            return Ok(Reply { status, has_report: true, ..reply });
        }
        reply.status.findings = self.check_disks(id).await.unwrap_or_default();
        Ok(reply)
    }

    async fn metadata(
        &mut self,
        client: &Client,
        address: &str,
    ) -> Result<MetadataResponse, CallError> {
        let request = MetadataRequest { topics: Some(Vec::new()), ..Default::default() };
        if let Some(connection) = &self.connection {
            match connection.call(&request).await {
                // The connection was idle, or its credentials have expired.
                Err(CallError::Disconnected { .. }) => {}
                result => return result,
            }
        }
        let config = ConnectionConfig {
            client_id: client.config().client_id.clone(),
            connect_timeout: TIMEOUT,
            request_timeout: TIMEOUT,
            max_response_bytes: client.config().max_response_bytes,
        };
        let connection = Connection::open_secured(address, config, client.security()).await?;
        self.connection.insert(connection).call(&request).await
    }

    async fn status(&mut self, id: i32) -> Option<Status> {
        if self.report.is_recent() {
            return None;
        }
        let connection = self.connection.as_ref()?;
        if !self.supports_report {
            let response = connection.call(&report::support_request(id)).await.ok()?;
            self.supports_report = response.results.iter().any(|it| !it.configs.is_empty());
        }
        let status: Option<Status> = if self.supports_report {
            report::decode(&connection.call(&report::request(id, STATUS_KEY)).await.ok()?)
        } else {
            None
        };
        if status.is_none() {
            self.report.record();
        }
        status
    }

    async fn check_disks(&mut self, broker: i32) -> Option<Vec<Finding>> {
        if self.log_dirs.is_recent() {
            return None;
        }
        let connection = self.connection.as_ref()?;
        let request = DescribeLogDirsRequest { topics: Some(Vec::new()) };
        let dirs = connection.call(&request).await.ok()?.results;
        if dirs.is_empty() {
            self.log_dirs.record();
        }
        let findings = dirs.iter().filter_map(|dir| {
            let (cause, state) = if dir.error_code != 0 {
                (Cause::LogsOffline, "is offline".to_owned())
            } else if is_almost_full(dir.usable_bytes, dir.total_bytes) {
                (Cause::DiskFull, format!("has {} left", bytes(dir.usable_bytes as f64)))
            } else {
                return None;
            };
            let message = format!("The log directory {} {state}.", dir.log_dir);
            Some(Finding { cause, broker, subject: Some(dir.log_dir.to_string()), message })
        });
        Some(findings.collect())
    }

    /// Describes the quorum. Only an active controller responds, so this also detects its loss on
    /// Apache Kafka, whose metadata always names a controller.
    pub(super) async fn quorum(&mut self) -> Quorum {
        if self.quorum.is_recent() {
            return Quorum::Unknown;
        }
        let Some(connection) = self.connection.as_ref() else {
            return Quorum::Unknown;
        };
        let partitions = vec![PartitionData { partition_index: 0 }];
        let topics = vec![TopicData { topic_name: "__cluster_metadata".into(), partitions }];
        match connection.call(&DescribeQuorumRequest { topics }).await.map(decode_quorum) {
            Ok(Ok(quorum)) => quorum,
            Ok(Err(ErrorCode::REQUEST_TIMED_OUT)) | Err(CallError::Timeout { .. }) => Quorum::Lost,
            Ok(Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)) => {
                self.quorum.record();
                Quorum::Unknown
            }
            _ => Quorum::Unknown,
        }
    }
}

fn decode_quorum(response: DescribeQuorumResponse) -> Result<Quorum, ErrorCode> {
    ErrorCode(response.error_code).ok()?;
    let log = response.topics.into_iter().flat_map(|it| it.partitions).next().unwrap_or_default();
    ErrorCode(log.error_code).ok()?;
    // A response without voters must not make every broker look safe to stop.
    let Some(now_ms) = log.current_voters.iter().map(|it| it.last_fetch_timestamp).max() else {
        return Ok(Quorum::Unknown);
    };
    let voters = log.current_voters.iter().map(|voter| Voter {
        id: voter.replica_id,
        lag_records: match voter.log_end_offset {
            ..0 => i64::MAX,
            end => log.high_watermark.saturating_sub(end),
        },
        silence_ms: now_ms.saturating_sub(voter.last_fetch_timestamp),
    });
    Ok(Quorum::Active { leader: log.leader_id, voters: voters.collect() })
}
