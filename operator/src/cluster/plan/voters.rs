//! Manages the metadata quorum's voters, one change at a time and only among caught-up brokers.

use crds::Reason;

use super::replace::is_about_to_go;
use super::{Action, Answers, Concern, Situation, Step, act, unknown};
use crate::safety::{Order, QuorumAnswer, QuorumMember};
use crate::verdict::Verdict;

/// Maximum lag of a voter candidate, in records. It catches up before the change commits.
const MAX_LAG: u64 = 1000;

/// Returns the voter count for a cluster size. Always odd, since one more would add no fault
/// tolerance.
pub(crate) fn voter_count(brokers: usize) -> usize {
    match brokers {
        0..=2 => 1,
        3..=4 => 3,
        _ => 5,
    }
}

/// Returns the desired voter count. A cluster that started with three keeps three, which tolerates
/// one failure and avoids voter changes.
fn target(situation: &Situation) -> usize {
    voter_count(situation.wanted.len()).min(situation.first_voters.max(3))
}

/// Adds missing voters once all brokers are ready. Failure does not block other steps.
pub(super) fn gain(situation: &Situation, answers: &Answers) -> Concern {
    if situation.away().next().is_some() {
        return None;
    }
    let quorum = match asked(situation, answers)? {
        Ok(quorum) => quorum,
        Err(step) => return Some(step),
    };
    if let Some(voter) = lost_disk(&quorum) {
        return Some(demote(voter, Reason::ScalingUp));
    }
    let count = staying(situation, &quorum).count();
    if count >= target(situation) || answers.no_vote().is_some() {
        return None;
    }
    promote(situation, &quorum, Reason::ScalingUp)
}

/// Finds a voter whose broker returned with a new directory, which is not a voter yet.
fn lost_disk(quorum: &QuorumAnswer) -> Option<&QuorumMember> {
    let moved = |v: &&QuorumMember| {
        let another = |o: &QuorumMember| {
            let other = !o.directory_id.is_empty() && o.directory_id != v.directory_id;
            // The quorum also lists the voter's earlier directories for a while.
            o.id == v.id && other && o.age() < v.age()
        };
        quorum.leader != Some(v.id) && quorum.observers.iter().any(another)
    };
    quorum.voters.iter().find(moved).filter(|_| quorum.voters.len() > 1)
}

/// Removes one surplus voter, since an even count is worse than one fewer.
pub(super) fn lose(situation: &Situation, answers: &Answers) -> Concern {
    let quorum = match asked(situation, answers)? {
        Ok(quorum) => quorum,
        Err(step) => return Some(step),
    };
    if staying(situation, &quorum).count() <= target(situation) {
        return None;
    }
    let surplus = staying(situation, &quorum).filter(|v| quorum.leader != Some(v.id));
    surplus.max_by_key(|v| v.id).map(|voter| demote(voter, Reason::ScalingDown))
}

/// Returns the quorum state if there is a choice of voters and the query did not fail.
fn asked(situation: &Situation, answers: &Answers) -> Option<Result<QuorumAnswer, Step>> {
    if situation.wanted.len() < 2 {
        return None;
    }
    match answers.quorum("checking the metadata quorum") {
        Ok(quorum) => Some(Ok(quorum)),
        Err(step @ Step::Ask(_)) => Some(Err(step)),
        Err(_) => None,
    }
}

/// Removes departing brokers as voters, after adding replacements. Returns `None` if none of them
/// votes.
pub(super) fn without(
    situation: &Situation,
    answers: &Answers,
    going: &[i32],
    text: &str,
) -> Result<Option<Step>, Step> {
    let quorum = answers.quorum(text)?;
    // Remove the active controller last, since that forces an election.
    let going = quorum.voters.iter().filter(|v| going.contains(&v.id));
    let Some(voter) = going.min_by_key(|v| (quorum.leader == Some(v.id), -v.id)) else {
        return Ok(None);
    };
    let count = staying(situation, &quorum).count();
    if count < target(situation)
        && let Some(step) = promote(situation, &quorum, Reason::ScalingDown)
    {
        return match answers.no_vote() {
            None => Ok(Some(step)),
            Some(failure) => Err(Step::Wait(unknown(text, failure))),
        };
    }
    if count == 0 {
        let text = format!(
            "{text}: none of the brokers that stay votes in the metadata quorum or can take a vote over; \
             keep more brokers, or wait until one has caught up"
        );
        return Err(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text)));
    }
    Ok(Some(demote(voter, Reason::ScalingDown)))
}

/// Removes a voter before its volume is deleted, adding a replacement first if possible. Returns
/// `None` if it is not a voter.
pub(super) fn unvote(
    situation: &Situation,
    answers: &Answers,
    id: i32,
    text: &str,
) -> Result<Option<Step>, Step> {
    let quorum = answers.quorum(text)?;
    let Some(voter) = quorum.voters.iter().find(|v| v.id == id) else { return Ok(None) };
    let others = staying(situation, &quorum).filter(|v| v.id != id).count();
    if others < target(situation)
        && answers.no_vote().is_none()
        && let Some(step) = promote(situation, &quorum, Reason::ReplacingVolume)
    {
        return Ok(Some(step));
    }
    if others == 0 {
        let text = format!(
            "{text}: no other broker votes in the metadata quorum or can take its vote over; add a broker, or wait \
             until one has caught up"
        );
        return Err(Step::Wait(Verdict::stalled(Reason::ReplaceBlocked, text)));
    }
    Ok(Some(demote(voter, Reason::ReplacingVolume)))
}

fn staying<'a>(
    situation: &'a Situation,
    quorum: &'a QuorumAnswer,
) -> impl Iterator<Item = &'a QuorumMember> {
    quorum.voters.iter().filter(|v| situation.wanted.contains(&v.id))
}

/// Promotes a remaining, caught-up observer, unless its volume is about to be deleted.
fn promote(situation: &Situation, quorum: &QuorumAnswer, reason: Reason) -> Concern {
    let fit = |m: &&QuorumMember| {
        situation.staying().any(|b| b.id == m.id && b.is_ready() && !is_about_to_go(situation, b))
            && !quorum.voters.iter().any(|v| v.id == m.id)
            && m.lag.is_some_and(|lag| lag <= MAX_LAG)
            && !m.directory_id.is_empty()
    };
    let member = quorum.observers.iter().filter(fit).min_by_key(|m| (m.id, m.age()))?;
    let order = Order::AddVoter { id: member.id, directory_id: member.directory_id.clone() };
    let text = format!("broker {} becomes a voter of the metadata quorum", member.id);
    Some(act(Action::Order(order), reason, text))
}

fn demote(voter: &QuorumMember, reason: Reason) -> Step {
    let order = Order::RemoveVoter { id: voter.id, directory_id: voter.directory_id.clone() };
    let text = format!("broker {} stops voting in the metadata quorum", voter.id);
    act(Action::Order(order), reason, text)
}
