//! Searches, creates and deletes ACLs.

use std::fmt::Debug;

use axum::http::header;
use security::acl::{
    Acl, AclFilter, Operation, PatternFilter, PatternType, Permission, ResourceType,
};
use serde::Deserialize;
use serde_json::{Value, json};

use super::resource::{Cluster, constant_of};
use crate::error::{Code, Refusal};
use crate::http::{Answer, Small, no_content, ok, respond, segment};

/// Required filters, so that a deletion does not match more than intended.
const REQUIRED_TO_DELETE: [&str; 4] = ["resource_type", "pattern_type", "operation", "permission"];

#[derive(Deserialize)]
pub(super) struct Creation {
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
    data: Vec<Creation>,
}

fn variant<T: Copy + Debug>(key: &str, text: &str, all: &[T]) -> Result<T, Refusal> {
    let found = all.iter().find(|it| constant_of(it).eq_ignore_ascii_case(text.trim()));
    found.copied().ok_or_else(|| {
        let names: Vec<_> = all.iter().map(constant_of).collect();
        Code::BadRequest.with(format!("{key} must be one of {}", names.join(", ")))
    })
}

impl Creation {
    fn into_acl(self) -> Result<Acl, Refusal> {
        Ok(Acl {
            resource_type: variant("resource_type", &self.resource_type, ResourceType::ALL)?,
            resource_name: self.resource_name,
            pattern_type: variant("pattern_type", &self.pattern_type, PatternType::ALL)?,
            principal: self
                .principal
                .parse()
                .map_err(|why| Code::BadRequest.with(why).at("principal"))?,
            host: self.host,
            operation: variant("operation", &self.operation, Operation::ALL)?,
            permission: variant("permission", &self.permission, Permission::ALL)?,
        })
    }
}

/// None for `ANY`.
fn chosen<T: Copy + Debug>(cluster: &Cluster, key: &str, all: &[T]) -> Result<Option<T>, Refusal> {
    let text = cluster.query(key)?.filter(|text| !text.trim().eq_ignore_ascii_case("ANY"));
    text.map(|text| variant(key, &text, all)).transpose()
}

fn filter(cluster: &Cluster) -> Result<AclFilter, Refusal> {
    let mut filter = AclFilter::any();
    filter.resource_type = chosen(cluster, "resource_type", ResourceType::ALL)?;
    filter.resource_name = cluster.query("resource_name")?;
    filter.pattern = match cluster.query("pattern_type")? {
        Some(text) if text.trim().eq_ignore_ascii_case("MATCH") => PatternFilter::Match,
        _ => chosen(cluster, "pattern_type", PatternType::ALL)?
            .map_or(PatternFilter::Any, PatternFilter::Only),
    };
    filter.principal = cluster.query("principal")?;
    filter.host = cluster.query("host")?;
    filter.operation = chosen(cluster, "operation", Operation::ALL)?;
    filter.permission = chosen(cluster, "permission", Permission::ALL)?;
    Ok(filter)
}

pub(super) async fn search(cluster: Cluster) -> Answer {
    let mut acls = cluster.admin().describe_acls(&filter(&cluster)?).await?;
    acls.sort();
    cluster.list("KafkaAcl", acls.iter().map(|acl| shown(&cluster, acl)))
}

pub(super) async fn create(cluster: Cluster, Small(given): Small<Creation>) -> Answer {
    let acl = given.into_acl()?;
    cluster.admin().create_acls(std::slice::from_ref(&acl)).await?;
    let mut response = respond(201, ());
    response
        .headers_mut()
        .extend(url(&cluster, &acl).try_into().ok().map(|url| (header::LOCATION, url)));
    Ok(response)
}

pub(super) async fn create_all(cluster: Cluster, Small(given): Small<Batch>) -> Answer {
    let acls = given.data.into_iter().map(Creation::into_acl).collect::<Result<Vec<_>, _>>()?;
    cluster.admin().create_acls(&acls).await?;
    no_content()
}

/// Deletes exactly the ACLs listed in the response.
pub(super) async fn delete(cluster: Cluster) -> Answer {
    for key in REQUIRED_TO_DELETE {
        cluster
            .query(key)?
            .ok_or_else(|| Code::BadRequest.with(format!("the query needs {key}, if only ANY")))?;
    }
    let acls = cluster.admin().describe_acls(&filter(&cluster)?).await?;
    cluster.admin().delete_acls(&acls.iter().map(AclFilter::exactly).collect::<Vec<_>>()).await?;
    ok(json!({ "data": acls.iter().map(|acl| shown(&cluster, acl)).collect::<Value>() }))
}

fn members(acl: &Acl) -> [(&'static str, String); 7] {
    [
        ("resource_type", constant_of(acl.resource_type)),
        ("resource_name", acl.resource_name.clone()),
        ("pattern_type", constant_of(acl.pattern_type)),
        ("principal", acl.principal.to_string()),
        ("host", acl.host.clone()),
        ("operation", constant_of(acl.operation)),
        ("permission", constant_of(acl.permission)),
    ]
}

fn url(cluster: &Cluster, acl: &Acl) -> String {
    let pairs = members(acl).map(|(key, value)| format!("{key}={}", segment(&value)));
    cluster.url(&format!("/acls?{}", pairs.join("&")))
}

fn shown(cluster: &Cluster, acl: &Acl) -> Value {
    let mut shown = cluster.resource("KafkaAcl", "", "", members(acl).into_iter().collect());
    shown["metadata"] = json!({ "self": url(cluster, acl) });
    shown
}
