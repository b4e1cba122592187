//! Plans a Rebalance's next step and resulting status. No I/O.

use crds::rebalance::{LimitBefore, Progress, Proposal, ProposedMove, RebalancePhase};
use crds::{Reason, RebalanceStatus};

use crate::clients::safety::{MovesResponse, Obstacle, ProposalResponse, SafetyError};
use crate::kubernetes::Health;
use crate::workload::format_bytes;

/// Maximum number of moves listed in the status.
const MAX_LISTED: usize = 20;
// Stored in the status and matched after an upgrade, so the text must not change.
const COMPLETED_MESSAGE: &str = "all moves are made";

/// The planner's input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ObservedState {
    pub(crate) approved: bool,
    /// The last recorded phase.
    pub(crate) phase: RebalancePhase,
    /// Whether the phase was recorded for the current spec.
    pub(crate) is_current_generation: bool,
    /// Whether the cluster is moving partitions to scale.
    pub(crate) is_scaling: bool,
    /// Whether the previous throttle must still be recorded before overriding it.
    pub(crate) must_record_throttle: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// Request a proposal.
    Propose,
    /// Record the start of execution.
    Begin,
    /// Start the next moves and check progress.
    Move,
    /// Cancel the running moves.
    Stop,
    /// Nothing to do.
    Idle,
    Wait(Health),
}

pub(crate) fn next(observed: &ObservedState) -> Step {
    let is_executing = observed.phase == RebalancePhase::Executing;
    match observed.approved {
        false if is_executing => Step::Stop,
        false => Step::Propose,
        true if observed.phase == RebalancePhase::Completed && observed.is_current_generation => {
            Step::Idle
        }
        true if observed.is_scaling => {
            let text = "waiting until the Cluster has finished scaling";
            Step::Wait(Health::reconciling(Reason::ClusterNotReady, text))
        }
        true if is_executing && !observed.must_record_throttle => Step::Move,
        true => Step::Begin,
    }
}

type StatusUpdate = (RebalanceStatus, Health);

fn unknown(status: RebalanceStatus, operation: &str, failure: &SafetyError) -> StatusUpdate {
    let text = format!("{operation}: waiting for the brokers' answer: {failure}");
    (status, Health::reconciling(Reason::SafetyUnknown, text))
}

pub(crate) fn on_proposal(
    status: RebalanceStatus,
    response: Result<ProposalResponse, SafetyError>,
) -> StatusUpdate {
    let response = match response {
        Ok(response) => response,
        Err(failure) => return unknown(status, "planning", &failure),
    };
    let shown = response.partitions.into_iter().take(MAX_LISTED).map(|planned| ProposedMove {
        topic: planned.topic,
        partition: planned.partition,
        from: planned.from,
        to: planned.to,
    });
    let proposal = Proposal {
        moves: count(response.moves),
        bytes: count(response.bytes),
        partitions: shown.collect(),
        notes: response
            .blocked
            .iter()
            .map(blocked)
            .chain(response.notes.clone())
            .take(MAX_LISTED)
            .collect(),
    };
    let notes: String = proposal.notes.iter().map(|note| format!("; {note}")).collect();
    let health = if proposal.moves == 0 {
        let text = if response.blocked.is_empty() {
            "the brokers are balanced"
        } else {
            "nothing can move"
        };
        Health::Ready(Reason::ProposalReady, format!("{text}{notes}"))
    } else {
        let text = format!(
            "{} partitions would move and {} be copied; set spec.approved to true to do it{notes}",
            proposal.moves,
            format_bytes(proposal.bytes)
        );
        Health::Ready(Reason::ProposalReady, text)
    };
    let phase = Some(RebalancePhase::Proposed);
    (RebalanceStatus { phase, proposal: Some(proposal), progress: None, ..status }, health)
}

fn blocked(obstacle: &Obstacle) -> String {
    match &obstacle.topic {
        Some(topic) => format!("topic {topic}: {}", obstacle.message),
        None => obstacle.message.clone(),
    }
}

/// Records the start of execution and any throttle to restore.
pub(crate) fn on_begin(
    status: RebalanceStatus,
    before: Option<Result<LimitBefore, SafetyError>>,
) -> StatusUpdate {
    let limit_before = match before {
        None => status.limit_before,
        Some(Ok(before)) => Some(before),
        Some(Err(failure)) => return unknown(status, "limiting the moves", &failure),
    };
    let phase = Some(RebalancePhase::Executing);
    let health = Health::reconciling(Reason::Rebalancing, "the moves begin");
    (RebalanceStatus { phase, limit_before, ..status }, health)
}

pub(crate) fn is_done(moves: &MovesResponse) -> bool {
    moves.planned == 0 && moves.moving == 0
}

pub(crate) fn on_progress(
    status: RebalanceStatus,
    limit: Option<u64>,
    response: Result<MovesResponse, SafetyError>,
) -> StatusUpdate {
    let moves = match response {
        Ok(moves) => moves,
        Err(failure) => return unknown(status, "moving partitions", &failure),
    };
    if is_done(&moves) {
        let status = RebalanceStatus {
            phase: Some(RebalancePhase::Completed),
            progress: None,
            limit_before: None,
            ..status
        };
        return match moves.blocked.first() {
            None => (status, Health::ready(COMPLETED_MESSAGE)),
            Some(first) => {
                let text = format!("{COMPLETED_MESSAGE} except blocked ones: {}", blocked(first));
                (status, Health::ready(text))
            }
        };
    }
    let progress = Progress {
        partitions_left: count(moves.left),
        partitions_moving: count(moves.moving),
        bytes_left: count(moves.bytes_left),
    };
    let text = format!(
        "{} partitions left, {} of them in progress, {} to copy{}",
        moves.left,
        moves.moving,
        format_bytes(progress.bytes_left),
        limit.map_or_else(String::new, |limit| {
            format!(", at most {} per second per broker", format_bytes(count(limit)))
        })
    );
    let health = Health::reconciling(Reason::Rebalancing, text);
    (RebalanceStatus { progress: Some(progress), ..status }, health)
}

pub(crate) fn on_stop(status: RebalanceStatus, result: Result<(), SafetyError>) -> StatusUpdate {
    match result {
        Err(failure) => unknown(status, "stopping", &failure),
        Ok(()) => {
            let phase = Some(RebalancePhase::Proposed);
            let health = Health::reconciling(Reason::Rebalancing, "the moves have been stopped");
            (RebalanceStatus { phase, progress: None, limit_before: None, ..status }, health)
        }
    }
}

/// Keeps a completed rebalance's message, which lists what could not move.
pub(crate) fn idle(status: RebalanceStatus) -> StatusUpdate {
    let mut messages = status.conditions.iter().map(|condition| condition.message.as_str());
    let health = Health::ready(
        messages.find(|text| text.starts_with(COMPLETED_MESSAGE)).unwrap_or(COMPLETED_MESSAGE),
    );
    (status, health)
}

fn count(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
