//! AlterPartition (KIP-497, KIP-903): a leader proposes an ISR change.

use protocol::ErrorCode;
use protocol::messages::alter_partition_response::{PartitionData, TopicData};
use protocol::messages::{AlterPartitionRequest, AlterPartitionResponse};
use quorum::controller::{AlterPartition, IsrChange, IsrError};
use quorum::image::PartitionImage;

use super::submit_error_response;
use crate::cluster::ControllerHandle;
use crate::session::RequestContext;

/// First version with broker epochs in the ISR.
const WITH_EPOCHS: i16 = 3;

pub(crate) async fn handle(
    controller: &ControllerHandle,
    _ctx: &RequestContext,
    request: AlterPartitionRequest,
    version: i16,
) -> AlterPartitionResponse {
    let failed = |error_code: i16| AlterPartitionResponse { error_code, ..Default::default() };
    let partitions: Vec<IsrChange> = changes(&request, version).collect();
    let command = AlterPartition {
        broker_id: request.broker_id,
        broker_epoch: request.broker_epoch,
        partitions,
    };
    match controller.submit_without_apply(command).await {
        Ok(Ok(results)) => build_response(&request, results),
        Ok(Err(stale)) => {
            tracing::warn!("rejected an ISR change: {stale}");
            failed(ErrorCode::STALE_BROKER_EPOCH.0)
        }
        Err(error) => failed(submit_error_response(&error).0),
    }
}

fn changes(
    request: &AlterPartitionRequest,
    version: i16,
) -> impl Iterator<Item = IsrChange> + use<'_> {
    request.topics.iter().flat_map(move |topic| {
        topic.partitions.iter().map(move |partition| IsrChange {
            topic_id: topic.topic_id,
            partition: partition.partition_index,
            leader_epoch: partition.leader_epoch,
            partition_epoch: partition.partition_epoch,
            isr: if version >= WITH_EPOCHS {
                let members = partition.new_isr_with_epochs.iter();
                members.map(|member| (member.broker_id, member.broker_epoch)).collect()
            } else {
                partition.new_isr.iter().map(|id| (*id, -1)).collect()
            },
        })
    })
}

fn build_response(
    request: &AlterPartitionRequest,
    results: Vec<Result<PartitionImage, IsrError>>,
) -> AlterPartitionResponse {
    let mut results = results.into_iter();
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().zip(&mut results);
        TopicData {
            topic_id: topic.topic_id,
            partitions: partitions
                .map(|(p, result)| partition_data(p.partition_index, result))
                .collect(),
        }
    });
    AlterPartitionResponse { topics: topics.collect(), ..Default::default() }
}

fn partition_data(partition_index: i32, result: Result<PartitionImage, IsrError>) -> PartitionData {
    match result {
        Ok(state) => PartitionData {
            partition_index,
            leader_id: state.leader,
            leader_epoch: state.leader_epoch,
            isr: state.isr.to_vec(),
            partition_epoch: state.partition_epoch,
            ..Default::default()
        },
        Err(error) => {
            tracing::debug!(partition = partition_index, "rejected an ISR change: {error}");
            PartitionData { partition_index, error_code: error.code().0, ..Default::default() }
        }
    }
}
