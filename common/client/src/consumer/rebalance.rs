//! Rebalance state. The member task starts a rebalance and `poll` executes its steps.
//!
//! An eager member revokes all partitions before joining. A cooperative member (KIP-429) keeps them
//! and reports them as owned. It then revokes those no longer assigned to it and rejoins, so that
//! they can be reassigned.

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
    /// The member task requested revocation of all partitions except `staying`.
    Wanted {
        done: oneshot::Sender<()>,
        staying: Vec<TopicPartition>,
    },
    /// The caller got a revocation event. The next `poll` releases the partitions.
    Told {
        done: oneshot::Sender<()>,
        staying: Vec<TopicPartition>,
    },
    Lost,
    /// A new assignment is pending.
    Assigned(Assignment),
}

#[derive(Debug)]
pub(super) struct Assignment {
    ids: Vec<TopicPartition>,
    first: First,
    /// Whether to rejoin afterwards, so that revoked partitions can be reassigned.
    joins_again: bool,
    /// Whether the assignment is unchanged.
    is_same: bool,
    /// The next rebalance waits for this one.
    done: Option<oneshot::Sender<()>>,
}

/// Handling of the previous partitions before a new assignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum First {
    Nothing,
    /// Report them as lost.
    Lose,
    /// Revoke those that are no longer assigned.
    GiveUp,
    /// Like `GiveUp`, after the caller got the event.
    GiveUpTold,
}

/// A rebalance step for `poll` to execute.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    None,
    /// Revoke all partitions except these.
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
    /// Returns the subscription and owned partitions to send when joining.
    pub(super) fn said_when_joining(&self) -> Subscription {
        let topics = self.subscription.clone();
        let owned = self.kept();
        // Omit the generation if nothing is owned, so that unchanged metadata triggers no
        // rebalance.
        let generation = if owned.is_empty() { NO_GENERATION } else { self.generation };
        Subscription { topics, owned, generation }
    }

    /// Returns the partitions retained from an earlier generation.
    fn kept(&self) -> Vec<TopicPartition> {
        let is_kept = self.generation != NO_GENERATION && !self.has_lost();
        if is_kept { self.partitions.ids() } else { Vec::new() }
    }

    /// Sets the complete assignment of a classic generation. Server-side assignment passes
    /// `NO_GENERATION` and has already revoked the removed partitions.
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

    /// Returns a receiver that completes once `poll` has applied the assignment, or `None` if it
    /// has.
    pub(super) fn when_taken(&mut self) -> Option<oneshot::Receiver<()>> {
        let Rebalance::Assigned(assignment) = &mut self.rebalance else { return None };
        let (done, wait) = oneshot::channel();
        assignment.done = Some(done);
        Some(wait)
    }

    /// Returns the partitions of topics that are still subscribed.
    pub(super) fn still_wanted(&self) -> Vec<TopicPartition> {
        let mut ids = self.partitions.ids();
        ids.retain(|id| self.subscription.contains(&id.topic));
        ids
    }

    /// Requests revocation of all but the retained partitions. Returns a receiver that completes
    /// once `poll` has revoked them, or `None` if there are none.
    pub(super) fn want_back(
        &mut self,
        staying: Vec<TopicPartition>,
    ) -> Option<oneshot::Receiver<()>> {
        if self.has_lost() {
            self.rebalance = Rebalance::Lost;
            return None;
        }
        if split(self.partitions.ids(), &staying).1.is_empty() {
            // Silently drop an assignment that `poll` has not seen.
            self.rebalance = Rebalance::None;
            return None;
        }
        let (done, wait) = oneshot::channel();
        self.rebalance = Rebalance::Wanted { done, staying };
        Some(wait)
    }

    pub(super) fn set_lost(&mut self) {
        self.rebalance = Rebalance::Lost;
        self.generation = NO_GENERATION;
        self.losses += 1;
        self.departures += 1;
    }

    /// Returns whether partitions were lost and `poll` has not handled that yet.
    pub(super) fn has_lost(&self) -> bool {
        match &self.rebalance {
            Rebalance::Lost => true,
            Rebalance::Assigned(assignment) => assignment.first == First::Lose,
            _ => false,
        }
    }

    /// Queues a revocation event if there is no listener. Returns whether it did.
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

    /// Releases all partitions except `staying`.
    pub(super) fn give_up(&mut self, staying: &[TopicPartition]) {
        let (kept, _) = split(self.partitions.ids(), staying);
        self.departures += 1;
        self.partitions.set(&kept, true);
        self.announced = split(std::mem::take(&mut self.announced), &kept).0;
    }

    /// Completes `step` unless it was superseded. Returns whether the member must rejoin.
    pub(super) fn done_with(&mut self, step: &Step) -> bool {
        if self.rebalance.step() != *step {
            return false;
        }
        match std::mem::take(&mut self.rebalance) {
            Rebalance::Wanted { done, .. } | Rebalance::Told { done, .. } => {
                // The receiver is gone if membership was lost in the meantime.
                let _ = done.send(());
            }
            // The old partitions are revoked, so the new ones can be assigned.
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
