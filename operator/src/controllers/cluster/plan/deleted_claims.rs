//! Handles claims deleted without a replacement request, as by `kubectl delete pvc`. Kubernetes
//! keeps them until the pod stops, so restarts are blocked until a user decides.

use crds::Reason;

use super::{
    Action, Answers, Concern, Gate, Seen, Situation, Step, act, advice, first_possible, replace,
    volume_deletion, wait,
};
use crate::kubernetes::conditions::Verdict;
use crate::kubernetes::labels::REPLACE_VOLUME;

/// Waits while a terminating claim is held only by its pod.
pub(super) fn held_by_pod(situation: &Situation) -> Concern {
    let held = || situation.staying().filter(|b| b.is_last_hold());
    let Some(broker) = held().find(|b| replace::wish(situation, b).is_none()) else {
        let text = format!(
            "{} is not done yet, so nothing else is restarted",
            replace::doing(held().next()?.id)
        );
        return Some(wait(Reason::ReplacingVolume, text));
    };
    let (claim, pod) = (situation.claim(broker), situation.pod(broker.id));
    let another = if situation.is_alone() {
        advice::start_over(situation, broker)
    } else {
        format!(
            "to fill an empty one from the other brokers: kubectl annotate pvc {claim} {REPLACE_VOLUME}=true"
        )
    };
    let text = format!(
        "PersistentVolumeClaim {claim} was deleted, and all records on it are lost when pod \
         {pod} stops, so nothing is restarted; to keep the volume, set \
         persistentVolumeReclaimPolicy: Retain on its PersistentVolume; {another}"
    );
    Some(Step::Wait(Verdict::stalled(Reason::VolumeLost, text)))
}

/// Recreates each missing volume once its broker would join rather than bootstrap, and the others
/// have all its data.
pub(super) fn replace_gone(situation: &Situation, answers: &Answers) -> Concern {
    let gone = situation.staying().filter(|b| b.withheld);
    let step = |broker: &Seen| {
        let gate = if situation.is_alone() {
            bootstrap_again(situation, broker)
        } else if broker.joins {
            fill_another(situation, answers, broker)
        } else {
            have_join(situation, answers, broker)
        };
        gate.unwrap_or_else(|step| step)
    };
    first_possible(gone.map(|broker| Some(step(broker))))
}

/// Handles total data loss on the only broker.
fn bootstrap_again(situation: &Situation, broker: &Seen) -> Gate<Step> {
    let (id, claim) = (broker.id, situation.claim(broker));
    if broker.given_up {
        let text = format!("broker {id} recreates the cluster with an empty volume");
        let empty = Action::Empty { id, claim_uid: String::new(), anew: true };
        return Ok(act(empty, Reason::ReplacingVolume, text));
    }
    let anew = advice::start_over(situation, broker);
    let text = format!(
        "PersistentVolumeClaim {claim} was deleted, and with it the cluster's metadata: restore it, or, {anew}"
    );
    Err(Step::Wait(Verdict::stalled(Reason::VolumeLost, text)))
}

/// Recreates the claim, to be filled from the other brokers.
fn fill_another(situation: &Situation, answers: &Answers, broker: &Seen) -> Gate<Step> {
    match volume_deletion::may_be_recreated(situation, answers, broker) {
        Ok(()) => replace::begin_without_claim(situation, answers, broker),
        Err(Step::Wait(verdict)) if verdict.reason() == Reason::SafetyUnknown => {
            let claim = situation.claim(broker);
            let mut text = format!(
                "{}; PersistentVolumeClaim {claim} was deleted: restore it",
                verdict.message()
            );
            if is_most_of_the_quorum_gone(situation) {
                text = format!("{text}; or, {}", advice::start_all_over(situation));
            }
            Err(wait(Reason::SafetyUnknown, text))
        }
        Err(step) => Err(step),
    }
}

/// Returns whether too many volumes are known to be lost for a quorum, and any remaining brokers
/// have tried to form one.
fn is_most_of_the_quorum_gone(situation: &Situation) -> bool {
    let voters = &situation.voters;
    if voters.is_empty() || situation.staying().any(Seen::is_ready) {
        return false;
    }
    let left = voters.iter().filter(|id| situation.has_volume(**id)).count();
    left == 0 || (left * 2 <= voters.len() && situation.staying().any(Seen::has_run_for_long))
}

/// Configures the broker to join, if the cluster exists without it.
fn have_join(situation: &Situation, answers: &Answers, broker: &Seen) -> Gate<Step> {
    let (claim, pod) = (situation.claim(broker), situation.pod(broker.id));
    if broker.can_join {
        let text = format!(
            "pod {pod} has lost its volume, and is told to join the cluster with an empty one"
        );
        return Ok(act(Action::Replace(vec![broker.id]), Reason::ReplacingVolume, text));
    }
    match answers.quorum(&replace::doing(broker.id)) {
        Err(step @ Step::Ask(_)) => return Err(step),
        // This reconcile records the quorum state.
        Ok(quorum) if quorum.voters.iter().any(|voter| voter.id != broker.id) => {
            return Err(volume_deletion::unwritten(broker.id));
        }
        _ => {}
    }
    let anew = advice::start_all_over(situation);
    let text = format!(
        "PersistentVolumeClaim {claim} was deleted, and with it the only voter of the metadata \
         quorum: restore it, or, {anew}"
    );
    Err(Step::Wait(Verdict::stalled(Reason::VolumeLost, text)))
}

/// Returns a hint for a long-unready broker when no other is ready: its disk may have been wiped,
/// leaving it to wait for a cluster that no longer exists.
pub(super) fn perhaps_empty(situation: &Situation, broker: &Seen) -> Option<String> {
    if !broker.has_run_for_long() || situation.staying().any(Seen::is_ready) {
        return None;
    }
    let anew = if situation.is_alone() {
        advice::start_over(situation, broker)
    } else if situation.founded {
        advice::start_all_over(situation)
    } else {
        return None;
    };
    Some(format!("; see its log: if its volume has lost its content, restore that, or, {anew}"))
}
