//! Creates missing brokers and moves partitions to them.

use crds::{Reason, Scaling};

use super::{Action, Answers, Concern, Situation, Step, act, wait};
use crate::clients::safety::Order;

/// Creates missing brokers. In an existing cluster, first records the intent to move partitions to
/// them.
pub(super) fn create(situation: &Situation) -> Concern {
    let there = |id: &i32| situation.brokers.iter().any(|b| b.id == *id);
    let missing: Vec<i32> = situation.wanted.iter().copied().filter(|id| !there(id)).collect();
    if missing.is_empty() {
        return None;
    }
    let text = format!("creating {}", situation.listed(&missing));
    let scaling = &situation.scaling;
    let first = situation.brokers.is_empty() && *scaling == Scaling::default();
    let intended = missing.iter().all(|id| scaling.adding.contains(id))
        && !missing.iter().any(|id| scaling.removing.contains(id));
    if !first && !intended {
        let intent = Scaling {
            adding: with(&scaling.adding, &missing),
            removing: without(&scaling.removing, &missing),
            replacing: scaling.replacing.clone(),
            ..Scaling::default()
        };
        return Some(act(Action::Intend(Box::new(intent)), Reason::Applying, text));
    }
    // An ongoing deletion would also remove the successor.
    let free = without(&missing, &situation.lingering);
    if free.is_empty() {
        return Some(wait(
            Reason::Applying,
            format!("{text}: waiting until the pods of that name are gone"),
        ));
    }
    Some(act(Action::Create(free), Reason::Applying, text))
}

/// Moves partitions to added brokers until no moves remain.
pub(super) fn spread(situation: &Situation, answers: &Answers) -> Concern {
    let adding = &situation.scaling.adding;
    if adding.is_empty() {
        return None;
    }
    if without(adding, &situation.controllers).is_empty() {
        let intent = Scaling { adding: Vec::new(), ..situation.scaling.clone() };
        let text = format!("added {}", situation.listed(adding));
        return Some(act(Action::Intend(Box::new(intent)), Reason::ScalingUp, text));
    }
    if situation.brokers.len() == 1 {
        // A single broker needs no rebalancing.
        let none = Action::Intend(Box::default());
        return Some(act(none, Reason::ScalingUp, "the broker is there"));
    }
    let doing = format!("adding {}", situation.listed(adding));
    let registered = match answers.registered(&doing) {
        Ok(registered) => registered,
        Err(step) => return Some(step),
    };
    let absent = without(&situation.wanted_brokers(), &registered);
    if !absent.is_empty() {
        let text =
            format!("{doing}: waiting until the cluster knows {}", situation.listed(&absent));
        return Some(wait(Reason::ScalingUp, text));
    }
    Some(Step::Do(
        Action::Order(Order::Spread),
        crate::kubernetes::conditions::Verdict::working(Reason::ScalingUp, doing),
    ))
}

/// The union, sorted.
pub(super) fn with(ids: &[i32], more: &[i32]) -> Vec<i32> {
    let mut all: Vec<i32> = ids.iter().chain(more).copied().collect();
    all.sort_unstable();
    all.dedup();
    all
}

pub(super) fn without(ids: &[i32], fewer: &[i32]) -> Vec<i32> {
    ids.iter().copied().filter(|id| !fewer.contains(id)).collect()
}
