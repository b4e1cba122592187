//! The ACLs that Connect workers and their connectors need on a secured cluster.

use std::collections::BTreeSet;

use crds::Reason;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::user::AclOperation::{Create, DescribeConfigs, Read, Write};
use crds::user::AclResourceType::{Group, Topic, TransactionalId};
use security::acl::CONNECT_LEADER_PREFIX;

use super::dereference::Live;
use super::validate::Desired;
use crate::controllers::connector::{RequiredAccess, is_marked, runs_on};
use crate::controllers::user::Permissions;
use crate::controllers::user::worker::{self, Login};
use crate::kubernetes::{Health, KubeError, api};
use crate::names::connect as names;
use crate::reconciler::Context;

/// `Err` blocks the switch to authentication, because a running connector would lose access to a
/// topic.
pub(super) async fn of(
    object: &Connect,
    desired: &Desired,
    live: &Live,
    ctx: &Context,
) -> Result<Result<Permissions, Health>, KubeError> {
    let Some(login) = &desired.login else { return Ok(Ok(Permissions::default())) };
    let mut permissions = worker_permissions(desired);
    let mut problem = None;
    let mut declared = BTreeSet::new();
    permissions.add_access(object.spec.access.as_ref());
    api::for_each::<Connector>(&ctx.client, &desired.namespace, |found| {
        let connector = found.clone().try_parse::<Connector>().ok();
        if let Some(connector) = connector.filter(|connector| runs_on(connector, object)) {
            let required = RequiredAccess::of(&connector);
            permissions.add(&required.permissions);
            problem = problem.take().or_else(|| required.problem(&connector));
            declared.insert(connector.kafka_name().to_owned());
        }
    })
    .await?;
    let enables_authentication = live.set.as_ref().is_some_and(|set| Login::of(set).is_none());
    if enables_authentication && let Some(problem) = problem {
        return Ok(Err(Health::invalid_spec(problem)));
    }
    // Once authentication is required, unauthenticated workers run no connectors anyway.
    if enables_authentication
        && login.is_optional
        && object.spec.access.is_none()
        && let Some(health) = check_undeclared_connectors(desired, live, ctx, &declared).await
    {
        return Ok(Err(health));
    }
    let before = live.login.user.as_ref().map_or_default(worker::permissions_of);
    if !permissions.contains(&before) {
        // A revoked ACL is not restored, so keep all of them until a worker reports what is
        // running.
        let running = running(desired, live, ctx).await;
        permissions
            .add(running.map(|running| running.intersection(&before)).as_ref().unwrap_or(&before));
    }
    Ok(Ok(permissions))
}

fn worker_permissions(desired: &Desired) -> Permissions {
    let mut permissions = Permissions::of_workers();
    let topic = |kind: &str| {
        desired.config.get(&format!("{kind}.storage.topic")).map_or("", |topic| topic.trim())
    };
    for kind in ["config", "offset", "status"] {
        permissions.allow(Topic, topic(kind), &[Read, Write, Create, DescribeConfigs]);
    }
    let group = names::group_id(&desired.name);
    // For exactly-once sources.
    permissions.allow(TransactionalId, &format!("{group}-*"), &[Write]);
    // Workers move to the dedicated group if workers with another config topic occupy the
    // configured one.
    for group in [format!("{group}-{}", topic("config")), group] {
        permissions.allow(Group, &group, &[Read]);
        permissions.allow(TransactionalId, &format!("{CONNECT_LEADER_PREFIX}{group}"), &[Write]);
    }
    permissions
}

/// Returns a health status if the workers may have a connector whose ACLs no object requests.
async fn check_undeclared_connectors(
    desired: &Desired,
    live: &Live,
    ctx: &Context,
    declared: &BTreeSet<String>,
) -> Option<Health> {
    let advice = "list the topics and groups of connectors created over REST in spec.access, or write access: {}";
    match live.rest(ctx).connectors(&names::url(&desired.name, &desired.namespace)).await {
        Ok(all) => {
            let name = all.keys().find(|name| !declared.contains(*name))?;
            let text = format!(
                "connector {name} has no Connector, and would lose its topics when the workers log in: {advice}"
            );
            Some(Health::invalid_spec(text))
        }
        Err(failure) => {
            let text = format!(
                "the workers begin to log in once they have listed their connectors ({failure}); \
                 to skip the wait, {advice}"
            );
            Some(Health::reconciling(Reason::EndpointNotReady, text))
        }
    }
}

/// Returns the ACLs that the running connectors need, since edited or deleted ones still commit
/// their final offsets.
async fn running(desired: &Desired, live: &Live, ctx: &Context) -> Option<Permissions> {
    if live.pods.is_empty() {
        return None;
    }
    let url = names::url(&desired.name, &desired.namespace);
    let mut permissions = Permissions::default();
    for (name, config) in live.rest(ctx).connectors(&url).await.ok()? {
        if is_marked(&config, &desired.namespace, &desired.name, &name) {
            let class = config.get("connector.class").map_or("", String::as_str);
            permissions.add(&RequiredAccess::of_config(&name, class, &config).permissions);
        }
    }
    Some(permissions)
}
