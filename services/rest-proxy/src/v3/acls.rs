//! Searches, creates and deletes ACLs.

use std::fmt::Debug;

use axum::http::header;
use security::acl::{
    Acl, AclFilter, Operation, PatternFilter, PatternType, Permission, ResourceType,
};
use serde::Deserialize;
use serde_json::{Value, json};

use super::resource::{Cluster, variant_name};
use crate::error::{Code, RestError};
use crate::http::{HandlerResult, JsonBody, no_content, ok, respond, segment};

/// Required filters, so that a deletion does not match more than intended.
const REQUIRED_TO_DELETE: [&str; 4] = ["resource_type", "pattern_type", "operation", "permission"];

#[derive(Deserialize)]
pub(super) struct CreateAclRequest {
    resource_type: String,
    resource_name: String,
    pattern_type: String,
    principal: String,
    host: String,
    operation: String,
    permission: String,
}

#[derive(Deserialize)]
pub(super) struct Batch {
    data: Vec<CreateAclRequest>,
}

fn variant<T: Copy + Debug>(key: &str, text: &str, all: &[T]) -> Result<T, RestError> {
    let found = all.iter().find(|it| variant_name(it).eq_ignore_ascii_case(text.trim()));
    found.copied().ok_or_else(|| {
        let names: Vec<_> = all.iter().map(variant_name).collect();
        Code::BadRequest.with(format!("{key} must be one of {}", names.join(", ")))
    })
}

impl CreateAclRequest {
    fn into_acl(self) -> Result<Acl, RestError> {
        Ok(Acl {
            resource_type: variant("resource_type", &self.resource_type, ResourceType::ALL)?,
            resource_name: self.resource_name,
            pattern_type: variant("pattern_type", &self.pattern_type, PatternType::ALL)?,
            principal: self
                .principal
                .parse()
                .map_err(|error| Code::BadRequest.with(error).at("principal"))?,
            host: self.host,
            operation: variant("operation", &self.operation, Operation::ALL)?,
            permission: variant("permission", &self.permission, Permission::ALL)?,
        })
    }
}

/// None for `ANY`.
fn parse_filter_value<T: Copy + Debug>(
    cluster: &Cluster,
    key: &str,
    all: &[T],
) -> Result<Option<T>, RestError> {
    let text = cluster.query(key)?.filter(|text| !text.trim().eq_ignore_ascii_case("ANY"));
    text.map(|text| variant(key, &text, all)).transpose()
}

fn filter(cluster: &Cluster) -> Result<AclFilter, RestError> {
    let mut filter = AclFilter::any();
    filter.resource_type = parse_filter_value(cluster, "resource_type", ResourceType::ALL)?;
    filter.resource_name = cluster.query("resource_name")?;
    filter.pattern = match cluster.query("pattern_type")? {
        Some(text) if text.trim().eq_ignore_ascii_case("MATCH") => PatternFilter::Match,
        _ => parse_filter_value(cluster, "pattern_type", PatternType::ALL)?
            .map_or(PatternFilter::Any, PatternFilter::Only),
    };
    filter.principal = cluster.query("principal")?;
    filter.host = cluster.query("host")?;
    filter.operation = parse_filter_value(cluster, "operation", Operation::ALL)?;
    filter.permission = parse_filter_value(cluster, "permission", Permission::ALL)?;
    Ok(filter)
}

pub(super) async fn search(cluster: Cluster) -> HandlerResult {
    let mut acls = cluster.admin().describe_acls(&filter(&cluster)?).await?;
    acls.sort();
    cluster.list("KafkaAcl", acls.iter().map(|acl| to_json(&cluster, acl)))
}

pub(super) async fn create(
    cluster: Cluster,
    JsonBody(body): JsonBody<CreateAclRequest>,
) -> HandlerResult {
    let acl = body.into_acl()?;
    cluster.admin().create_acls(std::slice::from_ref(&acl)).await?;
    let mut response = respond(201, ());
    response
        .headers_mut()
        .extend(url(&cluster, &acl).try_into().ok().map(|url| (header::LOCATION, url)));
    Ok(response)
}

pub(super) async fn create_all(cluster: Cluster, JsonBody(body): JsonBody<Batch>) -> HandlerResult {
    let acls =
        body.data.into_iter().map(CreateAclRequest::into_acl).collect::<Result<Vec<_>, _>>()?;
    cluster.admin().create_acls(&acls).await?;
    no_content()
}

/// Deletes exactly the ACLs listed in the response.
pub(super) async fn delete(cluster: Cluster) -> HandlerResult {
    for key in REQUIRED_TO_DELETE {
        cluster
            .query(key)?
            .ok_or_else(|| Code::BadRequest.with(format!("the query needs {key}, if only ANY")))?;
    }
    let acls = cluster.admin().describe_acls(&filter(&cluster)?).await?;
    cluster.admin().delete_acls(&acls.iter().map(AclFilter::exactly).collect::<Vec<_>>()).await?;
    ok(json!({ "data": acls.iter().map(|acl| to_json(&cluster, acl)).collect::<Value>() }))
}

fn fields(acl: &Acl) -> [(&'static str, String); 7] {
    [
        ("resource_type", variant_name(acl.resource_type)),
        ("resource_name", acl.resource_name.clone()),
        ("pattern_type", variant_name(acl.pattern_type)),
        ("principal", acl.principal.to_string()),
        ("host", acl.host.clone()),
        ("operation", variant_name(acl.operation)),
        ("permission", variant_name(acl.permission)),
    ]
}

fn url(cluster: &Cluster, acl: &Acl) -> String {
    let pairs = fields(acl).map(|(key, value)| format!("{key}={}", segment(&value)));
    cluster.url(&format!("/acls?{}", pairs.join("&")))
}

fn to_json(cluster: &Cluster, acl: &Acl) -> Value {
    let mut json = cluster.resource("KafkaAcl", "", "", fields(acl).into_iter().collect());
    json["metadata"] = json!({ "self": url(cluster, acl) });
    json
}
