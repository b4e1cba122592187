//! [`StateClient`]: requests to the share coordinators.

use std::sync::Arc;
use std::time::Duration;

use backoff::Backoff;
use futures_util::{StreamExt, stream};
use groups::partition_for;
use protocol::messages::*;
use protocol::{ErrorCode, Request, Str, Uuid};
use share::{STATE_TOPIC, ShareKey, StateBatch, StateSummary, StateUpdate, StoredState};
use tokio::time::{Instant, sleep, timeout_at};

use crate::cluster::{Cluster, call_node};
use crate::peers::Channel;

/// How long an operation on several partitions is retried.
const RETRY_TIMEOUT: Duration = Duration::from_secs(10);
pub(super) const RETRY_BACKOFF: Backoff = Backoff::from_millis(10, 1_000);
/// The maximum number of pipelined requests of one operation.
const MAX_CONCURRENT_REQUESTS: usize = 256;
/// The connections to each coordinator. A slow commit delays the later responses on its connection.
const CHANNELS: i32 = 8;
const SHARE_KEY_TYPE: i8 = 2;

/// Sends a request for one share partition, and returns that partition's successful result.
macro_rules! call {
    ($client:expr, $key:expr, $module:ident::{$request:ident, $topic:ident}, $($field:ident $(: $value:expr)?),*) => {{
        let data = $module::PartitionData { partition: $key.partition, $($field $(: $value)?),* };
        let topics = vec![$module::$topic { topic_id: $key.topic_id, partitions: vec![data] }];
        let response = $client.send(&$key, &$request { group_id: $key.group_id.clone(), topics }).await;
        let result = response.and_then(|mut response| response.results.pop()?.partitions.pop());
        let result = result.ok_or(ErrorCode::COORDINATOR_NOT_AVAILABLE);
        result.and_then(|result| ErrorCode(result.error_code).ok().map(|()| result))
    }};
}

#[derive(Debug, Clone)]
pub(crate) struct StateClient {
    cluster: Arc<Cluster>,
    timeout: Duration,
}

impl StateClient {
    pub(crate) fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, timeout: RETRY_TIMEOUT }
    }

    /// Returns a client that retries an operation on several partitions for `timeout`.
    pub(crate) fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Creates or resets share partitions, given as topic id, index and start offset. Creates the state
    /// topic if it is missing.
    pub(crate) async fn initialize(
        &self,
        group_id: &Str,
        state_epoch: i32,
        partitions: &[(Uuid, i32, i64)],
    ) -> Vec<Result<(), ErrorCode>> {
        if !self.has_topic() {
            let coordinator_keys = vec![key(group_id, (Uuid::ZERO, 0)).to_string().into()];
            let request = FindCoordinatorRequest {
                key_type: SHARE_KEY_TYPE,
                coordinator_keys,
                ..Default::default()
            };
            // The handler logs a failure, and the requests below then report it.
            self.cluster.call_local(latest_version(&request), &request).await.ok();
        }
        self.for_each(partitions.len(), |index| async move {
            let (topic_id, partition, start_offset) = partitions[index];
            self.reset(&key(group_id, (topic_id, partition)), state_epoch, start_offset).await
        })
        .await
    }

    pub(crate) async fn delete(
        &self,
        group_id: &Str,
        partitions: &[(Uuid, i32)],
    ) -> Vec<Result<(), ErrorCode>> {
        if !self.has_topic() {
            return vec![Ok(()); partitions.len()];
        }
        self.for_each(partitions.len(), |index| async move {
            let key = key(group_id, partitions[index]);
            if self.cluster.image().topic_by_id(&key.topic_id).is_none() {
                // The coordinator prunes the state of deleted topics.
                return Ok(());
            }
            call!(self, key, delete_share_group_state_request::{DeleteShareGroupStateRequest, DeleteStateData},).map(drop)
        })
        .await
    }

    pub(crate) async fn read_summary(
        &self,
        group_id: &Str,
        partitions: &[(Uuid, i32)],
    ) -> Vec<Result<StateSummary, ErrorCode>> {
        let read =
            |index: usize| async move { self.summary(&key(group_id, partitions[index])).await };
        self.for_each(partitions.len(), read).await
    }

    pub(super) async fn reset(
        &self,
        key: &ShareKey,
        state_epoch: i32,
        start_offset: i64,
    ) -> Result<(), ErrorCode> {
        call!(
            self, key, initialize_share_group_state_request::{InitializeShareGroupStateRequest, InitializeStateData},
            state_epoch, start_offset
        )
        .map(drop)
    }

    pub(super) async fn summary(&self, key: &ShareKey) -> Result<StateSummary, ErrorCode> {
        if !self.has_topic() {
            return Ok(StateSummary::UNINITIALIZED);
        }
        let result = call!(
            self, key, read_share_group_state_summary_request::{ReadShareGroupStateSummaryRequest, ReadStateSummaryData},
            leader_epoch: -1
        )?;
        Ok(StateSummary {
            state_epoch: result.state_epoch,
            leader_epoch: result.leader_epoch,
            start_offset: result.start_offset,
            delivery_complete_count: result.delivery_complete_count,
        })
    }

    /// Returns the state, and fences the leaders before `leader_epoch`.
    pub(super) async fn read(
        &self,
        key: &ShareKey,
        leader_epoch: i32,
    ) -> Result<StoredState, ErrorCode> {
        let result = call!(
            self, key, read_share_group_state_request::{ReadShareGroupStateRequest, ReadStateData},
            leader_epoch
        )?;
        let batches = StateBatch::parse_all(&result.state_batches)?;
        Ok(StoredState {
            state_epoch: result.state_epoch,
            start_offset: result.start_offset,
            batches,
        })
    }

    pub(super) async fn write(
        &self,
        key: &ShareKey,
        state_epoch: i32,
        leader_epoch: i32,
        update: &StateUpdate,
    ) -> Result<(), ErrorCode> {
        let StateUpdate { start_offset, delivery_complete_count, .. } = *update;
        let state_batches = update.batches.iter().map(Into::into).collect();
        call!(
            self, key, write_share_group_state_request::{WriteShareGroupStateRequest, WriteStateData},
            state_epoch, leader_epoch, start_offset, delivery_complete_count, state_batches
        )
        .map(drop)
    }

    fn has_topic(&self) -> bool {
        self.cluster.image().topic(STATE_TOPIC).is_some()
    }

    async fn send<R: Request>(&self, key: &ShareKey, request: &R) -> Option<R::Response> {
        let image = self.cluster.image();
        let topic = image.topic(STATE_TOPIC)?;
        let index = partition_for(&key.to_string(), topic.partitions.len().try_into().ok()?);
        let channel = Channel::ShareState((index % CHANNELS) as u8);
        call_node(
            &self.cluster,
            topic.partition(index)?.leader,
            channel,
            latest_version(request),
            request,
        )
        .await
    }

    /// Runs `attempt` for each index below `count`, and retries it while its coordinator is unavailable.
    async fn for_each<T, F>(
        &self,
        count: usize,
        attempt: impl Fn(usize) -> F,
    ) -> Vec<Result<T, ErrorCode>>
    where
        F: Future<Output = Result<T, ErrorCode>>,
    {
        let deadline = Instant::now() + self.timeout;
        let attempt = &attempt;
        let retried = |index| async move {
            let mut backoff = RETRY_BACKOFF;
            while Instant::now() < deadline {
                match timeout_at(deadline, attempt(index)).await {
                    Ok(Err(code)) if is_unavailable(code) => {}
                    Ok(result) => return result,
                    Err(_) => break,
                }
                sleep(backoff.next_delay()).await;
            }
            Err(ErrorCode::COORDINATOR_NOT_AVAILABLE)
        };
        stream::iter(0..count).map(retried).buffered(MAX_CONCURRENT_REQUESTS).collect().await
    }
}

fn is_unavailable(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            | ErrorCode::NOT_COORDINATOR
    )
}

fn latest_version<R: Request>(_: &R) -> i16 {
    *R::VERSIONS.end()
}

pub(super) fn key(group_id: &Str, (topic_id, partition): (Uuid, i32)) -> ShareKey {
    ShareKey { group_id: group_id.clone(), topic_id, partition }
}
