use std::sync::Arc;

use planted_bugs::planted;
use storage::log::OffsetPosition;

use crate::assignment::ElrState;
use crate::leader::FollowerState;
use crate::replica::Role;
use crate::{Assignment, Changed, Replica};

/// A change of the in-sync replicas that the leader asks the controller for (AlterPartition).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IsrProposal {
    /// The proposed node ids and broker epochs (KIP-903). The epoch is -1 if unknown, as for the
    /// leader.
    pub isr: Vec<(i32, i64)>,
    /// The proposer's leader epoch.
    pub leader_epoch: i32,
    /// The partition epoch that the proposal is based on.
    pub partition_epoch: i32,
}

/// The outcome of a proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum IsrOutcome {
    /// The controller returned the partition's new state.
    Decided {
        /// Leader's node id.
        leader: i32,
        /// Leader epoch.
        leader_epoch: i32,
        /// Partition epoch.
        partition_epoch: i32,
        /// In-sync replicas.
        isr: Vec<i32>,
    },
    /// The controller rejected the proposal.
    Refused,
    /// There was no response, or the state had already changed. The metadata will show the result.
    Unknown,
}

impl Replica {
    /// Proposes an ISR change if one is needed. Removes followers that have lagged for
    /// `max_lag_ms`, and adds non-lagging ones that have reached both the high watermark and the
    /// epoch start. `eligible` checks that a node has the given broker epoch and is neither fenced
    /// nor shutting down. The high watermark stops waiting for a joining follower that fails this
    /// check, so call [`Replica::tick`] afterwards.
    ///
    /// One proposal at a time: the next comes after [`Replica::isr_answered`] or a new assignment.
    pub fn propose(
        &mut self,
        now_ms: i64,
        eligible: impl Fn(i32, i64) -> bool,
    ) -> Option<IsrProposal> {
        let end = self.log.end_offset();
        let needed = self.high_watermark.offset;
        let Role::Leader(leader) = &mut self.role else { return None };
        leader.now_ms = leader.now_ms.max(now_ms);
        for follower in &mut leader.followers {
            follower.eligible &= eligible(follower.id, follower.broker_epoch);
        }
        if leader.has_pending_proposal {
            return None;
        }
        let needed = needed.max(leader.epoch_start);
        planted!(JoinBeforeCaughtUp, needed => 0);
        let isr = &self.assignment.isr;
        let rules = &self.rules;
        let belongs_in_isr = |follower: &&FollowerState| {
            if isr.contains(&follower.id) {
                !follower.is_lagging(end, now_ms, rules)
            } else {
                // A follower that has not fetched recently would be removed again immediately.
                follower.end >= needed
                    && !follower.is_lagging(end, now_ms, rules)
                    && eligible(follower.id, follower.broker_epoch)
            }
        };
        let next: Vec<_> = std::iter::once((self.node_id, -1))
            .chain(leader.followers.iter().filter(belongs_in_isr).map(|f| (f.id, f.broker_epoch)))
            .collect();
        let is_unchanged = next.len() == isr.len() && next.iter().all(|(id, _)| isr.contains(id));
        if is_unchanged {
            return None;
        }
        let added = next.iter().map(|(id, _)| *id).filter(|id| !isr.contains(id));
        for id in added {
            if !leader.pending_isr.contains(&id) {
                leader.pending_isr.push(id);
            }
        }
        leader.has_pending_proposal = true;
        Some(IsrProposal {
            isr: next,
            leader_epoch: self.assignment.leader_epoch,
            partition_epoch: self.assignment.partition_epoch,
        })
    }

    /// Handles the outcome of `proposal`, unless a newer assignment has arrived.
    ///
    /// The response has no replica list. In a new leader epoch this node may no longer be a
    /// replica, so it waits for the metadata rather than report a log that it is about to delete.
    pub fn isr_answered(
        &mut self,
        proposal: &IsrProposal,
        outcome: IsrOutcome,
        now_ms: i64,
    ) -> Changed {
        if let IsrOutcome::Decided { leader, leader_epoch, partition_epoch, isr } = &outcome
            && *leader_epoch == self.assignment.leader_epoch
        {
            let leader = *leader;
            let leader_epoch = *leader_epoch;
            let partition_epoch = *partition_epoch;
            let replicas = Arc::clone(&self.assignment.replicas);
            let isr = isr.as_slice().into();
            let next = Assignment { leader, leader_epoch, partition_epoch, replicas, isr };
            let current = &self.assignment;
            let eligible = if next.partition_epoch == current.partition_epoch {
                self.eligible
            } else {
                self.eligible.after_response(&current.isr, &next.isr)
            };
            let changed = self.apply_assignment(next, eligible, now_ms);
            // The same state again: the controller found nothing to change.
            self.resolve_proposal(proposal);
            return Changed {
                committed: changed.committed | self.advance_high_watermark(),
                ..changed
            };
        }
        let max_lag_ms = self.rules.max_lag_ms;
        let is_rejected = outcome == IsrOutcome::Refused;
        let Role::Leader(leader) = &mut self.role else { return Changed::default() };
        if self.assignment.partition_epoch != proposal.partition_epoch {
            return Changed::default();
        }
        leader.has_pending_proposal = false;
        if !is_rejected {
            leader.unknown_outcome_since.get_or_insert(now_ms);
        } else if leader
            .unknown_outcome_since
            .is_none_or(|since| now_ms.saturating_sub(since) > max_lag_ms)
        {
            // An earlier unanswered proposal can no longer reach the controller after this long.
            leader.resolve_proposal();
        }
        Changed { committed: self.advance_high_watermark(), ..Changed::default() }
    }

    fn resolve_proposal(&mut self, proposal: &IsrProposal) {
        if let Role::Leader(leader) = &mut self.role
            && self.assignment.partition_epoch == proposal.partition_epoch
        {
            leader.resolve_proposal();
        }
    }

    /// Advances the high watermark past followers that have timed out. Call periodically.
    pub fn tick(&mut self, now_ms: i64) -> Changed {
        if let Role::Leader(leader) = &mut self.role {
            leader.now_ms = leader.now_ms.max(now_ms);
        }
        Changed { committed: self.advance_high_watermark(), ..Changed::default() }
    }

    /// Whether the leader has fewer in-sync replicas than replicas.
    pub fn is_under_replicated(&self) -> bool {
        self.is_leader() && self.assignment.isr.len() < self.assignment.replicas.len()
    }

    /// Returns each follower's id, and its log end offset if known. Empty on non-leaders.
    pub fn follower_ends(&self) -> impl Iterator<Item = (i32, Option<i64>)> {
        let followers = match &self.role {
            Role::Leader(leader) => leader.followers.as_slice(),
            _ => &[],
        };
        followers.iter().map(|follower| (follower.id, (follower.end >= 0).then_some(follower.end)))
    }

    /// Returns the high watermark. Earlier records are visible to consumers and satisfy acks=all.
    pub fn high_watermark(&self) -> OffsetPosition {
        self.high_watermark
    }

    /// Returns the last stable offset, which bounds `read_committed` consumers.
    pub fn last_stable(&self) -> OffsetPosition {
        let committed = self.high_watermark;
        let unstable = self.log.producers().first_unstable(committed.offset);
        match unstable.map(|offset| offset.max(self.log.local_start_offset())) {
            Some(offset) if offset < committed.offset => self.log.bound(offset),
            _ => committed,
        }
    }

    /// Returns the compaction limit, [`Replica::last_stable`], or `None` until the recovered log is
    /// committed. A marker there may yet be truncated, and its transaction's start is no longer
    /// known.
    pub fn compactable(&self) -> Option<OffsetPosition> {
        let opened = self.opened_end.min(self.log.end_offset());
        (self.high_watermark.offset >= opened).then(|| self.last_stable())
    }

    pub(crate) fn set_high_watermark(&mut self, high_watermark: OffsetPosition) {
        self.high_watermark = high_watermark;
        self.log.producers_mut().committed(high_watermark.offset);
    }

    /// Returns the minimum log start offset of the leader and the followers selected by
    /// `is_included`, or `None` on non-leaders.
    pub fn low_watermark(&self, is_included: impl Fn(i32) -> bool) -> Option<i64> {
        let Role::Leader(leader) = &self.role else { return None };
        let followers = leader.followers.iter().filter(|follower| is_included(follower.id));
        let starts = followers.map(|follower| follower.log_start);
        Some(starts.fold(self.log.start_offset(), i64::min))
    }

    /// Returns the local end offset that counts towards a commit.
    pub fn local_end(&self) -> OffsetPosition {
        if self.rules.flush_before_ack { self.durable } else { self.log.end() }
    }

    /// Advances the high watermark to the maximal ISR's lowest end offset. Returns whether it
    /// moved.
    ///
    /// It stalls below the effective minimum ISR (KIP-966), so that committed records have enough
    /// replicas. It also stalls while the ELR is non-empty, as those replicas would lack new
    /// commits.
    pub(crate) fn advance_high_watermark(&mut self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let isr = &self.assignment.isr;
        let rules = &self.rules;
        if !self.meets_min_isr() || self.may_have_elr() {
            return false;
        }
        let local_end = self.local_end();
        let end = self.log.end_offset();
        let now_ms = leader.now_ms;
        let mut min_end = local_end.offset;
        for follower in leader.followers.iter().filter(|follower| follower.end < local_end.offset) {
            let is_counted = isr.contains(&follower.id)
                || leader.pending_isr.contains(&follower.id)
                || follower.is_joining(end, now_ms, rules);
            planted!(MaximalIsrIgnored, is_counted => isr.contains(&follower.id));
            planted!(
                EarlyIsrShrink,
                is_counted => is_counted && !follower.is_lagging(end, now_ms, rules)
            );
            if is_counted {
                min_end = min_end.min(follower.end);
            }
        }
        planted!(CommitWithoutFollowers, min_end = local_end.offset);
        if min_end <= self.high_watermark.offset || !self.check_commit(min_end) {
            return false;
        }
        self.set_high_watermark(if min_end == local_end.offset {
            local_end
        } else {
            self.log.bound(min_end)
        });
        true
    }

    /// Returns whether the ISR meets the locally configured minimum.
    pub(crate) fn meets_min_isr(&self) -> bool {
        let Assignment { isr, replicas, .. } = &self.assignment;
        isr.len() >= self.rules.effective_min_isr(replicas.len())
    }

    /// Returns whether the ELR may be non-empty.
    fn may_have_elr(&self) -> bool {
        planted!(ElrIgnored, return false);
        self.eligible != ElrState::Empty
    }

    /// Adopts the leader's high watermark, capped at the local log.
    pub(crate) fn adopt_high_watermark(&mut self, leader_high_watermark: i64) -> bool {
        let offset = leader_high_watermark.min(self.log.end_offset());
        if offset <= self.high_watermark.offset {
            return false;
        }
        self.set_high_watermark(self.log.bound(offset));
        true
    }
}
