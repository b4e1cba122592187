//! DeleteGroups: empty groups, with their offsets or delivery state.

use protocol::ErrorCode;
use protocol::latest::messages::delete_groups_response::DeletableGroupResult;
use protocol::latest::messages::{DeleteGroupsRequest, DeleteGroupsResponse};

use crate::group::{GroupCoordinator, ShareGroups};
use crate::session::RequestContext;

pub(crate) async fn handle(
    coordinator: &GroupCoordinator,
    share_groups: &ShareGroups,
    _ctx: &RequestContext,
    request: DeleteGroupsRequest,
    _version: i16,
) -> DeleteGroupsResponse {
    let mut results = Vec::with_capacity(request.groups_names.len());
    for group_id in request.groups_names {
        let deleted = match share_groups.contains(&group_id) {
            Ok(true) => share_groups.delete(&group_id).await,
            Ok(false) => coordinator.delete(&group_id).await,
            Err(error) => Err(error),
        };
        let error = deleted.err().unwrap_or(ErrorCode::NONE);
        results.push(DeletableGroupResult {
            group_id,
            error_code: error.into(),
            error_message: None,
        });
    }
    DeleteGroupsResponse { results, ..Default::default() }
}
