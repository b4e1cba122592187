//! Reconciles a member's current and target assignment, without I/O.
//!
//! An incremental caller revokes only the partitions that move. An eager caller revokes its whole
//! assignment before receiving the next, as in the classic protocol. This does not delay the group,
//! because retained partitions are still reported as owned.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use protocol::{Str, Uuid};

/// Partitions by topic id, or in a streams group, tasks by role and subtopology.
pub(super) type Assignment<K = Uuid> = BTreeMap<K, BTreeSet<i32>>;

/// Time without partitions after which a member is considered idle. Coordinators assign once a
/// second.
const IDLE_AFTER: Duration = Duration::from_secs(2);

/// The next reconciliation step.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Wait for the coordinator.
    Wait,
    /// Ask the caller to revoke partitions.
    GiveUp,
    /// Send a heartbeat now: others wait for partitions, or the subscription is new.
    Report,
    /// Deliver the assignment to the caller.
    Show,
}

/// Optional fields of the next heartbeat. `None` means unchanged.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Report<K = Uuid> {
    pub(super) topics: Option<Vec<Str>>,
    pub(super) held: Option<Assignment<K>>,
    /// Whether to send all fields, because the coordinator may not know the member.
    pub(super) is_full: bool,
}

fn common<K: Ord + Clone>(one: &Assignment<K>, other: &Assignment<K>) -> Assignment<K> {
    let both = one.iter().filter_map(|(topic, partitions)| {
        let common: BTreeSet<i32> = partitions & other.get(topic)?;
        (!common.is_empty()).then_some((topic.clone(), common))
    });
    both.collect()
}

/// Assignment state for the duration of one membership.
#[derive(Debug, Default)]
pub(super) struct Member<K = Uuid> {
    /// Partitions reported as owned, including those retained until the next assignment is
    /// delivered.
    held: Assignment<K>,
    /// The coordinator's target assignment.
    target: Assignment<K>,
    /// Assignment delivered to the caller and not yet revoked.
    shown: Option<Assignment<K>>,
    /// Partitions that the caller keeps during a revocation.
    staying: Assignment<K>,
    /// State in the last acknowledged heartbeat.
    reported: Option<(Vec<Str>, Assignment<K>)>,
    /// Consecutive responses without a change.
    unchanged: u32,
    /// Time of the last response with a change.
    changed: Option<Instant>,
}

impl<K: Ord + Clone> Member<K> {
    /// Returns the next step. `keeps` is whether the caller rebalances incrementally.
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

    /// Returns the fields of the next heartbeat.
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

    /// Handles a heartbeat response, which may carry a new `target` assignment.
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

    /// Forces a full heartbeat after a failed one, which may be lost or mean a new coordinator.
    pub(super) fn unanswered(&mut self) {
        self.reported = None;
    }

    /// Starts a revocation and returns the partitions that the caller keeps.
    pub(super) fn give_up(&mut self, keeps: bool) -> &Assignment<K> {
        self.staying = match &self.shown {
            Some(shown) if keeps => common(shown, &self.target),
            _ => Assignment::new(),
        };
        &self.staying
    }

    /// Completes a revocation. Releases partitions outside the target, except those that the caller
    /// kept, which need another revocation.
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

    /// Marks the target assignment as delivered and returns it.
    pub(super) fn show(&mut self) -> &Assignment<K> {
        self.held.clone_from(&self.target);
        self.shown.insert(self.target.clone())
    }

    /// Returns the number of consecutive responses without a change.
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
