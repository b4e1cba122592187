//! Requests of idempotent and transactional producers, and those that describe transactions.

use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopicResult,
};
use protocol::messages::describe_transactions_response::TransactionState;
use protocol::messages::write_txn_markers_response::{
    WritableTxnMarkerPartitionResult, WritableTxnMarkerResult, WritableTxnMarkerTopicResult,
};
use protocol::messages::*;
use security::acl::Operation::{
    Alter, ClusterAction, Describe, IdempotentWrite, Read, TwoPhaseCommit, Write,
};
use security::acl::ResourceType::{Group, Topic, TransactionalId};

use super::{Access, Decision};
use crate::partition::is_internal;

pub(crate) fn init_producer_id(
    access: &Access<'_>,
    request: &mut InitProducerIdRequest,
) -> Decision<InitProducerIdResponse> {
    let authorized = match &request.transactional_id {
        Some(id) if request.enable2_pc => access
            .require(Write, TransactionalId, id)
            .and_then(|()| access.require(TwoPhaseCommit, TransactionalId, id)),
        Some(id) => access.require(Write, TransactionalId, id),
        None if access.allows_on_any(Write, Topic) => Ok(()),
        None => access.require_on_cluster(IdempotentWrite),
    };
    Decision::for_request(authorized, |error_code| InitProducerIdResponse {
        error_code,
        producer_epoch: -1,
        ..Default::default()
    })
}

/// If any partition is denied, none is added.
pub(crate) fn add_partitions(
    access: &Access<'_>,
    request: &mut AddPartitionsToTxnRequest,
) -> Decision<AddPartitionsToTxnResponse> {
    // Since version 4 it comes from brokers.
    if access.version >= 4 {
        let authorized = access.require_on_cluster(ClusterAction);
        return Decision::for_request(authorized, |error_code| AddPartitionsToTxnResponse {
            error_code,
            ..Default::default()
        });
    }
    let transaction =
        access.require(Write, TransactionalId, &request.v3_and_below_transactional_id);
    let topics = &request.v3_and_below_topics;
    let authorized = |name: &str| transaction.and_then(|()| access.require(Write, Topic, name));
    let authorizations: Vec<_> = topics.iter().map(|topic| authorized(&topic.name)).collect();
    if transaction.is_ok() && authorizations.iter().all(Result::is_ok) {
        return Decision::Allow;
    }
    let results = topics.iter().zip(authorizations).map(|(topic, authorized)| {
        let partition = |&partition_index| {
            let error = match (authorized, access.image.partition(&topic.name, partition_index)) {
                (Err(error), _) => error,
                _ if is_internal(&topic.name) => ErrorCode::TOPIC_AUTHORIZATION_FAILED,
                (_, None) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                (_, Some(_)) => ErrorCode::OPERATION_NOT_ATTEMPTED,
            };
            AddPartitionsToTxnPartitionResult { partition_index, partition_error_code: error.0 }
        };
        let results_by_partition = topic.partitions.iter().map(partition).collect();
        AddPartitionsToTxnTopicResult { name: topic.name.clone(), results_by_partition }
    });
    Decision::Deny(AddPartitionsToTxnResponse {
        results_by_topic_v3_and_below: results.collect(),
        ..Default::default()
    })
}

pub(crate) fn add_offsets(
    access: &Access<'_>,
    request: &mut AddOffsetsToTxnRequest,
) -> Decision<AddOffsetsToTxnResponse> {
    let transaction = access.require(Write, TransactionalId, &request.transactional_id);
    let authorized = transaction.and_then(|()| access.require(Read, Group, &request.group_id));
    Decision::for_request(authorized, |error_code| AddOffsetsToTxnResponse {
        error_code,
        ..Default::default()
    })
}

pub(crate) fn end(access: &Access<'_>, request: &mut EndTxnRequest) -> Decision<EndTxnResponse> {
    let authorized = access.require(Write, TransactionalId, &request.transactional_id);
    Decision::for_request(authorized, |error_code| EndTxnResponse {
        error_code,
        ..Default::default()
    })
}

/// Markers come from coordinators and from administrators who abort a hanging transaction.
pub(crate) fn write_markers(
    access: &Access<'_>,
    request: &mut WriteTxnMarkersRequest,
) -> Decision<WriteTxnMarkersResponse> {
    if access.allows_on_cluster(Alter) {
        return Decision::Allow;
    }
    Decision::for_request(access.require_on_cluster(ClusterAction), |error_code| {
        let partition =
            |&partition_index| WritableTxnMarkerPartitionResult { partition_index, error_code };
        let markers = request.markers.iter().map(|marker| {
            let topics = marker.topics.iter().map(|topic| WritableTxnMarkerTopicResult {
                name: topic.name.clone(),
                partitions: topic.partition_indexes.iter().map(partition).collect(),
            });
            WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect() }
        });
        WriteTxnMarkersResponse { markers: markers.collect() }
    })
}

pub(crate) fn describe(
    access: &Access<'_>,
    request: &mut DescribeTransactionsRequest,
) -> Decision<DescribeTransactionsResponse> {
    let decision = Decision::for_each_item(
        &mut request.transactional_ids,
        |response: &mut DescribeTransactionsResponse| &mut response.transaction_states,
        |id| {
            let error_code = access.require(Describe, TransactionalId, id).err()?.0;
            Some(TransactionState {
                transactional_id: id.clone(),
                error_code,
                ..Default::default()
            })
        },
    );
    decision.filtered(|access, response| {
        for state in &mut response.transaction_states {
            state.topics.retain(|topic| access.allows(Describe, Topic, &topic.topic));
        }
    })
}

pub(crate) fn list(
    _: &Access<'_>,
    _: &mut ListTransactionsRequest,
) -> Decision<ListTransactionsResponse> {
    Decision::amend(|access, response: &mut ListTransactionsResponse| {
        let states = &mut response.transaction_states;
        states.retain(|state| access.allows(Describe, TransactionalId, &state.transactional_id));
    })
}
