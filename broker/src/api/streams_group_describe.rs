//! StreamsGroupDescribe (KIP-1071): streams groups with their topologies, members and tasks.

use protocol::latest::convert;
use protocol::latest::messages::streams_group_describe_response::DescribedGroup;
use protocol::latest::messages::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};
use protocol::{ErrorCode, Str, messages as stable};

use super::describe_groups::{ALL_OPERATIONS, distinct};
use crate::group::GroupCoordinator;
use crate::session::RequestContext;

/// Kafka's name for the only assignor.
const ASSIGNOR: &str = "sticky";
/// The `TopologyDescriptionStatus` of a broker that stores no descriptions (KIP-1331).
const NOT_STORED: i8 = 1;

pub(crate) async fn handle(
    coordinator: &GroupCoordinator,
    _ctx: &RequestContext,
    request: StreamsGroupDescribeRequest,
    _version: i16,
) -> StreamsGroupDescribeResponse {
    let is_served = coordinator.serves_streams_groups();
    let describe = |group_id: Str| {
        let described = match is_served {
            true if group_id.is_empty() => Err(ErrorCode::INVALID_GROUP_ID),
            true => describe_group(coordinator, &group_id),
            false => Err(ErrorCode::UNSUPPORTED_VERSION),
        };
        let mut group = described.unwrap_or_else(|error| DescribedGroup {
            group_id,
            error_code: error.into(),
            error_message: Some(error.message().into()),
            ..Default::default()
        });
        if group.error_code == ErrorCode::NONE.0 {
            group.assignor_name = Some(ASSIGNOR.into());
            if request.include_authorized_operations {
                group.authorized_operations = ALL_OPERATIONS;
            }
            if request.include_topology_description {
                group.topology_description_status = NOT_STORED;
            }
        }
        group
    };
    let groups = distinct(request.group_ids).map(describe).collect();
    StreamsGroupDescribeResponse { groups, ..Default::default() }
}

/// Asks the coordinator, whose public API has the stable message types.
fn describe_group(coordinator: &GroupCoordinator, id: &Str) -> Result<DescribedGroup, ErrorCode> {
    let groups = vec![coordinator.describe_streams(id)?];
    let response = stable::StreamsGroupDescribeResponse { groups, ..Default::default() };
    let mut response: StreamsGroupDescribeResponse = convert(&response).map_err(|error| {
        tracing::warn!(group = ?id, "cannot describe the streams group: {error}");
        ErrorCode::UNKNOWN_SERVER_ERROR
    })?;
    response.groups.pop().ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)
}
