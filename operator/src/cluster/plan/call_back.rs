//! Brokers that have been removed, and got something before their pods ended.
//!
//! A broker runs for some seconds after it has been unregistered. Then it registers again, and a topic that is made in this time may have
//! its only replica there. Nobody but this broker can give it away.

use crds::Reason;

use super::{Action, Answers, Concern, Gate, Situation, Step, act, advice};
use crate::cluster::names;
use crate::safety::ReplicasAnswer;
use crate::verdict::Verdict;

/// Has a broker started again that is gone and has something alone, so that it is emptied like any other that goes. `left` is what is on
/// all that go.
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
    // Whatever else there is moves first.
    if lost.is_empty() || replicas < left.replicas {
        return Ok(None);
    }
    let text = format!("{text}: {}", lost.join("; "));
    Ok(Some(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text))))
}

/// Whether others would have to do without something that this broker can bring.
fn has_something_alone(left: &ReplicasAnswer) -> bool {
    let lost = left.unelectable.unwrap_or(0);
    left.replicas > 0 && left.sole.is_none_or(|sole| sole > lost)
}
