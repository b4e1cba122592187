//! Manages the metadata quorum's voters, one change at a time and only among caught-up nodes.

use crds::Reason;

use super::replace::is_about_to_go;
use super::{Action, Answers, Concern, Gate, Situation, Step, act, unknown, wait};
use crate::clients::safety::{Order, QuorumAnswer, QuorumMember};
use crate::cluster_info::identity::voter_count;
use crate::kubernetes::conditions::Verdict;

/// Maximum lag of a voter candidate, in records. It catches up before the change commits.
const MAX_LAG: u64 = 1000;

/// Returns the nodes that may vote now. New controllers wait until all other nodes have restarted
/// with their addresses or have been removed. Until then, brokers take their place.
fn candidates(situation: &Situation) -> Vec<i32> {
    let mut ids = situation.reachable_controllers.clone();
    if !is_dedicated(situation) {
        ids.extend(situation.wanted_brokers());
    }
    ids
}

/// Returns whether the reachable controllers can form the whole quorum.
fn is_dedicated(situation: &Situation) -> bool {
    situation.reachable_controllers.len() >= controller_votes(situation)
}

/// Returns the voter count that the desired controllers provide, and at least one.
fn controller_votes(situation: &Situation) -> usize {
    voter_count(situation.wanted.len() - situation.wanted_brokers().len())
}

/// Returns the desired voter count. Without dedicated controllers, a cluster that started with
/// three keeps three, which tolerates one failure and avoids voter changes.
fn target(situation: &Situation) -> usize {
    let count = voter_count(candidates(situation).len());
    count.min(situation.first_voters.max(3).max(controller_votes(situation)))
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
        return Some(demote(situation, voter, Reason::ScalingUp));
    }
    let count = staying(situation, &quorum).count();
    // Brokers only stand in for controllers that leave, not for those that have yet to join.
    let only_controllers = quorum.voters.iter().all(|v| situation.controllers.contains(&v.id));
    let needs_brokers = count >= situation.reachable_controllers.len();
    let can_wait = situation.wants_controllers() && only_controllers && needs_brokers;
    if count >= target(situation) || can_wait || answers.no_vote().is_some() {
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
    if is_dedicated(situation)
        && let Some(step) = hand_over(situation, answers).unwrap_or_else(Some)
    {
        return Some(step);
    }
    let quorum = match asked(situation, answers)? {
        Ok(quorum) => quorum,
        Err(step) => return Some(step),
    };
    if staying(situation, &quorum).count() <= target(situation) {
        return None;
    }
    let surplus = staying(situation, &quorum).filter(|v| quorum.leader != Some(v.id));
    surplus.max_by_key(|v| v.id).map(|voter| demote(situation, voter, Reason::ScalingDown))
}

/// Removes one broker from the voters, once enough dedicated controllers vote.
fn hand_over(situation: &Situation, answers: &Answers) -> Gate<Concern> {
    let quorum = answers.quorum("checking the metadata quorum")?;
    let Some(voter) = next_to_remove(situation, &quorum, &situation.wanted_brokers()) else {
        return Ok(None);
    };
    let (count, target) = (staying(situation, &quorum).count(), target(situation));
    if count < target {
        let text = format!("moving the metadata quorum: {count} of {target} controllers vote");
        return Err(match answers.no_vote() {
            Some(failure) => Step::Wait(unknown(&text, failure)),
            None => wait(Reason::ScalingUp, format!("{text}; waiting for the others to catch up")),
        });
    }
    Ok(Some(demote(situation, voter, Reason::ScalingUp)))
}

/// Selects a voter among `ids`. Unready nodes come first, so that the remaining voters keep a
/// working majority. The active controller comes last, since removing it forces an election.
fn next_to_remove<'a>(
    situation: &Situation,
    quorum: &'a QuorumAnswer,
    ids: &[i32],
) -> Option<&'a QuorumMember> {
    let is_ready = |id: i32| situation.brokers.iter().any(|b| b.id == id && b.is_ready());
    let voters = quorum.voters.iter().filter(|v| ids.contains(&v.id));
    voters.min_by_key(|v| (quorum.leader == Some(v.id), is_ready(v.id), -v.id))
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
    let Some(voter) = next_to_remove(situation, &quorum, going) else { return Ok(None) };
    if target(situation) == 1 && controller_votes(situation) > 1 && quorum.voters.len() > 2 {
        let text = format!(
            "{text}: the metadata quorum would have a single voter until the new controllers join; \
             keep the old nodes in the spec until the Cluster is ready, and replace a failed one \
             first, with `removeIds`"
        );
        return Err(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text)));
    }
    let count = staying(situation, &quorum).count();
    if count < target(situation)
        && let Some(step) = promote(situation, &quorum, Reason::ScalingDown)
    {
        return match answers.no_vote() {
            None => Ok(Some(step)),
            Some(failure) => Err(Step::Wait(unknown(text, failure))),
        };
    }
    if is_dedicated(situation) && count < target(situation) {
        let text = format!("{text}: waiting for the controllers to catch up");
        return Err(wait(Reason::ScalingDown, text));
    }
    if count == 0 {
        let text = format!(
            "{text}: none of the brokers that stay votes in the metadata quorum or can take a vote over; \
             keep more brokers, or wait until one has caught up"
        );
        return Err(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text)));
    }
    Ok(Some(demote(situation, voter, Reason::ScalingDown)))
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
        let noun = if is_dedicated(situation) { "controller" } else { "broker" };
        let text = format!(
            "{text}: no other {noun} votes in the metadata quorum or can take its vote over; add a {noun}, or wait \
             until one has caught up"
        );
        return Err(Step::Wait(Verdict::stalled(Reason::ReplaceBlocked, text)));
    }
    Ok(Some(demote(situation, voter, Reason::ReplacingVolume)))
}

/// Returns the voters that may remain voters.
fn staying<'a>(
    situation: &Situation,
    quorum: &'a QuorumAnswer,
) -> impl Iterator<Item = &'a QuorumMember> {
    let candidates = candidates(situation);
    quorum.voters.iter().filter(move |v| candidates.contains(&v.id))
}

/// Promotes a remaining, caught-up observer, unless its volume is about to be deleted. Controllers
/// come first.
fn promote(situation: &Situation, quorum: &QuorumAnswer, reason: Reason) -> Concern {
    let candidates = candidates(situation);
    let fit = |m: &&QuorumMember| {
        situation.staying().any(|b| b.id == m.id && b.is_ready() && !is_about_to_go(situation, b))
            && candidates.contains(&m.id)
            && !quorum.voters.iter().any(|v| v.id == m.id)
            && m.lag.is_some_and(|lag| lag <= MAX_LAG)
            && !m.directory_id.is_empty()
    };
    let rank = |m: &&QuorumMember| (!situation.controllers.contains(&m.id), m.id, m.age());
    let member = quorum.observers.iter().filter(fit).min_by_key(rank)?;
    let order = Order::AddVoter { id: member.id, directory_id: member.directory_id.clone() };
    let text = format!("{} becomes a voter of the metadata quorum", situation.listed(&[member.id]));
    Some(act(Action::Order(order), reason, text))
}

fn demote(situation: &Situation, voter: &QuorumMember, reason: Reason) -> Step {
    let order = Order::RemoveVoter { id: voter.id, directory_id: voter.directory_id.clone() };
    let text = format!("{} stops voting in the metadata quorum", situation.listed(&[voter.id]));
    act(Action::Order(order), reason, text)
}
