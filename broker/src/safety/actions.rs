//! Mutating endpoints. Their state is in the metadata log, so they resume after any interruption.

use std::sync::Arc;

use quorum::balance::{Plan, bytes_under_way, evacuate, misfits, remaining, resize, under_way};
use quorum::controller::{
    AlterConfigs, AlterReassignments, ConfigOp, DrainLeaders, Reassignment, ResourceChange,
    UnregisterBroker, UnregisterError,
};
use quorum::record::ConfigResource;

use super::answers::{DrainAnswer, MovesAnswer, StopAnswer, blocked_answers, notes};
use super::questions::{NotActive, confirm, spread_aside};
use super::{Safety, minimum, survey};
use crate::cluster::SubmitError;

/// Maximum concurrent reassignments, to limit the impact on clients.
const MAX_MOVING: usize = 50;
/// Maximum moves planned for an estimate.
pub(super) const MAX_PROPOSED: usize = 10_000;

#[derive(Debug)]
pub(super) enum ActionError {
    /// This node is not the active controller.
    NotActive(Option<i32>),
    Refused(String),
    Missing(String),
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

pub(super) async fn drain(safety: &Safety, brokers: Vec<i32>) -> Result<DrainAnswer, ActionError> {
    confirm(safety).await?;
    let drained = safety.cluster.controller.submit(DrainLeaders { brokers }).await?;
    Ok(DrainAnswer { moved: drained.moved, left: drained.left })
}

pub(super) async fn move_off(safety: &Safety, brokers: &[i32]) -> Result<MovesAnswer, ActionError> {
    confirm(safety).await?;
    let survey = survey::gather(safety).await;
    let plan = evacuate(&safety.cluster.image(), &survey, brokers, MAX_MOVING);
    let (planned, blocked) = begin(safety, plan, false).await?;
    let left = remaining(&safety.cluster.image(), &survey.sizes, brokers);
    Ok(MovesAnswer {
        planned,
        moving: under_way(&safety.cluster.image()),
        left: left.replicas,
        bytes_left: left.bytes,
        blocked: blocked_answers(blocked),
        notes: notes(&survey),
    })
}

pub(super) async fn spread_out(safety: &Safety) -> Result<MovesAnswer, ActionError> {
    confirm(safety).await?;
    let (survey, unanswered) = survey::gather_with_unanswered(safety).await;
    let survey = Arc::new(survey);
    let image = safety.cluster.image();
    let whole = spread_aside(&image, &survey, MAX_PROPOSED).await?;
    let next = spread_aside(&image, &survey, MAX_MOVING).await?;
    let (planned, blocked) = begin(safety, next, false).await?;
    let moving = under_way(&safety.cluster.image());
    // The caller would treat an empty plan as completion and not retry.
    if moving + planned == 0
        && let Some(id) = unanswered.into_iter().filter(|id| image.is_active(*id)).min()
    {
        let why = format!("broker {id} did not answer the request for its free disk space");
        return Err(ActionError::Refused(why));
    }
    // Rejected moves must not be reported as pending.
    let to_come = if moving + planned == 0 { 0 } else { whole.moves.len().saturating_sub(planned) };
    Ok(MovesAnswer {
        planned,
        moving,
        left: moving + to_come,
        bytes_left: bytes_under_way(&image, &survey.sizes) + whole.bytes,
        blocked: blocked_answers(blocked),
        notes: notes(&survey),
    })
}

pub(super) async fn resize_topic(
    safety: &Safety,
    topic: &str,
    replicas: usize,
) -> Result<MovesAnswer, ActionError> {
    confirm(safety).await?;
    let survey = survey::gather(safety).await;
    let image = safety.cluster.image();
    let missing = || ActionError::Missing(format!("there is no topic {topic}"));
    let known = image.topic(topic).ok_or_else(missing)?;
    let has_more = known.iter().any(|(_, partition)| partition.target_replicas().len() > replicas);
    if has_more
        && let Some(why) = minimum::forbids(&safety.cluster.configs, &image, known, replicas)
    {
        return Err(ActionError::Refused(why));
    }
    let plan = resize(&image, &survey, topic, replicas, MAX_MOVING).ok_or_else(missing)?;
    if !plan.moves.is_empty() {
        minimum::raise(safety, known, replicas).await?;
    }
    let (planned, blocked) = begin(safety, plan, true).await?;
    let image = safety.cluster.image();
    let left = misfits(&image, &survey.sizes, topic, replicas).ok_or_else(missing)?;
    Ok(MovesAnswer {
        planned,
        moving: awaited(left.moving, !blocked.is_empty(), under_way(&image)),
        left: left.partitions,
        bytes_left: left.bytes,
        blocked: blocked_answers(blocked),
        notes: notes(&survey),
    })
}

/// Counts the moves that a resize waits for, including other topics' if they use up the limit. Zero
/// would suggest that nothing can move.
fn awaited(own: usize, is_blocked: bool, all: usize) -> usize {
    if own == 0 && !is_blocked && all >= MAX_MOVING { all } else { own }
}

pub(super) async fn stop_moves(
    safety: &Safety,
    brokers: &[i32],
) -> Result<StopAnswer, ActionError> {
    confirm(safety).await?;
    let image = safety.cluster.image();
    let moves = image.topics().iter().flat_map(|topic| {
        let off = topic.iter().filter(|(_, partition)| {
            partition.removing_replicas.iter().any(|id| brokers.contains(id))
        });
        off.map(|(partition, _)| Reassignment {
            topic: topic.name.to_string(),
            partition,
            replicas: None,
        })
    });
    let partitions: Vec<_> = moves.collect();
    let command = AlterReassignments { partitions, allow_replication_factor_change: true };
    let answers = safety.cluster.controller.submit(command).await?;
    Ok(StopAnswer { cancelled: answers.iter().filter(|answer| answer.is_ok()).count() })
}

pub(super) async fn unregister(safety: &Safety, broker_id: i32) -> Result<(), ActionError> {
    confirm(safety).await?;
    let left = remaining(&safety.cluster.image(), &Default::default(), &[broker_id]);
    if left.replicas > 0 {
        return Err(ActionError::Refused(format!(
            "broker {broker_id} still has {} replicas; evacuate it first",
            left.replicas
        )));
    }
    match safety.cluster.controller.submit(UnregisterBroker { broker_id }).await? {
        // An unregistered broker is already in the desired state.
        Ok(()) | Err(UnregisterError::NotRegistered(_)) => Ok(()),
        Err(error @ UnregisterError::LastReplica { .. }) => {
            Err(ActionError::Refused(error.to_string()))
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
    let changes = vec![(key.to_owned(), op)];
    let change = ResourceChange { resource, changes, replace_all: false };
    let command = AlterConfigs { resources: vec![change], validate_only: false };
    let answers = safety.cluster.controller.submit(command).await?;
    match answers.into_iter().next() {
        Some(Err(error)) => Err(ActionError::Refused(error.to_string())),
        _ => Ok(()),
    }
}

async fn begin(
    safety: &Safety,
    plan: Plan,
    allow_replication_factor_change: bool,
) -> Result<(usize, Vec<quorum::balance::Blocked>), ActionError> {
    if plan.moves.is_empty() {
        return Ok((0, plan.blocked));
    }
    let partitions = plan.moves;
    let command = AlterReassignments { partitions, allow_replication_factor_change };
    let answers = safety.cluster.controller.submit(command).await?;
    for error in answers.iter().filter_map(|answer| answer.as_ref().err()) {
        tracing::warn!("a planned move was rejected: {error}");
    }
    Ok((answers.iter().filter(|answer| answer.is_ok()).count(), plan.blocked))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resize_waits_for_other_moves_at_limit() {
        assert_eq!(awaited(0, false, MAX_MOVING), MAX_MOVING);
        assert_eq!(awaited(0, true, MAX_MOVING), 0, "something else is in its way");
        assert_eq!(awaited(0, false, MAX_MOVING - 1), 0, "it has unused capacity");
        assert_eq!(awaited(3, false, MAX_MOVING), 3);
    }
}
