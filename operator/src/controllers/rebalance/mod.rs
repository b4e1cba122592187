//! The `Rebalance` controller, which proposes moves, executes them once approved, and stops if
//! approval is withdrawn.
//!
//! The active controller plans moves in batches and tracks them in the metadata log
//! ([`crate::clients::safety`]). The operator's state is `status.phase`, written *before* the first
//! move so that a successor can resume or stop. Deleting the object starts no further moves, but
//! running ones complete.

mod plan;

use std::time::Duration;

use crds::cluster::resource::Cluster;
use crds::rebalance::LimitBefore;
use crds::{Reason, Rebalance, RebalanceStatus};
use kube::ResourceExt as _;

use self::plan::{ObservedState, Step};
use crate::clients::access;
use crate::clients::safety::{
    Brokers, Command, CommandResult, Query, Response, SafetyError, start_throttled,
};
use crate::cluster_info::bandwidth;
use crate::kubernetes::{Health, KubeError, api};
use crate::reconciler::references::{self, ResolvedCluster};
use crate::reconciler::{Context, Outcome, reconciled};

reconciled!(Rebalance, RebalanceStatus, rebalance);

/// Interval for refreshing a proposal, since partitions grow and move.
const RESYNC_INTERVAL: Duration = Duration::from_secs(60);
/// Interval for checking progress and starting the next moves.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Requeue delay after recording an intent.
const IMMEDIATE_REQUEUE: Duration = Duration::from_millis(50);

async fn reconcile(
    object: &Rebalance,
    ctx: &Context,
) -> Result<Outcome<RebalanceStatus>, KubeError> {
    if api::is_deleted(object) {
        return Ok(Outcome::Deleted);
    }
    let namespace = object.namespace().unwrap_or_default();
    let name = &object.spec.cluster_ref.name;
    // Bypass the cache, since the stored phase is authoritative.
    let fresh = api::get::<Rebalance>(&ctx.client, &namespace, &object.name_any()).await?;
    let status = fresh.and_then(|fresh| fresh.status).unwrap_or_default();
    let found = ResolvedCluster::get(ctx, &namespace, name).await?;
    if let Err(health) = references::cluster_exists(object, found.as_ref(), name) {
        return Ok(Outcome::Reconciled { health, status, requeue: POLL_INTERVAL });
    }
    let owner = api::get::<Cluster>(&ctx.client, &namespace, name).await?;
    let mut limits = match limits(object, owner.as_ref()) {
        Ok(limits) => limits,
        Err(health) => {
            return Ok(Outcome::Reconciled { health, status, requeue: POLL_INTERVAL });
        }
    };
    let is_scaling =
        owner.and_then(|owner| owner.status).is_some_and(|status| status.scaling.is_some());
    let observed = ObservedState {
        approved: object.spec.approved,
        phase: status.phase.unwrap_or_default(),
        is_current_generation: status.observed_generation == object.metadata.generation,
        is_scaling,
        must_record_throttle: limits.is_override && status.limit_before.is_none(),
    };
    let step = plan::next(&observed);
    let parts = access::read_cluster(&ctx.client, &namespace, name).await?;
    let brokers = parts.brokers((&ctx.http, &ctx.kafka), (name, &namespace));
    if step == Step::Begin && observed.must_record_throttle {
        limits.original = recorded_by_another(object, ctx).await?;
    }
    let (status, health) = execute_step(&step, status, limits, &brokers).await;
    let requeue = match (&step, &health) {
        (Step::Begin | Step::Stop, Health::Reconciling(..)) => IMMEDIATE_REQUEUE,
        (_, Health::Ready(..)) => RESYNC_INTERVAL,
        _ => POLL_INTERVAL,
    };
    Ok(Outcome::Reconciled { health, status, requeue })
}

/// Per-broker throttle settings.
#[derive(Clone, Copy, Debug, Default)]
struct Limits {
    /// Bytes per second in each direction.
    bandwidth: Option<u64>,
    /// Whether the throttle comes from the Rebalance and ends with it.
    is_override: bool,
    /// The original throttle, as recorded by another Rebalance of the Cluster.
    original: Option<LimitBefore>,
}

fn limits(object: &Rebalance, cluster: Option<&Cluster>) -> Result<Limits, Health> {
    if let Some(text) = object.spec.bandwidth.as_deref() {
        let bandwidth = bandwidth::bytes_per_second(text)
            .map_err(|problem| Health::invalid_spec(format!("spec.bandwidth {problem}")))?;
        return Ok(Limits { bandwidth: Some(bandwidth), is_override: true, original: None });
    }
    let bandwidth = cluster.map_or(Ok(None), bandwidth::of_cluster).map_err(|problem| {
        let text = format!("the Cluster's spec.rebalance.bandwidth {problem}");
        Health::reconciling(Reason::ClusterNotReady, text)
    })?;
    Ok(Limits { bandwidth, is_override: false, original: None })
}

/// Returns the throttle that another Rebalance will restore. The current throttle is temporary and
/// must not outlive both.
async fn recorded_by_another(
    object: &Rebalance,
    ctx: &Context,
) -> Result<Option<LimitBefore>, KubeError> {
    let namespace = object.namespace().unwrap_or_default();
    let cluster = &object.spec.cluster_ref.name;
    limit_before(ctx, &namespace, cluster, object.metadata.uid.as_deref()).await
}

/// Returns the throttle that any Rebalance of the Cluster will restore, excluding the given UID.
pub(crate) async fn limit_before(
    ctx: &Context,
    namespace: &str,
    cluster: &str,
    excluded_uid: Option<&str>,
) -> Result<Option<LimitBefore>, KubeError> {
    let mut recorded = None;
    api::for_each::<Rebalance>(&ctx.client, namespace, |other| {
        let cluster_ref =
            other.data.pointer("/spec/clusterRef/name").and_then(|name| name.as_str());
        if cluster_ref == Some(cluster)
            && (excluded_uid.is_none() || other.metadata.uid.as_deref() != excluded_uid)
        {
            let value = other.data.pointer("/status/limitBefore").cloned();
            recorded = recorded.or_else(|| serde_json::from_value(value?).ok());
        }
    })
    .await?;
    Ok(recorded)
}

/// Restores the previous throttle, if one was recorded.
async fn restore_throttle(
    status: &RebalanceStatus,
    brokers: &impl Brokers,
) -> Result<(), SafetyError> {
    let Some(before) = status.limit_before else { return Ok(()) };
    let limit = before.bytes_per_second.and_then(|limit| u64::try_from(limit).ok());
    brokers.execute(&Command::SetThrottle(limit)).await.map(drop)
}

/// Executes the next step and returns its outcome.
async fn execute_step(
    step: &Step,
    status: RebalanceStatus,
    limits: Limits,
    brokers: &impl Brokers,
) -> (RebalanceStatus, Health) {
    match step {
        Step::Wait(health) => (status, health.clone()),
        Step::Idle => plan::idle(status),
        Step::Begin if limits.is_override && status.limit_before.is_none() => {
            let before = match brokers.query(&Query::Bandwidth).await {
                Ok(Response::Bandwidth(before)) => {
                    let current = LimitBefore { bytes_per_second: before.bytes_per_second };
                    Ok(limits.original.unwrap_or(current))
                }
                Ok(_) => Err(SafetyError::mismatched()),
                Err(failure) => Err(failure),
            };
            plan::on_begin(status, Some(before))
        }
        Step::Begin => plan::on_begin(status, None),
        Step::Propose => {
            let response = match brokers.query(&Query::Proposal).await {
                Ok(Response::Proposal(proposal)) => Ok(proposal),
                Ok(_) => Err(SafetyError::mismatched()),
                Err(failure) => Err(failure),
            };
            plan::on_proposal(status, response)
        }
        Step::Move => {
            let mut response =
                match start_throttled(brokers, limits.bandwidth, &Command::Spread).await {
                    Ok(CommandResult::Moves(moves)) => Ok(moves),
                    Ok(_) => Err(SafetyError::mismatched()),
                    Err(failure) => Err(failure),
                };
            // Restore before recording completion, so that a crash in between repeats both.
            if response.as_ref().is_ok_and(plan::is_done)
                && let Err(failure) = restore_throttle(&status, brokers).await
            {
                response = Err(failure);
            }
            plan::on_progress(status, limits.bandwidth, response)
        }
        Step::Stop => {
            // Stopping the moves off every broker stops all moves.
            let stopped = match brokers.query(&Query::Registered).await {
                Ok(Response::Registered(ids)) => {
                    brokers.execute(&Command::CancelMoves(ids)).await.map(drop)
                }
                Ok(_) => Err(SafetyError::mismatched()),
                Err(failure) => Err(failure),
            };
            let stopped = match stopped {
                Ok(()) => restore_throttle(&status, brokers).await,
                failed => failed,
            };
            plan::on_stop(status, stopped)
        }
    }
}

#[cfg(test)]
mod tests;
