//! Validates and handles ShareGroupHeartbeat.

use std::collections::BTreeSet;

use protocol::messages::share_group_heartbeat_response::{Assignment, TopicPartitions};
use protocol::messages::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    ShareGroupMemberMetadataValue as Profile,
};
use protocol::{ErrorCode, Str};

use super::ShareError;
use super::edit::Edit;
use super::group::{Change, Progress};
use super::record::by_topic;
use super::state::{TASK_IN_PROGRESS, TaskKind};
use crate::consumer::LEAVING;

/// Kafka's limit, which fits a UUID.
const MAX_MEMBER_ID_BYTES: usize = 36;
/// Keeps a member's record within one batch.
const MAX_SUBSCRIPTION_BYTES: usize = 256 * 1024;
/// The heartbeat interval of a member whose first partitions are imminent.
const WAITING_INTERVAL_MS: i32 = 500;

/// A ShareGroupHeartbeat request and its connection context.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ShareHeartbeat {
    pub request: ShareGroupHeartbeatRequest,
    pub client_id: Str,
    pub client_host: Str,
}

impl ShareHeartbeat {
    /// Creates the heartbeat of a client.
    pub fn new(request: ShareGroupHeartbeatRequest, client_id: &str, client_host: &str) -> Self {
        Self { request, client_id: Str::copy(client_id), client_host: Str::copy(client_host) }
    }

    pub(crate) fn validate(&self) -> Result<(), ShareError> {
        let request = &self.request;
        let is_blank = |text: &Str| text.trim_ascii().is_empty();
        let topics = request.subscribed_topic_names.as_deref().unwrap_or_default();
        let subscription_bytes: usize = topics.iter().map(|topic| topic.len() + 1).sum();
        let violations = [
            (is_blank(&request.member_id), "MemberId can't be empty."),
            (request.member_id.len() > MAX_MEMBER_ID_BYTES, "MemberId exceeds 36 bytes."),
            (is_blank(&request.group_id), "GroupId can't be empty."),
            (request.rack_id.as_ref().is_some_and(is_blank), "RackId can't be empty."),
            (request.member_epoch < LEAVING, "MemberEpoch can't be less than -1."),
            (
                request.member_epoch == 0 && topics.is_empty(),
                "SubscribedTopicNames must be set when joining.",
            ),
            (subscription_bytes > MAX_SUBSCRIPTION_BYTES, "SubscribedTopicNames exceeds 256 KiB."),
        ];
        match violations.into_iter().find(|(is_violated, _)| *is_violated) {
            Some((_, message)) => Err(ShareError::new(ErrorCode::INVALID_REQUEST, message)),
            None => Ok(()),
        }
    }

    /// Returns the member's metadata. A field that the request omits keeps its previous value.
    fn profile(&self, previous: Option<&Profile>) -> Profile {
        let topics = self.request.subscribed_topic_names.as_ref().map(|names| {
            let sorted: BTreeSet<&Str> = names.iter().collect();
            sorted.into_iter().map(|name| Str::copy(name)).collect()
        });
        let rack_id = self.request.rack_id.as_deref().map(Str::copy);
        Profile {
            rack_id: rack_id.or_else(|| previous?.rack_id.clone()),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            subscribed_topic_names: topics
                .or_else(|| Some(previous?.subscribed_topic_names.clone()))
                .unwrap_or_default(),
        }
    }
}

impl Edit<'_> {
    /// Handles a validated heartbeat.
    pub(crate) fn heartbeat(
        &mut self,
        heartbeat: &ShareHeartbeat,
    ) -> Result<ShareGroupHeartbeatResponse, ShareError> {
        let request = &heartbeat.request;
        let id = Str::copy(&request.member_id);
        self.check_member(&id, request.member_epoch)?;
        let mut response = ShareGroupHeartbeatResponse {
            member_id: Some(id.clone()),
            member_epoch: request.member_epoch,
            ..ShareGroupHeartbeatResponse::default()
        };
        if request.member_epoch == LEAVING {
            self.remove([id]);
            return Ok(response);
        }
        self.update_profile(&id, heartbeat);
        self.update_target();
        self.adopt_target(&id, request.subscribed_topic_names.is_some());
        self.touch(&id);

        let progress = self.group.progress.get(&id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        response.member_epoch = progress.epoch;
        if request.member_epoch != progress.epoch || request.subscribed_topic_names.is_some() {
            let entry = |topic_id, partitions| TopicPartitions { topic_id, partitions };
            let topic_partitions = by_topic(&progress.assigned, entry);
            response.assignment = Some(Assignment { topic_partitions });
        }
        response.heartbeat_interval_ms = self.settings.heartbeat_interval_ms;
        if progress.assigned.is_empty() && (self.is_target_stale() || !self.is_reconciled()) {
            response.heartbeat_interval_ms =
                response.heartbeat_interval_ms.min(WAITING_INTERVAL_MS);
        }
        Ok(response)
    }

    fn check_member(&self, id: &Str, epoch: i32) -> Result<(), ShareError> {
        if self.group.members.contains_key(id) {
            let progress = self.group.progress.get(id);
            let is_known =
                progress.is_some_and(|it| epoch == it.epoch || epoch == it.previous_epoch);
            if epoch > 0 && !is_known {
                return Err(ErrorCode::FENCED_MEMBER_EPOCH.into());
            }
        } else if epoch != LEAVING && self.group.members.len() >= self.settings.max_size {
            // As in Kafka, this takes precedence over an unknown member.
            let message = "The group has reached group.share.max.size.";
            return Err(ShareError::new(ErrorCode::GROUP_MAX_SIZE_REACHED, message));
        } else if epoch != 0 {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID.into());
        } else if self.transient.task.is_some_and(|(_, kind)| kind != TaskKind::Reconcile) {
            return Err(TASK_IN_PROGRESS);
        }
        Ok(())
    }

    fn update_profile(&mut self, id: &Str, heartbeat: &ShareHeartbeat) {
        let previous = self.group.members.get(id);
        let profile = heartbeat.profile(previous);
        let has_new_subscription =
            previous.is_none_or(|it| it.subscribed_topic_names != profile.subscribed_topic_names);
        if previous != Some(&profile) {
            self.apply(Change::Profile(id.clone(), Some(Box::new(profile))));
        }
        if has_new_subscription {
            self.bump_epoch();
        }
    }

    fn adopt_target(&mut self, id: &Str, has_subscription: bool) {
        let epoch = self.group.assignment.assignment_epoch;
        let current = self.group.progress.get(id);
        if !has_subscription && current.is_some_and(|current| current.epoch == epoch) {
            return;
        }
        let Some(member) = self.group.members.get(id) else { return };
        let mut assigned = self.group.targets.get(id).cloned().unwrap_or_default();
        // A delayed target can include topics from which the member has unsubscribed.
        assigned.retain(|topic_id, _| {
            let topic = self.topics.by_id(topic_id);
            topic.is_some_and(|it| member.subscribed_topic_names.binary_search(&it.name).is_ok())
        });
        let previous_epoch = match current {
            Some(current) if current.epoch == epoch => current.previous_epoch,
            Some(current) => current.epoch,
            None => 0,
        };
        let next = Progress { epoch, previous_epoch, assigned };
        if current != Some(&next) {
            self.apply(Change::Progress(id.clone(), Some(next)));
        }
    }
}
