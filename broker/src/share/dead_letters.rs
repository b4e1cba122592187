//! Writes rejected and exhausted records to their group's dead-letter topic (KIP-1191).
//!
//! A record is stored as Archiving, produced with `acks=all`, and then archived. A new leader resumes
//! from the stored state, so a dead letter may be written twice. Errors are retried indefinitely: the
//! record holds back its window until the topic is repaired or removed from the group's configs.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use bytes::Bytes;
use protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use protocol::messages::{CreateTopicsRequest, ProduceRequest};
use protocol::records::{BATCH_OVERHEAD, BatchBuilder, Compression, Record, RecordsError, batches};
use protocol::{ErrorCode, Str};
use replica::ReadRange;
use share::window::{Cause, FailedRecords};
use storage::log::LogSlice;
use tokio::time::{sleep, timeout};

use super::log_reader::read_batches;
use super::share_partition::SharePartition;
use crate::cluster::{Cluster, call_node, to_controller};
use crate::partition::{FetchWait, PartitionEvent, join};
use crate::peers::Channel;

const ENABLE: &str = "errors.deadletterqueue.group.enable";
const PREFIX: &str = "errors.deadletterqueue.topic.name.prefix";
const AUTO_CREATE: &str = "errors.deadletterqueue.auto.create.topics.enable";
const HEADER_PREFIX: &str = "__dlq.errors.";

/// The limit on a read of original records and on a batch of dead letters, except for a single record.
const MAX_BATCH_BYTES: usize = 1024 * 1024;
const TIMEOUT: Duration = Duration::from_secs(10);
const PRODUCE_VERSION: i16 = 11;

#[derive(Debug, thiserror::Error)]
enum DeadLetterError {
    #[error("its name must start with {0:?} ({PREFIX})")]
    Prefix(String),
    #[error("it does not exist; create it with {ENABLE}=true")]
    Missing,
    #[error("it does not accept dead letters; set its {ENABLE}=true")]
    NotEnabled,
    #[error("it is the topic that the records are from; choose another one")]
    Loop,
    #[error("cannot create it: {0}")]
    Create(ErrorCode),
    #[error("cannot read the original records: {0}")]
    Read(ErrorCode),
    #[error("cannot encode them: {0}")]
    Encode(#[from] RecordsError),
    #[error("{0}")]
    Produce(ErrorCode),
}

/// A partition of a dead-letter topic.
struct Destination {
    index: i32,
    leader: i32,
    max_bytes: usize,
}

/// Runs until the share partition is closed.
pub(super) async fn run(partition: &Arc<SharePartition>) {
    let mut backoff = Backoff::from_millis(100, 10_000);
    while let Some((pending, version)) = partition
        .update(|window, _| (Vec::from_iter(window.pending_dead_letters()), window.version()))
    {
        let Some((first, last)) = pending.first().zip(pending.last()) else {
            partition.dead_letters_added.notified().await;
            continue;
        };
        if partition.stored(version).await.is_err() || !partition.is_current() {
            return;
        }
        let Some(topic) = partition.settings().dead_letter_topic.clone() else {
            partition.update(|window, _| {
                pending.into_iter().for_each(|records| window.discard(records))
            });
            continue;
        };
        match write(partition, &topic, &pending, first.offsets.start..last.offsets.end).await {
            Ok(end) => {
                backoff.reset();
                partition.update(|window, _| {
                    for records in pending.iter().take_while(|records| records.offsets.start < end)
                    {
                        window.complete_dead_letters(
                            records.offsets.start..records.offsets.end.min(end),
                        );
                    }
                });
            }
            Err(error) => {
                partition.metrics.dead_letter_errors.inc();
                tracing::warn!(
                    group = ?partition.key.group_id,
                    partition = %partition.log,
                    offset = first.offsets.start,
                    "cannot write dead letters to topic {topic}, and will retry: {error}"
                );
                sleep(backoff.next_delay()).await;
            }
        }
    }
}

/// Writes one batch for the first of the `pending` records, which span `offsets`. Returns the offset
/// before which all are written.
async fn write(
    partition: &Arc<SharePartition>,
    topic: &Str,
    pending: &[FailedRecords],
    offsets: Range<i64>,
) -> Result<i64, DeadLetterError> {
    let Destination { index, leader, max_bytes } = destination(partition, topic).await?;
    let (originals, end) =
        read_originals(partition, offsets).await.map_err(DeadLetterError::Read)?;
    let encoder =
        Encoder { partition: Arc::clone(partition), pending: pending.to_vec(), max_bytes };
    let encoded = tokio::task::spawn_blocking(move || encoder.encode(&originals, end)).await;
    let (batch, end) =
        encoded.or(Err(DeadLetterError::Read(ErrorCode::UNKNOWN_SERVER_ERROR)))??;
    let partition_data = vec![PartitionProduceData { index, records: Some(batch) }];
    let request = ProduceRequest {
        transactional_id: None,
        acks: -1,
        timeout_ms: TIMEOUT.as_millis() as i32,
        topic_data: vec![TopicProduceData {
            name: topic.clone(),
            partition_data,
            ..Default::default()
        }],
    };
    let cluster = &partition.services.cluster;
    let response =
        call_node(cluster, leader, Channel::DeadLetters, PRODUCE_VERSION, &request).await;
    let result =
        response.and_then(|mut response| response.responses.pop()?.partition_responses.pop());
    let code =
        result.map_or(ErrorCode::LEADER_NOT_AVAILABLE, |result| ErrorCode(result.error_code));
    code.ok().map(|()| end).map_err(DeadLetterError::Produce)
}

/// Checks that the topic accepts dead letters. The broker writes with its own permissions, so a group
/// must not be able to choose any topic.
async fn destination(
    partition: &SharePartition,
    name: &Str,
) -> Result<Destination, DeadLetterError> {
    let cluster = &partition.services.cluster;
    let configs = &cluster.configs;
    let mut image = cluster.image();
    let prefix = configs.broker(&image, PREFIX).unwrap_or_default();
    if !name.starts_with(prefix.trim()) {
        return Err(DeadLetterError::Prefix(prefix));
    }
    if *name == partition.log.topic {
        return Err(DeadLetterError::Loop);
    }
    if image.topic(name).is_none() && configs.broker_bool(&image, AUTO_CREATE) {
        create(cluster, name).await.map_err(DeadLetterError::Create)?;
        image = cluster.image();
    }
    let topic = image.topic(name).ok_or(DeadLetterError::Missing)?;
    if !configs.topic(&image, topic, ENABLE).eq_ignore_ascii_case("true") {
        return Err(DeadLetterError::NotEnabled);
    }
    let index = partition.log.index % topic.partitions.len().max(1) as i32;
    let limit = |key| configs.topic_long(&image, topic, key).unsigned_abs() as usize;
    Ok(Destination {
        index,
        leader: topic.partition(index).ok_or(DeadLetterError::Missing)?.leader,
        max_bytes: limit("max.message.bytes").min(limit("segment.bytes")),
    })
}

async fn create(cluster: &Cluster, name: &Str) -> Result<(), ErrorCode> {
    let topic = CreatableTopic {
        name: name.clone(),
        num_partitions: -1,
        replication_factor: -1,
        configs: vec![CreatableTopicConfig { name: ENABLE.into(), value: Some("true".into()) }],
        ..Default::default()
    };
    let request = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: TIMEOUT.as_millis() as i32,
        ..Default::default()
    };
    let response = to_controller::call(cluster, &request, TIMEOUT).await;
    let result = response.ok().and_then(|mut response| response.topics.pop());
    match result.map_or(ErrorCode::REQUEST_TIMED_OUT, |result| ErrorCode(result.error_code)) {
        ErrorCode::NONE | ErrorCode::TOPIC_ALREADY_EXISTS => {
            let visible = cluster.image.wait_for(|image| image.topic(name).is_some());
            timeout(TIMEOUT, visible).await.or(Err(ErrorCode::REQUEST_TIMED_OUT))
        }
        code => Err(code),
    }
}

/// Returns the batches to copy for the first of `offsets`, and the offset up to which they are complete.
async fn read_originals(
    partition: &SharePartition,
    offsets: Range<i64>,
) -> Result<(LogSlice, i64), ErrorCode> {
    if !partition.settings().copies_dead_letters {
        return Ok((LogSlice::default(), offsets.end));
    }
    let wait = FetchWait::new();
    loop {
        let log_start_offset = partition.log.start_offset();
        if offsets.start < log_start_offset {
            return Ok((LogSlice::default(), log_start_offset));
        }
        partition.log.watch(&wait, PartitionEvent::Committed);
        let range = ReadRange { offset: offsets.start, max_bytes: MAX_BATCH_BYTES, min_one: true };
        let batches = read_batches(partition, range, offsets.end).await?;
        if let Some(last) = batches.list.last() {
            return Ok((batches.covering(offsets), last.offsets.end));
        }
        timeout(TIMEOUT, wait.woken()).await.or(Err(ErrorCode::REQUEST_TIMED_OUT))?;
    }
}

struct Encoder {
    partition: Arc<SharePartition>,
    pending: Vec<FailedRecords>,
    /// The destination's limit on a batch.
    max_bytes: usize,
}

impl Encoder {
    /// Returns a batch of dead letters for offsets before `end`, and the offset at which it stops. A record
    /// that is deleted, unreadable or too large gets only the context headers. Blocks.
    fn encode(&self, originals: &LogSlice, end: i64) -> Result<(Bytes, i64), DeadLetterError> {
        let mut originals = batches(join(originals).map_err(DeadLetterError::Read)?)
            .map_while(Result::ok)
            .filter(|batch| !batch.header().is_control() && batch.verify_crc().is_ok())
            .filter_map(|batch| batch.records().ok())
            .flat_map(|records| records.map_while(Result::ok))
            .peekable();
        let now_ms = self.partition.services.cluster.clock.now_ms();
        let mut builder = BatchBuilder::new(Compression::None);
        let mut size = BATCH_OVERHEAD;
        for failed in &self.pending {
            for offset in failed.offsets.start..failed.offsets.end.min(end) {
                while originals.next_if(|record| record.offset < offset).is_some() {}
                let letter = self.dead_letter(
                    failed,
                    offset,
                    originals.next_if(|record| record.offset == offset),
                );
                size += size_bound(&letter);
                if size > self.max_bytes.min(MAX_BATCH_BYTES) && builder.count() > 0 {
                    return Ok((builder.build()?, offset));
                }
                builder.append(
                    now_ms,
                    letter.key.as_deref(),
                    letter.value.as_deref(),
                    &letter.headers,
                )?;
            }
        }
        Ok((builder.build()?, end))
    }

    fn dead_letter(&self, failed: &FailedRecords, offset: i64, original: Option<Record>) -> Record {
        let SharePartition { key, log, .. } = &*self.partition;
        // Kafka's texts, which consumers of the topic may match.
        let message = match failed.cause {
            Cause::Rejected => "Offset rejected by client.",
            Cause::DeliveryLimit => "Offset delivery count exceeded the threshold.",
        };
        let context = [
            ("topic", log.topic.to_string()),
            ("partition", log.index.to_string()),
            ("offset", offset.to_string()),
            ("group", key.group_id.to_string()),
            ("delivery.count", failed.delivery_count.to_string()),
            ("message", message.to_owned()),
        ];
        let context = context.map(|(name, value)| {
            (Str::from([HEADER_PREFIX, name].concat()), Some(Bytes::from(value)))
        });
        if let Some(mut copy) = original {
            copy.headers.retain(|(name, _)| !name.starts_with(HEADER_PREFIX));
            copy.headers.extend_from_slice(&context);
            if BATCH_OVERHEAD + size_bound(&copy) <= self.max_bytes {
                return copy;
            }
        }
        if self.partition.settings().copies_dead_letters {
            tracing::warn!(
                group = ?key.group_id,
                partition = %log,
                offset,
                "a dead letter has only headers, because its record is deleted, unreadable or above the \
                 dead-letter topic's max.message.bytes"
            );
        }
        Record { offset, timestamp: -1, key: None, value: None, headers: context.into() }
    }
}

fn size_bound(record: &Record) -> usize {
    BatchBuilder::record_bound(record.key.as_deref(), record.value.as_deref(), &record.headers)
}
