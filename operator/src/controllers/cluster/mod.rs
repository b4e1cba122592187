//! The `Cluster` controller. Each node has a single-pod StatefulSet and operator-created
//! volumes, so it can be updated, resized and removed independently. It takes its role and settings
//! from one of the [`pools`], which [`crate::cluster_info::members`] records.
//!
//! A reconcile reads the live state ([`dereference`]), checks the spec ([`validate`]), applies pod
//! dependencies ([`build`], [`apply`]), executes one step from [`plan`] ([`execute`]), and writes
//! the [`status`]. The [`rest_proxy`] and the [`console`] come last. [`hibernation`] replaces all
//! steps. [`preview`] previews edits. [`security`] handles certificates, listeners and mode
//! transitions.

mod apply;
mod bootstrap;
mod build;
mod claims;
mod console;
mod dereference;
mod dynamic_config;
mod execute;
mod existing;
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
use self::plan::{Action, Answers, Step};
pub(crate) use self::preview::foresee;
use self::security::{Certificates, Protected};
use self::validate::Wanted;
use crate::clients::access;
use crate::clients::safety::Brokers;
use crate::cluster_info::members::broker_id;
use crate::controllers::user;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::names::cluster as names;
use crate::reconciler::context::Context;
use crate::reconciler::diagnosis::{self, Suspect};
use crate::reconciler::fail_point::Moment;
use crate::reconciler::{Outcome, reconciled, stuck_pods, volumes};

reconciled!(Cluster, ClusterStatus, cluster, while_paused = label_pods);

/// Resync interval for ready clusters, since unreachable brokers cause no event.
const RESYNC: Duration = Duration::from_secs(60);
/// Poll interval during changes. StatefulSet events usually arrive sooner.
const POLL: Duration = Duration::from_secs(2);
/// Requeue delay after recording an intent.
const SOON: Duration = Duration::from_millis(50);
/// Maximum queries and failed steps per reconcile, plus two per broker and one per departing
/// broker. The plan needs twelve.
const MAX_QUESTIONS: usize = 16;

async fn reconcile(seen: &Cluster, ctx: &Context) -> Result<Outcome<ClusterStatus>, ApiFailure> {
    let (name, namespace) = (seen.name_any(), seen.namespace().unwrap_or_default());
    // Bypass the cache, which can lag by minutes and miss a reverted edit.
    let object = api::get::<Cluster>(&ctx.client, &namespace, &name).await?;
    let Some(object) = object.filter(|object| !api::is_deleted(object)) else {
        ctx.kafka.forget(&names::bootstrap(&name, &namespace));
        ctx.metrics.forget_certificates(&namespace, &name);
        return Ok(Outcome::Gone);
    };
    let live = dereference::dereference(&object, &ctx.client).await?;
    if object.spec.hibernate && hibernation::may_stop(&live) {
        return Box::pin(hibernation::reconcile(&object, ctx, &live)).await;
    }
    let mut outcome = reconcile_brokers(&object, ctx, live).await?;
    if object.spec.hibernate {
        hibernation::report_delay(&mut outcome);
    }
    let outcome = Box::pin(rest_proxy::reconcile(&object, ctx, outcome)).await;
    Ok(Box::pin(console::reconcile(&object, ctx, outcome)).await)
}

/// Gives restarted brokers their zone, for which they would otherwise wait.
async fn label_pods(object: &Cluster, ctx: &Context) -> Result<(), ApiFailure> {
    apply::copy_zones(ctx, &dereference::dereference(object, &ctx.client).await?).await;
    Ok(())
}

async fn reconcile_brokers(
    object: &Cluster,
    ctx: &Context,
    mut live: Live,
) -> Result<Outcome<ClusterStatus>, ApiFailure> {
    if let Some(text) = dereference::leftover(object, &live, Timestamp::now()) {
        let verdict = Verdict::working(Reason::Applying, text);
        return Ok(Outcome::Found { verdict, status: live.status, again: Some(POLL) });
    }
    apply::repair_replicas(ctx, object, &live).await;
    let random_id = protocol::Uuid::from_random(fastrand::u128(..)).to_string();
    let wanted = validate::validate(object, &live, &ctx.config.image, &random_id);
    let mut wanted = match wanted.and_then(|wanted| security::check_upgrade(wanted, &live)) {
        Ok(wanted) => wanted,
        Err(verdict) => return held_back(object, ctx, &live, verdict).await,
    };
    let (check, image) = (ctx.check_broker_config, &ctx.config.image);
    if let Some(verdict) = preflight::config(&ctx.client, check, image, (&wanted, &live)).await? {
        return held_back(object, ctx, &live, verdict).await;
    }
    claims::check_owners(ctx, &wanted, &live).await?;
    // Do this first, since new brokers wait for it.
    apply::copy_zones(ctx, &live).await;
    apply::repair_sets(ctx, &wanted, &live).await;
    let identity = apply::write_identity(ctx, &wanted, &live).await?;
    live.identity = identity.or(live.identity);
    let identity = dynamic_config::write(ctx, &live, &wanted.run_time).await?;
    live.identity = identity.or(live.identity);
    let exposure = security::expose(ctx, &mut wanted, &live).await;
    let certificates = security::keep_certificates(ctx, &Protected::of(&wanted), &live).await?;
    if let Some(verdict) = certificates.problem.clone().filter(|_| certificates.are_missing) {
        return Ok(Outcome::Found { verdict, status: live.status, again: Some(POLL) });
    }
    let remark = certificates.problem.clone().or(exposure);
    run_brokers(object, ctx, (&wanted, &live), &certificates, remark).await
}

/// Finishes a reconcile that cannot apply the spec, keeping the brokers running.
async fn held_back(
    object: &Cluster,
    ctx: &Context,
    live: &Live,
    verdict: Verdict,
) -> Result<Outcome<ClusterStatus>, ApiFailure> {
    // Restarted brokers still need their zone.
    apply::copy_zones(ctx, live).await;
    let (mut status, mut again) = (live.status.clone(), RESYNC);
    status::refresh_readiness(&mut status, live);
    if let Some(cluster) = Protected::as_it_runs(object, live) {
        let certificates = security::keep_certificates(ctx, &cluster, live).await?;
        if let Some(shown) = &mut status.security {
            shown.authority = security::authority_status(&cluster.name, &certificates);
        }
        if certificates.is_busy {
            again = POLL;
        }
    }
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}

/// Continues the reconcile once certificates exist. `remark` replaces the ready verdict.
async fn run_brokers(
    object: &Cluster,
    ctx: &Context,
    (wanted, live): (&Wanted, &Live),
    certificates: &Certificates,
    remark: Option<Verdict>,
) -> Result<Outcome<ClusterStatus>, ApiFailure> {
    let refused = apply::apply(ctx, live, build::build(wanted)).await?;
    stuck_pods::delete(ctx, &wanted.namespace, &with_volumes(wanted, live), &live.pods).await?;
    preflight::clean_up(ctx, wanted, live).await?;
    let parts = (live.sets.as_slice(), live.pods.as_slice(), live.identity.as_ref());
    let (cluster, authority) =
        ((&*wanted.name, &*wanted.namespace), certificates.authority.as_ref());
    // Do not use the identity ConfigMap, which is absent until a legacy broker reports the cluster
    // ID.
    let login = (authority, wanted.security.stage.is_tls());
    let brokers = access::brokers((&ctx.http, &ctx.kafka), cluster, parts, login);
    throttle::lift(ctx, wanted, live, &brokers).await?;
    let (change, has_advanced) = security::advance(ctx, (wanted, live), certificates).await?;
    let pass = if has_advanced {
        let scaling = live.status.scaling.clone().unwrap_or_default();
        Pass { scaling, verdict: change.clone(), proceed: true, note: None }
    } else {
        step(object, ctx, wanted, live, &brokers).await?
    };
    let mut status = status::observe(wanted, live);
    security::add_to_status(&mut status, (wanted, live), certificates);
    status.scaling = (pass.scaling != Scaling::default()).then_some(pass.scaling);
    status.version.clone_from(&live.status.version);
    status.available_image = version::available(wanted, &ctx.config.image);
    let configs = dynamic_config::apply(ctx, (wanted, live), pass.verdict.is_none()).await?;
    let verdict = match pass.verdict.or(change).or(remark) {
        Some(verdict) => verdict,
        None => verdict_without_step(ctx, wanted, &mut status, pass.note, configs).await,
    };
    let verdict = revoke_deleted_users(object, ctx, wanted, verdict).await;
    let suspect = wanted.ids().into_iter().find_map(|id| suspect(wanted, live, id));
    let verdict = diagnosis::explain(ctx, &wanted.namespace, suspect, verdict).await;
    let verdict = match refused {
        Some(claim) => claim.with(verdict),
        None => verdict,
    };
    let verdict = claims::report(wanted, live, verdict);
    let again = match &verdict {
        Verdict::Ready(..) if !certificates.is_busy => RESYNC,
        _ if pass.proceed => SOON,
        _ => POLL,
    };
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}

/// Returns the verdict when the brokers match the spec, given the result of dynamic config updates.
async fn verdict_without_step(
    ctx: &Context,
    wanted: &Wanted,
    status: &mut ClusterStatus,
    note: Option<String>,
    configs: Option<Verdict>,
) -> Verdict {
    let verdict = status::serves(ctx, wanted, status).await;
    if !matches!(verdict, Verdict::Ready(..)) {
        return verdict;
    }
    status.version = version::reported(ctx, wanted).await.or(status.version.take());
    let overridden = match configs {
        Some(Verdict::Ready(_, text)) => Some(text),
        Some(unready) => return unready,
        None => None,
    };
    let notes = [version::advice(status), note, overridden, wanted.security.ignored_request()];
    notes.into_iter().fold(verdict, |verdict, note| status::noting(note, verdict))
}

/// Revokes principals whose Users are gone, unless the brokers are starting or changing. The
/// cluster is not ready before that.
async fn revoke_deleted_users(
    object: &Cluster,
    ctx: &Context,
    wanted: &Wanted,
    verdict: Verdict,
) -> Verdict {
    let is_ready = matches!(verdict, Verdict::Ready(..));
    let is_at_rest = is_ready || (matches!(verdict, Verdict::Stalled(..)) && wanted.noted.founded);
    if !is_at_rest || !wanted.security.stage.is_tls() {
        return verdict;
    }
    match user::revoke_orphans(object, ctx).await {
        Err(failure) if is_ready => {
            Verdict::working(Reason::Applying, format!("checking for deleted Users: {failure}"))
        }
        _ => verdict,
    }
}

/// Returns the StatefulSets whose pods can be deleted without releasing a terminating claim.
fn with_volumes<'a>(wanted: &Wanted, live: &'a Live) -> Vec<&'a StatefulSet> {
    let has_volume = |id| {
        let claims = wanted.claims(live, id);
        claims.missing.is_empty() && !claims.present.into_iter().any(api::is_deleted)
    };
    live.sets.iter().filter(|set| broker_id(set).is_some_and(has_volume)).collect()
}

/// Returns the object whose Events may explain a missing broker.
fn suspect(wanted: &Wanted, live: &Live, id: i32) -> Option<Suspect> {
    let (cluster, claims) = (&wanted.name, wanted.claims(live, id));
    let set = names::broker(cluster, id);
    live.set(&set)?;
    let unbound = claims.present.into_iter().find(|claim| !volumes::has_volume(claim));
    let claim = unbound.map_or_else(|| names::volume(cluster, id), |claim| claim.name_any());
    Suspect::of(live.pod(&names::pod(cluster, id)), &set, &claim)
}

#[derive(Default)]
struct Pass {
    scaling: Scaling,
    /// `None` if the brokers match the spec and only the serving check remains.
    verdict: Option<Verdict>,
    /// An additional message for the ready status.
    note: Option<String>,
    /// Whether to requeue immediately.
    proceed: bool,
}

/// Executes the next step of a rolling update or scaling operation.
async fn step(
    object: &Cluster,
    ctx: &Context,
    wanted: &Wanted,
    live: &Live,
    brokers: &impl Brokers,
) -> Result<Pass, ApiFailure> {
    let situation = observe::situation(wanted, live, Timestamp::now());
    let mut answers = Answers::default();
    let changes_pools = !wanted.members().is_empty() && !situation.scaling.adding.is_empty();
    let brokers_asked_about = 2 * situation.brokers.len() + situation.scaling.removing.len();
    for _ in 0..MAX_QUESTIONS + brokers_asked_about {
        let step = plan::next(&situation, &answers);
        let step = bootstrap::beside_no_old_volume(step, wanted, live);
        let step = wanted.security.addresses.before_moving(step, changes_pools);
        if let Step::Ask(question) = step {
            let answer = brokers.ask(&question).await;
            answers.learn(question, answer);
            continue;
        }
        let is_first = bootstrap::note(ctx, (wanted, live), brokers, &answers, &step).await?;
        let (action, said) = match step {
            Step::Ask(_) => continue,
            Step::Do(_, said) if is_first => {
                // The other responses could not be checked against the recorded state.
                let scaling = situation.scaling;
                return Ok(Pass { scaling, verdict: Some(said), proceed: true, note: None });
            }
            Step::Do(action, said) => (action, said),
            Step::Wait(verdict) => {
                let scaling = situation.scaling;
                return Ok(Pass { scaling, verdict: Some(verdict), ..Pass::default() });
            }
            Step::Settled => return Ok(Pass { note: answers.shortcomings(), ..Pass::default() }),
        };
        if let Action::Replace(ids) = &action
            && let Some(verdict) = preflight::pods(object, ctx, (wanted, live), ids).await?
        {
            return Ok(Pass {
                scaling: situation.scaling,
                verdict: Some(verdict),
                ..Pass::default()
            });
        }
        ctx.fail_points.reach(action.name(), Moment::Before);
        let result = execute::perform(ctx, wanted, live, brokers, &action).await?;
        if result.is_ok() {
            ctx.fail_points.reach(action.name(), Moment::After);
        }
        if let Some(failure) = plan::spared(&action, &result) {
            tracing::warn!(cluster = wanted.name, ?action, %failure, "a step failed; continuing without it");
            answers.learn_spared(&action, failure);
            continue;
        }
        if result.is_ok() {
            execute::announce(object, ctx, &action, &said).await;
        }
        let proceed = matches!(action, Action::Intend(_));
        let (scaling, verdict) =
            plan::outcome(&situation, &action, said, &result, Timestamp::now());
        return Ok(Pass { scaling, verdict: Some(verdict), proceed, note: None });
    }
    let verdict = Some(plan::too_many_questions());
    Ok(Pass { scaling: situation.scaling, verdict, ..Pass::default() })
}
