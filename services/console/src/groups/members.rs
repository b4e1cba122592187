//! A summary of the members of groups.

use std::collections::BTreeSet;

use client::{ApiError, Client, ClientError, GroupDescription, GroupMemberDescription};
use protocol::messages::consumer_group_describe_response::DescribedGroup;

use super::Group;
use super::batch::{PerGroup, Query};

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Members {
    pub(crate) count: usize,
    /// The assigned topics, if the members are consumers.
    pub(crate) topics: BTreeSet<String>,
    pub(crate) group_state: String,
}

impl From<GroupDescription> for Members {
    fn from(group: GroupDescription) -> Self {
        let assigned = group.members.iter().flat_map(GroupMemberDescription::assigned_partitions);
        let topics = assigned.map(|id| id.topic.to_string()).collect();
        Self { count: group.members.len(), topics, group_state: group.state }
    }
}

impl From<DescribedGroup> for Members {
    fn from(group: DescribedGroup) -> Self {
        let assigned = group.members.iter().flat_map(|member| &member.assignment.topic_partitions);
        let topics = assigned.map(|topic| topic.topic_name.to_string()).collect();
        Self { count: group.members.len(), topics, group_state: group.group_state.into() }
    }
}

fn summarize(groups: Vec<(String, Result<impl Into<Members>, ApiError>)>) -> PerGroup<Members> {
    let groups = groups.into_iter();
    groups
        .map(|(id, group)| (id, group.map(Into::into).map_err(|error| error.code.into())))
        .collect()
}

impl Query for Members {
    async fn batch(client: &Client, groups: &[&Group]) -> Result<PerGroup<Self>, ClientError> {
        let (admin, coordinator) = (client.admin(), groups[0].coordinator);
        let names: Vec<_> = groups.iter().map(|group| group.name.as_str()).collect();
        Ok(match groups[0].protocol.as_str() {
            "classic" => summarize(admin.describe_classic_groups_at(coordinator, &names).await?),
            "consumer" => summarize(admin.describe_consumer_groups_at(coordinator, &names).await?),
            _ => PerGroup::new(),
        })
    }

    async fn single(client: &Client, name: &str) -> Result<Self, ClientError> {
        client.admin().describe_group(name).await.map(Self::from)
    }
}
