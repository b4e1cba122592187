//! Copies the committed positions of consumer groups.

use std::collections::BTreeMap;

use client::{Admin, GroupListing, TopicPartition};
use protocol::{ErrorCode, Str};

use super::logs::Logs;
use super::{Blocker, Migration, Status};
use crate::error::{ClusterError, ErrorContext};

/// Each offset with its metadata. Leader epochs are left out, because the target has its own.
pub(super) type Positions = BTreeMap<TopicPartition, (i64, Str)>;

impl Migration {
    /// Returns the source's positions in the selected topics, by group.
    pub(super) async fn sync_groups(
        &self,
        logs: &Logs,
        status: &mut Status,
    ) -> Result<BTreeMap<String, Positions>, ClusterError> {
        let (source, mut all) = (self.source.admin(), BTreeMap::new());
        for group in source.list_groups().await.context("list the groups of the source")? {
            let id = &group.group_id;
            if self.excluded_groups.matches(id) {
                continue;
            }
            if group.protocol_type == "share" {
                status.omissions.insert(format!("share group {id}: not supported by the target"));
                continue;
            }
            // Members are read first: a member commits before it leaves.
            let assigned = assigned_partitions(&source, &group).await?;
            let mut desired = positions(&source, id, assigned.is_none(), "source").await?;
            desired.retain(|partition, _| logs.contains_key(partition));
            // Connect workers and schema registries write to topics that they are not assigned.
            let is_active = assigned.is_some_and(|assigned| {
                group.protocol_type != "consumer"
                    || !desired.is_empty()
                    || assigned.iter().any(|partition| logs.contains_key(partition))
            });
            status.blockers.extend(is_active.then(|| Blocker::SourceMembers(id.clone())));
            if !desired.is_empty() {
                status.blockers.extend(self.commit(id, &desired, logs).await?);
                all.insert(group.group_id, desired);
            }
        }
        Ok(all)
    }

    async fn commit(
        &self,
        group: &str,
        desired: &Positions,
        logs: &Logs,
    ) -> Result<Option<Blocker>, ClusterError> {
        let target = self.target.admin();
        let changes = changes(desired, &positions(&target, group, false, "target").await?, logs);
        if changes.is_empty() {
            return Ok(None);
        }
        match target.alter_offsets_with_metadata(group, changes).await {
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) => {
                Ok(Some(Blocker::TargetMembers(group.to_owned())))
            }
            result => result
                .context(format_args!("commit the positions of group {group} on the target"))
                .map(|()| None),
        }
    }
}

/// Returns the positions to commit on the target.
fn changes(
    desired: &Positions,
    existing: &Positions,
    logs: &Logs,
) -> Vec<(TopicPartition, i64, Str)> {
    let needs_commit = |(partition, position): &(&TopicPartition, &(i64, Str))| {
        let (Some(log), existing) = (logs.get(*partition), existing.get(*partition)) else {
            return false;
        };
        // A position past the end of a partial copy would be out of range.
        let is_valid = position.0 <= log.target.end || !log.is_behind();
        // Once a topic is writable, its consumers may have advanced on the target.
        let may_change = log.is_importing || existing.is_none_or(|current| current.0 < position.0);
        is_valid && may_change && existing != Some(*position)
    };
    let to_commit = desired.iter().filter(needs_commit);
    to_commit
        .map(|(partition, (offset, metadata))| (partition.clone(), *offset, metadata.clone()))
        .collect()
}

/// Returns the partitions of the group's members, or `None` if it has no members.
async fn assigned_partitions(
    source: &Admin,
    group: &GroupListing,
) -> Result<Option<Vec<TopicPartition>>, ClusterError> {
    if group.state == "Empty" {
        return Ok(None);
    }
    // DescribeGroups does not report the members of these groups.
    if group.protocol_type == "streams" {
        return Ok(Some(Vec::new()));
    }
    let id = &group.group_id;
    let members = match source.describe_group(id).await {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => return Ok(None),
        result => result.context(format_args!("describe group {id} on the source"))?.members,
    };
    let partitions = members.iter().flat_map(|member| member.assigned_partitions());
    Ok((!members.is_empty()).then(|| partitions.collect()))
}

async fn positions(
    admin: &Admin,
    group: &str,
    require_stable: bool,
    side: &str,
) -> Result<Positions, ClusterError> {
    let committed = match admin.committed_offsets_with_metadata(group, require_stable).await {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => BTreeMap::new(),
        result => result.context(format_args!("read the positions of {group} on the {side}"))?,
    };
    Ok(committed
        .into_iter()
        .map(|(partition, committed)| (partition, (committed.offset, committed.metadata)))
        .collect())
}

#[cfg(test)]
mod tests {
    use super::super::logs::Log;
    use super::*;

    #[test]
    fn commits_valid_positions_and_never_rewinds_a_writable_topic() {
        let partition = TopicPartition::new("t", 0);
        let at = |offset| Positions::from([(partition.clone(), (offset, Str::EMPTY))]);
        for (desired, present, copied, is_importing, is_committed) in [
            (5, 2, 5, true, true),
            (6, 2, 5, true, false),
            (5, 5, 9, true, false),
            (2, 5, 9, true, true),
            (2, 5, 9, false, false),
            (12, 5, 9, true, true),
        ] {
            let log = Log {
                source: 0..9,
                last_stable_offset: 9,
                target: 0..copied,
                is_importing,
                is_compacted: false,
            };
            let found =
                changes(&at(desired), &at(present), &Logs::from([(partition.clone(), log)]));
            assert_eq!(!found.is_empty(), is_committed, "{desired} {present} {copied}");
        }
    }
}
