//! Computes the status to record from an action's result. No I/O.

use crds::{Reason, Scaling};
use k8s_openapi::jiff::Timestamp;

use super::estimate::Throughput;
use super::scale_up::{with, without};
use super::{Action, ClusterState, estimate, unknown};
use crate::clients::safety::{Command, CommandResult, MovesResponse, SafetyError};
use crate::kubernetes::Health;

/// Returns the updated intent and the health status.
pub(crate) fn outcome(
    observed: &ClusterState,
    action: &Action,
    progress: Health,
    result: &Result<CommandResult, SafetyError>,
    now: Timestamp,
) -> (Scaling, Health) {
    let scaling = observed.scaling.clone();
    let done = match result {
        Ok(done) => done,
        Err(failure) => return (scaling, unknown(progress.message(), failure)),
    };
    match (action, done) {
        (Action::RecordIntent(intent), _) => (Scaling::clone(intent), progress),
        (Action::CleanUp { id, .. }, _) => {
            let removing = without(&scaling.removing, &[*id]);
            let rest = Scaling { removing, ..scaling };
            let none = rest.removing.is_empty() && rest.adding.is_empty();
            let replaced = Scaling { replacing: rest.replacing.clone(), ..Scaling::default() };
            (if none { replaced } else { rest }, progress)
        }
        (Action::Command(Command::CancelMoves(back)), _) => {
            let intent = Scaling {
                adding: with(&scaling.adding, back),
                removing: without(&scaling.removing, back),
                replacing: scaling.replacing,
                ..Scaling::default()
            };
            (intent, progress)
        }
        (Action::Command(Command::Evacuate(_)), CommandResult::Moves(moves)) => {
            let allowed = Throughput {
                bandwidth: observed.bandwidth,
                receivers: observed.desired_brokers().len(),
            };
            evacuating(observed, moves, allowed, now)
        }
        (Action::Command(Command::Spread), CommandResult::Moves(moves)) => {
            let receivers = without(&scaling.adding, &observed.controllers).len();
            let allowed = Throughput { bandwidth: observed.bandwidth, receivers };
            spreading(scaling, moves, (progress, allowed), now)
        }
        _ => (scaling, progress),
    }
}

/// Returns the error of an optional action: adding a voter, changing replication or raising feature
/// levels.
pub(crate) fn optional_failure(
    action: &Action,
    result: &Result<CommandResult, SafetyError>,
) -> Option<SafetyError> {
    match (action, result) {
        (
            Action::Command(
                Command::AddVoter { .. } | Command::Resize { .. } | Command::RaiseFeatures,
            ),
            Err(failure),
        ) => Some(failure.clone()),
        (Action::Command(Command::Resize { .. }), Ok(CommandResult::Moves(moves)))
            if moves.planned == 0 && moves.moving == 0 && moves.left > 0 =>
        {
            let cause = moves.blocked.first().map(|first| first.message.clone());
            Some(SafetyError::Rejected(cause.unwrap_or_else(|| "nothing can move".to_owned())))
        }
        _ => None,
    }
}

fn evacuating(
    observed: &ClusterState,
    moves: &MovesResponse,
    allowed: Throughput,
    now: Timestamp,
) -> (Scaling, Health) {
    let recorded = estimate::update(&observed.scaling, moves, now);
    let head = format!("removing {}", observed.listed(&recorded.removing));
    let idle = moves.moving == 0 && moves.planned == 0;
    if idle && let Some(first) = moves.blocked.first() {
        let topics = match recorded.blocked_topics.as_slice() {
            [] => "some partitions".to_owned(),
            [topic] => format!("topic {topic}"),
            topics => format!("topics {}", topics.join(", ")),
        };
        let text = format!("{head}: {topics} cannot move: {}", first.message);
        return (recorded, Health::stalled(Reason::ScaleDownBlocked, text));
    }
    let text = format!(
        "{head}: {} replicas to move, {} in progress, {}",
        moves.left,
        moves.moving,
        estimate::describe(&recorded, allowed, now)
    );
    (recorded, Health::reconciling(Reason::ScalingDown, text))
}

/// Spreading ends when no moves are running or possible.
fn spreading(
    scaling: Scaling,
    moves: &MovesResponse,
    (progress, allowed): (Health, Throughput),
    now: Timestamp,
) -> (Scaling, Health) {
    let idle = moves.moving == 0 && moves.planned == 0;
    if idle && (moves.left == 0 || !moves.blocked.is_empty()) {
        let rest = Scaling { removing: scaling.removing, ..Scaling::default() };
        let progress = match moves.blocked.first() {
            None => progress,
            Some(first) => {
                let text =
                    format!("{}: not everything moves: {}", progress.message(), first.message);
                Health::reconciling(Reason::ScalingUp, text)
            }
        };
        return (rest, progress);
    }
    let recorded = estimate::update(&scaling, moves, now);
    let text = format!(
        "{}: {} replicas to move, {} in progress, {}",
        progress.message(),
        moves.left,
        moves.moving,
        estimate::describe(&recorded, allowed, now)
    );
    (recorded, Health::reconciling(Reason::ScalingUp, text))
}
