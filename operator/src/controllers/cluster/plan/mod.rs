//! Plans which brokers to start, restart or remove. A pure function from live state and broker
//! responses to one step.
//!
//! The only state between reconciles is [`Scaling`], which is written to the status *before*
//! acting. After a crash at any point, the next reconcile resumes from it. All orders are
//! idempotent.
//!
//! Pools only determine which IDs are desired ([`ids`]), so a move between pools is a scale-up and
//! a scale-down. Dedicated controllers take the same steps as brokers, but receive no partitions.
//!
//! Each reconcile takes one step. Repairs come first. A waiting repair does not block the others,
//! since it may depend on them:
//! 1. update brokers that are already failing: [`roll::correct`];
//! 2. create missing brokers: [`scale_up::create`];
//! 3. recreate missing volumes: [`deleted_claims::replace_gone`];
//! 4. cancel a reverted scale-down: [`scale_down::reprieve`];
//! 5. replace lost or unwanted volumes: [`replace`]; block restarts while an accidentally deleted
//!    claim is held by its pod: [`deleted_claims::held_by_pod`];
//! 6. wait until all remaining brokers are ready and none is being evicted: [`unready`];
//! 7. add missing voters: [`voters::gain`];
//! 8. wait for a broker with a new volume to catch up: [`catch_up`].
//!
//! The remaining steps run in order:
//! 1. adjust the replication of internal topics: [`internal_topics`];
//! 2. restart outdated brokers, singly or in batches within a zone: [`roll`];
//! 3. drain and remove surplus brokers, and do so early for one that is down if another step is
//!    waiting: [`scale_down`]; restart any that received data while stopping: [`late_replicas`];
//! 4. move partitions to new brokers: [`scale_up::spread`];
//! 5. remove surplus voters, including brokers that dedicated controllers replace:
//!    [`voters::lose`];
//! 6. raise feature levels: [`features`].

mod action;
mod advice;
mod catch_up;
mod deleted_claims;
mod estimate;
mod features;
mod ids;
mod internal_topics;
mod late_replicas;
mod observed;
mod outcome;
mod replace;
mod responses;
mod roll;
mod roll_zone;
mod scale_down;
mod scale_up;
mod unready;
mod volume;
mod volume_deletion;
mod voters;

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;

use crds::Reason;

use crate::clients::safety::{Question, SafetyFailure};
use crate::kubernetes::conditions::Verdict;

pub(crate) use action::Action;
pub(crate) use ids::assign_ids;
pub(crate) use observed::{Seen, Situation};
pub(crate) use outcome::{outcome, spared};
pub(crate) use responses::Answers;
pub(crate) use volume::{Request, Volume};

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// Query the brokers first.
    Ask(Question),
    /// Execute an action and report the verdict.
    Do(Action, Verdict),
    /// Wait for a transient state or user action.
    Wait(Verdict),
    /// The brokers match the spec.
    Settled,
}

/// The step proposed by one part of the plan, if any.
type Concern = Option<Step>;

/// A precondition check. `Err` holds the query, action or wait that must come first.
type Gate<T = ()> = Result<T, Step>;

/// The repairs, most urgent first.
const REPAIRS: [fn(&Situation, &Answers) -> Concern; 9] = [
    roll::correct,
    |situation, _| scale_up::create(situation),
    deleted_claims::replace_gone,
    |situation, _| scale_down::reprieve(situation),
    replace::replace,
    |situation, _| deleted_claims::held_by_pod(situation),
    |situation, _| unready::wait(situation),
    voters::gain,
    catch_up::refill,
];

pub(crate) fn next(situation: &Situation, answers: &Answers) -> Step {
    let step = by_order(situation, answers);
    let is_waiting = matches!(step, Some(Step::Wait(_)));
    let step = if is_waiting && situation.is_only_a_leaving_one_broken() {
        // The wait may be for replicas that exist only on the departing broker.
        first_possible([step, scale_down::shrink(situation, answers)])
    } else {
        step
    };
    one_at_a_time(situation, step.unwrap_or(Step::Settled))
}

/// Delays stopping a healthy broker while a newly ready one could still be restarted externally.
/// See [`super::update_strategy`].
fn one_at_a_time(situation: &Situation, step: Step) -> Step {
    let Step::Do(action, said) = &step else { return step };
    let stops = action.stops();
    let is_stopped = |b: &&Seen| stops.contains(&b.id);
    if !situation.brokers.iter().filter(is_stopped).any(Seen::works) {
        return step;
    }
    let is_exposed = |b: &&Seen| !is_stopped(b) && b.is_ready() && !b.keeps_pod;
    let Some(other) = situation.brokers.iter().find(is_exposed) else { return step };
    let pod = situation.pod(other.id);
    wait(said.reason(), format!("pod {pod} is ready; continuing with the next broker shortly"))
}

fn by_order(situation: &Situation, answers: &Answers) -> Concern {
    first_possible(REPAIRS.iter().map(|concern| concern(situation, answers)))
        .or_else(|| internal_topics::more(situation, answers))
        .or_else(|| roll::roll(situation, answers))
        .or_else(|| scale_down::shrink(situation, answers))
        .or_else(|| scale_up::spread(situation, answers))
        .or_else(|| voters::lose(situation, answers))
        .or_else(|| features::raise(situation, answers))
}

/// Returns the first actionable step. Among waits, prefers the first that needs user action.
fn first_possible(steps: impl IntoIterator<Item = Concern>) -> Concern {
    let needs_person = |step: &Concern| matches!(step, Some(Step::Wait(Verdict::Stalled(..))));
    let mut wait = None;
    for step in steps.into_iter().flatten() {
        if !matches!(step, Step::Wait(_)) {
            return Some(step);
        }
        let step = Some(step);
        if wait.is_none() || (needs_person(&step) && !needs_person(&wait)) {
            wait = step;
        }
    }
    wait
}

fn act(action: Action, reason: Reason, text: impl Into<String>) -> Step {
    Step::Do(action, Verdict::working(reason, text))
}

fn wait(reason: Reason, text: impl Into<String>) -> Step {
    Step::Wait(Verdict::working(reason, text))
}

/// Returns the verdict for a failed safety query.
fn unknown(doing: &str, failure: &SafetyFailure) -> Verdict {
    let text = format!("{doing}: waiting until the brokers confirm that it is safe: {failure}");
    Verdict::working(Reason::SafetyUnknown, text)
}

/// Returns the verdict for a plan that keeps querying. This is a bug and must not lead to an
/// action.
pub(crate) fn too_many_questions() -> Verdict {
    let odd = SafetyFailure::Unknown("planning did not converge".to_owned());
    unknown("planning the next step", &odd)
}

/// Formats IDs as a readable list, such as `brokers 0, 1 and controller 3`.
pub(crate) fn listed(ids: &[i32], controllers: &[i32]) -> String {
    let group = |(noun, is_controller): (&str, bool)| {
        let ids = ids.iter().filter(|id| controllers.contains(id) == is_controller);
        let ids: Vec<_> = ids.map(ToString::to_string).collect();
        let plural = if ids.len() == 1 { "" } else { "s" };
        (!ids.is_empty()).then(|| format!("{noun}{plural} {}", ids.join(", ")))
    };
    let groups = [("broker", false), ("controller", true)].into_iter().filter_map(group);
    groups.collect::<Vec<_>>().join(" and ")
}
