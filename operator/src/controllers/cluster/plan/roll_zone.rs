//! Restarts several brokers of one zone together if the cluster confirms that this is safe.
//!
//! `quorum::safety::may_stop` checks that all partitions keep their minimum ISR and the quorum its
//! majority. That is likely within a zone, since replicas span zones, and a failure of that zone
//! costs no more than the restart. Every subset of a safe set is safe, so the operator may crash
//! midway.

use crds::Reason;

use super::{Action, ClusterState, Decision, NodeState, Responses, Step, act, roll};

/// Restarts the next batch of `stale` brokers, if it has more than one.
pub(super) fn roll(
    observed: &ClusterState,
    responses: &Responses,
    stale: &[&NodeState],
) -> Decision {
    // Try the spec on one broker first, in case it is broken.
    let tried = observed.remaining().any(|b| b.current);
    if observed.max_unavailable < 2 || !tried {
        return None;
    }
    next_set(observed, responses, stale).unwrap_or_else(Some)
}

fn next_set(
    observed: &ClusterState,
    responses: &Responses,
    stale: &[&NodeState],
) -> Result<Option<Step>, Step> {
    let [first, _, ..] = stale else { return Ok(None) };
    // The single-broker query is needed anyway and identifies the active controller.
    let response = responses.restart(&roll::head(observed, first), &[first.id])?;
    let Some(controller) = response.controller else { return Ok(None) };
    let others: Vec<&NodeState> = stale.iter().copied().filter(|b| b.id != controller).collect();
    let Some(zone) = others.first().and_then(|b| b.zone.as_ref()) else { return Ok(None) };
    let mut set: Vec<i32> =
        others.iter().filter(|b| b.zone.as_ref() == Some(zone)).map(|b| b.id).collect();
    set.truncate(observed.max_unavailable);
    while set.len() > 1 {
        let operation = head(observed, zone, &set);
        let response = responses.restart(&operation, &set)?;
        // The active controller may have changed between queries.
        let controls = response.controller.is_none_or(|id| set.contains(&id));
        if response.safe && !controls {
            let text = format!("{operation} restart together");
            return Ok(Some(act(Action::Restart(set), Reason::Rolling, text)));
        }
        let half = if set.len() == 2 { 1 } else { set.len().div_ceil(2) };
        set.truncate(half);
    }
    Ok(None)
}

/// Formats the batch's position in the rolling update.
fn head(observed: &ClusterState, zone: &str, set: &[i32]) -> String {
    let all = observed.remaining().count();
    let changed = observed.remaining().filter(|b| b.current).count();
    let pods: Vec<String> = set.iter().map(|id| observed.pod(*id)).collect();
    format!(
        "rolling pods {} to {} of {all}, zone {zone}: {}",
        changed + 1,
        changed + set.len(),
        pods.join(", ")
    )
}
