//! The generic controller loop, which reconciles each object and writes its status.

pub(crate) mod archive;
pub(crate) mod backoff;
pub(crate) mod children;
pub(crate) mod context;
pub(crate) mod diagnosis;
pub(crate) mod fail_point;
pub(crate) mod internal_topics;
pub(crate) mod lag_throttle;
mod object_counts;
mod pause;
pub(crate) mod references;
pub(crate) mod remote;
pub(crate) mod stuck_pods;
pub(crate) mod topics;
pub(crate) mod volumes;

use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crds::cluster::DAMAGED;
use crds::cluster::archive::ARCHIVING;
use crds::cluster::standby::{CREDENTIALS_READY, STANDBY_CURRENT};
use crds::{Condition, ConditionType, Reason};
use futures_util::{Stream, StreamExt as _};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt as _;
use kube::core::error_boundary::InvalidObject;
use kube::runtime::controller::{Action, Config, Controller, Error};
use kube::runtime::events::{Event, EventType};
use kube::runtime::reflector::Store;
use kube::runtime::watcher;
use serde::Serialize;
use serde_json::json;
use tokio_util::sync::CancellationToken;

pub(crate) use self::context::Context;
pub(crate) use self::pause::is_requested as is_paused;
use crate::kubernetes::inherit::Inherited;
use crate::kubernetes::{Guarded, Health, KubeError, Namespaced, api};
use crate::leader_election::installation::Manager;
use crate::metrics::Metrics;

/// Maximum concurrent reconciles per kind.
const CONCURRENCY: u16 = 16;
/// Requeue delay without the leader lease, in which case the process is about to exit.
const NO_LEASE_INTERVAL: Duration = Duration::from_secs(5);
/// Requeue delay while another installation manages the namespace.
const FOREIGN_NAMESPACE_INTERVAL: Duration = Duration::from_secs(30);
/// Resync interval for the work that continues during a pause.
const PAUSED_INTERVAL: Duration = Duration::from_secs(60);
/// Maximum backoff while the API server is unreachable.
pub(crate) const MAX_UNREACHABLE_BACKOFF: Duration = Duration::from_secs(5);
/// Number of consecutive failures before they are reported in the status.
const FAILURES_TO_REPORT: u32 = 3;

pub(crate) trait Reconcile: Namespaced + Send + Sync + 'static {
    type Status: Clone + PartialEq + Default + Serialize + Send + Sync;
    const KIND: &'static str;
    /// The field manager for server-side apply.
    const MANAGER: &'static str;

    /// The status as it was last written.
    fn status(&self) -> Option<&Self::Status>;
    fn conditions(status: &Self::Status) -> &[Condition];
    /// Writes generation and conditions into a status.
    fn set_conditions(
        status: &mut Self::Status,
        generation: Option<i64>,
        conditions: Vec<Condition>,
    );
    /// Runs the dereference, validate, build and apply steps.
    fn reconcile(
        object: &Self,
        ctx: &Context,
    ) -> impl Future<Output = Result<Outcome<Self::Status>, KubeError>> + Send;
    /// Does the part of [`Self::reconcile`] that safety requires even while the object is paused.
    fn while_paused(_: &Self, _: &Context) -> impl Future<Output = Result<(), KubeError>> + Send {
        async { Ok(()) }
    }
    /// Returns a more specific reason for the condition `Ready` of a ready object.
    fn ready_reason(_: &Self::Status) -> Option<&'static str> {
        None
    }
}

#[derive(Debug)]
pub(crate) enum Outcome<S> {
    /// The status to write and the requeue delay.
    Reconciled { health: Health, status: S, requeue: Duration },
    /// The object is being deleted, so no status is written.
    Deleted,
}

macro_rules! reconciled {
    (
        $kind:ident, $status:ident, $module:ident
        $(, while_paused = $paused:path)? $(, ready_reason = $reason:path)?
    ) => {
        impl crate::reconciler::Reconcile for $kind {
            type Status = $status;
            const KIND: &'static str = stringify!($kind);
            const MANAGER: &'static str = concat!("vltava-operator-", stringify!($module));

            fn status(&self) -> Option<&Self::Status> {
                self.status.as_ref()
            }
            fn conditions(status: &Self::Status) -> &[crds::Condition] {
                &status.conditions
            }
            fn set_conditions(
                status: &mut Self::Status,
                generation: Option<i64>,
                conditions: Vec<crds::Condition>,
            ) {
                status.observed_generation = generation;
                status.conditions = conditions;
            }
            async fn reconcile(
                object: &Self,
                ctx: &crate::reconciler::Context,
            ) -> Result<crate::reconciler::Outcome<Self::Status>, crate::kubernetes::KubeError> {
                reconcile(object, ctx).await
            }
            $(async fn while_paused(
                object: &Self,
                ctx: &crate::reconciler::Context,
            ) -> Result<(), crate::kubernetes::KubeError> {
                $paused(object, ctx).await
            })?
            $(fn ready_reason(status: &Self::Status) -> Option<&'static str> {
                $reason(status)
            })?
        }
    };
}
pub(crate) use reconciled;

pub(crate) async fn run<K: Reconcile>(
    controller: Controller<Guarded<K>>,
    ctx: Arc<Context>,
    stop: CancellationToken,
) {
    let store = controller.store();
    let metrics = Arc::clone(&ctx.metrics);
    let controller = controller
        .with_config(Config::default().concurrency(CONCURRENCY))
        .graceful_shutdown_on(stop.cancelled_owned());
    let results = controller.run(
        |object, ctx: Arc<Context>| async move { reconcile_object::<K>(&object, &ctx).await },
        retry::<K>,
        ctx,
    );
    run_to_completion(results, store, metrics).await;
}

/// Returns the requeue action for a failed reconcile.
pub(crate) fn retry<K: Reconcile>(
    object: Arc<Guarded<K>>,
    failure: &KubeError,
    ctx: Arc<Context>,
) -> Action {
    Action::requeue(record_failure(&ctx, &object.uid().unwrap_or_default(), failure).1)
}

/// Logs a controller's errors and counts its objects, until it ends.
pub(crate) async fn run_to_completion<K: Reconcile, T>(
    results: impl Stream<Item = Result<T, Error<KubeError, watcher::Error>>>,
    store: Store<Guarded<K>>,
    metrics: Arc<Metrics>,
) {
    let counting = object_counts::publish(store, metrics);
    let running = results.for_each(|result| async {
        match result {
            Ok(_) | Err(Error::ObjectNotFound(_)) => {}
            Err(error) => tracing::warn!(kind = K::KIND, %error, "the controller had an error"),
        }
    });
    tokio::select! {
        () = running => {}
        never = counting => never,
    }
}

pub(crate) async fn reconcile_object<K: Reconcile>(
    guard: &Guarded<K>,
    ctx: &Context,
) -> Result<Action, KubeError> {
    let started = Instant::now();
    if !ctx.lease_check.holds().await? {
        tracing::warn!(kind = K::KIND, "another operator holds the lease: nothing is done");
        return Ok(Action::requeue(NO_LEASE_INTERVAL));
    }
    let namespace = guard.namespace().unwrap_or_default();
    if let Manager::Other(other) = ctx.installation.manager(&namespace, false).await? {
        tracing::warn!(
            kind = K::KIND,
            namespace,
            name = guard.name_any(),
            "skipping reconcile: the operator in namespace {other} manages this namespace; \
             uninstall one of the two, or give them different namespaces to watch"
        );
        return Ok(Action::requeue(FOREIGN_NAMESPACE_INTERVAL));
    }
    let object = match &guard.0 {
        Ok(object) => object,
        Err(invalid) => {
            report_invalid::<K>(invalid, ctx).await?;
            ctx.metrics.record_reconcile(K::KIND, "stalled", started.elapsed());
            return Ok(Action::await_change());
        }
    };
    let uid = object.uid().unwrap_or_default();
    if pause::is_requested(object) {
        Inherited::of(object.meta()).scope(Box::pin(pause::reconcile_paused(object, ctx))).await?;
        ctx.backoff.record_success(&uid);
        ctx.metrics.record_reconcile(K::KIND, "paused", started.elapsed());
        return Ok(Action::requeue(PAUSED_INTERVAL));
    }
    let (result, action) = match reconcile(object, ctx).await {
        Ok(Outcome::Deleted) => {
            ctx.backoff.record_success(&uid);
            ("deleted", Action::await_change())
        }
        Ok(Outcome::Reconciled { health, status, requeue }) => {
            ctx.backoff.record_success(&uid);
            write(object, ctx, &health, status).await?;
            (state_label(&health), Action::requeue(requeue))
        }
        Err(failure) => ("error", fail(object, ctx, &uid, &failure).await),
    };
    ctx.metrics.record_reconcile(K::KIND, result, started.elapsed());
    Ok(action)
}

/// Reconciles an object, and passes its inherited labels and annotations on to its objects.
async fn reconcile<K: Reconcile>(
    object: &K,
    ctx: &Context,
) -> Result<Outcome<K::Status>, KubeError> {
    let inherited = Inherited::of(object.meta());
    ctx.inherited.update(&ctx.client, (K::KIND, object.meta()), &inherited).await?;
    let problem = inherited.problem();
    let mut outcome = inherited.scope(Box::pin(K::reconcile(object, ctx))).await?;
    if let Outcome::Reconciled { health: health @ Health::Ready(..), .. } = &mut outcome
        && let Some(problem) = problem
    {
        *health = problem;
    }
    Ok(outcome)
}

fn state_label(health: &Health) -> &'static str {
    match health {
        Health::Ready(..) => "ready",
        Health::Reconciling(..) => "working",
        Health::Stalled(..) => "stalled",
    }
}

/// Requeues after an API failure, and reports it in the status if it persists.
async fn fail<K: Reconcile>(object: &K, ctx: &Context, uid: &str, failure: &KubeError) -> Action {
    let (failures, wait) = record_failure(ctx, uid, failure);
    tracing::warn!(
        kind = K::KIND, namespace = object.namespace(), name = object.name_any(), failures, error = %failure,
        "a reconcile failed"
    );
    if (failure.is_rejection() || failures >= FAILURES_TO_REPORT)
        && let Err(error) = write_failure(object, ctx, &failure.health()).await
    {
        // Do not count a second failure. The next reconcile reports it again.
        tracing::debug!(kind = K::KIND, name = object.name_any(), %error, "failed to report a failure");
    }
    Action::requeue(wait)
}

/// Updates only the conditions. The rest comes from the live status, not the cache, since it
/// records operations in progress.
async fn write_failure<K: Reconcile>(
    cached: &K,
    ctx: &Context,
    health: &Health,
) -> Result<(), KubeError> {
    let Some(mut object) = read_uncached(cached, ctx).await? else { return Ok(()) };
    // Report the generation that was reconciled.
    object.meta_mut().generation = cached.meta().generation;
    let status = object.status().cloned().unwrap_or_default();
    write(&object, ctx, health, status).await
}

/// Reads an object without the cache. Returns `None` if it was deleted or replaced.
async fn read_uncached<K: Reconcile>(cached: &K, ctx: &Context) -> Result<Option<K>, KubeError> {
    let namespace = cached.namespace().unwrap_or_default();
    let object = api::get::<K>(&ctx.client, &namespace, &cached.name_any()).await?;
    Ok(object.filter(|object| object.uid() == cached.uid()))
}

/// Records a failure and returns the count and delay. The delay stays short for API server outages,
/// which end abruptly, and for conflicts, whose resolution causes no event.
pub(crate) fn record_failure(ctx: &Context, uid: &str, failure: &KubeError) -> (u32, Duration) {
    let (failures, wait) = ctx.backoff.record_failure(uid);
    (failures, if failure.code().is_some() { wait } else { wait.min(MAX_UNREACHABLE_BACKOFF) })
}

/// Writes the status if it changed, and publishes an Event if readiness changed.
async fn write<K: Reconcile>(
    object: &K,
    ctx: &Context,
    health: &Health,
    mut status: K::Status,
) -> Result<(), KubeError> {
    let before = object.status().map_or_default(|s| K::conditions(s).to_vec());
    let generation = object.meta().generation;
    let mut conditions = health.conditions(&before, generation, Time(Timestamp::now()));
    if matches!(health, Health::Ready(..))
        && let Some(reason) = K::ready_reason(&status)
        && let Some(ready) =
            conditions.iter_mut().find(|c| c.type_ == ConditionType::Ready.as_str())
    {
        reason.clone_into(&mut ready.reason);
    }
    // These conditions are independent of the health, so the reconcile puts them into the status.
    for type_ in
        [ARCHIVING, DAMAGED, STANDBY_CURRENT, CREDENTIALS_READY, health::data_problem::CONDITION]
    {
        conditions.extend(K::conditions(&status).iter().find(|c| c.type_ == type_).cloned());
    }
    let readiness_changed = readiness_changed(&before, &conditions);
    K::set_conditions(&mut status, generation, conditions);
    if object.status() == Some(&status) {
        return Ok(());
    }
    api::apply_status(&ctx.client, K::MANAGER, object, &status).await?;
    ctx.metrics.record_status_write(K::KIND);
    if readiness_changed {
        publish(object, ctx, health).await;
    }
    Ok(())
}

/// Whether `Ready` has another status or reason than before.
fn readiness_changed(before: &[Condition], now: &[Condition]) -> bool {
    let ready = |all: &[Condition]| {
        all.iter()
            .find(|c| c.type_ == ConditionType::Ready.as_str())
            .map(|c| (c.status.clone(), c.reason.clone()))
    };
    ready(before) != ready(now)
}

pub(crate) async fn publish<K: Reconcile>(object: &K, ctx: &Context, health: &Health) {
    let is_failure =
        matches!(health, Health::Stalled(..) | Health::Reconciling(Reason::ConnectorFailed, _));
    let type_ = if is_failure { EventType::Warning } else { EventType::Normal };
    let event = Event {
        type_,
        reason: health.reason().as_str().to_owned(),
        note: Some(health.message().chars().take(512).collect()),
        action: "Reconcile".to_owned(),
        secondary: None,
    };
    tracing::info!(
        kind = K::KIND,
        namespace = object.namespace(),
        name = object.name_any(),
        state = state_label(health),
        reason = event.reason,
        "{}",
        health.message()
    );
    publish_event(object, ctx, &event).await;
}

pub(crate) async fn publish_event<K: Reconcile>(object: &K, ctx: &Context, event: &Event) {
    ctx.events.publish(event, &object.object_ref(&())).await;
}

/// Sets the conditions of an object that fails to deserialize, as after a downgrade. Preserves the
/// rest of the status, including unknown fields, which may record an operation in progress.
async fn report_invalid<K: Reconcile>(
    invalid: &InvalidObject,
    ctx: &Context,
) -> Result<(), KubeError> {
    let meta = &invalid.metadata;
    let (Some(name), Some(namespace)) = (&meta.name, &meta.namespace) else { return Ok(()) };
    tracing::warn!(
        kind = K::KIND,
        namespace,
        name,
        error = invalid.error,
        "cannot deserialize an object"
    );
    let health = Health::invalid_spec(format!("the object cannot be read: {}", invalid.error));
    let object = api::get_dynamic::<K>(&ctx.client, namespace, name).await?;
    let Some(object) = object.filter(|object| object.metadata.uid == meta.uid) else {
        return Ok(());
    };
    let cached = object.data.get("status").cloned().unwrap_or_else(|| json!({}));
    let before = cached.get("conditions").cloned().map(serde_json::from_value);
    let before: Vec<Condition> = before.and_then(Result::ok).unwrap_or_default();
    let mut status = cached.clone();
    status["observedGeneration"] = json!(meta.generation);
    status["conditions"] =
        json!(health.conditions(&before, meta.generation, Time(Timestamp::now())));
    if status == cached {
        return Ok(());
    }
    api::apply_status_by_name::<K, _>(&ctx.client, K::MANAGER, namespace, name, &status).await
}
