//! Replicates ACLs. It never grants write access or deletes an ACL.

use std::collections::BTreeSet;

use client::Admin;
use protocol::ErrorCode;
use security::acl::{Acl, AclFilter, Operation, PatternType, Permission, ResourceType, WILDCARD};

use super::selector::Naming;
use super::target_topics::{MAX_ITEMS_PER_REQUEST, TargetTopics};
use crate::error::{ClusterError, ErrorContext};

/// Translates an ACL. Write denials are dropped, since they could lock out the worker.
fn translate_acl(acl: Acl, naming: &Naming) -> Option<Acl> {
    let operation = match (acl.permission, acl.operation) {
        (_, Operation::Write) => return None,
        (Permission::Allow, Operation::All) => Operation::Read,
        (_, operation) => operation,
    };
    Some(Acl { resource_name: naming.target_name(&acl.resource_name), operation, ..acl })
}

/// Returns those of the sorted `topics` for which this ACL is replicated. A wildcard or prefixed
/// denial is replicated for each topic that it matches, because it restricts the grants.
fn matching_topics<'a>(acl: &Acl, topics: &'a [String]) -> &'a [String] {
    let name = acl.resource_name.as_str();
    let from_name = &topics[topics.partition_point(|topic| topic.as_str() < name)..];
    match (acl.pattern_type, acl.permission) {
        (PatternType::Literal, Permission::Deny) if name == WILDCARD => topics,
        (PatternType::Literal, _) => &from_name[..from_name.partition_point(|topic| topic == name)],
        (PatternType::Prefixed, Permission::Deny) => {
            &from_name[..from_name.partition_point(|topic| topic.starts_with(name))]
        }
        _ => &[],
    }
}

/// Creates the target's missing ACLs for `topics`, which must be sorted.
pub(super) async fn sync(
    target_topics: &TargetTopics<'_>,
    topics: &[String],
) -> Result<(), ClusterError> {
    let Some(source_acls) = acls_for_topics(&target_topics.source, "source").await? else {
        return Ok(());
    };
    let copied = source_acls.iter().flat_map(|acl| {
        let literal = |topic: &String| Acl {
            resource_name: topic.clone(),
            pattern_type: PatternType::Literal,
            ..acl.clone()
        };
        matching_topics(acl, topics).iter().map(literal)
    });
    let desired: BTreeSet<Acl> =
        copied.filter_map(|acl| translate_acl(acl, &target_topics.settings.naming)).collect();
    if desired.is_empty() {
        return Ok(());
    }
    let Some(existing) = acls_for_topics(&target_topics.target, "target").await? else {
        tracing::warn!("the target has no authorizer, so ACLs are not copied");
        return Ok(());
    };
    create_missing(&target_topics.target, &desired, &existing).await
}

/// Creates denials first, so that no principal has more access in between than at the end.
pub(crate) async fn create_missing(
    target: &Admin,
    desired: &BTreeSet<Acl>,
    existing: &BTreeSet<Acl>,
) -> Result<(), ClusterError> {
    let (denials, grants): (Vec<Acl>, Vec<Acl>) =
        desired.difference(existing).cloned().partition(|acl| acl.permission == Permission::Deny);
    for acls in denials.chunks(MAX_ITEMS_PER_REQUEST).chain(grants.chunks(MAX_ITEMS_PER_REQUEST)) {
        target.create_acls(acls).await.context("create ACLs on the target")?;
    }
    Ok(())
}

async fn acls_for_topics(admin: &Admin, side: &str) -> Result<Option<BTreeSet<Acl>>, ClusterError> {
    let mut filter = AclFilter::any();
    filter.resource_type = Some(ResourceType::Topic);
    list_acls(admin, &filter, side).await
}

/// Lists the ACLs that match `filter`. Returns `None` if the cluster has no authorizer.
pub(crate) async fn list_acls(
    admin: &Admin,
    filter: &AclFilter,
    side: &str,
) -> Result<Option<BTreeSet<Acl>>, ClusterError> {
    match admin.describe_acls(filter).await {
        Err(error) if error.code() == Some(ErrorCode::SECURITY_DISABLED) => Ok(None),
        result => Ok(Some(
            result.context(format_args!("read the ACLs of the {side}"))?.into_iter().collect(),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn source_write_denial_is_not_replicated() {
        let naming = Naming::Format("${topic}".to_owned());
        let deny = |operation| Acl {
            permission: Permission::Deny,
            ..Acl::allow(&"User:*".parse().unwrap(), operation, ResourceType::Topic, "orders")
        };
        assert_eq!(translate_acl(deny(Operation::Write), &naming), None);
        assert_eq!(translate_acl(deny(Operation::Read), &naming), Some(deny(Operation::Read)));
    }
}
