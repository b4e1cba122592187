//! `spec.standby`: the role of a cluster that has a peer in another region.
//!
//! The brokers follow the peer and change their role. [`plan`] decides which change to request, and
//! [`status`] reports the result. [`credentials`] checks that clients could log in after a promotion.
//!
//! # Demotion
//! 1. The primary waits until the standby is current, so that a missing standby stops nothing.
//! 2. `demotionStartTime` is recorded, on which the controllers stop the cluster's [`workloads`].
//! 3. Once the workers have committed their offsets and ended, the brokers receive the request.
//!
//! The other region therefore continues exactly where the connectors and apps stopped.

mod credentials;
mod plan;
mod status;
mod workloads;

use std::time::Duration;

use archive_api::{RoleChange, StandbyStatus as Report, Status, admin};
use crds::cluster::resource::{Cluster, ClusterStatus};
use crds::cluster::standby::{
    CREDENTIALS_READY, ClusterRole, STANDBY, STANDBY_CURRENT, StandbyStatus,
};
use crds::{ConditionStatus, Reason};
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;
use kube::runtime::events::{Event, EventType};

use self::plan::{Intent, Request};
pub(super) use self::workloads::suspend_components;
use super::POLL_INTERVAL;
use super::status::{ConditionState, condition, with_note};
use crate::clients::kafka::KafkaError;
use crate::cluster_info::recovery::whole_seconds;
use crate::cluster_info::standby;
use crate::kubernetes::{Health, conditions};
use crate::reconciler::{Context, Outcome, publish_event};

/// Resync interval of a cluster with a peer. It bounds the time for which the workloads of a fenced
/// primary keep running.
const RESYNC_INTERVAL: Duration = Duration::from_secs(10);
/// How long a demotion waits for workers, whose pods never end on a lost node.
const STOP_TIMEOUT: SignedDuration = SignedDuration::from_mins(3);
/// The time after which the workloads start again if the demotion can no longer begin.
const RESUME_TIMEOUT: SignedDuration = SignedDuration::from_mins(5);

/// Returns the reason of the condition `Ready` if the cluster is a standby.
pub(super) fn ready_reason(status: &ClusterStatus) -> Option<&'static str> {
    (status.standby.as_ref()?.role? == ClusterRole::Standby).then_some(STANDBY)
}

/// Requests the desired role, and adds the present one to the brokers' outcome. `reported` is `None`
/// if they have not responded.
pub(super) async fn reconcile(
    cluster: &Cluster,
    ctx: &Context,
    reported: Option<&Status>,
    outcome: Outcome<ClusterStatus>,
) -> Outcome<ClusterStatus> {
    let Outcome::Reconciled { health, mut status, mut requeue } = outcome else { return outcome };
    status.conditions.retain(|it| ![STANDBY_CURRENT, CREDENTIALS_READY].contains(&&*it.type_));
    let spec = cluster.spec.standby.as_ref();
    let before = status::previous(cluster);
    let report = reported.and_then(|reported| reported.standby.as_ref());
    let is_forgotten = reported.is_some() && !standby::is_standby(cluster);
    if spec.is_none() && report.is_none() && (is_forgotten || standby::status(cluster).is_none()) {
        status.standby = None;
        return Outcome::Reconciled { health, status, requeue };
    }

    let now = Timestamp::now();
    let report = report.filter(|report| !status::is_outdated(report, &before));
    let mut next =
        report.map_or_else(|| before.clone(), |it| status::observe(cluster, &before, it));
    let intent = plan::intent(spec, &next);
    if intent != Intent::Change(RoleChange::Demote) {
        next.demotion_start_time = None;
    }
    let currency = status::currency(cluster, report, now);
    let mut role_health = match report {
        Some(report) => advance(cluster, ctx, (report, &currency), intent, &mut next).await,
        None => status::unreported_health(&next, intent),
    };
    if spec.is_some() {
        status.conditions.push(condition(cluster, STANDBY_CURRENT, currency, now));
        let is_serving = report.is_some();
        if let Some(state) = credentials::reconcile(cluster, ctx, next.role, is_serving).await {
            role_health = with_credentials(role_health, intent, &state);
            status.conditions.push(condition(cluster, CREDENTIALS_READY, state, now));
        }
    }
    next.message = conditions::shorten(role_health.message());
    if let Some(event) = event(cluster, &before, &next) {
        publish_event(cluster, ctx, &event).await;
    }

    let is_changing = matches!(intent, Intent::Change(_))
        || !matches!(next.role, Some(ClusterRole::Primary | ClusterRole::Standby));
    if spec.is_some() && !cluster.spec.hibernate {
        requeue = requeue.min(if is_changing { POLL_INTERVAL } else { RESYNC_INTERVAL });
    }
    status.standby = Some(next);
    // Problems of the brokers themselves take precedence.
    let health = match (health, role_health) {
        (health, _) if cluster.spec.hibernate => health,
        (health, Health::Ready(_, note)) => with_note(spec.map(|_| note), health),
        (Health::Ready(..), unready) => unready,
        (health, _) => health,
    };
    Outcome::Reconciled { health, status, requeue }
}

/// Takes the next step towards the desired role, and returns the health of the role.
async fn advance(
    cluster: &Cluster,
    ctx: &Context,
    (report, currency): (&Report, &ConditionState),
    mut intent: Intent,
    next: &mut StandbyStatus,
) -> Health {
    let mut health = status::health(report, intent, currency);
    if intent == Intent::Change(RoleChange::Demote)
        && next.role == Some(ClusterRole::Primary)
        && let Some(cause) = prepare_demotion(cluster, ctx, (report, currency), next).await
    {
        health = Health::reconciling(Reason::Applying, format!("the demotion waits: {cause}"));
        intent = Intent::Keep;
    }
    let Some(request) = plan::request(intent, next.role, report.requested) else { return health };
    match send(cluster, ctx, request).await {
        Ok(()) => health,
        Err(KafkaError::Rejected(cause)) => {
            Health::stalled(Reason::BrokerRefused, format!("the role cannot be changed: {cause}"))
        }
        Err(KafkaError::Retriable(cause)) => {
            Health::reconciling(Reason::Unreachable, format!("requesting the role: {cause}"))
        }
    }
}

/// Stops the workloads once the brokers could begin the demotion. Returns the reason to wait, if any.
async fn prepare_demotion(
    cluster: &Cluster,
    ctx: &Context,
    (report, (is_current, _, currency)): (&Report, &ConditionState),
    next: &mut StandbyStatus,
) -> Option<String> {
    let now = Timestamp::now();
    let is_requested = report.requested == Some(RoleChange::Demote);
    let is_behind = *is_current != ConditionStatus::True;
    let blocker = report.demotion_blocker.clone().or_else(|| is_behind.then(|| currency.clone()));
    next.demotion_start_time
        .take_if(|start| blocker.is_some() && now.duration_since(start.0) >= RESUME_TIMEOUT);
    let Some(start) = &next.demotion_start_time else {
        if blocker.is_some() {
            return blocker;
        }
        next.demotion_start_time = Some(whole_seconds(now.as_second()));
        return Some("its connectors and apps stop first".to_owned());
    };
    if is_requested || now.duration_since(start.0) >= STOP_TIMEOUT {
        return None;
    }
    match workloads::running_worker(cluster, ctx).await {
        Ok(pod) => pod.map(|pod| format!("pod {pod} has yet to commit its offsets and stop")),
        Err(failure) => Some(failure.to_string()),
    }
}

async fn send(cluster: &Cluster, ctx: &Context, request: Request) -> Result<(), KafkaError> {
    let name = cluster.name_any();
    let namespace = cluster.namespace().unwrap_or_default();
    let managed = ctx.check_namespace_managed(&namespace).await?;
    managed.map_err(|cause| KafkaError::Retriable(cause.to_string()))?;
    let address = ctx.kafka.prepare(&ctx.client, &namespace, &name).await?;
    tracing::info!(namespace, cluster = name, ?request, "requesting a change of role");
    let request = match request {
        Request::Send(change) => admin::change_role(change),
        Request::Withdraw => admin::cancel_role_change(),
    };
    ctx.kafka.change_archive(&address, &request).await
}

/// Stalls a standby whose promotion would lock clients out. The promotion itself is not delayed.
fn with_credentials(health: Health, intent: Intent, (state, _, text): &ConditionState) -> Health {
    match state {
        ConditionStatus::False if intent == Intent::Keep && matches!(health, Health::Ready(..)) => {
            Health::stalled(Reason::IdentityLost, text)
        }
        ConditionStatus::Unknown => with_note(Some(text.clone()), health),
        _ => health,
    }
}

/// Returns the Event for a change of role.
fn event(cluster: &Cluster, before: &StandbyStatus, next: &StandbyStatus) -> Option<Event> {
    let role = next.role.filter(|role| before.role.is_some_and(|before| before != *role))?;
    let mut warnings = Vec::new();
    let (reason, state) = match role {
        ClusterRole::Primary => {
            if next.last_promotion != before.last_promotion
                || before.role == Some(ClusterRole::Promoting)
            {
                warnings
                    .extend(next.last_promotion.iter().filter_map(|it| it.possible_loss.clone()));
            }
            warnings.extend(credentials::previous_problem(cluster).map(|it| it.message.clone()));
            ("Promoted", "is the primary")
        }
        _ if next.fenced && !before.fenced => {
            warnings.push("the other cluster has been promoted".to_owned());
            ("Fenced", "has given up the primary role")
        }
        ClusterRole::Demoting => ("Demoting", "rejects writes, and takes its final restore point"),
        ClusterRole::Promoting => ("Promoting", "has stopped following, and becomes the primary"),
        _ => ("Demoted", "is a standby"),
    };
    let type_ = if warnings.is_empty() { EventType::Normal } else { EventType::Warning };
    warnings.insert(0, format!("the cluster {state}"));
    Some(Event {
        type_,
        reason: reason.to_owned(),
        note: Some(conditions::shorten(&warnings.join("; "))),
        action: "ChangeRole".to_owned(),
        secondary: None,
    })
}

#[cfg(test)]
mod tests;
