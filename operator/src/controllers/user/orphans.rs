//! Revokes principals whose Users were deleted while the brokers could not be reached, or that
//! returned with restored volumes.
//!
//! A marker ACL distinguishes them from manually created principals. It is stored with the
//! credentials, so no restore can separate the two.

use std::collections::{BTreeMap, BTreeSet};

use crds::cluster::resource::Cluster;
use crds::user::resource::User;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use security::Principal;
use security::acl::{Acl, AclFilter, Operation, Permission, ResourceType};

use super::brokers::Brokers;
use super::{revoke, validate, worker};
use crate::clients::kafka::{KafkaError, with_timeout};
use crate::cluster_info::standby::is_newly_promoted;
use crate::kubernetes::api;
use crate::reconciler::Context;

/// Persisted in the brokers' metadata, so it must not change.
const MARKER_ID: &str = "vltava.dev/managed-user";

/// Returns the marker. As a deny rule, it grants nothing, is created first and is deleted last.
pub(super) fn marker(principal: &Principal) -> Acl {
    let rule = Acl::allow(principal, Operation::Describe, ResourceType::TransactionalId, MARKER_ID);
    Acl { permission: Permission::Deny, ..rule }
}

/// Removes the passwords, ACLs and quotas of marked principals that have no User.
pub(crate) async fn revoke_orphans(cluster: &Cluster, ctx: &Context) -> Result<(), KafkaError> {
    let home = cluster.namespace().unwrap_or_default();
    let awaits_workers = is_newly_promoted(cluster, Timestamp::now());
    for principal in find(cluster, ctx).await? {
        if awaits_workers && worker::Kind::may_own(principal.name()) {
            continue;
        }
        ctx.check_namespace_managed(&home)
            .await?
            .map_err(|e| KafkaError::Retriable(e.to_string()))?;
        revoke::remove_principal(&Brokers::of(ctx, cluster, &principal).await?).await?;
        let name = cluster.name_any();
        tracing::info!(namespace = home, cluster = name, %principal, "revoked a principal whose User is gone");
    }
    Ok(())
}

/// Returns the marked principals that have no User.
pub(super) async fn find(cluster: &Cluster, ctx: &Context) -> Result<Vec<Principal>, KafkaError> {
    let home = cluster.namespace().unwrap_or_default();
    let address = ctx.kafka.prepare(&ctx.client, &home, &cluster.name_any()).await?;
    let mut markers = AclFilter::exactly(&marker(&Principal::anonymous()));
    markers.principal = None;
    // List principals before Users, so that a missing User is known to be deleted.
    let markers = with_timeout(ctx.kafka.admin(&address).describe_acls(&markers)).await?;
    let mut marked = BTreeMap::<_, Vec<_>>::new();
    for Acl { principal, .. } in &markers {
        let (namespace, name) =
            principal.name().split_once('/').unwrap_or((&home, principal.name()));
        marked.entry(namespace).or_default().push((name, principal));
    }
    let mut orphans = Vec::new();
    for (namespace, principals) in marked {
        let mut users = BTreeSet::new();
        if validate::admits(cluster, namespace) {
            if !ctx.config.watches(namespace) {
                continue;
            }
            api::for_each::<User>(&ctx.client, namespace, |user| {
                users.extend(refers_to(user, cluster).then(|| user.name_any()));
            })
            .await?;
        }
        let missing = principals.into_iter().filter(|(name, _)| !users.contains(*name));
        orphans.extend(missing.map(|(_, principal)| principal.clone()));
    }
    Ok(orphans)
}

pub(super) fn refers_to(user: &DynamicObject, cluster: &Cluster) -> bool {
    let reference = &user.data["spec"]["clusterRef"];
    let namespace = reference["namespace"].as_str().or(user.metadata.namespace.as_deref());
    reference["name"] == cluster.name_any() && namespace == cluster.metadata.namespace.as_deref()
}
