//! `spec.console`: one `vltava console` pod, which is a [`Gateway`]. Failures here never block the
//! brokers.

mod build;
mod public_access;
mod resources;

use crds::cluster::console::{Console, ConsoleStatus};
use crds::cluster::resource::{Cluster, ClusterStatus};
use kube::ResourceExt as _;

use super::gateway::{Definitions, Gateway};
use super::status::{report_component, with_note};
use crate::cluster_info::token_listener::TokenListener;
use crate::kubernetes::{Health, KubeError};
use crate::names::console as names;
use crate::reconciler::{Context, Outcome};

/// Reconciles the console and adds the result to the brokers' outcome.
pub(super) async fn reconcile(
    cluster: &Cluster,
    ctx: &Context,
    definitions: &Definitions<'_>,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { mut health, mut status, mut requeue } = outcome else {
        return outcome;
    };
    let name = cluster.name_any();
    let gateway = Gateway {
        ctx,
        cluster,
        labels: names::labels(&name),
        name: names::common(&name),
        pod_path: "spec.console.pod",
        noun: "pods",
    };
    let before = cluster.status.as_ref().and_then(|status| status.console.clone());
    let may_exist = cluster.spec.console.is_some() || before.is_some();
    let mut reported = before.unwrap_or_default();
    let result = match &cluster.spec.console {
        Some(spec) => deploy(&gateway, spec, definitions, &status, &mut reported).await.map(Some),
        None => gateway.remove(may_exist).await,
    };
    status.console = None;
    if let Some(found) = result.unwrap_or_else(|failure| may_exist.then(|| failure.health())) {
        (reported.ready, reported.message) =
            report_component("console", &found, &mut health, &mut requeue);
        status.console = Some(reported);
    }
    Outcome::Reconciled { health, status, requeue }
}

async fn deploy(
    gateway: &Gateway<'_>,
    spec: &Console,
    definitions: &Definitions<'_>,
    status: &ClusterStatus,
    reported: &mut ConsoleStatus,
) -> Result<Health, KubeError> {
    let Gateway { ctx, cluster, .. } = *gateway;
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let token_listener = TokenListener::of_console(&cluster.spec);
    let prepared = match gateway.prepare(status, spec.pod.as_ref(), token_listener).await? {
        Ok(prepared) => prepared,
        Err(health) => return Ok(health),
    };
    let has_login = prepared.login.is_some();
    // An invalid spec must not keep the console on the network once logins end.
    if has_login && let Err(health) = public_access::validate(&cluster.spec, spec) {
        return Ok(health);
    }
    let mut resources = resources::collect(ctx, &name, &namespace, has_login).await?;
    let omitted = resources.omitted();
    let sql_note = gateway.append_definitions(definitions, &mut resources).await?;

    let note = (omitted > 0)
        .then(|| format!("{omitted} resources exceed its ConfigMap and appear as unmanaged"));
    let port_forward = format!("open it with `kubectl vltava console {name}`");
    let ready = Health::ready(match &spec.public_url {
        Some(url) if has_login => format!("open it at {url}"),
        Some(_) => format!("{port_forward}; publicUrl needs the security mode required"),
        None => port_forward,
    });
    let ready = with_note(sql_note, with_note(note, ready));
    let children = build::build(gateway, spec, &prepared, resources);
    let (health, _) = gateway.apply(&prepared, children, ready).await?;
    reported.url = has_login.then(|| names::url(&name, &namespace));
    Ok(health)
}
