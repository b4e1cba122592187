//! A share session with one leader.
//!
//! A fetch with epoch 0 opens the session, and each later request has the next epoch. The session
//! has a dedicated connection, because the broker releases its records when that closes.

use std::collections::BTreeSet;
use std::time::Duration;

use protocol::messages::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use protocol::messages::share_fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use protocol::messages::{ShareAcknowledgeRequest, ShareFetchRequest};
use protocol::{Request, Str};

use super::AcknowledgeType;
use super::delivery::{Delivery, OffsetRanges, Partition};
use crate::cluster::Lane;
use crate::types::by_topic;
use crate::{ApiError, Client, ClientError, ConsumeError};

const INITIAL_EPOCH: i32 = 0;
const FINAL_EPOCH: i32 = -1;
/// The acknowledgement type of an offset without a record.
const GAP: i8 = 0;
/// The acquire mode that never exceeds `max_records` (KIP-1206).
const RECORD_LIMIT: i8 = 1;
/// Maximum size of a response, unless its first batch is larger.
const MAX_FETCH_BYTES: i32 = 4 << 20;
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(super) struct Session {
    client: Client,
    lane: Lane,
    leader: i32,
    group_id: Str,
    member_id: Str,
    epoch: i32,
    /// The partitions of the last fetch.
    partitions: BTreeSet<Partition>,
}

impl Session {
    pub(super) fn new(client: &Client, leader: i32, group_id: &Str, member_id: &Str) -> Self {
        Self {
            client: client.clone(),
            lane: client.new_lane(),
            leader,
            group_id: group_id.clone(),
            member_id: member_id.clone(),
            epoch: INITIAL_EPOCH,
            partitions: BTreeSet::new(),
        }
    }

    pub(super) async fn fetch(
        &mut self,
        partitions: &BTreeSet<Partition>,
        max_records: usize,
        max_wait: Duration,
    ) -> Delivery {
        let request = self.fetch_request(partitions, max_records, max_wait);
        self.partitions.clone_from(partitions);
        let mut delivery = match self.call(&request, |response| response.error_code).await {
            Ok(response) => Delivery::decode(self.leader, partitions, response),
            Err(error) if error.is_retriable() => {
                tracing::warn!(leader = self.leader, %error, "a share fetch failed; retrying");
                Delivery { needs_retry: true, ..Delivery::default() }
            }
            Err(error) => Delivery { error: Some(error.into()), ..Delivery::default() },
        };
        let gaps = std::mem::take(&mut delivery.gaps);
        if !gaps.is_empty()
            && let Err(error) = self.acknowledge(gaps, GAP).await
        {
            tracing::debug!(%error, "cannot acknowledge gaps; they will be delivered again");
        }
        delivery
    }

    pub(super) async fn acknowledge(
        &mut self,
        offsets: OffsetRanges,
        outcome: i8,
    ) -> Result<(), ConsumeError> {
        let request = self.acknowledge_request(&offsets, outcome);
        let response = self.call(&request, |response| response.error_code).await?;
        for Partition { topic_id, id } in offsets.into_keys() {
            let topics = response.responses.iter().filter(|topic| topic.topic_id == topic_id);
            let result = topics
                .flat_map(|topic| &topic.partitions)
                .find(|result| result.partition_index == id.partition)
                .ok_or(ClientError::Incomplete("the partition"))?;
            ApiError::check_with(result.error_code, result.error_message.as_ref())
                .map_err(|error| ConsumeError::Refused { partition: id, error })?;
        }
        Ok(())
    }

    pub(super) async fn close(mut self) {
        if self.epoch != INITIAL_EPOCH {
            self.epoch = FINAL_EPOCH;
            // After a failure, the end of the connection closes the session.
            let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.acknowledge(OffsetRanges::new(), GAP))
                .await;
        }
    }

    /// Sends a request once. After a failure, the next fetch opens a new session.
    async fn call<R: Request>(
        &mut self,
        request: &R,
        error_code: fn(&R::Response) -> i16,
    ) -> Result<R::Response, ClientError> {
        // The broker also counts a request whose caller is cancelled.
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
        let sent = self.client.call_node(self.leader, self.lane, request, i16::MAX).await;
        let result = sent.and_then(|response| {
            ApiError::check(error_code(&response))?;
            Ok(response)
        });
        if result.is_err() {
            self.epoch = INITIAL_EPOCH;
            self.partitions.clear();
        }
        result
    }

    fn fetch_request(
        &self,
        partitions: &BTreeSet<Partition>,
        max_records: usize,
        max_wait: Duration,
    ) -> ShareFetchRequest {
        let listed = by_topic(partitions.iter().map(|Partition { topic_id, id }| {
            (*topic_id, FetchPartition { partition_index: id.partition, ..Default::default() })
        }));
        let removed = self.partitions.difference(partitions);
        let removed = by_topic(removed.map(|Partition { topic_id, id }| (*topic_id, id.partition)));
        let max_records = max_records.try_into().unwrap_or(i32::MAX);
        ShareFetchRequest {
            group_id: Some(self.group_id.clone()),
            member_id: Some(self.member_id.clone()),
            share_session_epoch: self.epoch,
            max_wait_ms: max_wait.as_millis().try_into().unwrap_or(i32::MAX),
            min_bytes: 1,
            max_bytes: MAX_FETCH_BYTES,
            max_records,
            batch_size: max_records,
            share_acquire_mode: RECORD_LIMIT,
            is_renew_ack: false,
            topics: listed
                .into_iter()
                .map(|(topic_id, partitions)| FetchTopic { topic_id, partitions })
                .collect(),
            forgotten_topics_data: removed
                .into_iter()
                .map(|(topic_id, partitions)| ForgottenTopic { topic_id, partitions })
                .collect(),
        }
    }

    fn acknowledge_request(&self, offsets: &OffsetRanges, outcome: i8) -> ShareAcknowledgeRequest {
        let topics = by_topic(offsets.iter().map(|(Partition { topic_id, id }, ranges)| {
            let batches = ranges.iter().map(|range| AcknowledgementBatch {
                first_offset: range.start,
                last_offset: range.end - 1,
                acknowledge_types: vec![outcome],
            });
            let partition = AcknowledgePartition {
                partition_index: id.partition,
                acknowledgement_batches: batches.collect(),
            };
            (*topic_id, partition)
        }));
        ShareAcknowledgeRequest {
            group_id: Some(self.group_id.clone()),
            member_id: Some(self.member_id.clone()),
            share_session_epoch: self.epoch,
            is_renew_ack: outcome == AcknowledgeType::Renew as i8,
            topics: topics
                .into_iter()
                .map(|(topic_id, partitions)| AcknowledgeTopic { topic_id, partitions })
                .collect(),
        }
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        self.client.close_lane(self.lane);
    }
}
