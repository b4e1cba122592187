//! Reads the members and committed positions of a cluster's groups.
//!
//! Clients are stopped while `finish` does this, so each request covers many groups of one
//! coordinator. Only a group that such a request fails for is read separately.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use client::{Admin, ClientError, CommittedOffset, GroupDescription, TopicPartition};
use protocol::messages::list_groups_response::ListedGroup;
use protocol::{ErrorCode, Str};
use tokio::time::Instant;

use super::{MigrateError, Migration, concurrently};
use crate::POLL_WAIT;
use crate::source::target_topics::VISIBILITY_TIMEOUT;

const GROUPS_PER_REQUEST: usize = 200;
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Each offset with its metadata. Leader epochs are left out, because each cluster has its own.
pub(super) type Positions = BTreeMap<TopicPartition, (i64, Str)>;

/// The partitions of a group's members, or `None` if it has no members.
type Assignment = Option<Vec<TopicPartition>>;

#[derive(Debug)]
pub(super) struct Group {
    is_consumer: bool,
    assignment: Assignment,
    pub(super) positions: Positions,
}

impl Group {
    /// Returns whether the group has members that may use a selected partition.
    pub(super) fn is_active(&self, is_selected: impl Fn(&TopicPartition) -> bool) -> bool {
        let Some(assigned) = &self.assignment else { return false };
        // Connect workers and schema registries write to topics that they are not assigned.
        !self.is_consumer || assigned.iter().chain(self.positions.keys()).any(is_selected)
    }
}

/// The groups of a cluster that the options select.
#[derive(Debug, Default)]
pub(super) struct Groups {
    pub(super) by_id: BTreeMap<String, Group>,
    /// The ids of the share groups, whose positions are their start offsets.
    pub(super) share_groups: BTreeSet<String>,
    /// The reasons why groups may be missing from `by_id`.
    pub(super) errors: Vec<MigrateError>,
}

impl Migration {
    pub(super) async fn groups(&self, admin: &Admin, side: &str) -> Groups {
        let mut groups = Groups::default();
        let mut batches = Vec::new();
        for (coordinator, mut listed) in list(admin, side, &mut groups.errors).await {
            listed.retain(|group| !self.excluded_groups.matches(&group.group_id));
            let shared = listed.iter().filter(|group| group.protocol_type == "share");
            groups.share_groups.extend(shared.map(|group| group.group_id.to_string()));
            for chunk in listed.chunks(GROUPS_PER_REQUEST) {
                batches.push(read_batch(admin, coordinator, chunk.to_vec()));
            }
        }
        for (id, result) in concurrently(batches).await.into_iter().flatten() {
            match result {
                Ok(group) => {
                    groups.by_id.insert(id, group);
                }
                Err(error) => {
                    let action = format!("read group {id} on the {side}");
                    groups.errors.push(MigrateError::request(action, error));
                }
            }
        }
        groups
    }
}

/// Lists the groups of each broker, and adds an error for anything that may hide others.
async fn list(
    admin: &Admin,
    side: &str,
    errors: &mut Vec<MigrateError>,
) -> Vec<(i32, Vec<ListedGroup>)> {
    let mut fail = |error: ClientError| {
        errors.push(MigrateError::request(format!("list all groups of the {side}"), error));
    };
    let brokers = match coordinators(admin, &mut fail).await {
        Ok(brokers) => brokers,
        Err(error) => {
            fail(error);
            return Vec::new();
        }
    };
    let requests = brokers.iter().map(|broker| list_at(admin, *broker)).collect();
    let results = concurrently(requests).await;
    let mut listed = Vec::new();
    for (broker, result) in brokers.into_iter().zip(results) {
        match result {
            Ok(groups) => listed.push((broker, groups)),
            Err(error) => fail(error),
        }
    }
    listed
}

/// Returns the online brokers. Reports an offline partition of the offsets topic, whose groups no
/// broker lists.
async fn coordinators(
    admin: &Admin,
    report: &mut impl FnMut(ClientError),
) -> Result<Vec<i32>, ClientError> {
    let topics = admin.describe_topics(&[OFFSETS_TOPIC.to_owned()]).await?;
    if let Some(offline) = topics.iter().flat_map(|it| &it.partitions).find(|it| it.leader < 0) {
        report(ClientError::NoLeader(TopicPartition::new(OFFSETS_TOPIC, offline.id)));
    }
    Ok(admin.describe_cluster().await?.brokers.iter().map(|broker| broker.id).collect())
}

async fn list_at(admin: &Admin, broker: i32) -> Result<Vec<ListedGroup>, ClientError> {
    let deadline = Instant::now() + VISIBILITY_TIMEOUT;
    loop {
        let result = admin.list_groups_at(broker).await;
        let code = result.as_ref().err().and_then(ClientError::code);
        if code != Some(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS) || Instant::now() > deadline {
            return result;
        }
        tokio::time::sleep(POLL_WAIT).await;
    }
}

/// Reads groups of one coordinator. Members are read first, because a member commits before it
/// leaves.
async fn read_batch(
    admin: &Admin,
    coordinator: i32,
    listed: Vec<ListedGroup>,
) -> Vec<(String, Result<Group, ClientError>)> {
    let assignments = assignments(admin, coordinator, &listed).await;
    let mut fetched = HashMap::new();
    // The commits of a group with members may never be stable.
    for require_stable in [true, false] {
        let mut ids = Vec::new();
        for (group, assignment) in listed.iter().zip(&assignments) {
            // OffsetFetch does not return the positions of a share group.
            if group.protocol_type != "share"
                && assignment.as_ref().is_ok_and(|it| it.is_none() == require_stable)
            {
                ids.push(group.group_id.as_str());
            }
        }
        if !ids.is_empty() {
            let results = admin.committed_offsets_at(coordinator, &ids, require_stable).await;
            fetched.extend(results.unwrap_or_default());
        }
    }
    let mut requests = Vec::new();
    for (group, assignment) in listed.iter().zip(assignments) {
        let offsets = fetched.remove(group.group_id.as_str()).and_then(Result::ok);
        requests.push(complete(admin, group, assignment, offsets));
    }
    let results = concurrently(requests).await;
    listed.iter().map(|group| group.group_id.to_string()).zip(results).collect()
}

async fn assignments(
    admin: &Admin,
    coordinator: i32,
    listed: &[ListedGroup],
) -> Vec<Result<Assignment, ClientError>> {
    let occupied = listed.iter().filter(|group| group.group_state != "Empty");
    let ids: Vec<&str> = occupied.map(|group| group.group_id.as_str()).collect();
    let mut described = HashMap::new();
    if !ids.is_empty() {
        described
            .extend(admin.describe_classic_groups_at(coordinator, &ids).await.unwrap_or_default());
    }
    let mut requests = Vec::new();
    for group in listed {
        let description = described.remove(group.group_id.as_str()).and_then(Result::ok);
        requests.push(assignment(admin, group, description));
    }
    concurrently(requests).await
}

/// Returns a group's assignment, and describes the group unless `classic` does.
async fn assignment(
    admin: &Admin,
    group: &ListedGroup,
    classic: Option<GroupDescription>,
) -> Result<Assignment, ClientError> {
    if group.group_state == "Empty" {
        return Ok(None);
    }
    // DescribeGroups does not report the members of these groups.
    if group.protocol_type == "streams" {
        return Ok(Some(Vec::new()));
    }
    // It reports a group of the consumer protocol as dead.
    let members = match classic.filter(|description| description.state != "Dead") {
        Some(description) => description.members,
        None => match admin.describe_group(&group.group_id).await {
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => return Ok(None),
            result => result?.members,
        },
    };
    let partitions = members.iter().flat_map(|member| member.assigned_partitions());
    Ok((!members.is_empty()).then(|| partitions.collect()))
}

/// Returns a group, and reads its offsets unless they are given.
async fn complete(
    admin: &Admin,
    group: &ListedGroup,
    assignment: Result<Assignment, ClientError>,
    offsets: Option<BTreeMap<TopicPartition, CommittedOffset>>,
) -> Result<Group, ClientError> {
    let assignment = assignment?;
    let offsets = match offsets {
        Some(offsets) => offsets,
        None => match admin
            .committed_offsets_with_metadata(&group.group_id, assignment.is_none())
            .await
        {
            Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => BTreeMap::new(),
            result => result?,
        },
    };
    let positions =
        offsets.into_iter().map(|(partition, it)| (partition, (it.offset, it.metadata)));
    Ok(Group {
        is_consumer: matches!(group.protocol_type.as_str(), "consumer" | "share"),
        assignment,
        positions: positions.collect(),
    })
}

/// Commits positions for groups without members, and returns the errors by group.
pub(super) async fn commit(
    admin: &Admin,
    commits: BTreeMap<String, Positions>,
    share_groups: &BTreeSet<String>,
) -> Vec<(String, ClientError)> {
    let mut requests = Vec::new();
    for (id, positions) in &commits {
        requests.push(commit_group(admin, id, positions.clone(), share_groups.contains(id)));
    }
    let results = concurrently(requests).await;
    commits.into_keys().zip(results).filter_map(|(id, result)| Some((id, result.err()?))).collect()
}

async fn commit_group(
    admin: &Admin,
    id: &str,
    positions: Positions,
    is_share_group: bool,
) -> Result<(), ClientError> {
    let positions = positions.into_iter();
    if is_share_group {
        let offsets: Vec<_> =
            positions.map(|(partition, (offset, _))| (partition, offset)).collect();
        return admin.alter_share_group_offsets(id, &offsets).await;
    }
    let offsets =
        positions.map(|(partition, (offset, metadata))| (partition, offset, metadata)).collect();
    admin.alter_offsets_with_metadata(id, offsets).await
}
