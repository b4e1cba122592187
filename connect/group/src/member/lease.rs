//! The lease that limits how long a worker may run its jobs.
//!
//! The lease expires before the coordinator can remove the member in either of two ways:
//! - The session times out. The last contact was no earlier than the send time of the last answered
//!   request.
//! - A rebalance times out waiting for the member's JoinGroup or SyncGroup, regardless of
//!   heartbeats. It started after the member sent the last request that found the group stable.
//!
//! Only SyncGroup renews an expired lease. A loading coordinator accepts every heartbeat, even from
//! members that its predecessor removed.
//!
//! # Started jobs when the lease expires
//!
//! A lone worker suspends them, because a dropped job repeats all work since its last commit. They
//! resume if the next assignment includes all of them and no other worker could have owned them in
//! between.
//!
//! Any other worker drops them immediately, to release files and connections for their successors.

use planted_bugs::planted;

use super::{Member, Phase, Settings, Synced};
use crate::Work;

/// Usable share of a timeout. The rest is a margin for clock drift and in-flight work.
const USED_PERCENT: u64 = 90;

/// A heartbeat response that confirms membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heartbeat {
    /// No error.
    Accepted,
    /// `REBALANCE_IN_PROGRESS`
    Rebalancing,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Lease {
    /// Send time of the last request that the coordinator accepted.
    accepted_at: u64,
    /// Send time of the last request that found the group stable.
    stable_at: u64,
}

impl Lease {
    pub(super) fn from_sync(sent_at: u64) -> Lease {
        Lease { accepted_at: sent_at, stable_at: sent_at }
    }

    pub(super) fn end(&self, settings: &Settings) -> u64 {
        let after = |at: u64, ms: u32| at.saturating_add(u64::from(ms) * USED_PERCENT / 100);
        after(self.accepted_at, settings.session_timeout_ms)
            .min(after(self.stable_at, settings.rebalance_timeout_ms))
    }
}

/// Jobs neither run nor stop until the next assignment.
#[derive(Debug)]
pub(super) struct Suspension {
    /// The last assigned generation and the jobs owned in it.
    generation: i32,
    owned: Work,
    /// Whether the group was empty just before the last JoinGroup. Becoming empty bumps the
    /// generation.
    was_empty: bool,
    /// Whether the worker has since computed an assignment, so the next one is not a replay.
    pub(super) has_assigned: bool,
}

impl Member {
    /// Handles a heartbeat response. `sent_at` must be taken before sending the request.
    pub fn heartbeat_answered(&mut self, response: Heartbeat, sent_at: u64, now: u64) {
        planted!(LeaseStartsAtResponse, sent_at => now);
        // A coordinator awaiting this member's SyncGroup also returns no error.
        let is_stable = response == Heartbeat::Accepted && self.phase == Phase::Stable;
        planted!(RebalanceTimeoutIgnored, is_stable => true);
        let Some(generation) = &mut self.generation else { return };
        let lease = &mut generation.lease;
        let is_expired = lease.end(&self.settings) <= now;
        planted!(ExpiredLeaseRenewed, is_expired => false);
        if is_expired {
            return;
        }
        lease.accepted_at = lease.accepted_at.max(sent_at);
        if is_stable {
            lease.stable_at = lease.stable_at.max(sent_at);
        }
    }

    /// Returns the time until which jobs may poll, write and commit, or `None` if they may not. Any
    /// event can change it.
    pub fn may_run_until(&self) -> Option<u64> {
        let generation = self.generation.as_ref()?;
        (!self.must_drop_jobs()).then(|| generation.lease.end(&self.settings))
    }

    /// Returns whether jobs may poll, write and commit now.
    pub fn may_run(&self, now: u64) -> bool {
        self.may_run_until().is_some_and(|until| now < until)
    }

    pub(super) fn forget_generation(&mut self) {
        self.generation = None;
        self.jobs_of_others = None;
        self.owned.clear();
        self.assignor.forget();
        if self.phase == Phase::Stable {
            self.phase = Phase::Joining;
        }
    }

    /// Marks started jobs that are no longer owned and may be reassigned. Nothing runs until they
    /// stop.
    pub(super) fn mark_stale_jobs(&mut self) {
        planted!(JoinBeforeStopped, return);
        self.stale_jobs.extend(self.started_but_not_owned().cloned().collect::<Vec<_>>());
    }

    /// Returns whether the worker holds suspended jobs that may resume later.
    pub fn is_suspended(&self) -> bool {
        self.suspension.is_some()
    }

    /// Returns whether all started jobs must be aborted because they can never resume.
    pub fn must_drop_jobs(&self) -> bool {
        planted!(StaleJobsKeepRunning, return false);
        !self.stale_jobs.is_empty()
    }

    /// Reports the group's state to a suspended member just before JoinGroup.
    pub fn group_described(&mut self, is_empty: bool) {
        if let Some(suspension) = &mut self.suspension {
            suspension.was_empty = is_empty;
        }
    }

    /// Reports that the session has or may have expired. The worker rejoins.
    pub fn expelled(&mut self) {
        self.suspend_or_drop();
        self.forget_generation();
    }

    /// Reports that the worker left the group, was rejected, or was replaced.
    pub fn lost(&mut self) {
        self.drop_jobs();
        self.forget_generation();
    }

    pub(super) fn check_lease(&mut self, now: u64) {
        if self.generation.as_ref().is_some_and(|g| g.lease.end(&self.settings) <= now) {
            self.suspend_or_drop();
        }
    }

    fn suspend_or_drop(&mut self) {
        match &self.generation {
            _ if self.is_suspended() => {}
            Some(generation) if self.is_alone && self.stale_jobs.is_empty() => {
                self.suspension = Some(Suspension {
                    generation: generation.id,
                    owned: self.owned.clone(),
                    was_empty: false,
                    has_assigned: false,
                });
            }
            _ => self.drop_jobs(),
        }
    }

    fn drop_jobs(&mut self) {
        self.suspension = None;
        self.stale_jobs.extend(self.running.iter().chain(&self.stopping).cloned());
    }

    /// Ends a suspension, after `owned` has been updated by the assignment.
    pub(super) fn resume_or_drop(&mut self, synced: &Synced<'_>) {
        let Some(mut suspension) = self.suspension.take() else { return };
        let generation_gap = synced.generation.checked_sub(suspension.generation);
        // A static member that rejoins the same generation receives only that generation's delta.
        let is_same_generation =
            generation_gap == Some(0) && synced.is_leader && !suspension.has_assigned;
        planted!(ResumeAfterMissedGeneration, is_same_generation => true);
        if is_same_generation {
            self.owned.append(&mut suspension.owned);
        }
        let is_next_generation = generation_gap == Some(1 + i32::from(suspension.was_empty));
        if !(is_same_generation || is_next_generation)
            || self.started_but_not_owned().next().is_some()
        {
            self.drop_jobs();
        }
    }
}
