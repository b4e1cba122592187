//! The `Cluster` controller. Each node has a single-pod StatefulSet and operator-created
//! volumes, so it can be updated, resized and removed independently. It takes its role and settings
//! from one of the [`pools`], which [`crate::cluster_info::members`] records.
//!
//! A reconcile reads the live state ([`dereference`]), checks the spec ([`validate`]), applies pod
//! dependencies ([`build`], [`apply`]), executes one step from [`plan`] ([`execute`]), and writes
//! the [`status`]. The [`rest_proxy`], [`canary`], [`console`] and [`sql_endpoint`] come last.
//! [`hibernation`] replaces all steps. [`preview`] previews edits. [`security`] handles
//! certificates, listeners and mode transitions, and [`archive`] backups and recovery. [`damage`]
//! reports what awaits a repair, and [`standby`] changes the role of a cluster that has a peer.

mod apply;
mod archive;
mod bootstrap;
mod budget;
mod build;
mod canary;
mod claims;
mod companion;
mod config_file;
mod console;
mod damage;
mod dereference;
pub(crate) mod dns;
mod dynamic_config;
mod execute;
mod existing;
mod gateway;
mod hibernation;
mod joining;
mod node_claims;
mod observe;
mod plan;
mod pools;
mod preflight;
mod preview;
mod rest_proxy;
mod security;
mod sql_endpoint;
mod standby;
mod status;
mod throttle;
mod update_strategy;
mod validate;
mod version;

use std::time::Duration;

use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::{Reason, Scaling};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;

use self::dereference::Live;
use self::plan::{Action, Responses, Step};
pub(crate) use self::preview::preview;
pub(crate) use self::security::admission_warnings;
use self::security::{Certificates, SecuredCluster};
use self::validate::Desired;
use crate::clients::access;
use crate::clients::safety::Brokers;
use crate::cluster_info::members::broker_id;
use crate::controllers::user;
use crate::kubernetes::{Health, KubeError, api};
use crate::names::cluster as names;
use crate::reconciler::diagnosis::{self, EventSource};
use crate::reconciler::fail_point::Moment;
use crate::reconciler::{Context, Outcome, reconciled, stuck_pods, volumes};
use crate::workload::maintenance::DEFERRED_NOTE;
use crate::workload::ready_for;

reconciled!(
    Cluster,
    ClusterStatus,
    cluster,
    while_paused = reconcile_paused,
    ready_reason = standby::ready_reason
);

/// Resync interval for ready clusters, since unreachable brokers cause no event.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Poll interval during changes. StatefulSet events usually arrive sooner.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Requeue delay after recording an intent.
const IMMEDIATE_REQUEUE: Duration = Duration::from_millis(50);
/// Maximum queries and failed steps per reconcile, plus two per broker and one per departing
/// broker. The plan needs sixteen.
const MAX_QUERIES: usize = 18;

async fn reconcile(cached: &Cluster, ctx: &Context) -> Result<Outcome<ClusterStatus>, KubeError> {
    let name = cached.name_any();
    let namespace = cached.namespace().unwrap_or_default();
    // Bypass the cache, which can lag by minutes and miss a reverted edit.
    let object = api::get::<Cluster>(&ctx.client, &namespace, &name).await?;
    let Some(object) = object.filter(|object| !api::is_deleted(object)) else {
        ctx.kafka.forget(&names::bootstrap(&name, &namespace));
        ctx.metrics.forget_certificates(&namespace, &name);
        return Ok(Outcome::Deleted);
    };
    let live = Box::pin(dereference::dereference(&object, &ctx.client)).await?;
    claims::apply_deletion_policy(ctx, &object, &live).await?;
    if object.spec.hibernate && hibernation::may_stop(&live) {
        let outcome = Box::pin(hibernation::reconcile(&object, ctx, &live)).await?;
        return Ok(Box::pin(archive::report(&object, ctx, outcome)).await);
    }
    let outcome = Box::pin(reconcile_brokers(&object, ctx, live)).await;
    if outcome.is_err() {
        Box::pin(request_failover(&object, ctx)).await;
    }
    let outcome = outcome?;
    let outcome = Box::pin(archive::report(&object, ctx, outcome)).await;
    let mut outcome = Box::pin(damage::report(&object, ctx, outcome)).await;
    if object.spec.hibernate {
        hibernation::report_delay(&mut outcome);
    }
    let is_suspended = Box::pin(standby::suspend_components(&object, ctx, &mut outcome)).await;
    if !is_suspended {
        outcome = Box::pin(rest_proxy::reconcile(&object, ctx, outcome)).await;
        outcome = Box::pin(canary::reconcile(&object, ctx, outcome)).await;
    }
    let definitions = gateway::Definitions::new(ctx, &object);
    let outcome = Box::pin(console::reconcile(&object, ctx, &definitions, outcome)).await;
    if is_suspended {
        return Ok(outcome);
    }
    Ok(Box::pin(sql_endpoint::reconcile(&object, ctx, &definitions, outcome)).await)
}

/// Requests a forced promotion on the basis of the last status, so that no unrelated error delays it.
async fn request_failover(object: &Cluster, ctx: &Context) {
    let is_forced = object.spec.standby.as_ref().is_some_and(|spec| spec.force.is_some());
    if is_forced && let Some(status) = object.status.clone() {
        let health = Health::reconciling(Reason::Applying, "requesting a failover");
        let outcome = Outcome::Reconciled { health, status, requeue: POLL_INTERVAL };
        archive::report(object, ctx, outcome).await;
    }
}

/// Gives restarted brokers their zone, for which they would otherwise wait, and releases the claims
/// that must outlive the Cluster. It takes no claims, because `cached` may be outdated.
async fn reconcile_paused(cached: &Cluster, ctx: &Context) -> Result<(), KubeError> {
    let live = dereference::dereference(cached, &ctx.client).await?;
    apply::copy_zones(ctx, &live).await;
    if claims::are_deleted_with(cached) {
        return Ok(());
    }
    claims::apply_deletion_policy(ctx, cached, &live).await
}

async fn reconcile_brokers(
    object: &Cluster,
    ctx: &Context,
    mut live: Live,
) -> Result<Outcome<ClusterStatus>, KubeError> {
    if let Some(text) = dereference::leftover(object, &live, Timestamp::now()) {
        let health = Health::reconciling(Reason::Applying, text);
        return Ok(Outcome::Reconciled { health, status: live.status, requeue: POLL_INTERVAL });
    }
    apply::repair_replicas(ctx, object, &live).await;
    let random_id = protocol::Uuid::from_random(fastrand::u128(..)).to_string();
    let desired = validate::validate(object, &live, &ctx.config.image, &random_id);
    let desired = desired.map(|desired| version::upgrade_automatically(desired, &live, ctx));
    let mut desired = match desired.and_then(|desired| security::check_upgrade(desired, &live)) {
        Ok(desired) => desired,
        Err(health) => return reconcile_blocked(object, ctx, &live, health).await,
    };
    let check = ctx.check_broker_config;
    let image = &ctx.config.image;
    if let Some(health) = preflight::config(check, image, (&desired, &live)) {
        return reconcile_blocked(object, ctx, &live, health).await;
    }
    claims::check_owners(ctx, &desired, &live).await?;
    // Do this first, since new brokers wait for it.
    apply::copy_zones(ctx, &live).await;
    apply::repair_sets(ctx, &desired, &live).await;
    let identity = apply::write_identity(ctx, &desired, &live).await?;
    live.identity = identity.or(live.identity);
    let identity = dynamic_config::write(ctx, &live, &desired.dynamic_config).await?;
    live.identity = identity.or(live.identity);
    let exposure = security::expose(ctx, &mut desired, &live).await;
    let certificates =
        security::reconcile_certificates(ctx, &SecuredCluster::of(&desired), &live).await?;
    if certificates.are_missing
        && let Some(health) = certificates.problem.clone()
    {
        return Ok(Outcome::Reconciled { health, status: live.status, requeue: POLL_INTERVAL });
    }
    let warning = certificates.problem.clone().or(exposure);
    converge_brokers(object, ctx, (&desired, &live), &certificates, warning).await
}

/// Finishes a reconcile that cannot apply the spec, keeping the brokers running.
async fn reconcile_blocked(
    object: &Cluster,
    ctx: &Context,
    live: &Live,
    health: Health,
) -> Result<Outcome<ClusterStatus>, KubeError> {
    // Restarted brokers still need their zone.
    apply::copy_zones(ctx, live).await;
    let mut status = live.status.clone();
    let mut requeue = RESYNC_INTERVAL;
    status::refresh_readiness(&mut status, live);
    if let Some(cluster) = SecuredCluster::from_live(object, live) {
        let certificates = security::reconcile_certificates(ctx, &cluster, live).await?;
        if let Some(reported) = &mut status.security {
            reported.authority = security::authority_status(&cluster.name, &certificates);
        }
        if certificates.needs_requeue {
            requeue = POLL_INTERVAL;
        }
    }
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Continues the reconcile once certificates exist. `warning` replaces the ready status.
async fn converge_brokers(
    object: &Cluster,
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    certificates: &Certificates,
    warning: Option<Health>,
) -> Result<Outcome<ClusterStatus>, KubeError> {
    let rejected = apply::apply(ctx, desired, live).await?;
    stuck_pods::delete(ctx, &desired.namespace, &with_volumes(desired, live), &live.pods).await?;
    preflight::trial(ctx, desired, live).clean_up(ctx).await?;
    let parts = (live.sets.as_slice(), live.pods.as_slice(), live.identity.as_ref());
    let cluster = (&*desired.name, &*desired.namespace);
    let authority = certificates.authority.as_ref();
    // Do not use the identity ConfigMap, which is absent until a legacy broker reports the cluster
    // ID.
    let login = (authority, desired.security.stage.is_tls());
    let brokers = access::brokers((&ctx.http, &ctx.kafka), cluster, parts, login);
    throttle::remove(ctx, desired, live, &brokers).await?;
    let (change, has_advanced) = security::advance(ctx, (desired, live), certificates).await?;
    let step_result = if has_advanced {
        let scaling = live.status.scaling.clone().unwrap_or_default();
        StepResult { scaling, health: change.clone(), requeue_now: true, ..StepResult::default() }
    } else {
        step(object, ctx, desired, live, &brokers).await?
    };
    let mut status = status::observe(desired, live);
    security::add_to_status(&mut status, (desired, live), certificates);
    status.scaling = (step_result.scaling != Scaling::default()).then_some(step_result.scaling);
    status.version.clone_from(&live.status.version);
    status.available_image = version::available(desired, &ctx.config.image);
    let is_converged = step_result.health.is_none() && !step_result.is_deferred;
    let configs = dynamic_config::apply(ctx, (desired, live), is_converged).await?;
    config_file::write_accepted_values(ctx, (desired, live), configs.as_ref()).await?;
    if is_converged {
        config_file::delete_obsolete(ctx, desired, live).await?;
    }
    let health = match step_result.health.or(change).or(warning) {
        Some(health) => health,
        None => converged_health(ctx, desired, &mut status, step_result.note, configs).await,
    };
    let deferral = step_result.is_deferred.then(|| DEFERRED_NOTE.to_owned());
    let health = status::with_note(deferral, health);
    let health = revoke_deleted_users(object, ctx, desired, health).await;
    let event_source = desired.ids().into_iter().find_map(|id| event_source(desired, live, id));
    let health = diagnosis::explain(ctx, &desired.namespace, event_source, health).await;
    let health = match rejected {
        Some(claim) => claim.merge_into(health),
        None => health,
    };
    let health = claims::report(desired, live, health);
    let requeue = match &health {
        Health::Ready(..) if !certificates.needs_requeue => RESYNC_INTERVAL,
        _ if step_result.requeue_now => IMMEDIATE_REQUEUE,
        _ => POLL_INTERVAL,
    };
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Returns the health status when the brokers match the spec, given the result of dynamic config
/// updates.
async fn converged_health(
    ctx: &Context,
    desired: &Desired,
    status: &mut ClusterStatus,
    note: Option<String>,
    configs: Option<Health>,
) -> Health {
    let health = status::check_serving(ctx, desired, status).await;
    if !matches!(health, Health::Ready(..)) {
        return health;
    }
    status.version = version::reported(ctx, desired).await.or(status.version.take());
    let overridden = match configs {
        Some(Health::Ready(_, text)) => Some(text),
        Some(unready) => return unready,
        None => None,
    };
    let notes = [version::advice(status), note, overridden, desired.security.notes()];
    notes.into_iter().fold(health, |health, note| status::with_note(note, health))
}

/// Revokes principals whose Users are gone, unless the brokers are starting, changing,
/// recovering or a standby. The cluster is not ready before that.
async fn revoke_deleted_users(
    object: &Cluster,
    ctx: &Context,
    desired: &Desired,
    health: Health,
) -> Health {
    let is_ready = matches!(health, Health::Ready(..));
    let is_stable =
        is_ready || (matches!(health, Health::Stalled(..)) && desired.recorded.bootstrapped);
    let is_held = desired.archive.is_recovering || desired.archive.is_standby;
    if !is_stable || is_held || !desired.security.stage.is_tls() {
        return health;
    }
    match user::revoke_orphans(object, ctx).await {
        Err(failure) if is_ready => {
            Health::reconciling(Reason::Applying, format!("checking for deleted Users: {failure}"))
        }
        _ => health,
    }
}

/// Returns the StatefulSets whose pods can be deleted without releasing a terminating claim.
fn with_volumes<'a>(desired: &Desired, live: &'a Live) -> Vec<&'a StatefulSet> {
    let has_volume = |id| {
        let claims = desired.claims(live, id);
        claims.missing.is_empty() && !claims.present.into_iter().any(api::is_deleted)
    };
    live.sets.iter().filter(|set| broker_id(set).is_some_and(has_volume)).collect()
}

/// Returns the object whose Events may explain a missing broker.
fn event_source(desired: &Desired, live: &Live, id: i32) -> Option<EventSource> {
    let cluster = &desired.name;
    let claims = desired.claims(live, id);
    let set = names::broker(cluster, id);
    live.set(&set)?;
    let unbound = claims.present.into_iter().find(|claim| !volumes::has_volume(claim));
    let claim = unbound.map_or_else(|| names::volume(cluster, id), |claim| claim.name_any());
    EventSource::of(live.pod(&names::pod(cluster, id)), &set, &claim)
}

#[derive(Default)]
struct StepResult {
    scaling: Scaling,
    /// `None` if the brokers match the spec and only the serving check remains.
    health: Option<Health>,
    /// An additional message for the ready status.
    note: Option<String>,
    /// Whether to requeue immediately.
    requeue_now: bool,
    /// Whether outdated brokers wait for a maintenance window.
    is_deferred: bool,
}

/// Executes the next step of a rolling update or scaling operation.
async fn step(
    object: &Cluster,
    ctx: &Context,
    desired: &Desired,
    live: &Live,
    brokers: &impl Brokers,
) -> Result<StepResult, KubeError> {
    let observed = observe::observed(desired, live, Timestamp::now());
    let mut responses = Responses::default();
    let changes_pools = !desired.members().is_empty() && !observed.scaling.adding.is_empty();
    let broker_queries = 2 * observed.brokers.len() + observed.scaling.removing.len();
    for _ in 0..MAX_QUERIES + broker_queries {
        let step = plan::next(&observed, &responses);
        let step = bootstrap::block_if_old_volumes(step, desired, live);
        let step = desired.security.addresses.delay_moves_until_reachable(step, changes_pools);
        if let Step::Query(query) = step {
            let response = brokers.query(&query).await;
            responses.insert(query, response);
            continue;
        }
        let is_first =
            bootstrap::record_quorum(ctx, (desired, live), brokers, &responses, &step).await?;
        let (action, progress) = match step {
            Step::Query(_) => continue,
            Step::Execute(_, progress) if is_first => {
                // The other responses could not be checked against the recorded state.
                let scaling = observed.scaling;
                return Ok(StepResult {
                    scaling,
                    health: Some(progress),
                    requeue_now: true,
                    ..StepResult::default()
                });
            }
            Step::Execute(action, progress) => (action, progress),
            Step::Wait(health) => {
                let scaling = observed.scaling;
                return Ok(StepResult { scaling, health: Some(health), ..StepResult::default() });
            }
            Step::Converged => {
                let is_deferred = observed.brokers.iter().any(|broker| !broker.current);
                let note = responses.warnings();
                return Ok(StepResult { note, is_deferred, ..StepResult::default() });
            }
        };
        if let Action::Restart(ids) = &action
            && let Some(health) = Box::pin(check_restart(ctx, (desired, live), ids)).await?
        {
            return Ok(StepResult {
                scaling: observed.scaling,
                health: Some(health),
                ..StepResult::default()
            });
        }
        ctx.fail_points.reach(action.name(), Moment::Before);
        let result = execute::execute(ctx, desired, live, brokers, &action).await?;
        if result.is_ok() {
            ctx.fail_points.reach(action.name(), Moment::After);
        }
        if let Some(failure) = plan::optional_failure(&action, &result) {
            tracing::warn!(cluster = desired.name, ?action, %failure, "a step failed; continuing without it");
            responses.record_failure(&action, failure);
            continue;
        }
        if result.is_ok() {
            execute::publish_event(object, ctx, &action, &progress).await;
        }
        let requeue_now = matches!(action, Action::RecordIntent(_));
        let (scaling, health) =
            plan::outcome(&observed, &action, progress, &result, Timestamp::now());
        return Ok(StepResult {
            scaling,
            health: Some(health),
            requeue_now,
            ..StepResult::default()
        });
    }
    let health = Some(plan::too_many_queries());
    Ok(StepResult { scaling: observed.scaling, health, ..StepResult::default() })
}

/// Returns a health status if a restart that the brokers consider safe must still wait.
async fn check_restart(
    ctx: &Context,
    (desired, live): (&Desired, &Live),
    ids: &[i32],
) -> Result<Option<Health>, KubeError> {
    if let Some(health) = preflight::pods(ctx, (desired, live), ids).await? {
        return Ok(Some(health));
    }
    let stopping: Vec<String> = ids.iter().map(|id| names::pod(&desired.name, *id)).collect();
    if !stopping.iter().any(|pod| live.is_ready(pod)) {
        // Repairs do not wait.
        return Ok(None);
    }
    let min_ready = desired.restart_policy.min_ready;
    let now = Timestamp::now();
    let recent = live.pods.iter().find(|pod| {
        !stopping.contains(&pod.name_any())
            && ready_for(pod, now).is_some_and(|time| time < min_ready)
    });
    let reason = match recent {
        Some(pod) => Some(format!("pod {} has not been ready for minReadySeconds", pod.name_any())),
        None => dns::wait_reason(&ctx.client, &desired.name, &live.pods, ids).await,
    };
    let text =
        reason.map(|reason| format!("the restart of {} waits: {reason}", stopping.join(", ")));
    Ok(text.map(|text| Health::reconciling(Reason::Rolling, text)))
}
