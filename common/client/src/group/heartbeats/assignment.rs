//! What a member of a group has, what it should have, and what follows. No I/O.
//!
//! A caller that keeps partitions gives up only those that go. Any other one is shown one assignment after another: it gives up the
//! whole of one before it gets the next, as under the classic protocol. The group is not held up by that: the coordinator learns
//! that the partitions which stay are still held.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use protocol::{Str, Uuid};

/// Partitions by the ids of their topics. In a streams group they are those of tasks, by role and subtopology.
pub(super) type Assignment<K = Uuid> = BTreeMap<K, BTreeSet<i32>>;

/// A member that has been given no partitions for so long is not needed now. Coordinators assign once a second.
const IDLE_AFTER: Duration = Duration::from_secs(2);

/// What the member has to do.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Nothing before the coordinator says something new.
    Wait,
    /// Have the caller give up what it was shown.
    GiveUp,
    /// Send a heartbeat now: others wait for partitions, or the subscription is new.
    Report,
    /// Show the caller what it has now.
    Show,
}

/// What the next heartbeat says beside the member's epoch; `None`: as before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Report<K = Uuid> {
    pub(super) topics: Option<Vec<Str>>,
    pub(super) held: Option<Assignment<K>>,
    /// The coordinator may know nothing of the member.
    pub(super) is_full: bool,
}

fn common<K: Ord + Clone>(one: &Assignment<K>, other: &Assignment<K>) -> Assignment<K> {
    let both = one.iter().filter_map(|(topic, partitions)| {
        let common: BTreeSet<i32> = partitions & other.get(topic)?;
        (!common.is_empty()).then_some((topic.clone(), common))
    });
    both.collect()
}

/// A member of a group, from joining it to leaving or losing it.
#[derive(Debug, Default)]
pub(super) struct Member<K = Uuid> {
    /// What the coordinator may give to nobody else. Until the caller is shown something new it keeps what stays.
    held: Assignment<K>,
    /// What the coordinator wants it to have.
    target: Assignment<K>,
    /// What the caller was shown, if it has not given it up.
    shown: Option<Assignment<K>>,
    /// What the caller keeps while it gives up the rest.
    staying: Assignment<K>,
    /// What the coordinator knows, by the last heartbeat that it answered.
    reported: Option<(Vec<Str>, Assignment<K>)>,
    /// Answers in a row that have changed nothing.
    unchanged: u32,
    /// When an answer last changed something.
    changed: Option<Instant>,
}

impl<K: Ord + Clone> Member<K> {
    /// What to do next, for a member that subscribes to these topics. `keeps`: the caller can keep partitions.
    pub(super) fn step(&self, topics: &[Str], keeps: bool, now: Instant) -> Step {
        let Some((known_topics, known_held)) = &self.reported else { return Step::Report };
        if known_topics != topics || *known_held != self.held {
            return Step::Report;
        }
        match &self.shown {
            Some(shown) if *shown == self.target => Step::Wait,
            Some(shown) if keeps && common(shown, &self.target) == *shown => Step::Show,
            Some(_) => Step::GiveUp,
            // Others may have to give up partitions first, or the coordinator has not assigned yet.
            None if self.target.is_empty()
                && self.changed.is_some_and(|changed| now < changed + IDLE_AFTER) =>
            {
                Step::Wait
            }
            None => Step::Show,
        }
    }

    /// What the next heartbeat says.
    pub(super) fn report(&self, topics: &[Str]) -> Report<K> {
        let (known_topics, known_held) = match &self.reported {
            Some((topics, held)) => (Some(topics.as_slice()), Some(held)),
            None => (None, None),
        };
        Report {
            topics: (known_topics != Some(topics)).then(|| topics.to_vec()),
            held: (known_held != Some(&self.held)).then(|| self.held.clone()),
            is_full: self.reported.is_none(),
        }
    }

    /// The coordinator has answered a heartbeat that said so; with `target`, it wants another assignment.
    pub(super) fn answered(
        &mut self,
        (topics, held): (Vec<Str>, Assignment<K>),
        target: Option<Assignment<K>>,
        now: Instant,
    ) {
        let reported = Some((topics, held));
        let target = target.unwrap_or_else(|| self.target.clone());
        let is_changed = reported != self.reported || target != self.target;
        self.unchanged = if is_changed { 0 } else { self.unchanged.saturating_add(1) };
        self.changed = if is_changed { Some(now) } else { self.changed };
        (self.reported, self.target) = (reported, target);
    }

    /// A heartbeat was not answered: the coordinator may not know what it said, or another broker coordinates the group now.
    pub(super) fn unanswered(&mut self) {
        self.reported = None;
    }

    /// The caller is asked to give up what it was shown, all but what is returned.
    pub(super) fn give_up(&mut self, keeps: bool) -> &Assignment<K> {
        self.staying = match &self.shown {
            Some(shown) if keeps => common(shown, &self.target),
            _ => Assignment::new(),
        };
        &self.staying
    }

    /// The caller has done so. What the coordinator does not want the member to have is free for others, unless the caller has kept
    /// it: then it has to give that up, too. Else it is shown what it has.
    pub(super) fn given_up(&mut self) {
        let kept = std::mem::take(&mut self.staying);
        self.held = common(&self.held, &self.target);
        self.shown = None;
        if common(&kept, &self.target) != kept {
            for (topic, partitions) in &kept {
                self.held.entry(topic.clone()).or_default().extend(partitions);
            }
            self.shown = Some(kept);
        }
    }

    /// The caller is shown what the member should have.
    pub(super) fn show(&mut self) -> &Assignment<K> {
        self.held.clone_from(&self.target);
        self.shown.insert(self.target.clone())
    }

    /// Answers in a row that have changed nothing.
    pub(super) fn unchanged(&self) -> u32 {
        self.unchanged
    }

    pub(super) fn held(&self) -> &Assignment<K> {
        &self.held
    }

    pub(super) fn target(&self) -> &Assignment<K> {
        &self.target
    }
}

#[cfg(test)]
#[path = "assignment_tests.rs"]
mod tests;
