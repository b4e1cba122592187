//! Waits for unready brokers.

use crds::Reason;

use super::{Concern, Situation, Step, deleted_claims, replace, roll};
use crate::kubernetes::conditions::Verdict;
use crate::workload::PodState;

/// Blocks further disruption while a remaining broker is unready.
pub(super) fn wait(situation: &Situation) -> Concern {
    let unready = situation.staying().find(|b| !b.is_ready() || b.evicted)?;
    let all = situation.staying().count();
    let ready = situation.staying().filter(|b| b.is_ready()).count();
    let noun = if situation.wants_controllers() { "nodes" } else { "brokers" };
    let head = match replace::progress(situation).or_else(|| roll::progress(situation)) {
        Some(progress) => format!("{progress}; {ready} of {all} {noun} ready"),
        None => format!("{ready} of {all} {noun} ready"),
    };
    let pod = situation.pod(unready.id);
    if let (false, Some(text)) = (unready.is_ready(), replace::lost(situation, unready)) {
        return Some(Step::Wait(Verdict::stalled(Reason::VolumeLost, format!("{head}; {text}"))));
    }
    let verdict = match &unready.pod {
        // For a broker with a pending replacement, that status is more informative.
        Some(PodState::Failing(text)) if replace::wish(situation, unready).is_none() => {
            Verdict::stalled(Reason::PodFailing, format!("{head}; pod {pod} {text}"))
        }
        Some(PodState::Failing(text) | PodState::Waiting(text)) => {
            let more = deleted_claims::perhaps_empty(situation, unready).unwrap_or_default();
            Verdict::working(Reason::PodsNotReady, format!("{head}; pod {pod} {text}{more}"))
        }
        Some(PodState::Ready) if unready.evicted => {
            Verdict::working(Reason::PodsNotReady, format!("{head}; pod {pod} is being evicted"))
        }
        Some(PodState::Ready) => Verdict::working(
            Reason::PodsNotReady,
            format!("{head}; pod {pod} is about to be replaced"),
        ),
        None => Verdict::working(
            Reason::PodsNotReady,
            format!("{head}; pod {pod} is about to be created"),
        ),
    };
    Some(Step::Wait(verdict))
}
