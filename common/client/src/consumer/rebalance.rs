//! The state of a rebalance: the member's task starts it, and `poll` does what it needs.
//!
//! An eager member gives up all partitions before it joins the next generation. One that cooperates (KIP-429) keeps them, and says so
//! when it joins. What the generation does not assign to it again it gives up then, and joins once more: only then others can
//! have it.

use std::collections::HashSet;

use tokio::sync::oneshot;

use super::partitions::push_limited;
use super::wire::{NO_GENERATION, Subscription};
use super::{RebalanceEvent, State};
use crate::TopicPartition;

#[derive(Debug, Default)]
pub(super) enum Rebalance {
    #[default]
    None,
    /// The member's task wants the partitions back, but for those that stay.
    Wanted { done: oneshot::Sender<()>, staying: Vec<TopicPartition> },
    /// The caller was told by an event which ones, and gives them back with the next `poll`.
    Told { done: oneshot::Sender<()>, staying: Vec<TopicPartition> },
    /// They were lost.
    Lost,
    /// There are new ones.
    Assigned(Assignment),
}

#[derive(Debug)]
pub(super) struct Assignment {
    ids: Vec<TopicPartition>,
    first: First,
    /// The member has to join again when this is done, so that others can have what it gave up.
    joins_again: bool,
    /// It has the same partitions as before.
    is_same: bool,
    /// The next rebalance waits for this one.
    done: Option<oneshot::Sender<()>>,
}

/// What is done about the partitions of before an assignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum First {
    Nothing,
    /// They were lost, which was not reported yet.
    Lose,
    /// Those that are not assigned again are given up.
    GiveUp,
    /// As `GiveUp`; the caller was told by an event.
    GiveUpTold,
}

/// What `poll` has to do about a rebalance.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    None,
    /// All partitions but these.
    HandOver(Vec<TopicPartition>),
    Lose,
    Take(Vec<TopicPartition>),
}

impl Rebalance {
    pub(super) fn step(&self) -> Step {
        match self {
            Self::None => Step::None,
            Self::Wanted { staying, .. } | Self::Told { staying, .. } => {
                Step::HandOver(staying.clone())
            }
            Self::Lost => Step::Lose,
            Self::Assigned(assignment) => match assignment.first {
                First::Lose => Step::Lose,
                First::GiveUp | First::GiveUpTold => Step::HandOver(assignment.ids.clone()),
                First::Nothing => Step::Take(assignment.ids.clone()),
            },
        }
    }
}

/// Splits partitions into those that stay and the others.
pub(super) fn split(
    ids: Vec<TopicPartition>,
    staying: &[TopicPartition],
) -> (Vec<TopicPartition>, Vec<TopicPartition>) {
    let staying: HashSet<&TopicPartition> = staying.iter().collect();
    ids.into_iter().partition(|id| staying.contains(id))
}

impl State {
    /// What the member says when it joins: its topics, and the partitions that it keeps.
    pub(super) fn said_when_joining(&self) -> Subscription {
        let topics = self.subscription.clone();
        let owned = self.kept();
        // Who has none says nothing of its generation: a member with nothing new to say starts no rebalance.
        let generation = if owned.is_empty() { NO_GENERATION } else { self.generation };
        Subscription { topics, owned, generation }
    }

    /// The partitions from an earlier generation.
    fn kept(&self) -> Vec<TopicPartition> {
        let is_kept = self.generation != NO_GENERATION && !self.has_lost();
        if is_kept { self.partitions.ids() } else { Vec::new() }
    }

    /// Partitions are assigned, all that there are: in a generation of a classic group, or by the coordinator (`NO_GENERATION`), which
    /// has those given up before that go.
    pub(super) fn set_assigned(&mut self, ids: Vec<TopicPartition>, generation: i32) {
        let (staying, gone) = split(self.kept(), &ids);
        let first = if self.has_lost() {
            First::Lose
        } else if gone.is_empty() {
            First::Nothing
        } else {
            First::GiveUp
        };
        self.generation = generation;
        self.rebalance = Rebalance::Assigned(Assignment {
            first,
            joins_again: !gone.is_empty(),
            is_same: gone.is_empty() && !staying.is_empty() && staying.len() == ids.len(),
            done: None,
            ids,
        });
    }

    /// What is returned ends when `poll` has dealt with the last assignment; `None`: it has.
    pub(super) fn when_taken(&mut self) -> Option<oneshot::Receiver<()>> {
        let Rebalance::Assigned(assignment) = &mut self.rebalance else { return None };
        let (done, wait) = oneshot::channel();
        assignment.done = Some(done);
        Some(wait)
    }

    /// The partitions whose topics are still subscribed to.
    pub(super) fn still_wanted(&self) -> Vec<TopicPartition> {
        let mut ids = self.partitions.ids();
        ids.retain(|id| self.subscription.contains(&id.topic));
        ids
    }

    /// Asks for the partitions back, but for those that stay. What is returned ends when `poll` has given them up; `None`: there are
    /// none.
    pub(super) fn want_back(
        &mut self,
        staying: Vec<TopicPartition>,
    ) -> Option<oneshot::Receiver<()>> {
        if self.has_lost() {
            self.rebalance = Rebalance::Lost;
            return None;
        }
        if split(self.partitions.ids(), &staying).1.is_empty() {
            // An assignment that `poll` has not seen yet is given up without a word.
            self.rebalance = Rebalance::None;
            return None;
        }
        let (done, wait) = oneshot::channel();
        self.rebalance = Rebalance::Wanted { done, staying };
        Some(wait)
    }

    /// The partitions are somebody else's.
    pub(super) fn set_lost(&mut self) {
        self.rebalance = Rebalance::Lost;
        self.generation = NO_GENERATION;
        self.losses += 1;
        self.departures += 1;
    }

    /// Whether partitions were lost that `poll` has not given up yet.
    pub(super) fn has_lost(&self) -> bool {
        match &self.rebalance {
            Rebalance::Lost => true,
            Rebalance::Assigned(assignment) => assignment.first == First::Lose,
            _ => false,
        }
    }

    /// Where nobody listens: reports by an event which partitions are to be given up. True if it has.
    pub(super) fn report_revocation(&mut self) -> bool {
        let staying = match &self.rebalance {
            _ if self.listener.is_some() => return false,
            Rebalance::Wanted { staying, .. } => staying,
            Rebalance::Assigned(Assignment { ids, first: First::GiveUp, .. }) => ids,
            _ => return false,
        };
        let (_, gone) = split(self.partitions.ids(), staying);
        push_limited(&mut self.events, RebalanceEvent::Revoked(gone));
        self.rebalance = match std::mem::take(&mut self.rebalance) {
            Rebalance::Wanted { done, staying } => Rebalance::Told { done, staying },
            Rebalance::Assigned(assignment) => {
                Rebalance::Assigned(Assignment { first: First::GiveUpTold, ..assignment })
            }
            other => other,
        };
        true
    }

    /// Gives up all partitions but these.
    pub(super) fn give_up(&mut self, staying: &[TopicPartition]) {
        let (kept, _) = split(self.partitions.ids(), staying);
        self.departures += 1;
        self.partitions.set(&kept, true);
        self.announced = split(std::mem::take(&mut self.announced), &kept).0;
    }

    /// Takes note that a step was done, unless the rebalance has gone on meanwhile. True if the member has to join again.
    pub(super) fn done_with(&mut self, step: &Step) -> bool {
        if self.rebalance.step() != *step {
            return false;
        }
        match std::mem::take(&mut self.rebalance) {
            Rebalance::Wanted { done, .. } | Rebalance::Told { done, .. } => {
                // Nobody waits any more if the member was lost meanwhile.
                let _ = done.send(());
            }
            // The old partitions are given up: the new ones can be taken.
            Rebalance::Assigned(assignment) if assignment.first != First::Nothing => {
                self.rebalance =
                    Rebalance::Assigned(Assignment { first: First::Nothing, ..assignment });
            }
            Rebalance::Assigned(assignment) => {
                if self.listener.is_none() && !assignment.is_same {
                    push_limited(&mut self.events, RebalanceEvent::Assigned(assignment.ids));
                }
                if let Some(done) = assignment.done {
                    let _ = done.send(());
                }
                return assignment.joins_again;
            }
            Rebalance::None | Rebalance::Lost => {}
        }
        false
    }
}

#[cfg(test)]
#[path = "rebalance_tests.rs"]
mod tests;
