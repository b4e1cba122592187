//! Plans a Rebalance's next step and resulting status. No I/O.

use crds::rebalance::{LimitBefore, Progress, Proposal, ProposedMove, RebalancePhase};
use crds::{Reason, RebalanceStatus};

use crate::clients::safety::{MovesAnswer, Obstacle, ProposalAnswer, SafetyFailure};
use crate::kubernetes::conditions::Verdict;
use crate::workload::format_bytes;

/// Maximum number of moves listed in the status.
const MAX_LISTED: usize = 20;
// Stored in the status and matched after an upgrade, so the text must not change.
const ALL_MADE: &str = "all moves are made";

/// The planner's input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Situation {
    pub(crate) approved: bool,
    /// The last recorded phase.
    pub(crate) phase: RebalancePhase,
    /// Whether the phase was recorded for the current spec.
    pub(crate) is_of_this_spec: bool,
    /// Whether the cluster is moving partitions to scale.
    pub(crate) scales: bool,
    /// Whether the previous throttle must still be recorded before overriding it.
    pub(crate) owes_note: bool,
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
    Rest,
    Wait(Verdict),
}

pub(crate) fn next(situation: &Situation) -> Step {
    let executing = situation.phase == RebalancePhase::Executing;
    match situation.approved {
        false if executing => Step::Stop,
        false => Step::Propose,
        true if situation.phase == RebalancePhase::Completed && situation.is_of_this_spec => {
            Step::Rest
        }
        true if situation.scales => {
            let text = "waiting until the Cluster has finished scaling";
            Step::Wait(Verdict::working(Reason::ClusterNotReady, text))
        }
        true if executing && !situation.owes_note => Step::Move,
        true => Step::Begin,
    }
}

type Noted = (RebalanceStatus, Verdict);

fn unknown(status: RebalanceStatus, doing: &str, failure: &SafetyFailure) -> Noted {
    let text = format!("{doing}: waiting for the brokers' answer: {failure}");
    (status, Verdict::working(Reason::SafetyUnknown, text))
}

pub(crate) fn proposed(
    status: RebalanceStatus,
    answer: Result<ProposalAnswer, SafetyFailure>,
) -> Noted {
    let answer = match answer {
        Ok(answer) => answer,
        Err(failure) => return unknown(status, "planning", &failure),
    };
    let shown = answer.partitions.into_iter().take(MAX_LISTED).map(|planned| ProposedMove {
        topic: planned.topic,
        partition: planned.partition,
        from: planned.from,
        to: planned.to,
    });
    let proposal = Proposal {
        moves: count(answer.moves),
        bytes: count(answer.bytes),
        partitions: shown.collect(),
        notes: answer
            .blocked
            .iter()
            .map(blocked)
            .chain(answer.notes.clone())
            .take(MAX_LISTED)
            .collect(),
    };
    let notes: String = proposal.notes.iter().map(|note| format!("; {note}")).collect();
    let verdict = if proposal.moves == 0 {
        let text =
            if answer.blocked.is_empty() { "the brokers are balanced" } else { "nothing can move" };
        Verdict::Ready(Reason::ProposalReady, format!("{text}{notes}"))
    } else {
        let text = format!(
            "{} partitions would move and {} be copied; set spec.approved to true to do it{notes}",
            proposal.moves,
            format_bytes(proposal.bytes)
        );
        Verdict::Ready(Reason::ProposalReady, text)
    };
    let phase = Some(RebalancePhase::Proposed);
    (RebalanceStatus { phase, proposal: Some(proposal), progress: None, ..status }, verdict)
}

fn blocked(obstacle: &Obstacle) -> String {
    match &obstacle.topic {
        Some(topic) => format!("topic {topic}: {}", obstacle.message),
        None => obstacle.message.clone(),
    }
}

/// Records the start of execution and any throttle to restore.
pub(crate) fn begun(
    status: RebalanceStatus,
    before: Option<Result<LimitBefore, SafetyFailure>>,
) -> Noted {
    let limit_before = match before {
        None => status.limit_before,
        Some(Ok(before)) => Some(before),
        Some(Err(failure)) => return unknown(status, "limiting the moves", &failure),
    };
    let phase = Some(RebalancePhase::Executing);
    let verdict = Verdict::working(Reason::Rebalancing, "the moves begin");
    (RebalanceStatus { phase, limit_before, ..status }, verdict)
}

pub(crate) fn is_done(moves: &MovesAnswer) -> bool {
    moves.planned == 0 && moves.moving == 0
}

pub(crate) fn moved(
    status: RebalanceStatus,
    limit: Option<u64>,
    answer: Result<MovesAnswer, SafetyFailure>,
) -> Noted {
    let moves = match answer {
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
            None => (status, Verdict::ready(ALL_MADE)),
            Some(first) => {
                let text = format!("{ALL_MADE} except blocked ones: {}", blocked(first));
                (status, Verdict::ready(text))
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
    let verdict = Verdict::working(Reason::Rebalancing, text);
    (RebalanceStatus { progress: Some(progress), ..status }, verdict)
}

pub(crate) fn stopped(status: RebalanceStatus, result: Result<(), SafetyFailure>) -> Noted {
    match result {
        Err(failure) => unknown(status, "stopping", &failure),
        Ok(()) => {
            let phase = Some(RebalancePhase::Proposed);
            let verdict = Verdict::working(Reason::Rebalancing, "the moves have been stopped");
            (RebalanceStatus { phase, progress: None, limit_before: None, ..status }, verdict)
        }
    }
}

/// Keeps a completed rebalance's message, which lists what could not move.
pub(crate) fn rested(status: RebalanceStatus) -> Noted {
    let mut messages = status.conditions.iter().map(|condition| condition.message.as_str());
    let verdict =
        Verdict::ready(messages.find(|text| text.starts_with(ALL_MADE)).unwrap_or(ALL_MADE));
    (status, verdict)
}

fn count(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}
