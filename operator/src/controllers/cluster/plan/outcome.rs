//! Computes the status to record from an action's result. No I/O.

use crds::{Reason, Scaling};
use k8s_openapi::jiff::Timestamp;

use super::estimate::Allowed;
use super::scale_up::{with, without};
use super::{Action, Situation, estimate, unknown};
use crate::clients::safety::{Done, MovesAnswer, Order, SafetyFailure};
use crate::kubernetes::conditions::Verdict;

/// Returns the updated intent and the verdict.
pub(crate) fn outcome(
    situation: &Situation,
    action: &Action,
    said: Verdict,
    result: &Result<Done, SafetyFailure>,
    now: Timestamp,
) -> (Scaling, Verdict) {
    let scaling = situation.scaling.clone();
    let done = match result {
        Ok(done) => done,
        Err(failure) => return (scaling, unknown(said.message(), failure)),
    };
    match (action, done) {
        (Action::Intend(intent), _) => (Scaling::clone(intent), said),
        (Action::Forget { id, .. }, _) => {
            let removing = without(&scaling.removing, &[*id]);
            let rest = Scaling { removing, ..scaling };
            let none = rest.removing.is_empty() && rest.adding.is_empty();
            let replaced = Scaling { replacing: rest.replacing.clone(), ..Scaling::default() };
            (if none { replaced } else { rest }, said)
        }
        (Action::Order(Order::StopMoves(back)), _) => {
            let intent = Scaling {
                adding: with(&scaling.adding, back),
                removing: without(&scaling.removing, back),
                replacing: scaling.replacing,
                ..Scaling::default()
            };
            (intent, said)
        }
        (Action::Order(Order::Evacuate(_)), Done::Moves(moves)) => {
            let allowed = Allowed {
                bandwidth: situation.bandwidth,
                receivers: situation.wanted_brokers().len(),
            };
            evacuating(situation, moves, allowed, now)
        }
        (Action::Order(Order::Spread), Done::Moves(moves)) => {
            let receivers = without(&scaling.adding, &situation.controllers).len();
            let allowed = Allowed { bandwidth: situation.bandwidth, receivers };
            spreading(scaling, moves, (said, allowed), now)
        }
        _ => (scaling, said),
    }
}

/// Returns the error of an optional action: adding a voter, changing replication or raising feature
/// levels.
pub(crate) fn spared(
    action: &Action,
    result: &Result<Done, SafetyFailure>,
) -> Option<SafetyFailure> {
    match (action, result) {
        (
            Action::Order(Order::AddVoter { .. } | Order::Resize { .. } | Order::RaiseFeatures),
            Err(failure),
        ) => Some(failure.clone()),
        (Action::Order(Order::Resize { .. }), Ok(Done::Moves(moves)))
            if moves.planned == 0 && moves.moving == 0 && moves.left > 0 =>
        {
            let why = moves.blocked.first().map(|first| first.message.clone());
            Some(SafetyFailure::Refused(why.unwrap_or_else(|| "nothing can move".to_owned())))
        }
        _ => None,
    }
}

fn evacuating(
    situation: &Situation,
    moves: &MovesAnswer,
    allowed: Allowed,
    now: Timestamp,
) -> (Scaling, Verdict) {
    let noted = estimate::note(&situation.scaling, moves, now);
    let head = format!("removing {}", situation.listed(&noted.removing));
    let idle = moves.moving == 0 && moves.planned == 0;
    if idle && let Some(first) = moves.blocked.first() {
        let topics = match noted.blocked_topics.as_slice() {
            [] => "some partitions".to_owned(),
            [topic] => format!("topic {topic}"),
            topics => format!("topics {}", topics.join(", ")),
        };
        let text = format!("{head}: {topics} cannot move: {}", first.message);
        return (noted, Verdict::stalled(Reason::ScaleDownBlocked, text));
    }
    let text = format!(
        "{head}: {} replicas to move, {} in progress, {}",
        moves.left,
        moves.moving,
        estimate::words(&noted, allowed, now)
    );
    (noted, Verdict::working(Reason::ScalingDown, text))
}

/// Spreading ends when no moves are running or possible.
fn spreading(
    scaling: Scaling,
    moves: &MovesAnswer,
    (said, allowed): (Verdict, Allowed),
    now: Timestamp,
) -> (Scaling, Verdict) {
    let idle = moves.moving == 0 && moves.planned == 0;
    if idle && (moves.left == 0 || !moves.blocked.is_empty()) {
        let rest = Scaling { removing: scaling.removing, ..Scaling::default() };
        let said = match moves.blocked.first() {
            None => said,
            Some(first) => {
                let text = format!("{}: not everything moves: {}", said.message(), first.message);
                Verdict::working(Reason::ScalingUp, text)
            }
        };
        return (rest, said);
    }
    let noted = estimate::note(&scaling, moves, now);
    let text = format!(
        "{}: {} replicas to move, {} in progress, {}",
        said.message(),
        moves.left,
        moves.moving,
        estimate::words(&noted, allowed, now)
    );
    (noted, Verdict::working(Reason::ScalingUp, text))
}
