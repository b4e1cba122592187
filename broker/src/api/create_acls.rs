//! CreateAcls.

use std::sync::Arc;

use protocol::messages::create_acls_request::AclCreation;
use protocol::messages::create_acls_response::AclCreationResult;
use protocol::messages::{CreateAclsRequest, CreateAclsResponse};
use quorum::controller::CreateAcls;
use security::Principal;
use security::acl::{Acl, Operation, PatternType, Permission, ResourceType};

use super::acls::{ApiError, NO_AUTHORIZER, acl_error, invalid, parse_code};
use super::submit_error_response;
use crate::context::Broker;
use crate::session::RequestContext;

pub(crate) async fn handle(
    broker: &Arc<Broker>,
    _ctx: &RequestContext,
    request: CreateAclsRequest,
    _version: i16,
) -> CreateAclsResponse {
    let parse =
        |acl| if broker.authorization.is_enabled() { parse(acl) } else { Err(NO_AUTHORIZER) };
    let mut acls: Vec<_> = request.creations.iter().map(parse).collect();
    let valid: Vec<_> = acls.iter().flatten().cloned().collect();
    let count = valid.len();
    let results: Vec<_> = match broker.cluster.controller.submit(CreateAcls(valid)).await {
        Ok(results) => results.into_iter().map(|result| result.map_err(acl_error)).collect(),
        Err(error) => vec![Err(submit_error_response(&error)); count],
    };
    for (acl, result) in acls.iter_mut().filter(|acl| acl.is_ok()).zip(results) {
        if let Err(error) = result {
            *acl = Err(error);
        }
    }
    let results = acls.into_iter().map(|acl| {
        let (error_code, error_message) = acl.err().unwrap_or_default();
        AclCreationResult { error_code, error_message }
    });
    CreateAclsResponse { results: results.collect(), ..Default::default() }
}

fn parse(wire: &AclCreation) -> Result<Acl, ApiError> {
    // The error would repeat the client's text, which may be too long for a message.
    let principal = wire.principal.parse::<Principal>();
    let error = "a principal must have the form type:name, such as User:alice";
    let acl = Acl {
        resource_type: parse_code("resource type", wire.resource_type, ResourceType::of)?,
        resource_name: wire.resource_name.to_string(),
        pattern_type: parse_code("pattern type", wire.resource_pattern_type, PatternType::of)?,
        principal: principal.map_err(|_| invalid(error.to_owned()))?,
        host: wire.host.to_string(),
        operation: parse_code("operation", wire.operation, Operation::of)?,
        permission: parse_code("permission", wire.permission_type, Permission::of)?,
    };
    if acl.has_malformed_range() {
        return Err(invalid("the host is not a valid CIDR range, such as 10.1.0.0/16".to_owned()));
    }
    Ok(acl)
}
