//! Replaces a broker's volume on request or after loss, and refills it from the other brokers.
//!
//! | step | why a crash is safe |
//! |---|---|
//! | record the broker and claim | nothing has changed |
//! | remove the voter, after adding another where possible | as for any voter change |
//! | update the StatefulSet if the broker would bootstrap on an empty volume | it matches the spec |
//! | delete the claim and pod | both use UID preconditions, and safety is rechecked before each |
//! | the operator and StatefulSet recreate the claim and pod | they match the spec |
//! | add the voter again: [`super::voters::gain`] | as for any voter change |
//! | wait for the broker to catch up: [`super::catch_up`] | nothing changes |
//!
//! One broker is replaced at a time. Data not confirmed to be in sync elsewhere is deleted only if
//! a user accepts the loss. No response counts as unsafe.

use crds::{Reason, Replacing, Scaling};

use super::catch_up::directories;
use super::volume::{Request, Volume};
use super::volume_deletion::{may_be_emptied, ready_to_go};
use super::{
    Action, Answers, Concern, Gate, Seen, Situation, Step, act, advice, first_possible, wait,
};
use crate::kubernetes::labels::REPLACE_VOLUME;

/// Starts or advances a replacement until the old claim is gone. [`super::catch_up`] waits for the
/// rest.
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
        // A healthy broker keeps its volume until all others are healthy. Lost volumes take
        // priority.
        let is_first = |other: &Seen| broker.works() && broker.holds && !other.works();
        return first_possible([step, begin(situation, answers, is_first)]);
    }
    // The new volume may be lost too. No other healthy broker is disrupted until it is filled.
    begin(situation, answers, |other| other.id == id || !other.works())
}

/// Describes the replacement while its pod is starting.
pub(super) fn progress(situation: &Situation) -> Option<String> {
    situation.scaling.replacing.as_ref().map(|replacing| doing(replacing.id))
}

/// Describes a lost volume with no replacement request.
pub(super) fn lost(situation: &Situation, broker: &Seen) -> Option<String> {
    let lost = broker.volume.as_ref()?.lost.as_ref()?;
    if wish(situation, broker).is_some() {
        return None;
    }
    let claim = situation.claim(broker);
    if situation.is_alone() {
        let anew = advice::start_over(situation, broker);
        return Some(format!(
            "the volume of PersistentVolumeClaim {lost} does not exist any more, and with it the cluster's metadata; restore it, or, {anew}"
        ));
    }
    Some(format!(
        "the volume of PersistentVolumeClaim {lost} does not exist any more; restore it, or have it replaced by an \
         empty one: kubectl annotate pvc {claim} {REPLACE_VOLUME}=true, or whenLost: Replace in the spec"
    ))
}

pub(super) fn doing(id: i32) -> String {
    format!("replacing the volume of broker {id}")
}

/// Returns the replacement request for a broker's volume, if any.
pub(super) fn wish(situation: &Situation, broker: &Seen) -> Option<Request> {
    let volume = broker.volume.as_ref()?;
    let policy = situation.replace_lost && volume.lost.is_some();
    volume.request.or(policy.then_some(Request::Safely))
}

/// Starts replacing the first matching volume that is requested and safe to replace.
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

/// Records the replacement of an already missing volume, as if it had been requested.
pub(super) fn begin_without_claim(
    situation: &Situation,
    answers: &Answers,
    broker: &Seen,
) -> Gate<Step> {
    let text = doing(broker.id);
    if let Some(other) = without_new_claim(situation) {
        // The record permits one claim at a time, and a user may need to free capacity for it.
        let text = format!("{text} waits until broker {other} has its new one");
        return Err(wait(Reason::ReplacingVolume, text));
    }
    let directory_ids = match answers.quorum(&text) {
        Ok(quorum) => directories(&quorum, broker.id),
        Err(step @ Step::Ask(_)) => return Err(step),
        // The quorum may be waiting for this broker.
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

/// Returns whether the recorded replacement is about to delete this broker's volume.
pub(super) fn is_about_to_go(situation: &Situation, broker: &Seen) -> bool {
    let volume = broker.volume.as_ref();
    situation.scaling.replacing.as_ref().is_some_and(|replacing| {
        replacing.id == broker.id && volume.is_some_and(|v| v.uid == replacing.claim_uid)
    })
}

/// Deletes the old volume once all checks pass.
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

/// Ends a replacement that is complete or was cancelled before any deletion.
pub(super) fn stop(situation: &Situation, text: String) -> Step {
    act(end(situation), Reason::ReplacingVolume, text)
}

/// Clears the replacement record.
pub(super) fn end(situation: &Situation) -> Action {
    let intent = Scaling { replacing: None, ..situation.scaling.clone() };
    Action::Intend(Box::new(intent))
}
