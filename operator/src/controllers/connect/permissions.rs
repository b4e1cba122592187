//! The ACLs that Connect workers and their connectors need on a secured cluster.

use std::collections::BTreeSet;

use crds::Reason;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::user::AclOperation::{Create, DescribeConfigs, Read, Write};
use crds::user::AclResourceType::{Group, Topic, TransactionalId};
use kube::ResourceExt as _;
use security::acl::CONNECT_LEADER_PREFIX;

use super::dereference::Live;
use super::validate::Wanted;
use crate::controllers::connector::{Needs, is_marked, runs_on};
use crate::controllers::user::Rights;
use crate::controllers::user::worker::{self, Login};
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::names::connect as names;
use crate::reconciler::context::Context;

/// `Err` blocks the switch to authentication, because a running connector would lose access to a
/// topic.
pub(super) async fn of(
    object: &Connect,
    wanted: &Wanted,
    live: &Live,
    ctx: &Context,
) -> Result<Result<Rights, Verdict>, ApiFailure> {
    let Some(login) = &wanted.login else { return Ok(Ok(Rights::default())) };
    let (mut rights, mut problem, mut declared) = (own(wanted), None, BTreeSet::new());
    rights.add_access(object.spec.access.as_ref());
    api::each::<Connector>(&ctx.client, &wanted.namespace, |found| {
        let connector = found.clone().try_parse::<Connector>().ok();
        if let Some(connector) = connector.filter(|connector| runs_on(connector, object)) {
            let needs = Needs::of(&connector);
            rights.add(&needs.rights);
            problem = problem.take().or_else(|| needs.problem(&connector));
            declared.insert(connector.name_any());
        }
    })
    .await?;
    let changes_over = live.set.as_ref().is_some_and(|set| Login::of(set).is_none());
    if let Some(problem) = problem.filter(|_| changes_over) {
        return Ok(Err(Verdict::stalled(Reason::InvalidSpec, problem)));
    }
    // Once authentication is required, unauthenticated workers run no connectors anyway.
    if changes_over
        && login.is_optional
        && object.spec.access.is_none()
        && let Some(verdict) = made_over_rest(wanted, live, ctx, &declared).await
    {
        return Ok(Err(verdict));
    }
    let before = live.login.user.as_ref().map(worker::rights_of).unwrap_or_default();
    if !rights.contains(&before) {
        // A revoked ACL is not restored, so keep all of them until a worker reports what is
        // running.
        let running = running(wanted, live, ctx).await;
        rights.add(running.map(|running| running.within(&before)).as_ref().unwrap_or(&before));
    }
    Ok(Ok(rights))
}

fn own(wanted: &Wanted) -> Rights {
    let mut rights = Rights::of_workers();
    let topic = |kind: &str| {
        wanted.config.get(&format!("{kind}.storage.topic")).map_or("", |topic| topic.trim())
    };
    for kind in ["config", "offset", "status"] {
        rights.allow(Topic, topic(kind), &[Read, Write, Create, DescribeConfigs]);
    }
    let group = names::group_id(&wanted.name);
    // For exactly-once sources.
    rights.allow(TransactionalId, &format!("{group}-*"), &[Write]);
    // Workers move to the dedicated group if workers with another config topic occupy the
    // configured one.
    for group in [format!("{group}-{}", topic("config")), group] {
        rights.allow(Group, &group, &[Read]);
        rights.allow(TransactionalId, &format!("{CONNECT_LEADER_PREFIX}{group}"), &[Write]);
    }
    rights
}

/// Returns a verdict if the workers may have a connector whose ACLs no object requests.
async fn made_over_rest(
    wanted: &Wanted,
    live: &Live,
    ctx: &Context,
    declared: &BTreeSet<String>,
) -> Option<Verdict> {
    let advice = "list the topics and groups of connectors created over REST in spec.access, or write access: {}";
    match live.rest(ctx).connectors(&names::url(&wanted.name, &wanted.namespace)).await {
        Ok(all) => {
            let name = all.keys().find(|name| !declared.contains(*name))?;
            let text = format!(
                "connector {name} has no Connector, and would lose its topics when the workers log in: {advice}"
            );
            Some(Verdict::stalled(Reason::InvalidSpec, text))
        }
        Err(failure) => {
            let text = format!(
                "the workers begin to log in once they have listed their connectors ({failure}); \
                 to skip the wait, {advice}"
            );
            Some(Verdict::working(Reason::EndpointNotReady, text))
        }
    }
}

/// Returns the ACLs that the running connectors need, since edited or deleted ones still commit
/// their final offsets.
async fn running(wanted: &Wanted, live: &Live, ctx: &Context) -> Option<Rights> {
    if live.pods.is_empty() {
        return None;
    }
    let url = names::url(&wanted.name, &wanted.namespace);
    let mut rights = Rights::default();
    for (name, config) in live.rest(ctx).connectors(&url).await.ok()? {
        if is_marked(&config, &wanted.namespace, &wanted.name, &name) {
            rights.add(&Needs::of_config(&name, &config).rights);
        }
    }
    Some(rights)
}
