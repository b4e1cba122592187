//! WriteTxnMarkers: ends a transaction in the partitions that this broker leads.

use std::sync::Arc;

use futures_util::future::join_all;
use groups::{EndedTransaction, OFFSETS_TOPIC};
use protocol::ErrorCode;
use protocol::messages::write_txn_markers_request::WritableTxnMarker;
use protocol::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use protocol::messages::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

use crate::context::Broker;
use crate::partition::Marker;
use crate::session::RequestContext;

/// Responds once every marker is committed or has failed.
pub(crate) async fn handle(
    broker: &Arc<Broker>,
    _ctx: &RequestContext,
    request: WriteTxnMarkersRequest,
    _version: i16,
) -> WriteTxnMarkersResponse {
    let markers = request.markers.iter().map(|marker| write(broker, marker));
    WriteTxnMarkersResponse { markers: join_all(markers).await }
}

async fn write(broker: &Arc<Broker>, requested: &WritableTxnMarker) -> WritableTxnMarkerResult {
    let marker = Marker {
        producer_id: requested.producer_id,
        producer_epoch: requested.producer_epoch,
        coordinator_epoch: requested.coordinator_epoch,
        is_commit: requested.transaction_result,
        transaction_version: requested.transaction_version,
    };
    let topics = requested.topics.iter().map(|topic| async {
        let partitions = topic.partition_indexes.iter().map(|index| async {
            let written = write_to(broker, &topic.name, *index, marker).await;
            let error_code = written.err().unwrap_or(ErrorCode::NONE).0;
            WritableTxnMarkerPartitionResult { partition_index: *index, error_code }
        });
        let partitions = join_all(partitions).await;
        WritableTxnMarkerTopicResult { name: topic.name.clone(), partitions }
    });
    let topics = join_all(topics).await;
    WritableTxnMarkerResult { producer_id: requested.producer_id, topics }
}

async fn write_to(
    broker: &Arc<Broker>,
    topic: &str,
    partition: i32,
    marker: Marker,
) -> Result<(), ErrorCode> {
    if topic != OFFSETS_TOPIC {
        return broker.partitions.write_marker(topic, partition, marker).await.map(drop);
    }
    // Otherwise retries would write duplicate markers while the groups are loading.
    broker.groups.check_ready(partition)?;
    let shared_broker = Arc::clone(broker);
    // A disconnect cancels the request, but the groups must still learn of an appended marker.
    let written = broker.transactions.finish(async move {
        let offset =
            shared_broker.partitions.write_marker(OFFSETS_TOPIC, partition, marker).await?;
        let Marker { producer_id, is_commit, .. } = marker;
        let ended = EndedTransaction { marker_offset: offset, producer_id, is_commit };
        shared_broker.groups.complete_transaction(partition, &ended)
    });
    written.await.unwrap_or(Err(ErrorCode::NOT_LEADER_OR_FOLLOWER))
}
