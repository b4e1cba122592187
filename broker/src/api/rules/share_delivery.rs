//! ShareFetch, ShareAcknowledge and the share coordinator's APIs.
//!
//! The handlers authorize topics, because a session also has partitions that its request omits.

use protocol::ErrorCode;
use protocol::messages::*;
use security::acl::Operation::{ClusterAction, Read};
use security::acl::ResourceType::Group;

use super::groups::unless_disabled;
use super::{Access, Decision};
use crate::share::is_enabled;

pub(crate) fn fetch(
    access: &Access<'_>,
    request: &mut ShareFetchRequest,
) -> Decision<ShareFetchResponse> {
    Decision::for_request(require_group(access, request.group_id.as_deref()), |error_code| {
        ShareFetchResponse { error_code, ..Default::default() }
    })
}

pub(crate) fn acknowledge(
    access: &Access<'_>,
    request: &mut ShareAcknowledgeRequest,
) -> Decision<ShareAcknowledgeResponse> {
    Decision::for_request(require_group(access, request.group_id.as_deref()), |error_code| {
        ShareAcknowledgeResponse { error_code, ..Default::default() }
    })
}

/// Returns the error for all partitions, if the request is denied.
pub(crate) fn state<R>(access: &Access<'_>, _: &mut R) -> Vec<ErrorCode> {
    Vec::from_iter(access.require_on_cluster(ClusterAction).err())
}

fn require_group(access: &Access<'_>, group_id: Option<&str>) -> Result<(), ErrorCode> {
    let authorized =
        group_id.ok_or(ErrorCode::INVALID_REQUEST).and_then(|id| access.require(Read, Group, id));
    authorized.map_err(|error| unless_disabled(is_enabled(&access.image), error))
}
