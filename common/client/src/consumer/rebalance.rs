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
    /// The member task requested revocation of all partitions except `retained`.
    RevocationRequested {
        done: oneshot::Sender<()>,
        retained: Vec<TopicPartition>,
    },
    /// The caller got a revocation event. The next `poll` releases the partitions.
    RevocationNotified {
        done: oneshot::Sender<()>,
        retained: Vec<TopicPartition>,
    },
    Lost,
    /// A new assignment is pending.
    Assigned(Assignment),
}

#[derive(Debug)]
pub(super) struct Assignment {
    ids: Vec<TopicPartition>,
    previous: PreviousPartitions,
    /// Whether to rejoin afterwards, so that revoked partitions can be reassigned.
    should_rejoin: bool,
    /// Whether the assignment is unchanged.
    is_unchanged: bool,
    /// The next rebalance waits for this one.
    done: Option<oneshot::Sender<()>>,
}

/// Handling of the previous partitions before a new assignment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PreviousPartitions {
    Nothing,
    /// Report them as lost.
    Lose,
    /// Revoke those that are no longer assigned.
    Revoke,
    /// Like `Revoke`, after the caller got the event.
    RevokeNotified,
}

/// A rebalance step for `poll` to execute.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    None,
    /// Revoke all partitions except these.
    Revoke(Vec<TopicPartition>),
    Lose,
    Take(Vec<TopicPartition>),
}

impl Rebalance {
    pub(super) fn step(&self) -> Step {
        match self {
            Self::None => Step::None,
            Self::RevocationRequested { retained, .. }
            | Self::RevocationNotified { retained, .. } => Step::Revoke(retained.clone()),
            Self::Lost => Step::Lose,
            Self::Assigned(assignment) => match assignment.previous {
                PreviousPartitions::Lose => Step::Lose,
                PreviousPartitions::Revoke | PreviousPartitions::RevokeNotified => {
                    Step::Revoke(assignment.ids.clone())
                }
                PreviousPartitions::Nothing => Step::Take(assignment.ids.clone()),
            },
        }
    }
}

/// Splits partitions into those that stay and the others.
pub(super) fn split(
    ids: Vec<TopicPartition>,
    retained: &[TopicPartition],
) -> (Vec<TopicPartition>, Vec<TopicPartition>) {
    let retained: HashSet<&TopicPartition> = retained.iter().collect();
    ids.into_iter().partition(|id| retained.contains(id))
}

impl State {
    /// Returns the subscription and owned partitions to send when joining.
    pub(super) fn join_subscription(&self) -> Subscription {
        let topics = self.subscription.clone();
        let owned = self.retained();
        // Omit the generation if nothing is owned, so that unchanged metadata triggers no
        // rebalance.
        let generation = if owned.is_empty() { NO_GENERATION } else { self.generation };
        Subscription { topics, owned, generation }
    }

    /// Returns the partitions retained from an earlier generation.
    fn retained(&self) -> Vec<TopicPartition> {
        let is_retained = self.generation != NO_GENERATION && !self.has_lost();
        if is_retained { self.partitions.ids() } else { Vec::new() }
    }

    /// Sets the complete assignment of a classic generation. Server-side assignment passes
    /// `NO_GENERATION` and has already revoked the removed partitions.
    pub(super) fn set_assigned(&mut self, ids: Vec<TopicPartition>, generation: i32) {
        let (retained, revoked) = split(self.retained(), &ids);
        let previous = if self.has_lost() {
            PreviousPartitions::Lose
        } else if revoked.is_empty() {
            PreviousPartitions::Nothing
        } else {
            PreviousPartitions::Revoke
        };
        self.generation = generation;
        self.rebalance = Rebalance::Assigned(Assignment {
            previous,
            should_rejoin: !revoked.is_empty(),
            is_unchanged: revoked.is_empty() && !retained.is_empty() && retained.len() == ids.len(),
            done: None,
            ids,
        });
    }

    /// Returns a receiver that completes once `poll` has applied the assignment, or `None` if it
    /// has.
    pub(super) fn assignment_applied(&mut self) -> Option<oneshot::Receiver<()>> {
        let Rebalance::Assigned(assignment) = &mut self.rebalance else { return None };
        let (done, wait) = oneshot::channel();
        assignment.done = Some(done);
        Some(wait)
    }

    /// Returns the partitions of topics that are still subscribed.
    pub(super) fn still_subscribed(&self) -> Vec<TopicPartition> {
        let mut ids = self.partitions.ids();
        ids.retain(|id| self.subscription.contains(&id.topic));
        ids
    }

    /// Requests revocation of all but the retained partitions. Returns a receiver that completes
    /// once `poll` has revoked them, or `None` if there are none.
    pub(super) fn request_revocation(
        &mut self,
        retained: Vec<TopicPartition>,
    ) -> Option<oneshot::Receiver<()>> {
        if self.has_lost() {
            self.rebalance = Rebalance::Lost;
            return None;
        }
        if split(self.partitions.ids(), &retained).1.is_empty() {
            // Silently drop an assignment that `poll` has not seen.
            self.rebalance = Rebalance::None;
            return None;
        }
        let (done, wait) = oneshot::channel();
        self.rebalance = Rebalance::RevocationRequested { done, retained };
        Some(wait)
    }

    pub(super) fn set_lost(&mut self) {
        self.rebalance = Rebalance::Lost;
        self.generation = NO_GENERATION;
        self.losses += 1;
        self.revocations += 1;
    }

    /// Returns whether partitions were lost and `poll` has not handled that yet.
    pub(super) fn has_lost(&self) -> bool {
        match &self.rebalance {
            Rebalance::Lost => true,
            Rebalance::Assigned(assignment) => assignment.previous == PreviousPartitions::Lose,
            _ => false,
        }
    }

    /// Queues a revocation event if there is no listener. Returns whether it did.
    pub(super) fn report_revocation(&mut self) -> bool {
        let retained = match &self.rebalance {
            _ if self.listener.is_some() => return false,
            Rebalance::RevocationRequested { retained, .. } => retained,
            Rebalance::Assigned(Assignment {
                ids, previous: PreviousPartitions::Revoke, ..
            }) => ids,
            _ => return false,
        };
        let (_, revoked) = split(self.partitions.ids(), retained);
        push_limited(&mut self.events, RebalanceEvent::Revoked(revoked));
        self.rebalance = match std::mem::take(&mut self.rebalance) {
            Rebalance::RevocationRequested { done, retained } => {
                Rebalance::RevocationNotified { done, retained }
            }
            Rebalance::Assigned(assignment) => Rebalance::Assigned(Assignment {
                previous: PreviousPartitions::RevokeNotified,
                ..assignment
            }),
            other => other,
        };
        true
    }

    /// Releases all partitions except `retained`.
    pub(super) fn revoke_except(&mut self, retained: &[TopicPartition]) {
        let (retained, _) = split(self.partitions.ids(), retained);
        self.revocations += 1;
        self.partitions.set(&retained, true);
        self.announced = split(std::mem::take(&mut self.announced), &retained).0;
    }

    /// Completes `step` unless it was superseded. Returns whether the member must rejoin.
    pub(super) fn complete_step(&mut self, step: &Step) -> bool {
        if self.rebalance.step() != *step {
            return false;
        }
        match std::mem::take(&mut self.rebalance) {
            Rebalance::RevocationRequested { done, .. }
            | Rebalance::RevocationNotified { done, .. } => {
                // The receiver is gone if membership was lost in the meantime.
                let _ = done.send(());
            }
            // The old partitions are revoked, so the new ones can be assigned.
            Rebalance::Assigned(assignment)
                if assignment.previous != PreviousPartitions::Nothing =>
            {
                self.rebalance = Rebalance::Assigned(Assignment {
                    previous: PreviousPartitions::Nothing,
                    ..assignment
                });
            }
            Rebalance::Assigned(assignment) => {
                if self.listener.is_none() && !assignment.is_unchanged {
                    push_limited(&mut self.events, RebalanceEvent::Assigned(assignment.ids));
                }
                if let Some(done) = assignment.done {
                    let _ = done.send(());
                }
                return assignment.should_rejoin;
            }
            Rebalance::None | Rebalance::Lost => {}
        }
        false
    }
}

#[cfg(test)]
#[path = "rebalance_tests.rs"]
mod tests;
