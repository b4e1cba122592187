//! The committed offsets of groups.

use std::collections::{BTreeMap, HashMap, HashSet};

use client::{Client, ClientError, TopicPartition};
use protocol::messages::OffsetFetchRequest;
use protocol::messages::offset_fetch_request::OffsetFetchRequestGroup;
use protocol::messages::offset_fetch_response::OffsetFetchResponseGroup;
use protocol::{ErrorCode, Str, Uuid};

use super::Group;
use super::batch::{self, PerGroup, Query};
use super::members::Members;
use crate::topics::metadata;

/// A group's partitions, each with its committed offset if it has one.
pub(crate) type Committed = BTreeMap<TopicPartition, Option<i64>>;

/// Returns the partitions in which each group has a committed offset or an assigned member.
/// Without a group's members, the result may omit partitions.
pub(crate) async fn fetch(
    client: &Client,
    groups: &[&Group],
    members: &PerGroup<Members>,
) -> PerGroup<Committed> {
    let mut all = batch::fetch::<Committed>(client, groups).await;
    for group in groups.iter().filter(|group| group.is_consumer()) {
        if let (Some(Ok(offsets)), Some(Ok(members))) =
            (all.get_mut(&group.name), members.get(&group.name))
        {
            for id in &members.assigned {
                offsets.entry(id.clone()).or_default();
            }
        }
    }
    all
}

impl Query for Committed {
    async fn batch(client: &Client, groups: &[&Group]) -> Result<PerGroup<Self>, ClientError> {
        // OffsetFetch does not return start offsets.
        if groups[0].protocol == "share" {
            return Ok(PerGroup::new());
        }
        let mut request = OffsetFetchRequest::default();
        request.groups.extend(groups.iter().map(|group| OffsetFetchRequestGroup {
            group_id: Str::copy(&group.name),
            topics: None,
            ..Default::default()
        }));
        let found = client.admin().request(Some(groups[0].coordinator), &request).await?.groups;
        // Since version 10, the response has topic IDs instead of names.
        let ids: HashSet<_> = found
            .iter()
            .flat_map(|group| &group.topics)
            .map(|topic| topic.topic_id)
            .filter(|id| !id.is_zero())
            .collect();
        let names = metadata::names(client, ids).await?;
        Ok(found.iter().map(|group| (group.group_id.to_string(), offsets(group, &names))).collect())
    }

    async fn single(client: &Client, name: &str) -> Result<Self, ClientError> {
        let offsets = client.admin().committed_offsets(name).await?;
        Ok(offsets.into_iter().map(|(id, offset)| (id, Some(offset))).collect())
    }
}

/// Returns a group's offsets, without those of deleted topics.
fn offsets(
    group: &OffsetFetchResponseGroup,
    names: &HashMap<Uuid, Str>,
) -> Result<Committed, ClientError> {
    ErrorCode(group.error_code).ok()?;
    let mut committed = Committed::new();
    for topic in &group.topics {
        let name = names.get(&topic.topic_id).unwrap_or(&topic.name);
        if name.is_empty() {
            continue;
        }
        for partition in &topic.partitions {
            metadata::check(partition.error_code, name)?;
            if partition.committed_offset >= 0 {
                let id = TopicPartition::new(name.clone(), partition.partition_index);
                committed.insert(id, Some(partition.committed_offset));
            }
        }
    }
    Ok(committed)
}
