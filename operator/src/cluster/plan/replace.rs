//! A broker's volume is replaced by an empty one, because a person asked for it or because it is lost, and filled again
//! from the other brokers.
//!
//! | step | what makes it safe to be killed at |
//! |---|---|
//! | it is written down which claim of which broker goes | nothing has been done |
//! | the broker's vote is taken away, after another broker has got one where one can | as any change of the voters |
//! | a broker that would found another cluster on an empty volume gets the StatefulSet by which it joins | it is the one that the spec asks for |
//! | claim and pod are deleted | both are named by UID, and the others are asked anew before each of the two |
//! | claim and pod are made anew, by the operator and the StatefulSet | they are what the spec asks for |
//! | the vote is given back: [`super::voters::gain`] | as any change of the voters |
//! | it is waited for until the broker has everything: [`super::refill`] | nothing is done |
//!
//! One broker at a time. What the brokers do not know to be in sync elsewhere is never given up unless a person said
//! that it may be lost; no answer is a no.

use crds::{Reason, Replacing, Scaling};

use super::emptying::{may_be_emptied, ready_to_go};
use super::refill::directories;
use super::volume::{Request, Volume};
use super::{
    Action, Answers, Concern, Gate, Seen, Situation, Step, act, advice, first_possible, wait,
};
use crate::cluster::names;
use crate::labels::REPLACE_VOLUME;

/// Begins a replacement, or takes the next step of the one that is written down, until its old claim is gone. The rest comes by itself,
/// and [`super::refill`] waits for it.
pub(super) fn replace(situation: &Situation, answers: &Answers) -> Concern {
    let Some(replacing) = &situation.scaling.replacing else {
        return begin(situation, answers, |_| true);
    };
    let id = replacing.id;
    let Some(broker) = situation.staying().find(|b| b.id == id) else {
        return Some(stop(
            situation,
            format!("broker {id} is being removed, so its volume is not replaced"),
        ));
    };
    let volume = broker.volume.as_ref()?;
    if volume.uid == replacing.claim_uid {
        let step = Some(empty_old(situation, answers, broker, volume).unwrap_or_else(|step| step));
        // One that works keeps its volume until everybody else does too: another one whose volume is lost comes first.
        let is_first = |other: &Seen| broker.works() && broker.holds && !other.works();
        return first_possible([step, begin(situation, answers, is_first)]);
    }
    // The new one is there, and may be lost in its turn. Before it is filled no other broker is disturbed that works.
    begin(situation, answers, |other| other.id == id || !other.works())
}

/// What is being replaced, while a pod is on its way.
pub(super) fn progress(situation: &Situation) -> Option<String> {
    situation.scaling.replacing.as_ref().map(|replacing| doing(replacing.id))
}

/// What to say of a broker whose volume is lost, and that nobody asked to replace.
pub(super) fn lost(situation: &Situation, broker: &Seen) -> Option<String> {
    let is_lost = broker.volume.as_ref().is_some_and(|volume| volume.lost);
    if !is_lost || wish(situation, broker).is_some() {
        return None;
    }
    let claim = names::volume(&situation.name, broker.id);
    if situation.is_alone() {
        let anew = advice::begin_anew(situation, broker);
        return Some(format!(
            "the volume of PersistentVolumeClaim {claim} does not exist any more, and with it the cluster's metadata; restore it, or, {anew}"
        ));
    }
    Some(format!(
        "the volume of PersistentVolumeClaim {claim} does not exist any more; restore it, or have it replaced by an \
         empty one: kubectl annotate pvc {claim} {REPLACE_VOLUME}=true, or whenLost: Replace in the spec"
    ))
}

pub(super) fn doing(id: i32) -> String {
    format!("replacing the volume of broker {id}")
}

/// Whether this broker's volume is to be replaced.
pub(super) fn wish(situation: &Situation, broker: &Seen) -> Option<Request> {
    let volume = broker.volume.as_ref()?;
    let policy = situation.replace_lost && volume.lost;
    volume.request.or(policy.then_some(Request::Safely))
}

/// Begins with the first broker of these whose volume is to be replaced and may be.
fn begin(situation: &Situation, answers: &Answers, is_meant: impl Fn(&Seen) -> bool) -> Concern {
    first_possible(situation.staying().filter(|broker| is_meant(broker)).map(|broker| {
        let (request, volume) = (wish(situation, broker)?, broker.volume.as_ref()?);
        let step = begin_with(situation, answers, broker, request, volume);
        Some(step.unwrap_or_else(|step| step))
    }))
}

fn begin_with(
    situation: &Situation,
    answers: &Answers,
    broker: &Seen,
    request: Request,
    volume: &Volume,
) -> Gate<Step> {
    may_be_emptied(situation, answers, broker, request)?;
    let directory_ids = if situation.is_alone() {
        Vec::new()
    } else {
        directories(&answers.quorum(&doing(broker.id))?, broker.id)
    };
    Ok(intend(situation, broker.id, volume.uid.clone(), directory_ids))
}

/// Writes down that a volume that is gone already is replaced: from then on it is as if that had been asked for.
pub(super) fn begin_without_claim(
    situation: &Situation,
    answers: &Answers,
    broker: &Seen,
) -> Gate<Step> {
    let text = doing(broker.id);
    if let Some(other) = without_new_claim(situation) {
        // What is written down lets one claim be made. It may take a person to make room for that.
        let text = format!("{text} waits until broker {other} has its new one");
        return Err(wait(Reason::ReplacingVolume, text));
    }
    let directory_ids = match answers.quorum(&text) {
        Ok(quorum) => directories(&quorum, broker.id),
        Err(step @ Step::Ask(_)) => return Err(step),
        // The quorum may well wait for this very broker.
        Err(_) => Vec::new(),
    };
    Ok(intend(situation, broker.id, String::new(), directory_ids))
}

/// The broker that is about to get its new claim.
fn without_new_claim(situation: &Situation) -> Option<i32> {
    let id = situation.scaling.replacing.as_ref()?.id;
    let broker = situation.staying().find(|b| b.id == id)?;
    (broker.volume.is_none() && !broker.withheld).then_some(id)
}

fn intend(situation: &Situation, id: i32, claim_uid: String, directory_ids: Vec<String>) -> Step {
    let replacing = Replacing { id, claim_uid, directory_ids };
    let intent = Scaling { replacing: Some(replacing), ..situation.scaling.clone() };
    act(Action::Intend(Box::new(intent)), Reason::ReplacingVolume, doing(id))
}

/// Whether a broker's volume is about to go, as is written down.
pub(super) fn is_about_to_go(situation: &Situation, broker: &Seen) -> bool {
    let volume = broker.volume.as_ref();
    situation.scaling.replacing.as_ref().is_some_and(|replacing| {
        replacing.id == broker.id && volume.is_some_and(|v| v.uid == replacing.claim_uid)
    })
}

/// Has the old volume deleted once nothing is in the way.
fn empty_old(
    situation: &Situation,
    answers: &Answers,
    broker: &Seen,
    volume: &Volume,
) -> Gate<Step> {
    let id = broker.id;
    if volume.deleted && !broker.holds {
        let text = format!("{}: {}", doing(id), awaited_deletion(situation, id));
        return Err(wait(Reason::ReplacingVolume, text));
    }
    let Some(request) = wish(situation, broker) else {
        return Ok(stop(
            situation,
            format!("the replacement of the volume of broker {id} is cancelled"),
        ));
    };
    ready_to_go(situation, answers, broker, request)?;
    let text = format!("{}: it is deleted, and an empty one takes its place", doing(id));
    let (claim_uid, anew) = (volume.uid.clone(), situation.is_alone());
    Ok(act(Action::Empty { id, claim_uid, anew }, Reason::ReplacingVolume, text))
}

pub(super) fn awaited_deletion(situation: &Situation, id: i32) -> String {
    format!(
        "waiting until pod {} and its volume are gone; if its node is permanently lost, delete the Node",
        situation.pod(id)
    )
}

/// Nothing has been deleted, and nothing will be; or everything is done.
pub(super) fn stop(situation: &Situation, text: String) -> Step {
    act(end(situation), Reason::ReplacingVolume, text)
}

/// Writes down that no volume is being replaced any more.
pub(super) fn end(situation: &Situation) -> Action {
    let intent = Scaling { replacing: None, ..situation.scaling.clone() };
    Action::Intend(Box::new(intent))
}
