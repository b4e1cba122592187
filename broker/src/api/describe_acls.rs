//! DescribeAcls, served from local metadata.

use protocol::Str;
use protocol::messages::delete_acls_request::DeleteAclsFilter;
use protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use protocol::messages::{DescribeAclsRequest, DescribeAclsResponse};
use security::acl::Acl;

use super::acls::{ApiError, NO_AUTHORIZER, parse_filter};
use crate::authorization::Authorization;
use crate::image_cell::ImageCell;
use crate::session::RequestContext;

pub(crate) async fn handle(
    images: &ImageCell,
    authorization: &Authorization,
    _ctx: &RequestContext,
    request: DescribeAclsRequest,
    _version: i16,
) -> DescribeAclsResponse {
    match describe(images, authorization, request) {
        Ok(resources) => DescribeAclsResponse { resources, ..Default::default() },
        Err((error_code, error_message)) => {
            DescribeAclsResponse { error_code, error_message, ..Default::default() }
        }
    }
}

fn describe(
    images: &ImageCell,
    authorization: &Authorization,
    request: DescribeAclsRequest,
) -> Result<Vec<DescribeAclsResource>, ApiError> {
    if !authorization.is_enabled() {
        return Err(NO_AUTHORIZER);
    }
    let filter = parse_filter(&DeleteAclsFilter {
        resource_type_filter: request.resource_type_filter,
        resource_name_filter: request.resource_name_filter,
        pattern_type_filter: request.pattern_type_filter,
        principal_filter: request.principal_filter,
        host_filter: request.host_filter,
        operation: request.operation,
        permission_type: request.permission_type,
    })?;
    let image = images.load();
    let acls: Vec<&Acl> = image.acls().index().iter().filter(|acl| filter.matches(acl)).collect();
    let patterns = acls.chunk_by(|a, b| {
        (a.resource_type, a.pattern_type, &a.resource_name)
            == (b.resource_type, b.pattern_type, &b.resource_name)
    });
    Ok(patterns.filter_map(resource).collect())
}

fn resource(acls: &[&Acl]) -> Option<DescribeAclsResource> {
    let first = acls.first()?;
    let descriptions = acls.iter().map(|acl| AclDescription {
        principal: Str::copy(acl.principal.as_str()),
        host: Str::copy(&acl.host),
        operation: acl.operation.code(),
        permission_type: acl.permission.code(),
    });
    Some(DescribeAclsResource {
        resource_type: first.resource_type.code(),
        resource_name: Str::copy(&first.resource_name),
        pattern_type: first.pattern_type.code(),
        acls: descriptions.collect(),
    })
}
