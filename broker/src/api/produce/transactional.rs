//! Produce requests that name a transactional id (KIP-98, KIP-890).
//!
//! A partition takes the first batch of a transaction only when the transaction's coordinator says that the partition takes part in it:
//! else nobody would end it there. The requests behind it on the connection wait for that, so that the batches stay in order.

use std::sync::Arc;

use protocol::messages::ProduceRequest;
use protocol::messages::produce_response::TopicProduceResponse;
use protocol::records::BatchHeader;
use protocol::{ErrorCode, Str};

use super::{append, find};
use crate::connection::Reply;
use crate::context::Broker;
use crate::partition::Verification;
use crate::session::{CloseReason, RequestContext};
use crate::transactions::{Writer, verify};

/// First version whose producers know TRANSACTION_ABORTABLE.
const ABORTABLE_VERSION: i16 = 11;
/// First version in which producing adds the partition to the transaction (transaction.version 2).
const ADDS_VERSION: i16 = 12;

/// What each partition's batch shows to its log, or why it is refused.
type Shown = Vec<Result<Option<Verification>, ErrorCode>>;

/// Batches that begin a transaction in their partition.
#[derive(Default)]
struct First {
    producer: Option<(i64, i16)>,
    /// Each with its place in the request.
    partitions: Vec<(usize, (Str, i32))>,
}

/// Appends at once where the transaction runs already, else once the coordinator has answered.
pub(super) fn handle(
    broker: &Arc<Broker>,
    ctx: RequestContext,
    request: ProduceRequest,
    refused: Vec<TopicProduceResponse>,
) -> Result<Reply, CloseReason> {
    let (shown, first) = begin(broker, &ctx, &request);
    let Some(producer) = first.producer else {
        return append(broker, ctx, &request, refused, &shown);
    };
    let broker = Arc::clone(broker);
    Ok(Reply::Exclusive(Box::pin(async move {
        let shown = verified(&broker, &ctx, &request, producer).await;
        match append(&broker, ctx, &request, refused, &shown)? {
            Reply::Now(segments) => Ok(segments),
            Reply::Nothing => Ok(Vec::new()),
            Reply::Later(reply) | Reply::Exclusive(reply) => reply.await,
            Reply::Close(reason) => Err(reason),
        }
    })))
}

/// Asks the transaction's coordinator for all partitions at once.
async fn verified(
    broker: &Arc<Broker>,
    ctx: &RequestContext,
    request: &ProduceRequest,
    (producer_id, producer_epoch): (i64, i16),
) -> Shown {
    let transactional_id = &request.transactional_id.clone().unwrap_or_default();
    let adds = ctx.api_version >= ADDS_VERSION;
    let writer = Writer { transactional_id, producer_id, producer_epoch, adds };
    let ((mut shown, asked), answers) =
        verify(&broker.transactions, &broker.cluster, writer, || {
            let (shown, First { partitions, .. }) = begin(broker, ctx, request);
            let names = partitions.iter().map(|(_, name)| name.clone()).collect();
            ((shown, partitions), names)
        })
        .await;
    for (place, partition) in asked {
        let answer = answers.get(&partition).copied().unwrap_or(ErrorCode::NOT_COORDINATOR);
        if answer != ErrorCode::NONE {
            shown[place] = Err(for_producer(answer, ctx.api_version));
        }
    }
    shown
}

/// Begins the verification of all batches that need one.
fn begin(broker: &Broker, ctx: &RequestContext, request: &ProduceRequest) -> (Shown, First) {
    let (view, now_ms) = (broker.partitions.view(), broker.clock.now_ms());
    let (mut shown, mut first) = (Vec::new(), First::default());
    let mut only = None;
    for topic in &request.topic_data {
        let hosted = find(&view, topic, ctx.api_version);
        for data in &topic.partition_data {
            let place = shown.len();
            shown.push(Ok(None));
            // What is wrong with them is said when they are appended.
            let Ok(partition) = hosted.and_then(|topic| topic.partition(data.index)) else {
                continue;
            };
            let header = data.records.as_ref().and_then(|records| BatchHeader::parse(records).ok());
            let Some(header) = header.filter(|h| h.is_transactional() && h.has_producer()) else {
                continue;
            };
            let producer = (header.producer_id, header.producer_epoch);
            if *only.get_or_insert(producer) != producer {
                shown[place] = Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING);
                continue;
            }
            let adds = ctx.api_version >= ADDS_VERSION;
            let (id, epoch) = producer;
            let begun = partition.begin_verification(id, epoch, header.base_sequence, adds, now_ms);
            if let Ok(Some(_)) = begun {
                first.producer = Some(producer);
                first.partitions.push((place, (partition.topic.clone(), data.index)));
            }
            shown[place] = begun;
        }
    }
    (shown, first)
}

/// What a producer of this version is told where the coordinator does not agree.
fn for_producer(answer: ErrorCode, version: i16) -> ErrorCode {
    match answer {
        // It tries again, without asking for new metadata first.
        ErrorCode::NETWORK_EXCEPTION
        | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
        | ErrorCode::COORDINATOR_NOT_AVAILABLE
        | ErrorCode::NOT_COORDINATOR => ErrorCode::NOT_ENOUGH_REPLICAS,
        ErrorCode::CONCURRENT_TRANSACTIONS if version < ADDS_VERSION => {
            ErrorCode::NOT_ENOUGH_REPLICAS
        }
        ErrorCode::TRANSACTION_ABORTABLE if version < ABORTABLE_VERSION => {
            ErrorCode::INVALID_TXN_STATE
        }
        other => other,
    }
}
