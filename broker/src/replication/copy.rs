//! The fetch with which a replica reads another one's batches, to repair its own.
//!
//! It is a follower's fetch with a reserved session epoch, so it needs the same permission. Any replica
//! serves it, leader or not: verified, as stored, up to the log end, and without a change to its state.
//! Release 0.3 rejects the epoch.

use std::time::Duration;

use bytes::Bytes;
use protocol::messages::FetchRequest;
use protocol::messages::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use protocol::messages::fetch_response::PartitionData;
use protocol::{ErrorCode, Records};

use super::fetcher::FETCH_VERSION;
use crate::partition::Partition;
use crate::peers::{Channel, PeerError, Peers};

pub(crate) const COPY_SESSION_EPOCH: i32 = -2;
/// Bytes per response, unless a batch is larger.
const COPY_BYTES: i32 = 1024 * 1024;
const COPY_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
pub(crate) enum CopyError {
    #[error(transparent)]
    Peer(#[from] PeerError),
    #[error("the replica returned {}", .0.name())]
    Replica(ErrorCode),
}

/// Fetches the batches from `offset` from the replica on the broker `source`. They are empty if it has no
/// intact batch there.
pub(crate) async fn fetch_copy(
    peers: &Peers,
    node_id: i32,
    source: i32,
    partition: &Partition,
    offset: i64,
) -> Result<Bytes, CopyError> {
    let requested = FetchPartition {
        partition: partition.index,
        fetch_offset: offset,
        partition_max_bytes: COPY_BYTES,
        ..FetchPartition::default()
    };
    let topic_id = partition.topic_id;
    let request = FetchRequest {
        replica_state: ReplicaState { replica_id: node_id, replica_epoch: -1 },
        max_bytes: COPY_BYTES,
        session_epoch: COPY_SESSION_EPOCH,
        topics: vec![FetchTopic { topic_id, partitions: vec![requested], ..FetchTopic::default() }],
        ..FetchRequest::default()
    };
    let response =
        peers.call(source, Channel::Repair, FETCH_VERSION, &request, COPY_TIMEOUT).await?;
    let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
    let data = data.ok_or(CopyError::Replica(ErrorCode(response.error_code)))?;
    records_of(data)
}

fn records_of(data: PartitionData) -> Result<Bytes, CopyError> {
    match ErrorCode(data.error_code) {
        ErrorCode::NONE
        | ErrorCode::CORRUPT_MESSAGE
        | ErrorCode::OFFSET_OUT_OF_RANGE
        | ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE => {}
        // A replica that is offline returns this error without offsets, and may have the records.
        ErrorCode::KAFKA_STORAGE_ERROR if data.high_watermark >= 0 => {}
        error => return Err(CopyError::Replica(error)),
    }
    Ok(match data.records {
        Records::Bytes(bytes) => bytes,
        // Only outgoing responses use segments.
        Records::Null | Records::Segments(_) => Bytes::new(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offline_replica_does_not_count_as_damaged() {
        let error_code = ErrorCode::KAFKA_STORAGE_ERROR.0;
        let response =
            |high_watermark| PartitionData { error_code, high_watermark, ..Default::default() };
        assert!(records_of(response(7)).unwrap().is_empty());
        assert!(records_of(response(-1)).is_err());
    }
}
