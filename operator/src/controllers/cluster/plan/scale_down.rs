//! Scale-down: drains surplus brokers, removes their votes, unregisters and deletes them, then
//! cleans up.

use crds::{Reason, Scaling};

use super::late_replicas::call_back;
use super::scale_up::{with, without};
use super::{
    Action, Answers, Concern, Situation, Step, act, advice, internal_topics, voters, wait,
};
use crate::clients::safety::Order;
use crate::kubernetes::conditions::Verdict;

/// Cancels the drain of brokers that are wanted again, and schedules moving partitions back.
pub(super) fn reprieve(situation: &Situation) -> Concern {
    let wanted = |id: &i32| situation.wanted.contains(id);
    let back: Vec<i32> = situation.scaling.removing.iter().copied().filter(wanted).collect();
    if back.is_empty() {
        return None;
    }
    let text = format!("the removal of {} is cancelled", situation.listed(&back));
    Some(act(Action::Order(Order::StopMoves(back)), Reason::ScalingUp, text))
}

pub(super) fn shrink(situation: &Situation, answers: &Answers) -> Concern {
    let leaving = situation.leaving();
    let scaling = &situation.scaling;
    // A node that was to be created again may still be registered from its previous removal.
    let abandoned = without(&scaling.adding, &situation.wanted);
    let going = with(&with(&scaling.removing, &leaving), &abandoned);
    if going.is_empty() {
        return None;
    }
    let text = format!("removing {}", situation.listed(&going));
    if going != scaling.removing || going.iter().any(|id| scaling.adding.contains(id)) {
        let intent = Scaling {
            adding: without(&scaling.adding, &going),
            removing: going,
            replacing: scaling.replacing.clone(),
            ..Scaling::default()
        };
        return Some(act(Action::Intend(Box::new(intent)), Reason::ScalingDown, text));
    }
    Some(remove(situation, answers, &leaving, &text).unwrap_or_else(|step| step))
}

fn remove(
    situation: &Situation,
    answers: &Answers,
    leaving: &[i32],
    text: &str,
) -> Result<Step, Step> {
    let going = &situation.scaling.removing;
    let left = answers.replicas(text, going)?;
    if left.replicas > 0 {
        if let Some(step) = call_back(situation, answers, &left, text)? {
            return Ok(step);
        }
        // Other replicas have been added by now, in case no departing broker can be elected.
        if left.moving > 0 && left.unelectable == Some(left.replicas) {
            let text = format!("{text}: {}", advice::elect(&left.unelectable_topics));
            return Ok(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text)));
        }
        internal_topics::fewer(situation, answers, &left, text)?;
        let order = Action::Order(Order::Evacuate(going.clone()));
        return Ok(act(order, Reason::ScalingDown, text));
    }
    if left.moving > 0 {
        let text = format!("{text}: {} moves are being completed", left.moving);
        return Ok(wait(Reason::ScalingDown, text));
    }
    if let Some(step) = voters::without(situation, answers, going, text)? {
        return Ok(step);
    }
    if let Some(id) = leaving.last() {
        let text =
            format!("{text}: nothing is left on {}, which stops now", situation.listed(&[*id]));
        return Ok(act(Action::Retire(*id), Reason::ScalingDown, text));
    }
    let gone = going.iter().find(|id| !situation.lingering.contains(id));
    Ok(match gone {
        None => wait(Reason::ScalingDown, format!("{text}: waiting until their pods are gone")),
        Some(id) => {
            let delete_volume = situation.delete_volumes;
            act(Action::Forget { id: *id, delete_volume }, Reason::ScalingDown, text)
        }
    })
}
