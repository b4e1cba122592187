//! Which brokers are started, restarted or removed next. Pure: what is there and what the brokers answer go in,
//! one step comes out.
//!
//! Nothing is remembered between passes but [`Scaling`], which is in the object's status and is written *before*
//! what it speaks of is done. So the operator may be killed anywhere: the next pass finds the intent, looks at what
//! is there, and goes on. Every order may be given twice.
//!
//! One step a pass. First comes what brings a cluster back to work, and there a concern that waits keeps back no other, as it may wait
//! for just that one:
//! 1. the spec of brokers that do not work anyway is corrected: [`roll::correct`];
//! 2. brokers that should be and are not are made: [`grow::create`];
//! 3. volumes that are gone are made anew: [`deleted::replace_gone`];
//! 4. a change of mind: [`shrink::reprieve`];
//! 5. a volume that is lost, or that a person does not want any more, is replaced by an empty one: [`replace`];
//!    one that somebody has deleted by mistake goes with its pod, so nothing is disturbed: [`deleted::held_by_pod`];
//! 6. everybody who stays must be ready, and nobody be evicted, before anything else is disturbed: [`unready`];
//! 7. the metadata quorum gets as many voters as it should have: [`voters::gain`];
//! 8. a broker with a new volume gets everything that it had: [`refill`].
//!
//! Then the rest, one after the other:
//! 1. the cluster's own topics get as many copies as the configuration asks for: [`copies`];
//! 2. brokers with another spec are restarted, one at a time or some of a zone together: [`roll`];
//! 3. brokers that should not be are emptied and removed: [`shrink`]; one that does not work either, as soon as anything else waits;
//!    one that got something while it stopped starts again for that: [`call_back`];
//! 4. partitions move on to new brokers: [`grow::spread`];
//! 5. the metadata quorum gets rid of voters that are too many: [`voters::lose`];
//! 6. features get the levels that the brokers' image supports: [`features`].

mod action;
mod advice;
mod answers;
mod call_back;
mod copies;
mod deleted;
mod emptying;
mod estimate;
mod features;
mod grow;
mod ids;
mod outcome;
mod refill;
mod replace;
mod roll;
mod roll_zone;
mod seen;
mod shrink;
mod unready;
mod volume;
mod voters;

#[cfg(test)]
mod model;
#[cfg(test)]
mod tests;

use crds::Reason;

use crate::safety::{Question, SafetyFailure};
use crate::verdict::Verdict;

pub(crate) use action::Action;
pub(crate) use answers::Answers;
pub(crate) use estimate::bytes;
pub(crate) use ids::wanted_ids;
pub(crate) use outcome::{outcome, spared};
pub(crate) use seen::{OwnTopic, Seen, Situation};
pub(crate) use volume::{Request, Volume};
pub(crate) use voters::voter_count;

/// What comes next.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// This must be known first.
    Ask(Question),
    /// Do this, and say so.
    Do(Action, Verdict),
    /// Wait for something that comes by itself, or for a person.
    Wait(Verdict),
    /// Nothing is to be done: the brokers are those that the spec asks for.
    Settled,
}

/// What a concern has to say: a step, or nothing.
type Concern = Option<Step>;

/// `Ok` where nothing stands in the way of what is to be done. Else the step that comes before it: a question, an action, or a wait.
type Gate<T = ()> = Result<T, Step>;

/// What brings a cluster back to work, by urgency.
const REPAIRS: [fn(&Situation, &Answers) -> Concern; 9] = [
    roll::correct,
    |situation, _| grow::create(situation),
    deleted::replace_gone,
    |situation, _| shrink::reprieve(situation),
    replace::replace,
    |situation, _| deleted::held_by_pod(situation),
    |situation, _| unready::wait(situation),
    voters::gain,
    refill::refill,
];

/// The next step.
pub(crate) fn next(situation: &Situation, answers: &Answers) -> Step {
    let step = by_order(situation, answers);
    let is_waiting = matches!(step, Some(Step::Wait(_)));
    let step = if is_waiting && situation.is_only_a_leaving_one_broken() {
        // It may wait for replicas that are nowhere but on the broker that goes.
        first_possible([step, shrink::shrink(situation, answers)])
    } else {
        step
    };
    one_at_a_time(situation, step.unwrap_or(Step::Settled))
}

/// Puts a wait in place of a step that stops a broker which works while another one, that has just become ready, could still be restarted by
/// somebody else: see [`super::turns`].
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
        .or_else(|| copies::more(situation, answers))
        .or_else(|| roll::roll(situation, answers))
        .or_else(|| shrink::shrink(situation, answers))
        .or_else(|| grow::spread(situation, answers))
        .or_else(|| voters::lose(situation, answers))
        .or_else(|| features::raise(situation, answers))
}

/// The first step that can be taken now. Where there are only waits, the first that needs a person, or else the first.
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

/// The brokers could not say.
fn unknown(doing: &str, failure: &SafetyFailure) -> Verdict {
    let text = format!("{doing}: waiting until the brokers confirm that it is safe: {failure}");
    Verdict::working(Reason::SafetyUnknown, text)
}

/// The plan and the answers do not fit together. It cannot happen, and must not end in a step.
pub(crate) fn too_many_questions() -> Verdict {
    let odd = SafetyFailure::Unknown("planning did not converge".to_owned());
    unknown("planning the next step", &odd)
}

/// Ids as people list them.
pub(crate) fn listed(ids: &[i32]) -> String {
    let ids: Vec<_> = ids.iter().map(ToString::to_string).collect();
    let noun = if ids.len() == 1 { "broker" } else { "brokers" };
    format!("{noun} {}", ids.join(", "))
}
