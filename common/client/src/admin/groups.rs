//! Group administration.

use std::collections::BTreeMap;

use bytes::Bytes;
use protocol::messages::describe_groups_response::DescribedGroup;
use protocol::messages::list_groups_response::ListedGroup;
use protocol::messages::{DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest};
use protocol::{ErrorCode, Str};

use super::{Admin, consumer_group, share_group, streams_group};
use crate::cluster::{Lane, Retry};
use crate::group::coordinator::Coordinator;
use crate::{ApiError, ClientError};

/// An entry in the list of groups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupListing {
    /// Group id.
    pub group_id: String,
    /// Protocol type, such as `consumer`. Empty if the group only stores offsets.
    pub protocol_type: String,
    /// Group state. Empty if the broker is too old to report it.
    pub state: String,
}

/// A group with its members.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupDescription {
    /// Group id.
    pub group_id: String,
    /// Group state: `Stable`, `Empty`, `Dead`, `PreparingRebalance` or `CompletingRebalance`.
    /// Server-side assignment adds `Assigning` and `Reconciling`, and a streams group that cannot
    /// run its tasks is `NotReady`.
    pub state: String,
    /// Protocol type, such as `consumer`.
    pub protocol_type: String,
    /// The protocol that its members agreed on.
    pub protocol: String,
    /// Members of the group.
    pub members: Vec<GroupMemberDescription>,
}

/// A member of a group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupMemberDescription {
    /// Member id assigned by the coordinator.
    pub member_id: String,
    /// Instance id of a static member.
    pub instance_id: Option<String>,
    /// Client id.
    pub client_id: String,
    /// Client host.
    pub client_host: String,
    /// Protocol-specific assignment. For a streams group, the inputs of the active tasks, encoded
    /// as a consumer assignment.
    pub assignment: Bytes,
}

/// Results by group id.
pub(super) type PerGroup<T> = Vec<(String, Result<T, ApiError>)>;

impl Admin {
    /// Lists all groups, sorted by id.
    pub async fn list_groups(&self) -> Result<Vec<GroupListing>, ClientError> {
        // Each broker knows the groups that it coordinates.
        let brokers = self.describe_cluster().await?.brokers;
        self.client.fetch_metadata(Some(&[]), false).await?;
        let mut groups = BTreeMap::new();
        for broker in brokers {
            let request = ListGroupsRequest::default();
            let response =
                self.client.call_node(broker.id, Lane::SHARED, &request, i16::MAX).await?;
            ApiError::check(response.error_code)?;
            for group in response.groups {
                let listing = GroupListing {
                    group_id: group.group_id.to_string(),
                    protocol_type: group.protocol_type.to_string(),
                    state: group.group_state.to_string(),
                };
                groups.insert(listing.group_id.clone(), listing);
            }
        }
        Ok(groups.into_values().collect())
    }

    /// Lists the groups that a broker coordinates, with their types.
    pub async fn list_groups_at(&self, broker: i32) -> Result<Vec<ListedGroup>, ClientError> {
        let response = self.request(Some(broker), &ListGroupsRequest::default()).await?;
        ApiError::check(response.error_code)?;
        Ok(response.groups)
    }

    /// Describes classic groups with one request. Does not follow a coordinator that has moved.
    pub async fn describe_classic_groups_at(
        &self,
        coordinator: i32,
        groups: &[&str],
    ) -> Result<PerGroup<GroupDescription>, ClientError> {
        let response = self.request(Some(coordinator), &describe_request(groups)).await?;
        Ok(response
            .groups
            .into_iter()
            .map(|group| (group.group_id.to_string(), decode(group)))
            .collect())
    }

    /// Describes a group of any type. A missing group is `Dead` or `GROUP_ID_NOT_FOUND`, depending
    /// on the broker version.
    pub async fn describe_group(&self, group: &str) -> Result<GroupDescription, ClientError> {
        let coordinator = Coordinator::new(&self.client, group);
        let mut retry = Retry::new(&self.client);
        loop {
            match describe_any(&coordinator).await {
                Ok(description) => return Ok(description),
                Err(e) => retry.backoff(e).await?,
            }
        }
    }

    /// Deletes a group that has no members, with its offsets.
    pub async fn delete_group(&self, group: &str) -> Result<(), ClientError> {
        let coordinator = Coordinator::new(&self.client, group);
        let mut retry = Retry::new(&self.client);
        loop {
            match delete_once(&coordinator).await {
                Ok(()) => return Ok(()),
                Err(e) => retry.backoff(e).await?,
            }
        }
    }
}

/// Describes a group of any protocol.
async fn describe_any(coordinator: &Coordinator) -> Result<GroupDescription, ClientError> {
    let classic = describe_once(coordinator).await;
    let is_missing = match &classic {
        Ok(group) => group.state == "Dead",
        Err(error) => error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND),
    };
    if !is_missing {
        return classic;
    }
    if let Some(group) = consumer_group::describe(coordinator).await.or_else(none_if_missing)? {
        return Ok(group);
    }
    if let Some(group) = streams_group::describe(coordinator).await.or_else(none_if_missing)? {
        return Ok(group);
    }
    share_group::describe(coordinator).await.or_else(none_if_missing)?.map_or(classic, Ok)
}

/// Maps a missing group, or a disabled group protocol, to `None`.
fn none_if_missing(error: ClientError) -> Result<Option<GroupDescription>, ClientError> {
    match error.code() {
        Some(ErrorCode::GROUP_ID_NOT_FOUND | ErrorCode::UNSUPPORTED_VERSION) => Ok(None),
        _ => Err(error),
    }
}

async fn describe_once(coordinator: &Coordinator) -> Result<GroupDescription, ClientError> {
    let response = coordinator.call(&describe_request(&[&coordinator.group])).await?;
    let group = response.groups.into_iter().next().ok_or(ClientError::Incomplete("the group"))?;
    coordinator.observe_error(group.error_code);
    Ok(decode(group)?)
}

fn describe_request(groups: &[&str]) -> DescribeGroupsRequest {
    let groups = groups.iter().copied().map(Str::copy).collect();
    DescribeGroupsRequest { groups, ..Default::default() }
}

fn decode(group: DescribedGroup) -> Result<GroupDescription, ApiError> {
    ApiError::check_with(group.error_code, group.error_message.as_ref())?;
    let members = group.members.into_iter();
    Ok(GroupDescription {
        group_id: group.group_id.to_string(),
        state: group.group_state.to_string(),
        protocol_type: group.protocol_type.to_string(),
        protocol: group.protocol_data.to_string(),
        members: members
            .map(|m| GroupMemberDescription {
                member_id: m.member_id.to_string(),
                instance_id: m.group_instance_id.map(|i| i.to_string()),
                client_id: m.client_id.to_string(),
                client_host: m.client_host.to_string(),
                assignment: m.member_assignment,
            })
            .collect(),
    })
}

async fn delete_once(coordinator: &Coordinator) -> Result<(), ClientError> {
    let request = DeleteGroupsRequest { groups_names: vec![Str::copy(&coordinator.group)] };
    let response = coordinator.call(&request).await?;
    let result = response.results.first().ok_or(ClientError::Incomplete("the group"))?;
    coordinator.observe_error(result.error_code);
    Ok(ApiError::check(result.error_code)?)
}
