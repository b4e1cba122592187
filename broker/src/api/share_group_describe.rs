//! ShareGroupDescribe (KIP-932): share groups with their members and assignments.

use protocol::messages::share_group_describe_response::DescribedGroup;
use protocol::messages::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};

use super::describe_groups::{ALL_OPERATIONS, distinct};
use crate::group::ShareGroups;
use crate::session::RequestContext;

pub(crate) async fn handle(
    groups: &ShareGroups,
    _ctx: &RequestContext,
    request: ShareGroupDescribeRequest,
    _version: i16,
) -> ShareGroupDescribeResponse {
    let described = distinct(request.group_ids).map(|group_id| match groups.describe(&group_id) {
        Ok(group) if request.include_authorized_operations => {
            DescribedGroup { authorized_operations: ALL_OPERATIONS, ..group }
        }
        Ok(group) => group,
        Err(error) => DescribedGroup {
            group_id,
            error_code: error.code.0,
            error_message: Some(error.message.into()),
            ..Default::default()
        },
    });
    ShareGroupDescribeResponse { groups: described.collect(), ..Default::default() }
}
