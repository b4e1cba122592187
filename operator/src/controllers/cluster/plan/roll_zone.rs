//! Restarts several brokers of one zone together if the cluster confirms that this is safe.
//!
//! `quorum::safety::may_stop` checks that all partitions keep their minimum ISR and the quorum its
//! majority. That is likely within a zone, since replicas span zones, and a failure of that zone
//! costs no more than the restart. Every subset of a safe set is safe, so the operator may crash
//! midway.

use crds::Reason;

use super::{Action, Answers, Concern, Seen, Situation, Step, act, roll};

/// Restarts the next batch of `stale` brokers, if it has more than one.
pub(super) fn roll(situation: &Situation, answers: &Answers, stale: &[&Seen]) -> Concern {
    // Try the spec on one broker first, in case it is broken.
    let tried = situation.staying().any(|b| b.current);
    if situation.together < 2 || !tried {
        return None;
    }
    next_set(situation, answers, stale).unwrap_or_else(Some)
}

fn next_set(
    situation: &Situation,
    answers: &Answers,
    stale: &[&Seen],
) -> Result<Option<Step>, Step> {
    let [first, _, ..] = stale else { return Ok(None) };
    // The single-broker query is needed anyway and identifies the active controller.
    let answer = answers.restart(&roll::head(situation, first), &[first.id])?;
    let Some(controller) = answer.controller else { return Ok(None) };
    let others: Vec<&Seen> = stale.iter().copied().filter(|b| b.id != controller).collect();
    let Some(zone) = others.first().and_then(|b| b.zone.as_ref()) else { return Ok(None) };
    let mut set: Vec<i32> =
        others.iter().filter(|b| b.zone.as_ref() == Some(zone)).map(|b| b.id).collect();
    set.truncate(situation.together);
    while set.len() > 1 {
        let doing = head(situation, zone, &set);
        let answer = answers.restart(&doing, &set)?;
        // The active controller may have changed between queries.
        let controls = answer.controller.is_none_or(|id| set.contains(&id));
        if answer.safe && !controls {
            let text = format!("{doing} restart together");
            return Ok(Some(act(Action::Replace(set), Reason::Rolling, text)));
        }
        let half = if set.len() == 2 { 1 } else { set.len().div_ceil(2) };
        set.truncate(half);
    }
    Ok(None)
}

/// Formats the batch's position in the rolling update.
fn head(situation: &Situation, zone: &str, set: &[i32]) -> String {
    let all = situation.staying().count();
    let changed = situation.staying().filter(|b| b.current).count();
    let pods: Vec<String> = set.iter().map(|id| situation.pod(*id)).collect();
    format!(
        "rolling pods {} to {} of {all}, zone {zone}: {}",
        changed + 1,
        changed + set.len(),
        pods.join(", ")
    )
}
