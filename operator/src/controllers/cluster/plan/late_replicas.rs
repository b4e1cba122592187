//! Handles removed brokers that received replicas before their pods stopped.
//!
//! An unregistered broker runs for a few seconds and can register again. A topic created then may
//! have its only replica there, which only that broker can hand over.

use crds::Reason;

use super::{Action, Answers, Concern, Gate, Situation, Step, act, advice};
use crate::clients::safety::ReplicasAnswer;
use crate::kubernetes::conditions::Verdict;
use crate::names::cluster as names;

/// Restarts a removed broker that holds the only copy of some data, to drain it. `left` covers all
/// departing brokers.
pub(super) fn call_back(
    situation: &Situation,
    answers: &Answers,
    left: &ReplicasAnswer,
    text: &str,
) -> Gate<Concern> {
    let (mut lost, mut replicas) = (Vec::new(), 0);
    for id in situation.gone() {
        let alone = answers.replicas(text, &[id])?;
        if !has_something_alone(&alone) {
            continue;
        }
        let topics = advice::partitions_of(&alone.sole_topics);
        let came = format!("{topics} came to broker {id} while it stopped");
        if situation.claims.contains(&id) {
            let text = format!("{text}: {came}, so it starts again to move them off");
            return Ok(Some(act(Action::Create(vec![id]), Reason::ScalingDown, text)));
        }
        let claim = names::volume(&situation.name, id);
        lost.push(format!(
            "{came}, and PersistentVolumeClaim {claim} is gone: restore it, or delete these topics"
        ));
        replicas += alone.replicas;
    }
    // Move all other replicas first.
    if lost.is_empty() || replicas < left.replicas {
        return Ok(None);
    }
    let text = format!("{text}: {}", lost.join("; "));
    Ok(Some(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text))))
}

/// Returns whether this broker holds data that no other broker has.
fn has_something_alone(left: &ReplicasAnswer) -> bool {
    let lost = left.unelectable.unwrap_or(0);
    left.replicas > 0 && left.sole.is_none_or(|sole| sole > lost)
}
