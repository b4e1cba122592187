//! CreateAcls.

use std::sync::Arc;

use protocol::ApiKey;
use protocol::messages::create_acls_request::AclCreation;
use protocol::messages::create_acls_response::AclCreationResult;
use protocol::messages::{CreateAclsRequest, CreateAclsResponse};
use quorum::controller::CreateAcls;
use security::Principal;
use security::acl::{Acl, Operation, PatternType, Permission, ResourceType};

use super::acls::{NO_AUTHORIZER, Refusal, invalid, log_changes, part, refused};
use super::refusal;
use crate::context::Broker;
use crate::session::RequestContext;

pub(crate) async fn handle(
    broker: &Arc<Broker>,
    ctx: &RequestContext,
    request: CreateAclsRequest,
    _version: i16,
) -> CreateAclsResponse {
    let parse = |acl| if broker.authorization.is_on() { parse(acl) } else { Err(NO_AUTHORIZER) };
    let mut acls: Vec<_> = request.creations.iter().map(parse).collect();
    let valid: Vec<_> = acls.iter().flatten().cloned().collect();
    let count = valid.len();
    let answers: Vec<_> = match broker.cluster.controller.submit(CreateAcls(valid)).await {
        Ok(answers) => answers.into_iter().map(|answer| answer.map_err(refused)).collect(),
        Err(error) => vec![Err(refusal(&error)); count],
    };
    for (acl, answer) in acls.iter_mut().filter(|acl| acl.is_ok()).zip(answers) {
        if let Err(why) = answer {
            *acl = Err(why);
        }
    }
    log_changes(broker, ctx, ApiKey::CreateAcls, acls.iter().flatten());
    let results = acls.into_iter().map(|acl| {
        let (error_code, error_message) = acl.err().unwrap_or_default();
        AclCreationResult { error_code, error_message }
    });
    CreateAclsResponse { results: results.collect(), ..Default::default() }
}

fn parse(wire: &AclCreation) -> Result<Acl, Refusal> {
    // The error would repeat the client's text, which may be too long for a message.
    let principal = wire.principal.parse::<Principal>();
    let why = "a principal must have the form type:name, such as User:alice";
    Ok(Acl {
        resource_type: part("resource type", wire.resource_type, ResourceType::of)?,
        resource_name: wire.resource_name.to_string(),
        pattern_type: part("pattern type", wire.resource_pattern_type, PatternType::of)?,
        principal: principal.map_err(|_| invalid(why.to_owned()))?,
        host: wire.host.to_string(),
        operation: part("operation", wire.operation, Operation::of)?,
        permission: part("permission", wire.permission_type, Permission::of)?,
    })
}
