//! The controller's requests to brokers.
//!
//! They are JSON in the payload of a QuorumMessage, because a new variant of `ApiKey` would break its
//! users. The first byte distinguishes them from Raft's messages.

use std::time::Duration;

use archive::{Object, Report, TopicId};
use archive_api::topic_configs::{POSITIONS, SCHEMAS, contents_by_name};
use archive_api::{PointId, Status};
use bytes::Bytes;
use protocol::ErrorCode;
use protocol::messages::QuorumMessageRequest;
use quorum::MetadataImage;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::rows::LostRange;
use super::standby::follower::FollowReport;
use crate::cluster::Cluster;
use crate::peers::Channel;

const FIRST_BYTE: u8 = b'A';

/// `round` is a random number that identifies one attempt at a point.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Request {
    /// The response is empty.
    Hold { round: u64, metadata_offset: u64 },
    /// The response is empty.
    Cut { round: u64, stage: Stage },
    /// The response lists the index and leader epoch of each partition of `__transaction_state` that
    /// had no commit in progress throughout the hold.
    Release { round: u64 },
    /// The response is a [`Report`] for the given topics, partitions and leader epochs.
    Upload {
        round: u64,
        previous: PointId,
        time_ms: i64,
        partitions: Vec<(TopicId, i32, i32)>,
        /// The objects to upload again.
        #[serde(default)]
        damaged: Vec<Object>,
    },
    /// The response is the broker's Unix time.
    Clock,
    /// Announces the newest point. The response lists the [`Unrestored`] replicas.
    Sync { newest: u64, metadata_offset: u64, status: Box<Status> },
    /// The response is the reason that new replicas of these sizes do not fit, if any.
    CheckSpace { replica_bytes: Vec<u64> },
    /// Fails unless the broker's `archive.recovery.url` has this point. The response is empty.
    CheckSource { point: PointId },
    /// Fails unless the round's cuts have every record that the broker's leaders will ever acknowledge.
    /// The response is empty.
    CheckFinal { round: u64 },
    /// The response is a [`FollowReport`].
    Followed { metadata_offset: u64 },
}

/// The order in which topics are cut. Whatever a record refers to is cut after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Stage {
    /// The committed offsets of groups and of source connectors.
    Positions,
    /// The delivery state of share groups. It is initialized before a group refers to it.
    Deliveries,
    /// Other compacted topics, which may hold positions too.
    Tables,
    Records,
    Schemas,
}

/// A replica that has not finished its restore.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Unrestored {
    pub(super) topic: TopicId,
    pub(super) partition: i32,
    /// `None` until the replica has read the point.
    pub(super) remaining_bytes: Option<u64>,
    pub(super) error: Option<String>,
    /// The range at which the replica waits, until it is repaired or skipped.
    #[serde(default)]
    pub(super) lost: Option<LostRange>,
    /// Whether the restore's request, or for a recovery this broker's config, permits skipping it.
    #[serde(default)]
    pub(super) may_skip: bool,
    /// Whether the error needs an administrator.
    #[serde(default)]
    pub(super) is_stalled: bool,
}

/// A broker's response. It is sent in a `Result`, whose error is a description.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Response {
    Empty,
    Coordinators(Vec<(i32, i32)>),
    Report(Report),
    Time(i64),
    Unrestored(Vec<Unrestored>),
    Shortage(Option<String>),
    Followed(FollowReport),
}

#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    #[error("it is fenced")]
    Fenced,
    #[error("it did not respond: {0}")]
    Unreachable(String),
    #[error("it has no archive configured, or runs an earlier release ({0})")]
    Rejected(ErrorCode),
    #[error("its response cannot be read: {0}")]
    Malformed(#[from] serde_json::Error),
    #[error("{0}")]
    Failed(String),
}

impl Stage {
    pub(super) const ALL: [Self; 5] =
        [Self::Positions, Self::Deliveries, Self::Tables, Self::Records, Self::Schemas];

    /// `contents` is the topic's config `archive.contents`.
    pub(super) fn of(topic: &str, contents: Option<&str>, is_compacted: bool) -> Self {
        let by_name = if is_compacted { contents_by_name(topic) } else { None };
        let declared = contents.map(str::trim).filter(|it| [POSITIONS, SCHEMAS].contains(it));
        match declared.or(by_name) {
            _ if topic == share::STATE_TOPIC => Self::Deliveries,
            Some(POSITIONS) => Self::Positions,
            Some(SCHEMAS) => Self::Schemas,
            _ if is_compacted => Self::Tables,
            _ => Self::Records,
        }
    }
}

/// Returns whether the payload of a QuorumMessage is for the archive.
pub(crate) fn is_for_archive(request: &QuorumMessageRequest) -> bool {
    request.message.first() == Some(&FIRST_BYTE)
}

pub(super) fn encode(message: &impl Serialize) -> Bytes {
    let mut bytes = vec![FIRST_BYTE];
    // Serializing plain structs to memory cannot fail.
    serde_json::to_writer(&mut bytes, message).ok();
    bytes.into()
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, serde_json::Error> {
    serde_json::from_slice(bytes.get(1..).unwrap_or_default())
}

/// Sends a request to a broker, which may be this node.
pub(super) async fn call<T: DeserializeOwned>(
    cluster: &Cluster,
    broker: i32,
    request: &Request,
    timeout: Duration,
) -> Result<T, CallError> {
    let request = QuorumMessageRequest {
        cluster_id: cluster.id.clone(),
        node_id: cluster.node_id,
        message: encode(request),
        ..Default::default()
    };
    let send = cluster.call_broker(broker, Channel::Archive, &request, timeout);
    let is_fenced = |image: &MetadataImage| image.broker(broker).is_none_or(|it| it.fenced);
    let response = tokio::select! {
        biased;
        () = cluster.image.wait_for(is_fenced) => return Err(CallError::Fenced),
        response = send => response.map_err(CallError::Unreachable)?,
    };
    ErrorCode(response.error_code).ok().map_err(CallError::Rejected)?;
    decode::<Result<T, String>>(&response.message)?.map_err(CallError::Failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declared_contents_take_precedence_over_the_name() {
        assert_eq!(Stage::of("progress", None, true), Stage::Tables);
        assert_eq!(Stage::of("progress", Some(POSITIONS), true), Stage::Positions);
        assert_eq!(Stage::of("offsets", Some("auto"), true), Stage::Positions);
        assert_eq!(Stage::of("offsets", Some(SCHEMAS), true), Stage::Schemas);
        assert_eq!(Stage::of("offsets", None, false), Stage::Records);
    }
}
