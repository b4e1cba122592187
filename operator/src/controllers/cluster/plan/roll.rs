//! Rolling restarts of outdated brokers, one at a time and subject to safety checks. [`roll_zone`]
//! is tried first if the spec allows batches.

use crds::Reason;

use super::{
    Action, Answers, Concern, Gate, Seen, Situation, Step, act, first_possible, roll_zone, wait,
};
use crate::clients::safety::{Question, RestartAnswer};

/// Updates a failing broker immediately, so that a broken spec can be corrected. Skips brokers that
/// are recovering their logs, or that may be healthy despite an unreachable node or a slow probe.
pub(super) fn correct(situation: &Situation, answers: &Answers) -> Concern {
    // Do not restart a pod that holds a terminating claim, or one that still needs a volume.
    let is_wrong = |b: &&Seen| !b.current && !b.is_ready() && !b.is_last_hold() && !b.withheld;
    first_possible(situation.staying().filter(is_wrong).map(|broker| {
        let Err(step) = may_be_corrected(situation, answers, broker) else {
            let pod = situation.pod(broker.id);
            let text = format!("pod {pod} is not ready and gets its changed spec");
            return Some(act(Action::Replace(vec![broker.id]), Reason::Rolling, text));
        };
        Some(step)
    }))
}

/// Passes if an unready broker is really down, or returns the prerequisite step.
fn may_be_corrected(situation: &Situation, answers: &Answers, broker: &Seen) -> Gate {
    let pod = situation.pod(broker.id);
    if broker.unheard {
        let text =
            format!("the node of pod {pod} is unreachable; its changed spec waits for the node");
        return Err(wait(Reason::Rolling, text));
    }
    if broker.starting && answers.recovers(&format!("changing pod {pod}"), broker.id)? {
        let text = format!("pod {pod} recovers its log; its changed spec waits for that");
        return Err(wait(Reason::Rolling, text));
    }
    if !broker.runs {
        return Ok(());
    }
    // The cluster must tolerate losing all unready brokers, whatever the cause.
    let unready: Vec<i32> =
        situation.brokers.iter().filter(|b| !b.is_ready()).map(|b| b.id).collect();
    match answers.restart(&format!("changing pod {pod}"), &unready) {
        Ok(answer) if !answer.safe => {
            let why = answer.reasons.first();
            let why = why.map_or("the brokers report that it is not safe", |r| &r.message);
            let text = format!("pod {pod} runs and is not ready; its changed spec waits: {why}");
            Err(wait(Reason::Rolling, text))
        }
        Ok(_) => Ok(()),
        // The cluster is confirmed down. A mere lack of responses would not prove that.
        Err(_) if answers.are_leaderless(&Question::Restart(unready)) => Ok(()),
        Err(step) => Err(step),
    }
}

/// Restarts the next outdated broker once all are ready. The active controller is last, so that it
/// fails over only once.
pub(super) fn roll(situation: &Situation, answers: &Answers) -> Concern {
    let stale: Vec<&Seen> = situation.staying().filter(|b| !b.current).collect();
    let (first, second) = (stale.first()?, stale.get(1));
    if situation.brokers.len() == 1 {
        // No other broker could take over, so there is nothing to wait for.
        return Some(restart(situation, first, ""));
    }
    if let Some(step) = roll_zone::roll(situation, answers, &stale) {
        return Some(step);
    }
    let mut broker = *first;
    let mut turn = may_go(situation, answers, broker, second.is_some());
    if let (Turn::Controller, Some(second)) = (&turn, second) {
        broker = second;
        turn = may_go(situation, answers, broker, false);
    }
    Some(match turn {
        Turn::Go(cost) => restart(situation, broker, &cost),
        Turn::Not(step) => step,
        // Unreachable, since there is no other candidate.
        Turn::Controller => wait(Reason::Rolling, format!("{} waits", head(situation, broker))),
    })
}

enum Turn {
    /// Safe to restart, with a description of the impact.
    Go(String),
    /// The active controller, deferred until the others have restarted.
    Controller,
    Not(Step),
}

fn may_go(situation: &Situation, answers: &Answers, broker: &Seen, others: bool) -> Turn {
    let doing = head(situation, broker);
    let answer = match answers.restart(&doing, &[broker.id]) {
        Ok(answer) => answer,
        Err(step) => return Turn::Not(step),
    };
    if others && answer.controller == Some(broker.id) {
        return Turn::Controller;
    }
    if answer.safe {
        return Turn::Go(away(&answer));
    }
    if answer.reasons.iter().all(|r| r.kind == "quorum") && !answer.reasons.is_empty() {
        // A sole voter cannot hand over, so there is nothing to wait for.
        match answers.quorum(&doing) {
            Ok(quorum) if quorum.voters.len() == 1 => return Turn::Go(away(&answer)),
            Ok(_) => {}
            Err(step) => return Turn::Not(step),
        }
    }
    let why =
        answer.reasons.first().map_or("the brokers report that it is not safe", |r| &r.message);
    let more = answer.reasons.len().saturating_sub(1);
    let more = if more == 0 { String::new() } else { format!(" (and {more} more)") };
    Turn::Not(wait(Reason::Rolling, format!("{doing} waits: {why}{more}")))
}

/// Describes the unavoidable impact of a restart.
fn away(answer: &RestartAnswer) -> String {
    match answer.unavoidable.len() {
        0 => String::new(),
        1 => "; 1 partition without another replica is offline meanwhile".to_owned(),
        more => format!("; {more} partitions without another replica are offline meanwhile"),
    }
}

fn restart(situation: &Situation, broker: &Seen, cost: &str) -> Step {
    let text = format!("{} restarts{cost}", head(situation, broker));
    act(Action::Replace(vec![broker.id]), Reason::Rolling, text)
}

/// Formats the pod's position in the rolling update.
pub(super) fn head(situation: &Situation, next: &Seen) -> String {
    let all = situation.staying().count();
    let changed = situation.staying().filter(|b| b.current).count();
    format!("rolling pod {} of {all}: {}", changed + 1, situation.pod(next.id))
}

/// Describes a rolling update's progress while a pod is starting.
pub(super) fn progress(situation: &Situation) -> Option<String> {
    let all = situation.staying().count();
    let changed = situation.staying().filter(|b| b.current).count();
    (changed < all && changed > 0).then(|| format!("rolling, {changed} of {all} pods changed"))
}
