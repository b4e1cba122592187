//! Mutating endpoints. Their state is in the metadata log, so they resume after any interruption.

use std::sync::Arc;

use quorum::balance::{Plan, bytes_under_way, evacuate, misfits, remaining, resize, under_way};
use quorum::controller::{
    AlterConfigs, AlterReassignments, ConfigOp, DrainLeaders, Reassignment, ResourceChange,
    UnregisterBroker, UnregisterError,
};
use quorum::record::ConfigResource;

use super::queries::{NotActive, confirm_active, plan_rebalance};
use super::responses::{DrainResponse, MovesResponse, StopMovesResponse, blocked_topics, notes};
use super::{Safety, min_isr, survey};
use crate::cluster::SubmitError;

/// Maximum concurrent reassignments, to limit the impact on clients.
const MAX_MOVING: usize = 50;
/// Maximum moves planned for an estimate.
pub(super) const MAX_PROPOSED: usize = 10_000;

#[derive(Debug)]
pub(super) enum ActionError {
    /// This node is not the active controller.
    NotActive(Option<i32>),
    BadRequest(String),
    Conflict(String),
    NotFound(String),
}

impl From<NotActive> for ActionError {
    fn from(NotActive(controller): NotActive) -> Self {
        Self::NotActive(controller)
    }
}

impl From<SubmitError> for ActionError {
    fn from(_: SubmitError) -> Self {
        Self::NotActive(None)
    }
}

pub(super) async fn drain(
    safety: &Safety,
    brokers: Vec<i32>,
) -> Result<DrainResponse, ActionError> {
    confirm_active(safety).await?;
    let drained = safety.cluster.controller.submit(DrainLeaders { brokers }).await?;
    Ok(DrainResponse { moved: drained.moved, left: drained.left })
}

pub(super) async fn evacuate_brokers(
    safety: &Safety,
    brokers: &[i32],
) -> Result<MovesResponse, ActionError> {
    confirm_active(safety).await?;
    let survey = survey::gather(safety).await;
    let plan = evacuate(&safety.cluster.image(), &survey, brokers, MAX_MOVING);
    let (planned, blocked) = start_moves(safety, plan, false).await?;
    let left = remaining(&safety.cluster.image(), &survey.sizes, brokers);
    Ok(MovesResponse {
        planned,
        moving: under_way(&safety.cluster.image()),
        left: left.replicas,
        bytes_left: left.bytes,
        blocked: blocked_topics(blocked),
        notes: notes(&survey),
    })
}

pub(super) async fn rebalance(safety: &Safety) -> Result<MovesResponse, ActionError> {
    confirm_active(safety).await?;
    let (survey, unreachable) = survey::gather_with_unreachable(safety).await;
    let survey = Arc::new(survey);
    let image = safety.cluster.image();
    let full_plan = plan_rebalance(&image, &survey, MAX_PROPOSED).await?;
    let next = plan_rebalance(&image, &survey, MAX_MOVING).await?;
    let (planned, blocked) = start_moves(safety, next, false).await?;
    let moving = under_way(&safety.cluster.image());
    // The caller would treat an empty plan as completion and not retry.
    if moving + planned == 0
        && let Some(id) = unreachable.into_iter().filter(|id| image.is_active(*id)).min()
    {
        let reason = format!("broker {id} did not answer the request for its free disk space");
        return Err(ActionError::Conflict(reason));
    }
    // Rejected moves must not be reported as pending.
    let pending =
        if moving + planned == 0 { 0 } else { full_plan.moves.len().saturating_sub(planned) };
    Ok(MovesResponse {
        planned,
        moving,
        left: moving + pending,
        bytes_left: bytes_under_way(&image, &survey.sizes) + full_plan.bytes,
        blocked: blocked_topics(blocked),
        notes: notes(&survey),
    })
}

pub(super) async fn resize_topic(
    safety: &Safety,
    topic: &str,
    replicas: usize,
) -> Result<MovesResponse, ActionError> {
    confirm_active(safety).await?;
    let survey = survey::gather(safety).await;
    let image = safety.cluster.image();
    let missing = || ActionError::NotFound(format!("there is no topic {topic}"));
    let topic_image = image.topic(topic).ok_or_else(missing)?;
    let has_more =
        topic_image.iter().any(|(_, partition)| partition.target_replicas().len() > replicas);
    if has_more
        && let Some(reason) = min_isr::check_replication_factor(
            &safety.cluster.configs,
            &image,
            topic_image,
            replicas,
        )
    {
        return Err(ActionError::Conflict(reason));
    }
    let plan = resize(&image, &survey, topic, replicas, MAX_MOVING).ok_or_else(missing)?;
    if !plan.moves.is_empty() {
        min_isr::raise(safety, topic_image, replicas).await?;
    }
    let (planned, blocked) = start_moves(safety, plan, true).await?;
    let image = safety.cluster.image();
    let left = misfits(&image, &survey.sizes, topic, replicas).ok_or_else(missing)?;
    Ok(MovesResponse {
        planned,
        moving: moves_to_await(left.moving, !blocked.is_empty(), under_way(&image)),
        left: left.partitions,
        bytes_left: left.bytes,
        blocked: blocked_topics(blocked),
        notes: notes(&survey),
    })
}

/// Counts the moves that a resize waits for, including other topics' if they use up the limit. Zero
/// would suggest that nothing can move.
fn moves_to_await(topic_moves: usize, is_blocked: bool, total_moves: usize) -> usize {
    if topic_moves == 0 && !is_blocked && total_moves >= MAX_MOVING {
        total_moves
    } else {
        topic_moves
    }
}

pub(super) async fn stop_moves(
    safety: &Safety,
    brokers: &[i32],
) -> Result<StopMovesResponse, ActionError> {
    confirm_active(safety).await?;
    let image = safety.cluster.image();
    let moves = image.topics().iter().flat_map(|topic| {
        let leaving = topic.iter().filter(|(_, partition)| {
            partition.removing_replicas.iter().any(|id| brokers.contains(id))
        });
        leaving.map(|(partition, _)| Reassignment {
            topic: topic.name.to_string(),
            partition,
            replicas: None,
        })
    });
    let partitions: Vec<_> = moves.collect();
    let command = AlterReassignments { partitions, allow_replication_factor_change: true };
    let results = safety.cluster.controller.submit(command).await?;
    Ok(StopMovesResponse { cancelled: results.iter().filter(|result| result.is_ok()).count() })
}

pub(super) async fn unregister(safety: &Safety, broker_id: i32) -> Result<(), ActionError> {
    confirm_active(safety).await?;
    let left = remaining(&safety.cluster.image(), &Default::default(), &[broker_id]);
    if left.replicas > 0 {
        return Err(ActionError::Conflict(format!(
            "broker {broker_id} still has {} replicas; evacuate it first",
            left.replicas
        )));
    }
    match safety.cluster.controller.submit(UnregisterBroker { broker_id }).await? {
        // An unregistered broker is already in the desired state.
        Ok(()) | Err(UnregisterError::NotRegistered(_)) => Ok(()),
        Err(error @ UnregisterError::LastReplica { .. }) => {
            Err(ActionError::Conflict(error.to_string()))
        }
    }
}

/// Changes one dynamic config, as IncrementalAlterConfigs does.
pub(super) async fn set_config(
    safety: &Safety,
    resource: ConfigResource,
    key: &str,
    op: ConfigOp,
) -> Result<(), ActionError> {
    // A standby has its primary's configs, and its moves need no others.
    if safety.cluster.image().is_standby() {
        return Ok(());
    }
    let changes = vec![(key.to_owned(), op)];
    let change = ResourceChange { resource, changes, replace_all: false };
    let command = AlterConfigs { resources: vec![change], validate_only: false };
    let results = safety.cluster.controller.submit(command).await?;
    match results.into_iter().next() {
        Some(Err(error)) => Err(ActionError::Conflict(error.to_string())),
        _ => Ok(()),
    }
}

async fn start_moves(
    safety: &Safety,
    plan: Plan,
    allow_replication_factor_change: bool,
) -> Result<(usize, Vec<quorum::balance::Blocked>), ActionError> {
    if plan.moves.is_empty() {
        return Ok((0, plan.blocked));
    }
    let partitions = plan.moves;
    let command = AlterReassignments { partitions, allow_replication_factor_change };
    let results = safety.cluster.controller.submit(command).await?;
    for error in results.iter().filter_map(|result| result.as_ref().err()) {
        tracing::warn!("a planned move was rejected: {error}");
    }
    Ok((results.iter().filter(|result| result.is_ok()).count(), plan.blocked))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resize_waits_for_other_moves_at_limit() {
        assert_eq!(moves_to_await(0, false, MAX_MOVING), MAX_MOVING);
        assert_eq!(moves_to_await(0, true, MAX_MOVING), 0, "something else is in its way");
        assert_eq!(moves_to_await(0, false, MAX_MOVING - 1), 0, "it has unused capacity");
        assert_eq!(moves_to_await(3, false, MAX_MOVING), 3);
    }
}
