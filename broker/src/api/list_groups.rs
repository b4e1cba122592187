//! ListGroups, filtered by state (v4) and type (v5).

use protocol::Str;
use protocol::messages::list_groups_response::ListedGroup;
use protocol::messages::{ListGroupsRequest, ListGroupsResponse};

use crate::group::GroupCoordinator;
use crate::session::RequestContext;

pub(crate) async fn handle(
    coordinator: &GroupCoordinator,
    _ctx: &RequestContext,
    request: ListGroupsRequest,
    _version: i16,
) -> ListGroupsResponse {
    let (error, groups) = coordinator.list();
    let matches_filter = |filter: &[Str], value: &str| {
        filter.is_empty() || filter.iter().any(|item| item.trim().eq_ignore_ascii_case(value))
    };
    let groups = groups
        .into_iter()
        .filter(|group| matches_filter(&request.states_filter, group.state))
        .filter(|group| matches_filter(&request.types_filter, group.kind))
        .map(|group| ListedGroup {
            group_id: group.group_id,
            protocol_type: group.protocol_type,
            group_state: group.state.into(),
            group_type: group.kind.into(),
        })
        .collect();
    ListGroupsResponse { error_code: error.into(), groups, ..Default::default() }
}
