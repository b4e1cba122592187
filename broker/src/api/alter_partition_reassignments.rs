//! AlterPartitionReassignments (KIP-455, KIP-860).

use protocol::Str;
use protocol::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use protocol::messages::{AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse};
use quorum::controller::{AlterReassignments, Reassignment};

use super::submit_error_response;
use crate::cluster::ControllerHandle;
use crate::session::RequestContext;

pub(crate) async fn handle(
    controller: &ControllerHandle,
    _ctx: &RequestContext,
    request: AlterPartitionReassignmentsRequest,
    _version: i16,
) -> AlterPartitionReassignmentsResponse {
    let partitions = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| Reassignment {
            topic: topic.name.to_string(),
            partition: partition.partition_index,
            replicas: partition.replicas.clone(),
        })
    });
    let command = AlterReassignments {
        partitions: partitions.collect(),
        allow_replication_factor_change: request.allow_replication_factor_change,
    };
    let allow_replication_factor_change = request.allow_replication_factor_change;
    match controller.submit(command).await {
        Ok(outcomes) => {
            let mut outcomes = outcomes.into_iter();
            let responses = request.topics.iter().map(|topic| {
                let results = topic.partitions.iter().zip(&mut outcomes);
                let partitions =
                    results.map(|(partition, outcome)| ReassignablePartitionResponse {
                        partition_index: partition.partition_index,
                        error_code: outcome.as_ref().map_or_else(|e| e.code().0, |()| 0),
                        error_message: outcome.err().map(|e| Str::from(e.to_string())),
                    });
                ReassignableTopicResponse {
                    name: topic.name.clone(),
                    partitions: partitions.collect(),
                }
            });
            AlterPartitionReassignmentsResponse {
                allow_replication_factor_change,
                responses: responses.collect(),
                ..Default::default()
            }
        }
        Err(error) => {
            let (error_code, error_message) = submit_error_response(&error);
            AlterPartitionReassignmentsResponse {
                allow_replication_factor_change,
                error_code,
                error_message,
                ..Default::default()
            }
        }
    }
}
