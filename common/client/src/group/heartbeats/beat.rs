//! Sends heartbeats and handles their responses.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use backoff::Backoff;
use protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use protocol::messages::consumer_group_heartbeat_response::Assignment as Assigned;
use protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use protocol::{ErrorCode, Str};

use super::assignment::{Assignment, Member, Report};
use super::{AssignedConsumer, End, Shared};
use crate::group::member::group_error;
use crate::group::{Identity, LostReason};
use crate::{ApiError, CallError, ClientError};

/// Sentinel epochs for joining, leaving, and a static member leaving temporarily.
pub(super) const JOINING: i32 = 0;
pub(super) const LEAVING: i32 = -1;
const LEAVING_FOR_A_WHILE: i32 = -2;
/// Heartbeat delay after a change. It doubles up to the coordinator's interval, so the member
/// learns quickly when others release partitions.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
pub(super) const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Heartbeat scheduling.
pub(super) struct Pace {
    interval: Duration,
    /// Consecutive failed heartbeats.
    failures: u32,
}

impl Pace {
    pub(super) fn new(shared: &Shared) -> Self {
        let interval = Duration::from_millis(shared.config.heartbeat_interval_ms.max(1).into());
        Self { interval, failures: 0 }
    }

    pub(super) fn answered(&mut self, interval_ms: i32) {
        self.interval = Duration::from_millis(interval_ms.max(1).unsigned_abs().into());
        self.failures = 0;
    }

    pub(super) fn failed(&mut self) {
        self.failures += 1;
    }

    pub(super) fn has_failed(&self) -> bool {
        self.failures > 0
    }

    /// Returns the idle heartbeat delay after `unchanged` responses without a change.
    pub(super) fn pause(&self, shared: &Shared, unchanged: u32) -> Duration {
        match self.failures {
            0 => Backoff::new(FIRST_PAUSE, self.interval).delay(unchanged),
            n => shared.coordinator.client.config().backoff(n - 1).min(self.interval),
        }
    }
}

pub(super) struct Beat<'a> {
    shared: &'a Shared,
    member_id: &'a Str,
    epoch: i32,
    pace: Pace,
    joining_since: Instant,
    /// The member has been in the group before, under the same `group.instance.id`.
    comes_back: bool,
}

impl<'a> Beat<'a> {
    pub(super) fn new(shared: &'a Shared, member_id: &'a Str, comes_back: bool) -> Self {
        let (pace, joining_since) = (Pace::new(shared), Instant::now());
        Self { shared, member_id, epoch: JOINING, pace, joining_since, comes_back }
    }

    pub(super) fn has_failed(&self) -> bool {
        self.pace.has_failed()
    }

    pub(super) fn pause(&self, member: &Member) -> Duration {
        self.pace.pause(self.shared, member.unchanged())
    }

    /// Sends one heartbeat. Returns `None` if the membership continues.
    pub(super) async fn send(
        &mut self,
        member: &mut Member,
        topics: Vec<Str>,
        consumer: &dyn AssignedConsumer,
    ) -> Option<End> {
        if !consumer.is_alive() {
            return Some(End::Lost(LostReason::NotAlive));
        }
        let report = member.report(&topics);
        let held = member.held().clone();
        let request = self.request(report, consumer);
        let sent = Instant::now();
        let error = match self.exchange(&request).await {
            Ok(response) => {
                self.take(&response, sent);
                member.answered((topics, held), response.assignment.map(target), Instant::now());
                return None;
            }
            Err(error) => error,
        };
        self.pace.failed();
        member.unanswered();
        tracing::debug!(group = self.shared.config.group_id, %error, "no heartbeat");
        if self.epoch == JOINING && error.code() == Some(ErrorCode::UNRELEASED_INSTANCE_ID) {
            return self.end_as_static(error).await;
        }
        self.end(error)
    }

    /// Handles a `group.instance.id` that is already in use. The holder may be this member, after a
    /// lost join response or an unnoticed departure. Only the holder can release it.
    async fn end_as_static(&self, error: ClientError) -> Option<End> {
        let left = say_leaving(self.shared, self.member_id.clone(), LEAVING_FOR_A_WHILE).await;
        let is_other = left.is_err_and(|e| e.code() == Some(ErrorCode::FENCED_INSTANCE_ID));
        let session = Duration::from_millis(self.shared.config.session_timeout_ms.into());
        match is_other {
            // Another member took the id while this one was out of the group.
            true if self.comes_back => {
                Some(End::Lost(LostReason::Expelled(ErrorCode::FENCED_INSTANCE_ID)))
            }
            // The holder may have crashed, so allow its session to expire first.
            true if self.joining_since.elapsed() > 2 * session => Some(End::Refused(error)),
            _ => None,
        }
    }

    fn take(&mut self, response: &ConsumerGroupHeartbeatResponse, sent: Instant) {
        let Self { shared, member_id, .. } = *self;
        if self.epoch != response.member_epoch {
            tracing::debug!(
                group = shared.config.group_id,
                epoch = response.member_epoch,
                "member"
            );
        }
        self.epoch = response.member_epoch;
        self.pace.answered(response.heartbeat_interval_ms);
        shared.heard_of_coordinator(sent);
        shared.set_identity(member_id.clone(), self.epoch);
    }

    fn request(
        &self,
        report: Report,
        consumer: &dyn AssignedConsumer,
    ) -> ConsumerGroupHeartbeatRequest {
        let config = &self.shared.config;
        let full = report.is_full;
        let millis = i32::try_from(config.rebalance_timeout_ms).unwrap_or(i32::MAX);
        ConsumerGroupHeartbeatRequest {
            group_id: Str::copy(&config.group_id),
            member_id: self.member_id.clone(),
            member_epoch: self.epoch,
            instance_id: config.group_instance_id.as_deref().map(Str::copy),
            rebalance_timeout_ms: if full { millis } else { -1 },
            subscribed_topic_names: report.topics,
            server_assignor: full.then(|| consumer.assignor()),
            topic_partitions: report.held.map(partitions),
            ..Default::default()
        }
    }

    async fn exchange(
        &self,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> Result<ConsumerGroupHeartbeatResponse, ClientError> {
        let coordinator = &self.shared.coordinator;
        let response = coordinator.call_within(request, self.shared.heartbeat_timeout()).await?;
        coordinator.note(response.error_code);
        ApiError::check_with(response.error_code, response.error_message.as_ref())?;
        Ok(response)
    }

    /// Returns how `error` ends the membership, if it does.
    fn end(&self, error: ClientError) -> Option<End> {
        let is_joining = self.epoch == JOINING;
        let code = match &error {
            // The group has moved to a broker of an earlier release.
            ClientError::Call(CallError::UnsupportedApi { .. }) => {
                Some(ErrorCode::UNSUPPORTED_VERSION)
            }
            error => error.code(),
        };
        match code {
            // A group whose members do not all follow the consumer protocol, or that must stay
            // classic; an assignor that the coordinator does not have; or brokers that serve
            // classic groups only.
            Some(
                ErrorCode::GROUP_ID_NOT_FOUND
                | ErrorCode::UNSUPPORTED_ASSIGNOR
                | ErrorCode::UNSUPPORTED_VERSION,
            ) if is_joining => Some(End::Classic),
            // The coordinator still knows the member. Older Kafka versions admit it after its
            // session expires.
            Some(ErrorCode::FENCED_MEMBER_EPOCH) if is_joining => None,
            Some(
                code @ (ErrorCode::UNKNOWN_MEMBER_ID
                | ErrorCode::FENCED_MEMBER_EPOCH
                | ErrorCode::FENCED_INSTANCE_ID
                | ErrorCode::GROUP_ID_NOT_FOUND
                | ErrorCode::UNSUPPORTED_VERSION),
            ) => Some(End::Lost(LostReason::Expelled(code))),
            // The member keeps its assignment and resumes once authorized or resubscribed.
            Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
                self.shared.protocol.failed(group_error(self.shared, error));
                None
            }
            _ if !error.is_retriable() => Some(End::Refused(error)),
            _ if !is_joining && self.shared.is_expired() => {
                Some(End::Lost(LostReason::SessionTimeout))
            }
            _ => None,
        }
    }
}

fn partitions(held: Assignment) -> Vec<TopicPartitions> {
    let topic = |(topic_id, partitions): (_, std::collections::BTreeSet<i32>)| TopicPartitions {
        topic_id,
        partitions: partitions.into_iter().collect(),
    };
    held.into_iter().map(topic).collect()
}

fn target(assigned: Assigned) -> Assignment {
    let topics = assigned.topic_partitions.into_iter();
    let topics = topics.filter(|topic| !topic.partitions.is_empty());
    topics.map(|topic| (topic.topic_id, topic.partitions.into_iter().collect())).collect()
}

/// Sends one leave heartbeat. A static member is expected back unless it leaves permanently.
pub(super) async fn leave(shared: &Shared) {
    let identity = std::mem::replace(&mut *shared.identity.lock(), Identity::NOBODY);
    if identity.member_id.is_empty() {
        return;
    }
    let is_static = shared.config.group_instance_id.is_some();
    let comes_back = is_static && !shared.permanently.load(Ordering::Relaxed);
    let epoch = if comes_back { LEAVING_FOR_A_WHILE } else { LEAVING };
    if let Err(error) = say_leaving(shared, identity.member_id, epoch).await {
        tracing::debug!(group = shared.config.group_id, %error, "leaving");
    }
}

async fn say_leaving(shared: &Shared, member_id: Str, epoch: i32) -> Result<(), ClientError> {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: Str::copy(&shared.config.group_id),
        member_id,
        member_epoch: epoch,
        instance_id: shared.config.group_instance_id.as_deref().map(Str::copy),
        ..Default::default()
    };
    match tokio::time::timeout(LEAVE_TIMEOUT, shared.coordinator.call(&request)).await {
        Ok(response) => {
            let response = response?;
            Ok(ApiError::check_with(response.error_code, response.error_message.as_ref())?)
        }
        Err(_) => Err(ErrorCode::REQUEST_TIMED_OUT.into()),
    }
}
