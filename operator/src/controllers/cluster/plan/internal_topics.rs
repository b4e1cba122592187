//! Adjusts the replication factor of internal topics as the cluster scales, since no Topic object
//! manages them.

use crds::Reason;

use super::{Action, Answers, Concern, Gate, Situation, Step, act};
use crate::clients::safety::{Order, ReplicasAnswer, SafetyFailure};
use crate::cluster_info::defaults::OwnTopic;
use crate::kubernetes::conditions::Verdict;

/// Raises replication to the configured factor before any restart, which would otherwise interrupt
/// groups and transactions. Failure does not block other steps.
pub(super) fn more(situation: &Situation, answers: &Answers) -> Concern {
    // If the quorum query failed, other queries would too.
    answers.known_quorum()?;
    situation.own_topics.iter().find_map(|topic| more_of(topic, situation, answers))
}

fn more_of(topic: &OwnTopic, situation: &Situation, answers: &Answers) -> Concern {
    let wanted = topic.copies.min(situation.wanted_brokers().len());
    if wanted < 2 || answers.no_copies(topic.name).is_some() {
        return None;
    }
    let copies = match answers.copies("checking the cluster's internal topics", topic.name) {
        Ok(copies) => copies?,
        Err(step @ Step::Ask(_)) => return Some(step),
        Err(_) => return None,
    };
    (copies.fewest < wanted).then(|| resize(topic, wanted, Reason::ScalingUp))
}

/// Lowers replication to the remaining broker count, without which a scale-down never finishes.
pub(super) fn fewer(
    situation: &Situation,
    answers: &Answers,
    left: &ReplicasAnswer,
    text: &str,
) -> Gate {
    let wanted = situation.wanted_brokers().len();
    let mut refused = Vec::new();
    for topic in &situation.own_topics {
        match answers.no_copies(topic.name) {
            None => {}
            Some(SafetyFailure::Refused(why)) => {
                refused.push((topic.name, why));
                continue;
            }
            Some(_) => continue,
        }
        let copies = answers.copies(text, topic.name)?;
        if copies.is_some_and(|copies| copies.most > wanted) {
            return Err(resize(topic, wanted, Reason::ScalingDown));
        }
    }
    let refusal = |left: &String| refused.iter().find(|(topic, _)| topic == left);
    let refusals: Option<Vec<_>> = left.topics.iter().map(refusal).collect();
    match refusals {
        // Everything else has moved.
        Some(refusals) if !refusals.is_empty() => {
            let whys: Vec<_> = refusals.iter().map(|(_, why)| why.as_str()).collect();
            let text = format!("{text}: {}", whys.join("; "));
            Err(Step::Wait(Verdict::stalled(Reason::ScaleDownBlocked, text)))
        }
        _ => Ok(()),
    }
}

fn resize(topic: &OwnTopic, replicas: usize, reason: Reason) -> Step {
    let text = format!("topic {} gets {replicas} replicas of each partition", topic.name);
    let replicas = i32::try_from(replicas).unwrap_or(i32::MAX);
    act(Action::Order(Order::Resize { topic: topic.name.to_owned(), replicas }), reason, text)
}
