//! Waits for a broker with a new volume to catch up.

use crds::{Reason, Replacing};

use super::replace::{doing, end, is_about_to_go, stop};
use super::{Answers, Concern, Gate, Seen, Situation, Step, advice, wait};
use crate::clients::safety::{QuorumAnswer, QuorumMember, ReplicasAnswer};
use crate::kubernetes::conditions::Verdict;

/// A directory seen within this time is in use. Shorter than any volume replacement.
const HEARD_MS: u64 = 2_000;

/// Waits until the ready broker has caught up, which may hold back another replacement.
pub(super) fn refill(situation: &Situation, answers: &Answers) -> Concern {
    let replacing = situation.scaling.replacing.as_ref()?;
    let is_back = |b: &&Seen| b.id == replacing.id && b.is_ready() && !b.evicted;
    situation.staying().find(is_back).filter(|broker| !is_about_to_go(situation, broker))?;
    Some(refilled(situation, answers, replacing).unwrap_or_else(|step| step))
}

fn refilled(situation: &Situation, answers: &Answers, replacing: &Replacing) -> Gate<Step> {
    let (id, text) = (replacing.id, doing(replacing.id));
    if !situation.is_alone() {
        let quorum = answers.quorum(&text)?;
        if !has_joined(&quorum, replacing) {
            let text = format!("{text}: waiting until it has joined with its new data directory");
            return Err(wait(Reason::ReplacingVolume, text));
        }
    }
    let left = answers.replicas(&text, &[id])?;
    match left.behind {
        Some(0) => Ok(filled(situation, id, &left)),
        Some(behind) => {
            let mut text =
                format!("{text}: {behind} of {} replicas are not in sync yet", left.replicas);
            // Older releases also count replicas that can never catch up.
            if left.unelectable.is_none() && left.sole.is_some_and(|sole| sole > 0) {
                text = format!("{text}; if this persists, {}", advice::elect(&left.sole_topics));
            }
            Ok(wait(Reason::ReplacingVolume, text))
        }
        None => {
            let text = format!("{text}: the brokers do not report which replicas are in sync");
            Ok(wait(Reason::SafetyUnknown, text))
        }
    }
}

/// Ends the replacement. Data that existed only on the old volume is unrecoverable and not awaited.
fn filled(situation: &Situation, id: i32, left: &ReplicasAnswer) -> Step {
    let text = format!("broker {id} has recovered all data");
    if left.unelectable.is_none_or(|replicas| replicas == 0) {
        return stop(situation, text);
    }
    let text = format!("{text} that others have; {}", advice::elect(&left.unelectable_topics));
    // This requires user action, so it is also published as an Event.
    Step::Do(end(situation), Verdict::stalled(Reason::VolumeLost, text))
}

/// Returns whether the quorum has seen the ready broker with a new directory, or with the restored
/// old one.
fn has_joined(quorum: &QuorumAnswer, replacing: &Replacing) -> bool {
    let is_new = |folder: &QuorumMember| !replacing.directory_ids.contains(&folder.directory_id);
    folders(quorum, replacing.id).any(|folder| is_new(folder) || folder.age() < HEARD_MS)
}

/// Returns a broker's directories known to the quorum, which keeps inactive ones for a few minutes.
fn folders(quorum: &QuorumAnswer, id: i32) -> impl Iterator<Item = &QuorumMember> {
    let members = quorum.observers.iter().chain(&quorum.voters);
    members.filter(move |m| m.id == id && !m.directory_id.is_empty())
}

pub(super) fn directories(quorum: &QuorumAnswer, id: i32) -> Vec<String> {
    folders(quorum, id).map(|folder| folder.directory_id.clone()).collect()
}
