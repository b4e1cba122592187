//! One Produce request: batches of several partitions to one broker.

use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::produce_response::PartitionProduceResponse;
use protocol::messages::{ProduceRequest, ProduceResponse};
use protocol::{ErrorCode, Uuid};

use super::Shared;
use super::batch::Batch;
use super::config::Acks;
use super::queue::SendResult;
use crate::cluster::{Lane, Snapshot};
use crate::consumer::LeaseState;
use crate::types::by_topic;
use crate::{ApiError, ClientError, Connection, TopicPartition};

/// The last version that names topics; later ones need ids.
const LAST_VERSION_BY_NAME: i16 = 12;
/// Margin by which the broker's replication timeout precedes the client's request timeout.
const RESPONSE_GRACE: std::time::Duration = std::time::Duration::from_secs(1);

/// Reason for holding back batches while the lease is not valid.
const LEASE_NOT_VALID: &str = "its input partitions may have been reassigned to other consumers";

/// Sent batches and their results.
pub(super) type Sent = Vec<(TopicPartition, Batch, SendResult)>;

/// Sends batches to their leader and waits for the response.
pub(super) async fn send(
    shared: &Shared,
    node: i32,
    lane: Lane,
    max_version: i16,
    batches: Vec<(TopicPartition, Batch)>,
) -> Sent {
    let Shared { client, config, .. } = shared;
    let snapshot = client.snapshot();
    let mut sendable = Vec::with_capacity(batches.len());
    let mut unsendable = Vec::new();
    for (partition, mut batch) in batches {
        match batch.bytes() {
            Ok(bytes) => sendable.push((partition, batch, bytes)),
            Err(error) => {
                let message = Some(error.to_string());
                let rejected = ApiError { code: ErrorCode::INVALID_RECORD, message };
                unsendable.push((partition, batch, SendResult::Rejected(rejected)));
            }
        }
    }
    let entries = sendable.iter().map(|(p, _, bytes)| {
        let data = PartitionProduceData { index: p.partition, records: Some(bytes.clone()) };
        (p.topic.clone(), data)
    });
    let topics = by_topic(entries);
    let id = |name: &protocol::Str| snapshot.topics.get(name).map_or(Uuid::ZERO, |t| t.id);
    let has_all_ids = topics.iter().all(|(name, _)| !id(name).is_zero());
    let request = ProduceRequest {
        transactional_id: shared.transaction.as_ref().map(|t| t.transactional_id.clone()),
        acks: config.acks.code(),
        timeout_ms: i32::try_from(client.config().request_timeout_ms).unwrap_or(i32::MAX),
        topic_data: topics
            .into_iter()
            .map(|(name, partition_data)| TopicProduceData {
                topic_id: id(&name),
                name,
                partition_data,
            })
            .collect(),
    };
    let max_version = if has_all_ids { max_version } else { max_version.min(LAST_VERSION_BY_NAME) };
    let connection = client.connection(node, lane).await;
    // Building the batches and connecting take time, in which the lease may have ended.
    let may_write = shared.lease_state() == LeaseState::Valid;
    let result = match connection {
        Ok(connection) if may_write => exchange(shared, &connection, &request, max_version).await,
        Ok(_) => Ok(None),
        Err(error) => Err(error),
    };
    let mut sent = unsendable;
    sent.extend(sendable.into_iter().map(|(partition, batch, _)| {
        let outcome = match may_write {
            true => send_result(&partition, &result, &snapshot),
            false => SendResult::Failed { error: LEASE_NOT_VALID.to_owned(), maybe_written: false },
        };
        (partition, batch, outcome)
    }));
    sent
}

async fn exchange(
    Shared { client, config, lease, .. }: &Shared,
    connection: &Connection,
    request: &ProduceRequest,
    max_version: i16,
) -> Result<Option<ProduceResponse>, ClientError> {
    // The connection is dedicated to this producer and may delay the request for minutes.
    if let Some(lease) = lease {
        connection.set_lease(lease);
    }
    if config.acks == Acks::None {
        connection.send_only(request, max_version).await?;
        return Ok(None);
    }
    let timeout = client.config().request_timeout() + RESPONSE_GRACE;
    Ok(Some(connection.call_up_to(request, max_version, timeout).await?))
}

fn send_result(
    partition: &TopicPartition,
    result: &Result<Option<ProduceResponse>, ClientError>,
    snapshot: &Snapshot,
) -> SendResult {
    match result {
        Ok(None) => SendResult::Written { base_offset: -1, append_time_ms: None },
        Ok(Some(response)) => match find(response, partition, snapshot) {
            Some(part) => {
                match ApiError::check_with(part.error_code, part.error_message.as_ref()) {
                    Ok(()) => SendResult::Written {
                        base_offset: part.base_offset,
                        append_time_ms: (part.log_append_time_ms >= 0)
                            .then_some(part.log_append_time_ms),
                    },
                    Err(error) => SendResult::Rejected(error),
                }
            }
            None => SendResult::Failed {
                error: "the broker's response lacks the partition".to_owned(),
                maybe_written: true,
            },
        },
        Err(ClientError::Call(e)) if !e.is_retriable() && !e.may_have_happened() => {
            let message = Some(e.to_string());
            SendResult::Rejected(ApiError { code: ErrorCode::UNSUPPORTED_VERSION, message })
        }
        Err(error) => {
            let maybe_written = match error {
                ClientError::Call(e) => e.may_have_happened(),
                _ => false,
            };
            SendResult::Failed { error: error.to_string(), maybe_written }
        }
    }
}

fn find<'a>(
    response: &'a ProduceResponse,
    partition: &TopicPartition,
    snapshot: &Snapshot,
) -> Option<&'a PartitionProduceResponse> {
    let id = snapshot.topics.get(&partition.topic).map_or(Uuid::ZERO, |t| t.id);
    let topic = response.responses.iter().find(|t| {
        t.name == partition.topic || (t.name.is_empty() && !id.is_zero() && t.topic_id == id)
    })?;
    topic.partition_responses.iter().find(|p| p.index == partition.partition)
}
