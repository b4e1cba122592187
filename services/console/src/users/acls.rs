//! Reads, creates and deletes ACLs.

use axum::response::Response;
use protocol::ErrorCode;
use security::acl::{Acl, AclFilter, CLUSTER, PatternType, Permission, ResourceType, WILDCARD};
use serde_json::{Value, json};

use super::{principal, resource, url};
use crate::{Context, Error, Params, Result};

/// Returns the matching ACLs in order, or `None` if the cluster has no authorizer.
pub(super) async fn describe(cx: &Context, filter: &AclFilter) -> Result<Option<Vec<Acl>>> {
    let mut acls = match cx.admin().describe_acls(filter).await {
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => return Ok(None),
        result => result?,
    };
    acls.sort();
    Ok(Some(acls))
}

pub(super) async fn create(cx: Context, form: Params) -> Result<Response> {
    let acl = parse(&form)?;
    if let Some(resource) = resource(&cx, &acl.principal) {
        // The proposal repeats the manifest's ACLs, so the user must be allowed to read them.
        describe(&cx, &AclFilter::exactly(&acl)).await?;
        let mut entries = resource.spec()["acls"].as_array().cloned().unwrap_or_default();
        entries.push(manifest_entry(&acl)?);
        return cx.propose(&resource, json!({ "acls": entries }));
    }
    cx.admin().create_acls(std::slice::from_ref(&acl)).await?;
    Ok(cx.redirect_with_notice(&url(&acl.principal), "Added the ACL."))
}

pub(super) async fn delete(cx: Context, form: Params) -> Result<Response> {
    let acl: Acl = serde_json::from_str(form.required("acl")?).map_err(Error::invalid)?;
    let filter = AclFilter::exactly(&acl);
    if let Some(resource) = resource(&cx, &acl.principal) {
        describe(&cx, &filter).await?;
        return Err(resource.reject_change());
    }
    cx.admin().delete_acls(&[filter]).await?;
    Ok(cx.redirect_with_notice(&url(&acl.principal), "Removed the ACL."))
}

fn parse(form: &Params) -> Result<Acl> {
    let resource_type = form.choice("resource_type")?.unwrap_or(ResourceType::Topic);
    let (resource_name, pattern_type) = match resource_type {
        ResourceType::Cluster => (CLUSTER, None),
        _ => (form.required("resource_name")?, form.choice("pattern_type")?),
    };
    Ok(Acl {
        resource_type,
        resource_name: resource_name.to_owned(),
        pattern_type: pattern_type.unwrap_or(PatternType::Literal),
        principal: principal(form.required("principal")?)?,
        host: form.get("host").unwrap_or(WILDCARD).trim().to_owned(),
        operation: form
            .choice("operation")?
            .ok_or_else(|| Error::invalid("Select an operation."))?,
        permission: form.choice("permission")?.unwrap_or(Permission::Allow),
    })
}

/// Converts an ACL to an element of a User's `spec.acls`, omitting defaults.
fn manifest_entry(acl: &Acl) -> Result<Value> {
    let name = &acl.resource_name;
    let resource = match acl.resource_type {
        ResourceType::Cluster => json!({ "type": "cluster" }),
        ResourceType::Group => json!({ "type": "group", "name": name }),
        ResourceType::Topic => json!({ "type": "topic", "name": name }),
        ResourceType::TransactionalId => json!({ "type": "transactionalId", "name": name }),
        other => return Err(Error::invalid(format!("A managed user cannot have {other:?} ACLs."))),
    };
    let mut entry = json!({ "resource": resource, "operations": [acl.operation] });
    if acl.pattern_type == PatternType::Prefixed {
        entry["resource"]["patternType"] = "prefix".into();
    }
    if acl.permission == Permission::Deny {
        entry["permission"] = "deny".into();
    }
    if acl.host != WILDCARD {
        entry["host"] = acl.host.as_str().into();
    }
    Ok(entry)
}
