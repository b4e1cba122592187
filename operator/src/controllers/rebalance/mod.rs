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

use self::plan::{Situation, Step};
use crate::clients::access;
use crate::clients::safety::{
    Answer, Brokers, Done, Order, Question, SafetyFailure, begin_limited,
};
use crate::cluster_info::bandwidth;
use crate::kubernetes::api::{self, ApiFailure};
use crate::kubernetes::conditions::Verdict;
use crate::reconciler::context::Context;
use crate::reconciler::references::{self, ClusterFound};
use crate::reconciler::{Outcome, reconciled};

reconciled!(Rebalance, RebalanceStatus, rebalance);

/// Interval for refreshing a proposal, since partitions grow and move.
const RESYNC: Duration = Duration::from_secs(60);
/// Interval for checking progress and starting the next moves.
const POLL: Duration = Duration::from_secs(2);
/// Requeue delay after recording an intent.
const SOON: Duration = Duration::from_millis(50);

async fn reconcile(
    object: &Rebalance,
    ctx: &Context,
) -> Result<Outcome<RebalanceStatus>, ApiFailure> {
    if api::is_deleted(object) {
        return Ok(Outcome::Gone);
    }
    let namespace = object.namespace().unwrap_or_default();
    let name = &object.spec.cluster_ref.name;
    // Bypass the cache, since the stored phase is authoritative.
    let fresh = api::get::<Rebalance>(&ctx.client, &namespace, &object.name_any()).await?;
    let status = fresh.and_then(|fresh| fresh.status).unwrap_or_default();
    let found = ClusterFound::get(ctx, &namespace, name).await?;
    if let Err(verdict) = references::cluster_there(object, found.as_ref(), name) {
        return Ok(Outcome::Found { verdict, status, again: Some(POLL) });
    }
    let owner = api::get::<Cluster>(&ctx.client, &namespace, name).await?;
    let mut limits = match limits(object, owner.as_ref()) {
        Ok(limits) => limits,
        Err(verdict) => return Ok(Outcome::Found { verdict, status, again: Some(POLL) }),
    };
    let scales =
        owner.and_then(|owner| owner.status).is_some_and(|status| status.scaling.is_some());
    let situation = Situation {
        approved: object.spec.approved,
        phase: status.phase.unwrap_or_default(),
        is_of_this_spec: status.observed_generation == object.metadata.generation,
        scales,
        owes_note: limits.own && status.limit_before.is_none(),
    };
    let step = plan::next(&situation);
    let parts = access::look(&ctx.client, &namespace, name).await?;
    let brokers = parts.brokers((&ctx.http, &ctx.kafka), (name, &namespace));
    if step == Step::Begin && situation.owes_note {
        limits.first = noted_by_another(object, ctx).await?;
    }
    let (status, verdict) = carry_out(&step, status, limits, &brokers).await;
    let again = match (&step, &verdict) {
        (Step::Begin | Step::Stop, Verdict::Working(..)) => SOON,
        (_, Verdict::Ready(..)) => RESYNC,
        _ => POLL,
    };
    Ok(Outcome::Found { verdict, status, again: Some(again) })
}

/// Per-broker throttle settings.
#[derive(Clone, Copy, Debug, Default)]
struct Limits {
    /// Bytes per second in each direction.
    bandwidth: Option<u64>,
    /// Whether the throttle comes from the Rebalance and ends with it.
    own: bool,
    /// The original throttle, as recorded by another Rebalance of the Cluster.
    first: Option<LimitBefore>,
}

fn limits(object: &Rebalance, cluster: Option<&Cluster>) -> Result<Limits, Verdict> {
    if let Some(text) = object.spec.bandwidth.as_deref() {
        let bandwidth = bandwidth::bytes_per_second(text).map_err(|problem| {
            Verdict::stalled(Reason::InvalidSpec, format!("spec.bandwidth {problem}"))
        })?;
        return Ok(Limits { bandwidth: Some(bandwidth), own: true, first: None });
    }
    let bandwidth = cluster.map_or(Ok(None), bandwidth::of_cluster).map_err(|problem| {
        let text = format!("the Cluster's spec.rebalance.bandwidth {problem}");
        Verdict::working(Reason::ClusterNotReady, text)
    })?;
    Ok(Limits { bandwidth, own: false, first: None })
}

/// Returns the throttle that another Rebalance will restore. The current throttle is temporary and
/// must not outlive both.
async fn noted_by_another(
    object: &Rebalance,
    ctx: &Context,
) -> Result<Option<LimitBefore>, ApiFailure> {
    let namespace = object.namespace().unwrap_or_default();
    let cluster = &object.spec.cluster_ref.name;
    limit_before(ctx, &namespace, cluster, object.metadata.uid.as_deref()).await
}

/// Returns the throttle that any Rebalance of the Cluster will restore, excluding the given UID.
pub(crate) async fn limit_before(
    ctx: &Context,
    namespace: &str,
    cluster: &str,
    beside: Option<&str>,
) -> Result<Option<LimitBefore>, ApiFailure> {
    let mut noted = None;
    api::each::<Rebalance>(&ctx.client, namespace, |other| {
        let of = other.data.pointer("/spec/clusterRef/name").and_then(|name| name.as_str());
        if of == Some(cluster) && (beside.is_none() || other.metadata.uid.as_deref() != beside) {
            let note = other.data.pointer("/status/limitBefore").cloned();
            noted = noted.or_else(|| serde_json::from_value(note?).ok());
        }
    })
    .await?;
    Ok(noted)
}

/// Restores the previous throttle, if one was recorded.
async fn put_back(status: &RebalanceStatus, brokers: &impl Brokers) -> Result<(), SafetyFailure> {
    let Some(before) = status.limit_before else { return Ok(()) };
    let limit = before.bytes_per_second.and_then(|limit| u64::try_from(limit).ok());
    brokers.order(&Order::Limit(limit)).await.map(drop)
}

/// Executes the next step and returns its outcome.
async fn carry_out(
    step: &Step,
    status: RebalanceStatus,
    limits: Limits,
    brokers: &impl Brokers,
) -> (RebalanceStatus, Verdict) {
    match step {
        Step::Wait(verdict) => (status, verdict.clone()),
        Step::Rest => plan::rested(status),
        Step::Begin if limits.own && status.limit_before.is_none() => {
            let before = match brokers.ask(&Question::Bandwidth).await {
                Ok(Answer::Bandwidth(before)) => {
                    let now = LimitBefore { bytes_per_second: before.bytes_per_second };
                    Ok(limits.first.unwrap_or(now))
                }
                Ok(_) => Err(SafetyFailure::mismatched()),
                Err(failure) => Err(failure),
            };
            plan::begun(status, Some(before))
        }
        Step::Begin => plan::begun(status, None),
        Step::Propose => {
            let answer = match brokers.ask(&Question::Proposal).await {
                Ok(Answer::Proposal(proposal)) => Ok(proposal),
                Ok(_) => Err(SafetyFailure::mismatched()),
                Err(failure) => Err(failure),
            };
            plan::proposed(status, answer)
        }
        Step::Move => {
            let mut answer = match begin_limited(brokers, limits.bandwidth, &Order::Spread).await {
                Ok(Done::Moves(moves)) => Ok(moves),
                Ok(_) => Err(SafetyFailure::mismatched()),
                Err(failure) => Err(failure),
            };
            // Restore before recording completion, so that a crash in between repeats both.
            if answer.as_ref().is_ok_and(plan::is_done)
                && let Err(failure) = put_back(&status, brokers).await
            {
                answer = Err(failure);
            }
            plan::moved(status, limits.bandwidth, answer)
        }
        Step::Stop => {
            // Stopping the moves off every broker stops all moves.
            let stopped = match brokers.ask(&Question::Registered).await {
                Ok(Answer::Registered(ids)) => {
                    brokers.order(&Order::StopMoves(ids)).await.map(drop)
                }
                Ok(_) => Err(SafetyFailure::mismatched()),
                Err(failure) => Err(failure),
            };
            let stopped = match stopped {
                Ok(()) => put_back(&status, brokers).await,
                failed => failed,
            };
            plan::stopped(status, stopped)
        }
    }
}

#[cfg(test)]
mod tests;
