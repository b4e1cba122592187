//! Safety checks before deleting a volume: its data is replicated, the broker can stop, and it will
//! rejoin.

use crds::Reason;

use super::replace::{self, doing};
use super::volume::Request;
use super::{Action, Answers, Gate, Seen, Situation, Step, act, advice, voters, wait};
use crate::clients::safety::ReplicasAnswer;
use crate::kubernetes::conditions::Verdict;
use crate::names::cluster as names;

/// Passes if the volume can be deleted, or returns the prerequisite step.
pub(super) fn ready_to_go(
    situation: &Situation,
    answers: &Answers,
    broker: &Seen,
    request: Request,
) -> Gate {
    may_be_emptied(situation, answers, broker, request)?;
    if situation.is_alone() {
        return Ok(());
    }
    if let Some(step) = voters::unvote(situation, answers, broker.id, &doing(broker.id))? {
        return Err(step);
    }
    joins(situation, broker)
}

/// Passes if the broker would join with an empty volume, or returns the step that ensures it.
fn joins(situation: &Situation, broker: &Seen) -> Gate {
    let text = doing(broker.id);
    if broker.joins && situation.founded {
        return Ok(());
    }
    if !situation.founded || !broker.can_join {
        return Err(unwritten(broker.id));
    }
    if broker.ending {
        let text = format!("{text}: {}", replace::awaited_deletion(situation, broker.id));
        return Err(wait(Reason::ReplacingVolume, text));
    }
    let pod = situation.pod(broker.id);
    let text =
        format!("{text}: pod {pod} restarts, so that it can join the cluster with an empty one");
    Err(act(Action::Replace(vec![broker.id]), Reason::ReplacingVolume, text))
}

/// A joining broker must first be told which voters to contact.
pub(super) fn unwritten(id: i32) -> Step {
    let text = format!("{} waits until the voters of the metadata quorum are recorded", doing(id));
    wait(Reason::ReplacingVolume, text)
}

/// Passes if the cluster can spare this broker's data, or returns the prerequisite step.
pub(super) fn may_be_emptied(
    situation: &Situation,
    answers: &Answers,
    broker: &Seen,
    request: Request,
) -> Gate {
    let text = doing(broker.id);
    let works = broker.works();
    let other = situation.away().find(|id| *id != broker.id);
    if situation.is_alone() {
        // No other broker can hold the data, and there may be none to query.
        return match request {
            Request::Anyway => Ok(()),
            Request::Safely => Err(Step::Wait(Verdict::stalled(
                Reason::ReplaceBlocked,
                format!(
                    "{text}: no other broker has its data; {}",
                    advice::start_over(situation, broker)
                ),
            ))),
        };
    }
    if let (true, Some(other)) = (works, other) {
        let pod = situation.pod(other);
        let text = format!("{text} waits until pod {pod} is ready");
        return Err(wait(Reason::ReplacingVolume, text));
    }
    let left = answers.replicas(&text, &[broker.id])?;
    if request == Request::Safely {
        elsewhere(situation, broker, &left)?;
    }
    // A broker that is down is already unavailable.
    if works { may_stop(answers, broker, request, &text) } else { Ok(()) }
}

/// Checks that a missing volume may be recreated empty, since its unreplicated data might still be
/// restored.
pub(super) fn may_be_recreated(situation: &Situation, answers: &Answers, broker: &Seen) -> Gate {
    if broker.given_up {
        return Ok(());
    }
    let left = answers.replicas(&doing(broker.id), &[broker.id])?;
    elsewhere(situation, broker, &left)
}

/// Checks that all of this broker's partitions are in sync elsewhere.
fn elsewhere(situation: &Situation, broker: &Seen, left: &ReplicasAnswer) -> Gate {
    let (text, topics) = (doing(broker.id), advice::partitions_of(&left.sole_topics));
    // A broker without its volume would return with no data.
    let others_come = situation.away().any(|id| id != broker.id && situation.has_volume(id));
    match left.sole {
        Some(0) => Ok(()),
        None => {
            let text =
                format!("{text}: the brokers do not report which replicas are in sync elsewhere");
            Err(wait(Reason::SafetyUnknown, text))
        }
        Some(_) if others_come => {
            let text = format!("{text} waits: {topics} are in sync nowhere else");
            Err(wait(Reason::ReplacingVolume, text))
        }
        Some(_) => {
            let way = match broker.volume {
                Some(_) => "give these topics another replica".to_owned(),
                None => {
                    let claim = names::volume(&situation.name, broker.id);
                    format!("restore PersistentVolumeClaim {claim}, which was deleted")
                }
            };
            let command = advice::give_up(situation, broker);
            let text = format!(
                "{text}: {topics} are in sync nowhere else; {way}, or, if they may be lost: {command}"
            );
            Err(Step::Wait(Verdict::stalled(Reason::ReplaceBlocked, text)))
        }
    }
}

/// Checks that a healthy broker may stop, as in a rolling update.
fn may_stop(answers: &Answers, broker: &Seen, request: Request, text: &str) -> Gate {
    let answer = answers.restart(text, &[broker.id])?;
    if answer.safe {
        return Ok(());
    }
    // The voter is removed before it stops. With two voters neither is expendable, but one must be
    // removed.
    let few_votes = match answer.reasons.iter().any(|r| r.kind == "quorum") {
        true => answers.quorum(text)?.voters.len() < 3,
        false => false,
    };
    let counts = |kind: &str| match kind {
        "partition" => request == Request::Safely,
        "quorum" => !few_votes,
        _ => true,
    };
    let obstacle = answer.reasons.iter().find(|r| counts(&r.kind));
    if obstacle.is_none() && !answer.reasons.is_empty() {
        return Ok(());
    }
    let why = obstacle.map_or("the brokers report that it is not safe", |r| &r.message);
    Err(wait(Reason::ReplacingVolume, format!("{text} waits: {why}")))
}
