use std::collections::BTreeMap;

use protocol::Str;
use quorum::MetadataImage;
use quorum::balance::{Blocked, Plan, Remaining, Survey};
use quorum::node::{QuorumStatus, ReplicaStatus};
use quorum::safety::{Reason, Verdict};
use serde::Serialize;

/// Maximum moves listed in a proposal.
const MAX_LISTED: usize = 100;

/// Response of `/safety/restart`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RestartResponse {
    pub(super) safe: bool,
    pub(super) brokers: Vec<i32>,
    pub(super) reasons: Vec<ReasonResponse>,
    /// Outages that waiting cannot prevent.
    pub(super) unavoidable: Vec<ReasonResponse>,
    /// Partitions led, by broker.
    pub(super) leaders: BTreeMap<i32, usize>,
    /// The active controller's node id.
    pub(super) controller: i32,
}

/// A reason not to stop the brokers.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ReasonResponse {
    kind: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    partition: Option<i32>,
    /// The partition's in-sync replicas that would remain.
    #[serde(skip_serializing_if = "Option::is_none")]
    remaining_replicas: Option<usize>,
    message: String,
}

/// Response of `/safety/replicas`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ReplicasResponse {
    replicas: usize,
    leaders: usize,
    moving: usize,
    bytes_left: u64,
    /// Out-of-sync replicas that can catch up.
    behind: usize,
    /// Partitions with no complete replica on another active broker.
    sole: usize,
    /// Replicas of partitions that need an unclean election.
    unelectable: usize,
    topics: Vec<String>,
    sole_topics: Vec<String>,
    unelectable_topics: Vec<String>,
    blocked: Vec<BlockedTopic>,
}

/// The reason a topic cannot move.
#[derive(Debug, Serialize)]
pub(super) struct BlockedTopic {
    topic: String,
    message: String,
}

/// Response of `/safety/evacuate` and `/safety/spread`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct MovesResponse {
    /// Moves that this request began.
    pub(super) planned: usize,
    /// Partitions that are being moved.
    pub(super) moving: usize,
    /// Replicas that are still to go; for a spread, moves that remain.
    pub(super) left: usize,
    pub(super) bytes_left: u64,
    pub(super) blocked: Vec<BlockedTopic>,
    /// Notes on data that was missing during planning.
    pub(super) notes: Vec<String>,
}

/// Response of `GET /safety/spread`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ProposalResponse {
    /// Partitions that would be moved.
    moves: usize,
    /// Bytes that would be copied.
    bytes: u64,
    /// Partitions that are being moved already.
    moving: usize,
    /// The first proposed moves.
    partitions: Vec<ProposedMove>,
    blocked: Vec<BlockedTopic>,
    /// Notes on data that was missing during planning.
    notes: Vec<String>,
}

#[derive(Debug, Serialize)]
struct ProposedMove {
    topic: String,
    partition: i32,
    from: Vec<i32>,
    to: Vec<i32>,
}

/// Response of `GET /safety/bandwidth`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BandwidthResponse {
    /// Null when none is set for all brokers.
    pub(super) bytes_per_second: Option<i64>,
}

/// Response of `GET /safety/features`.
#[derive(Debug, Serialize)]
pub(super) struct FeaturesResponse {
    pub(super) features: Vec<FeatureLevel>,
}

/// A feature whose level the cluster agrees on.
#[derive(Debug, Serialize)]
pub(super) struct FeatureLevel {
    pub(super) name: &'static str,
    /// 0 if it is off.
    pub(super) level: i16,
    /// The highest level that the active controller supports.
    pub(super) highest: i16,
}

/// Response of `/safety/drain`.
#[derive(Debug, Serialize)]
pub(super) struct DrainResponse {
    pub(super) moved: usize,
    pub(super) left: usize,
}

/// Response of `/safety/stop-moves`.
#[derive(Debug, Serialize)]
pub(super) struct StopMovesResponse {
    pub(super) cancelled: usize,
}

/// An error response.
#[derive(Debug, Serialize)]
pub(super) struct Message {
    pub(super) message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) controller: Option<i32>,
}

/// Response of `/safety/quorum`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct QuorumResponse {
    leader: Option<i32>,
    epoch: i32,
    high_watermark: u64,
    voters: Vec<VoterStatus>,
    observers: Vec<VoterStatus>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct VoterStatus {
    id: i32,
    directory_id: String,
    log_end_offset: Option<u64>,
    /// The lag in records.
    lag: Option<u64>,
    /// Milliseconds since it was last caught up.
    last_caught_up_ms: Option<u64>,
}

impl RestartResponse {
    pub(super) fn new(check: Verdict, brokers: Vec<i32>, controller: i32) -> Self {
        let all = |reasons: Vec<Reason>| reasons.into_iter().map(ReasonResponse::new).collect();
        Self {
            safe: check.reasons.is_empty(),
            brokers,
            reasons: all(check.reasons),
            unavoidable: all(check.unavoidable),
            leaders: check.leaders,
            controller,
        }
    }
}

impl ReasonResponse {
    fn new(reason: Reason) -> Self {
        let message = reason.to_string();
        let (kind, topic, partition, remaining_replicas) = match reason {
            Reason::Partition { topic, partition, left, .. } => {
                ("partition", Some(topic.to_string()), Some(partition), Some(left))
            }
            Reason::Quorum { .. } => ("quorum", None, None, None),
            Reason::UnknownBroker(_) => ("broker", None, None, None),
        };
        Self { kind, topic, partition, remaining_replicas, message }
    }
}

impl ProposalResponse {
    pub(super) fn new(
        plan: Plan,
        image: &MetadataImage,
        moving: usize,
        notes: Vec<String>,
    ) -> Self {
        let listed = plan.moves.iter().take(MAX_LISTED).map(|planned| ProposedMove {
            topic: planned.topic.clone(),
            partition: planned.partition,
            from: image
                .partition(&planned.topic, planned.partition)
                .map_or_default(|partition| partition.replicas.to_vec()),
            to: planned.replicas.clone().unwrap_or_default(),
        });
        Self {
            moves: plan.moves.len(),
            bytes: plan.bytes,
            moving,
            partitions: listed.collect(),
            blocked: blocked_topics(plan.blocked),
            notes,
        }
    }
}

impl ReplicasResponse {
    pub(super) fn new(left: Remaining, blocked: Vec<Blocked>) -> Self {
        let names = |topics: &[Str]| topics.iter().map(ToString::to_string).collect();
        Self {
            replicas: left.replicas,
            leaders: left.leaders,
            moving: left.moving,
            bytes_left: left.bytes,
            behind: left.behind,
            sole: left.sole,
            unelectable: left.unelectable,
            topics: names(&left.topics),
            sole_topics: names(&left.sole_topics),
            unelectable_topics: names(&left.unelectable_topics),
            blocked: blocked_topics(blocked),
        }
    }
}

/// Returns human-readable notes on missing broker data.
pub(super) fn notes(survey: &Survey) -> Vec<String> {
    survey.traffic.note().map(str::to_owned).into_iter().collect()
}

/// Returns one entry per topic, since its partitions share a reason.
pub(super) fn blocked_topics(blocked: Vec<Blocked>) -> Vec<BlockedTopic> {
    let mut topics: Vec<BlockedTopic> = Vec::new();
    for Blocked { topic, why } in blocked {
        if topics.last().is_none_or(|last| last.topic != *topic) {
            topics.push(BlockedTopic { topic: topic.to_string(), message: why });
        }
    }
    topics
}

impl QuorumResponse {
    pub(super) fn new(status: &QuorumStatus, now_ms: u64) -> Self {
        let end = status.voters.iter().filter_map(|voter| voter.log_end_offset).max();
        let to_status = |replica: &ReplicaStatus| VoterStatus {
            id: replica.id,
            directory_id: replica.directory_id.to_string(),
            log_end_offset: replica.log_end_offset,
            lag: end.zip(replica.log_end_offset).map(|(end, at)| end.saturating_sub(at)),
            last_caught_up_ms: replica.last_caught_up_ms.map(|at| now_ms.saturating_sub(at)),
        };
        Self {
            leader: status.leader,
            epoch: status.epoch,
            high_watermark: status.high_watermark,
            voters: status.voters.iter().map(to_status).collect(),
            observers: status.observers.iter().map(to_status).collect(),
        }
    }
}
