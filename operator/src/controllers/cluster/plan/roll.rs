//! Rolling restarts of outdated brokers, one at a time and subject to safety checks. [`roll_zone`]
//! is tried first if the spec allows batches.

use crds::Reason;

use super::{
    Action, ClusterState, Decision, NodeState, Precondition, Responses, Step, act,
    first_actionable, roll_zone, wait,
};
use crate::clients::safety::{Query, RestartResponse};

/// Updates a failing broker immediately, so that a broken spec can be corrected. Skips brokers that
/// are recovering their logs, or that may be healthy despite an unreachable node or a slow probe.
pub(super) fn restart_failing(observed: &ClusterState, responses: &Responses) -> Decision {
    // Do not restart a pod that holds a terminating claim, or one that still needs a volume.
    let is_failing =
        |b: &&NodeState| !b.current && !b.is_ready() && !b.holds_deleted_claim() && !b.withheld;
    first_actionable(observed.remaining().filter(is_failing).map(|broker| {
        let Err(step) = check_restartable(observed, responses, broker) else {
            let pod = observed.pod(broker.id);
            let text = format!("pod {pod} is not ready and gets its changed spec");
            return Some(act(Action::Restart(vec![broker.id]), Reason::Rolling, text));
        };
        Some(step)
    }))
}

/// Passes if an unready broker is really down, or returns the prerequisite step.
fn check_restartable(
    observed: &ClusterState,
    responses: &Responses,
    broker: &NodeState,
) -> Precondition {
    let pod = observed.pod(broker.id);
    if broker.node_unreachable {
        let text =
            format!("the node of pod {pod} is unreachable; its changed spec waits for the node");
        return Err(wait(Reason::Rolling, text));
    }
    if broker.starting && responses.is_recovering(&format!("changing pod {pod}"), broker.id)? {
        let text = format!("pod {pod} recovers its log; its changed spec waits for that");
        return Err(wait(Reason::Rolling, text));
    }
    if !broker.container_running {
        return Ok(());
    }
    // The cluster must tolerate losing all unready brokers, whatever the cause.
    let unready: Vec<i32> =
        observed.brokers.iter().filter(|b| !b.is_ready()).map(|b| b.id).collect();
    match responses.restart(&format!("changing pod {pod}"), &unready) {
        Ok(response) if !response.safe => {
            let cause = response.reasons.first();
            let cause = cause.map_or("the brokers report that it is not safe", |r| &r.message);
            let text = format!("pod {pod} runs and is not ready; its changed spec waits: {cause}");
            Err(wait(Reason::Rolling, text))
        }
        Ok(_) => Ok(()),
        // The cluster is confirmed down. A mere lack of responses would not prove that.
        Err(_) if responses.are_leaderless(&Query::Restart(unready)) => Ok(()),
        Err(step) => Err(step),
    }
}

/// Restarts the next outdated broker once all are ready. The active controller is last, so that it
/// fails over only once.
pub(super) fn roll(observed: &ClusterState, responses: &Responses) -> Decision {
    let stale: Vec<&NodeState> = observed.remaining().filter(|b| !b.current).collect();
    let (first, second) = (stale.first()?, stale.get(1));
    if observed.brokers.len() == 1 {
        // No other broker could take over, so there is nothing to wait for.
        return Some(restart(observed, first, ""));
    }
    if let Some(step) = roll_zone::roll(observed, responses, &stale) {
        return Some(step);
    }
    let mut broker = *first;
    let mut check = check_restart(observed, responses, broker, second.is_some());
    if let (RestartCheck::Controller, Some(second)) = (&check, second) {
        broker = second;
        check = check_restart(observed, responses, broker, false);
    }
    Some(match check {
        RestartCheck::Safe(cost) => restart(observed, broker, &cost),
        RestartCheck::Blocked(step) => step,
        // Unreachable, since there is no other candidate.
        RestartCheck::Controller => {
            wait(Reason::Rolling, format!("{} waits", describe_position(observed, broker)))
        }
    })
}

enum RestartCheck {
    /// Safe to restart, with a description of the impact.
    Safe(String),
    /// The active controller, deferred until the others have restarted.
    Controller,
    Blocked(Step),
}

fn check_restart(
    observed: &ClusterState,
    responses: &Responses,
    broker: &NodeState,
    has_other_candidates: bool,
) -> RestartCheck {
    let operation = describe_position(observed, broker);
    let response = match responses.restart(&operation, &[broker.id]) {
        Ok(response) => response,
        Err(step) => return RestartCheck::Blocked(step),
    };
    if has_other_candidates && response.controller == Some(broker.id) {
        return RestartCheck::Controller;
    }
    if response.safe {
        return RestartCheck::Safe(impact(&response));
    }
    if response.reasons.iter().all(|r| r.kind == "quorum") && !response.reasons.is_empty() {
        // A sole voter cannot hand over, so there is nothing to wait for.
        match responses.quorum(&operation) {
            Ok(quorum) if quorum.voters.len() == 1 => return RestartCheck::Safe(impact(&response)),
            Ok(_) => {}
            Err(step) => return RestartCheck::Blocked(step),
        }
    }
    let cause =
        response.reasons.first().map_or("the brokers report that it is not safe", |r| &r.message);
    let more = response.reasons.len().saturating_sub(1);
    let more = if more == 0 { String::new() } else { format!(" (and {more} more)") };
    RestartCheck::Blocked(wait(Reason::Rolling, format!("{operation} waits: {cause}{more}")))
}

/// Describes the unavoidable impact of a restart.
fn impact(response: &RestartResponse) -> String {
    match response.unavoidable.len() {
        0 => String::new(),
        1 => "; 1 partition without another replica is offline meanwhile".to_owned(),
        more => format!("; {more} partitions without another replica are offline meanwhile"),
    }
}

fn restart(observed: &ClusterState, broker: &NodeState, cost: &str) -> Step {
    let text = format!("{} restarts{cost}", describe_position(observed, broker));
    act(Action::Restart(vec![broker.id]), Reason::Rolling, text)
}

/// Formats the pod's position in the rolling update.
pub(super) fn describe_position(observed: &ClusterState, next: &NodeState) -> String {
    let total = observed.remaining().count();
    let updated = observed.remaining().filter(|b| b.current).count();
    format!("rolling pod {} of {total}: {}", updated + 1, observed.pod(next.id))
}

/// Describes a rolling update's progress while a pod is starting.
pub(super) fn progress(observed: &ClusterState) -> Option<String> {
    let total = observed.remaining().count();
    let updated = observed.remaining().filter(|b| b.current).count();
    (updated < total && updated > 0).then(|| format!("rolling, {updated} of {total} pods changed"))
}
