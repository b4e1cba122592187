//! AddPartitionsToTxn, versions 0 to 5. From version 4, brokers send it in batches and may request
//! verification only (KIP-890).

use std::time::Duration;

use futures_util::future::join_all;
use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use protocol::messages::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use protocol::messages::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};
use quorum::MetadataImage;
use transactions::{Producer, TopicPartition, TransactionVersion};

use super::as_fenced;
use crate::image_cell::ImageCell;
use crate::partition::is_internal;
use crate::session::RequestContext;
use crate::transactions::{BATCHED_ADD_VERSION, TransactionCoordinator, WhenBusy};

/// First version that brokers use among themselves.
const FROM_BROKERS: i16 = 4;
/// Timeout per transaction in a broker's batch, so a stuck write does not block the rest.
const MAX_WAIT: Duration = Duration::from_secs(5);

pub(crate) async fn handle(
    transactions: &TransactionCoordinator,
    images: &ImageCell,
    _ctx: &RequestContext,
    request: AddPartitionsToTxnRequest,
    version: i16,
) -> AddPartitionsToTxnResponse {
    if version >= FROM_BROKERS {
        let results = request
            .transactions
            .into_iter()
            .map(|transaction| add_to_transaction(transactions, images, transaction, version));
        let results_by_transaction = join_all(results).await;
        return AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() };
    }
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: request.v3_and_below_transactional_id,
        producer_id: request.v3_and_below_producer_id,
        producer_epoch: request.v3_and_below_producer_epoch,
        verify_only: false,
        topics: request.v3_and_below_topics,
    };
    let results_by_topic_v3_and_below =
        add_to_transaction(transactions, images, transaction, version).await.topic_results;
    AddPartitionsToTxnResponse { results_by_topic_v3_and_below, ..Default::default() }
}

async fn add_to_transaction(
    transactions: &TransactionCoordinator,
    images: &ImageCell,
    transaction: AddPartitionsToTxnTransaction,
    version: i16,
) -> AddPartitionsToTxnResult {
    let AddPartitionsToTxnTransaction { transactional_id: id, topics, .. } = transaction;
    let producer = Producer { id: transaction.producer_id, epoch: transaction.producer_epoch };
    let partitions: Vec<TopicPartition> = topics
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(|index| (topic.name.clone(), *index)))
        .collect();
    let codes = if let Some(errors) = validate_partitions(&images.load(), &partitions, version) {
        errors
    } else if transaction.verify_only {
        transactions.verify_partitions(&id, producer, &partitions)
    } else {
        let client = TransactionVersion::of_add_partitions(version);
        // In a batch, one stalled transaction would delay those of other producers.
        let when_busy =
            if version >= BATCHED_ADD_VERSION { WhenBusy::Reject } else { WhenBusy::Wait };
        let added = transactions.add_partitions(&id, producer, &partitions, client, when_busy);
        let added =
            if version >= FROM_BROKERS { with_timeout(MAX_WAIT, added).await } else { added.await };
        let code = added.err().unwrap_or(ErrorCode::NONE);
        vec![as_fenced(code, version >= 2); partitions.len()]
    };
    AddPartitionsToTxnResult { transactional_id: id, topic_results: results(topics, codes) }
}

/// Waits with a timeout. The write may still succeed, and a retry then finds it.
async fn with_timeout(
    timeout: Duration,
    added: impl Future<Output = Result<(), ErrorCode>>,
) -> Result<(), ErrorCode> {
    let added = tokio::time::timeout(timeout, added).await;
    added.unwrap_or(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE))
}

/// Returns error codes if any partition is invalid, in which case none is added.
fn validate_partitions(
    image: &MetadataImage,
    partitions: &[TopicPartition],
    version: i16,
) -> Option<Vec<ErrorCode>> {
    let code = |(topic, index): &TopicPartition| {
        if version < FROM_BROKERS && is_internal(topic) {
            // Offsets are added with AddOffsetsToTxn.
            ErrorCode::TOPIC_AUTHORIZATION_FAILED
        } else if image.partition(topic, *index).is_none() {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
        } else {
            ErrorCode::OPERATION_NOT_ATTEMPTED
        }
    };
    let codes: Vec<ErrorCode> = partitions.iter().map(code).collect();
    codes.iter().any(|code| *code != ErrorCode::OPERATION_NOT_ATTEMPTED).then_some(codes)
}

fn results(
    topics: Vec<AddPartitionsToTxnTopic>,
    codes: Vec<ErrorCode>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let mut codes = codes.into_iter();
    let topic = |topic: AddPartitionsToTxnTopic| AddPartitionsToTxnTopicResult {
        name: topic.name,
        results_by_partition: topic
            .partitions
            .into_iter()
            .zip(&mut codes)
            .map(|(partition_index, code)| AddPartitionsToTxnPartitionResult {
                partition_index,
                partition_error_code: code.0,
            })
            .collect(),
    };
    topics.into_iter().map(topic).collect()
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn uncommitted_write_times_out() {
        let late = with_timeout(Duration::ZERO, pending()).await;
        assert_eq!(late, Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
        assert_eq!(with_timeout(Duration::ZERO, ready(Ok(()))).await, Ok(()));
    }
}
