//! Limits the ACLs of a User outside its Cluster's namespace.
//!
//! A guest may produce and consume. It administers only names that begin with `NAMESPACE.`, except
//! topics of the Cluster's namespace, and has no access to internal topics. It can only describe
//! the workers' groups and transactional ids.

use std::collections::BTreeSet;

use crds::Topic;
use crds::cluster::resource::Cluster;
use crds::topic::INTERNAL_TOPICS;
use crds::user::resource::User;
use kube::ResourceExt as _;
use security::Principal;
use security::acl::Operation::{
    self, All, Alter, AlterConfigs, Create, Delete, Describe, DescribeConfigs, IdempotentWrite,
    Read, Write,
};
use security::acl::{Acl, CONNECT_LEADER_PREFIX, PatternType, Permission, ResourceType, WILDCARD};

use super::brokers::Brokers;
use super::permissions;
use super::worker::Kind;
use crate::clients::kafka::KafkaError;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::Context;
use crate::reconciler::internal_topics::InternalTopics;

/// The permissions that a Cluster grants to a guest namespace.
pub(super) struct Grant {
    /// Namespace names contain no dot, so no prefix begins with another.
    prefix: String,
    internal_topics: BTreeSet<String>,
    /// Topics that have the prefix, but belong to the Cluster's namespace.
    home_topics: BTreeSet<String>,
    /// The workers' ACLs on groups and transactional ids. With these, a guest could reset a
    /// worker's offsets or fence its producer.
    reserved: Vec<Acl>,
}

impl Grant {
    pub(super) async fn read(
        ctx: &Context,
        cluster: &Cluster,
        brokers: &Brokers<'_>,
        guest: &str,
    ) -> Result<Self, KafkaError> {
        let home = cluster.namespace().unwrap_or_default();
        let name = cluster.name_any();
        let prefix = format!("{guest}.");
        let internal = InternalTopics::read(ctx, &home, &name).await?;
        let workers = read_worker_acls(ctx, &home, &name).await?;
        let (mut internal_topics, mut home_topics): (BTreeSet<String>, BTreeSet<String>) =
            brokers.topics().await?.into_iter().partition(|topic| internal.owner(topic).is_some());
        internal_topics.extend(internal.names().cloned());
        internal_topics.extend(INTERNAL_TOPICS.iter().map(|&(name, _)| name.to_owned()));
        home_topics.retain(|topic| topic.starts_with(&prefix));
        if !home_topics.is_empty() {
            let declared = read_declared_topics(ctx, &home, &name).await?;
            home_topics.retain(|topic| declared.contains(topic) || is_output(&workers, topic));
        }
        let reserved = workers.into_iter().filter(is_reserved).collect();
        Ok(Self { prefix, internal_topics, home_topics, reserved })
    }

    /// Reduces the ACLs to the grant. Returns a health status if they explicitly ask for more.
    pub(super) fn limit(&self, acls: &mut BTreeSet<Acl>) -> Option<Health> {
        let mut excess = None;
        for acl in std::mem::take(acls) {
            let allowed = self.allowed(&acl);
            acls.extend(self.exclusions(&acl));
            if allowed.contains(&All) || allowed.contains(&acl.operation) {
                acls.insert(acl);
                continue;
            }
            if acl.operation == All {
                acls.extend(allowed.iter().map(|&operation| Acl { operation, ..acl.clone() }));
            }
            excess.get_or_insert(acl);
        }
        let denied: Vec<Acl> = acls.iter().flat_map(|acl| self.deny_reserved(acl)).collect();
        acls.extend(denied);
        let denied: Vec<Acl> = acls.iter().flat_map(|acl| self.deny_home_topics(acl)).collect();
        acls.extend(denied);
        let Acl { operation, resource_type, resource_name, .. } = excess?;
        let text = format!(
            "a User outside the Cluster's namespace cannot have {operation:?} on {resource_type:?} \
             {resource_name}: remove it, or create the User in that namespace; the permitted ACLs \
             are in effect"
        );
        Some(Health::invalid_spec(text))
    }

    /// Returns the operations that the ACL may have.
    fn allowed(&self, acl: &Acl) -> &'static [Operation] {
        let name = &acl.resource_name;
        match acl.resource_type {
            _ if acl.permission == Permission::Deny => &[All],
            ResourceType::Topic if self.internal_topics.contains(name) => &[Describe],
            _ if self.reserved.iter().any(|reserved_acl| covers(reserved_acl, acl)) => {
                &[Describe, DescribeConfigs]
            }
            // Write would reserve the group of that name and exclude its members.
            ResourceType::TransactionalId
                if name
                    .strip_prefix(CONNECT_LEADER_PREFIX)
                    .is_some_and(|group| !group.starts_with(&self.prefix)) =>
            {
                &[Describe]
            }
            _ if name.starts_with(&self.prefix) => &[All],
            ResourceType::Topic => &[Read, Write, Create, Describe, DescribeConfigs],
            ResourceType::Group => &[Read, Describe, DescribeConfigs],
            ResourceType::TransactionalId => &[Write, Describe],
            _ => &[Describe, DescribeConfigs, IdempotentWrite],
        }
    }

    /// Returns deny rules for the internal topics that a pattern would allow.
    fn exclusions(&self, acl: &Acl) -> Vec<Acl> {
        if (acl.resource_type, acl.permission) != (ResourceType::Topic, Permission::Allow) {
            return Vec::new();
        }
        let is_prefix = acl.pattern_type == PatternType::Prefixed;
        let matches = |topic: &&String| {
            acl.resource_name == WILDCARD || (is_prefix && topic.starts_with(&acl.resource_name))
        };
        let deny = |topic: &String| Acl {
            permission: Permission::Deny,
            ..Acl::allow(&acl.principal, All, ResourceType::Topic, topic)
        };
        self.internal_topics.iter().filter(matches).map(deny).collect()
    }

    /// Returns deny rules for the administration of home topics that an ACL would allow.
    fn deny_home_topics(&self, acl: &Acl) -> Vec<Acl> {
        let mut denied = Vec::new();
        for operation in [Alter, AlterConfigs, Delete] {
            if acl.permission == Permission::Allow && [All, operation].contains(&acl.operation) {
                let rules = self.home_topics.iter().map(|topic| Acl {
                    permission: Permission::Deny,
                    ..Acl::allow(&acl.principal, operation, ResourceType::Topic, topic)
                });
                denied.extend(rules.filter(|rule| covers(acl, rule)));
            }
        }
        denied
    }

    /// Returns deny rules for the reserved groups and transactional ids that a pattern would allow.
    fn deny_reserved(&self, acl: &Acl) -> Vec<Acl> {
        if acl.permission == Permission::Deny || matches!(acl.operation, Describe | DescribeConfigs)
        {
            return Vec::new();
        }
        let deny = |reserved_acl: &Acl| Acl {
            resource_name: reserved_acl.resource_name.clone(),
            pattern_type: reserved_acl.pattern_type,
            permission: Permission::Deny,
            ..acl.clone()
        };
        self.reserved.iter().filter(|reserved_acl| covers(acl, reserved_acl)).map(deny).collect()
    }
}

/// Reads the names of a cluster's topics that have a Topic resource.
async fn read_declared_topics(
    ctx: &Context,
    home: &str,
    cluster: &str,
) -> Result<BTreeSet<String>, KubeError> {
    let mut names = BTreeSet::new();
    api::for_each::<Topic>(&ctx.client, home, |found| {
        if let Ok(topic) = found.clone().try_parse::<Topic>()
            && topic.spec.cluster_ref.name == cluster
        {
            names.insert(topic.kafka_name().to_owned());
        }
    })
    .await?;
    Ok(names)
}

/// Reads the ACLs that name the groups and transactional ids of a cluster's workers.
pub(super) async fn read_reserved(ctx: &Context, cluster: &Cluster) -> Result<Vec<Acl>, KubeError> {
    let home = cluster.namespace().unwrap_or_default();
    let name = cluster.name_any();
    Ok(read_worker_acls(ctx, &home, &name).await?.into_iter().filter(is_reserved).collect())
}

/// Reads the ACLs of a cluster's workers from their Users.
async fn read_worker_acls(ctx: &Context, home: &str, cluster: &str) -> Result<Vec<Acl>, KubeError> {
    let mut acls: Vec<Acl> = Vec::new();
    api::for_each::<User>(&ctx.client, home, |found| {
        if let Ok(user) = found.clone().try_parse::<User>()
            && user.spec.cluster_ref.name == cluster
            && Kind::of_user(&user).is_some()
        {
            acls.extend(permissions::of_spec(&user.spec, &Principal::anonymous()).0);
        }
    })
    .await?;
    Ok(acls)
}

/// Returns whether a worker may write to the topic, other than through a wildcard.
fn is_output(workers: &[Acl], topic: &str) -> bool {
    let write = Acl::allow(&Principal::anonymous(), Write, ResourceType::Topic, topic);
    workers
        .iter()
        .any(|acl| acl.operation == Write && acl.resource_name != WILDCARD && covers(acl, &write))
}

/// Returns whether a worker's ACL names its group or transactional ids.
fn is_reserved(acl: &Acl) -> bool {
    match acl.resource_type {
        // A pattern in `spec.access.groups` can match other clients' groups.
        ResourceType::Group => {
            acl.pattern_type == PatternType::Literal && acl.resource_name != WILDCARD
        }
        ResourceType::TransactionalId => acl.resource_name != WILDCARD,
        _ => false,
    }
}

/// Returns whether `outer` matches every resource that `inner` matches.
fn covers(outer: &Acl, inner: &Acl) -> bool {
    let name = outer.resource_name.as_str();
    let matches = if outer.pattern_type == PatternType::Prefixed {
        inner.resource_name.starts_with(name)
    } else {
        name == WILDCARD
            || (inner.pattern_type == PatternType::Literal && inner.resource_name == name)
    };
    matches && outer.resource_type == inner.resource_type
}
