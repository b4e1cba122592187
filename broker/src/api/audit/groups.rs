//! Changes to groups and their offsets.

use http_server::audit::truncate;
use protocol::latest::messages::*;

use super::{Audited, Changes};
use crate::context::Broker;

impl Audited for DeleteGroupsRequest {
    fn describe(&self, _: &Broker, changes: &mut Changes) {
        for group in &self.groups_names {
            changes.add("Group", group);
        }
    }

    fn record(response: &Self::Response, changes: &mut Changes) {
        for result in &response.results {
            changes.record(&result.group_id, [result.error_code]);
        }
    }
}

impl Audited for OffsetDeleteRequest {
    fn describe(&self, _: &Broker, changes: &mut Changes) {
        changes.add("Group", &self.group_id).details(self.topics.iter().map(|topic| &topic.name));
    }

    fn record(response: &Self::Response, changes: &mut Changes) {
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        changes.record_remaining(partitions.map(|it| it.error_code));
        changes.record_remaining([response.error_code]);
    }
}

impl Audited for AlterShareGroupOffsetsRequest {
    fn describe(&self, _: &Broker, changes: &mut Changes) {
        let entry = changes.add("Group", &self.group_id);
        for topic in &self.topics {
            let name = truncate(&topic.topic_name);
            let partitions = topic.partitions.iter();
            entry.details(
                partitions
                    .map(|it| format!("{name}-{} to {}", it.partition_index, it.start_offset)),
            );
        }
    }

    fn record(response: &Self::Response, changes: &mut Changes) {
        let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
        changes.record_remaining(partitions.map(|it| it.error_code));
        changes.record_remaining([response.error_code]);
    }
}

impl Audited for DeleteShareGroupOffsetsRequest {
    fn describe(&self, _: &Broker, changes: &mut Changes) {
        changes.add("Group", &self.group_id).details(self.topics.iter().map(|it| &it.topic_name));
    }

    fn record(response: &Self::Response, changes: &mut Changes) {
        changes.record_remaining(response.responses.iter().map(|it| it.error_code));
        changes.record_remaining([response.error_code]);
    }
}

/// An offset reset is a commit from outside the group.
impl Audited for OffsetCommitRequest {
    fn describe(&self, broker: &Broker, changes: &mut Changes) {
        if self.generation_id_or_member_epoch >= 0 || self.topics.is_empty() {
            return;
        }
        let streak = broker.authorization.streaks.get(
            changes.identity.peer,
            &self.group_id,
            broker.clock.monotonic_ms(),
        );
        if streak.is_routine() {
            return;
        }
        changes.streak = Some(streak);
        let image = broker.image();
        let entry = changes.add("Group", &self.group_id);
        for topic in &self.topics {
            let name =
                truncate(image.topic_by_id(&topic.topic_id).map_or(&topic.name, |it| &it.name));
            let partitions = topic.partitions.iter();
            entry.details(
                partitions
                    .map(|it| format!("{name}-{} to {}", it.partition_index, it.committed_offset)),
            );
        }
    }

    fn record(response: &Self::Response, changes: &mut Changes) {
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let codes = partitions.map(|it| it.error_code);
        // Failed attempts must not hide the one that takes effect.
        if let Some(streak) = &changes.streak
            && codes.clone().any(|code| code == 0)
        {
            streak.extend();
        }
        changes.record_remaining(codes);
    }
}

/// Admin clients remove a member by its instance id alone, or name themselves in the reason.
impl Audited for LeaveGroupRequest {
    fn describe(&self, _: &Broker, changes: &mut Changes) {
        let mut removed = self
            .members
            .iter()
            .filter(|member| {
                member.member_id.is_empty()
                    || member.reason.as_ref().is_some_and(|it| it.contains("admin"))
            })
            .peekable();
        if removed.peek().is_some() {
            let ids = removed.map(|it| it.group_instance_id.as_ref().unwrap_or(&it.member_id));
            changes.add("Group", &self.group_id).details(ids);
        }
    }

    fn record(response: &Self::Response, changes: &mut Changes) {
        changes.record_remaining(response.members.iter().map(|it| it.error_code));
        changes.record_remaining([response.error_code]);
    }
}
