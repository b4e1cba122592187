//! The rights of a Connect's workers on a protected cluster: their own, and those of their connectors.

use crds::Reason;
use crds::connect::resource::Connect;
use crds::connector::resource::Connector;
use crds::user::AclOperation::{Create, DescribeConfigs, Read, Write};
use crds::user::AclResourceType::{Group, Topic, TransactionalId};

use super::dereference::Live;
use super::names;
use super::validate::Wanted;
use crate::api::{self, ApiFailure};
use crate::connector::{Needs, is_marked, runs_on};
use crate::context::Context;
use crate::user::Rights;
use crate::user::worker::{self, Login};
use crate::verdict::Verdict;

/// `Err` keeps workers from beginning to log in, as a connector that runs would lose a topic.
pub(super) async fn of(
    object: &Connect,
    wanted: &Wanted,
    live: &Live,
    ctx: &Context,
) -> Result<Result<Rights, Verdict>, ApiFailure> {
    if wanted.login.is_none() {
        return Ok(Ok(Rights::default()));
    }
    let (mut rights, mut problem) = (own(wanted), None);
    rights.add_access(object.spec.access.as_ref());
    api::each::<Connector>(&ctx.client, &wanted.namespace, |found| {
        let connector = found.clone().try_parse::<Connector>().ok();
        if let Some(connector) = connector.filter(|connector| runs_on(connector, object)) {
            let needs = Needs::of(&connector);
            rights.add(&needs.rights);
            problem = problem.take().or_else(|| needs.problem(&connector, object));
        }
    })
    .await?;
    let changes_over = live.set.as_ref().is_some_and(|set| Login::of(set).is_none());
    if let Some(problem) = problem.filter(|_| changes_over) {
        return Ok(Err(Verdict::stalled(Reason::InvalidSpec, problem)));
    }
    let before = live.login.user.as_ref().map(worker::rights_of).unwrap_or_default();
    if !rights.contains(&before) && !live.pods.is_empty() {
        rights.add(&running(wanted, live, ctx).await.within(&before));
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
    // Of sources that write exactly once.
    rights.allow(TransactionalId, &format!("{group}-*"), &[Write]);
    // Workers move to the second group if others with another config topic have the first.
    for group in [format!("{group}-{}", topic("config")), group] {
        rights.allow(Group, &group, &[Read]);
        rights.allow(TransactionalId, &format!("connect-cluster-{group}"), &[Write]);
    }
    rights
}

/// What the operator's connectors need as they run now. One whose object was edited or deleted still commits its last offsets.
async fn running(wanted: &Wanted, live: &Live, ctx: &Context) -> Rights {
    let url = names::url(&wanted.name, &wanted.namespace);
    let mut rights = Rights::default();
    for (name, config) in live.rest(ctx).connectors(&url).await.unwrap_or_default() {
        if is_marked(&config, &wanted.namespace, &wanted.name, &name) {
            rights.add(&Needs::of_config(&name, &config).rights);
        }
    }
    rights
}
