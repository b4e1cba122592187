//! Until when a worker may run its jobs.
//!
//! The coordinator removes a member in two cases, and the lease ends before the earlier:
//! - It has not heard of the member for the session timeout. It last did when an answered request was sent, or later.
//! - A rebalance has waited for the member's JoinGroup or SyncGroup for the rebalance timeout, whatever heartbeats came.
//!   That rebalance began after the member sent the last request that found the group stable.
//!
//! Only SyncGroup renews a lease that has ended. A coordinator that is loading its groups accepts every heartbeat, also
//! that of a member which its predecessor has removed.
//!
//! What becomes of started jobs when the right to run ends.
//!
//! A worker that was alone in its group suspends them, since a job that is dropped repeats what it did since its last commit.
//! They go on if the next assignment has all of them, and no generation lies between in which another worker could have had them.
//!
//! A worker among others drops them at once: their successors need the files and connections that they hold.

use super::{Member, Phase, Settings, Synced};
use crate::Work;

/// The part of a timeout that the worker uses. The rest is for clocks that differ, and for what a job has just begun.
const USED_PERCENT: u64 = 90;

/// An answer to a heartbeat by which the coordinator still counts the worker as a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Heartbeat {
    /// No error.
    Accepted,
    /// `REBALANCE_IN_PROGRESS`
    Rebalancing,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Lease {
    /// When the last request was sent that the coordinator accepted.
    heard_at: u64,
    /// When the last request was sent that found the group stable.
    stable_at: u64,
}

impl Lease {
    pub(super) fn from_sync(sent_at: u64) -> Lease {
        Lease { heard_at: sent_at, stable_at: sent_at }
    }

    pub(super) fn end(&self, settings: &Settings) -> u64 {
        let after = |at: u64, ms: u32| at.saturating_add(u64::from(ms) * USED_PERCENT / 100);
        after(self.heard_at, settings.session_timeout_ms)
            .min(after(self.stable_at, settings.rebalance_timeout_ms))
    }
}

/// Jobs neither run nor stop until the next assignment.
#[derive(Debug)]
pub(super) struct Suspension {
    /// The last generation whose assignment the worker got, and what it owned then.
    generation: i32,
    owned: Work,
    /// The group had no members just before the last JoinGroup. That state has a generation of its own.
    was_empty: bool,
    /// The worker has assigned since, so what it gets is not its last assignment again.
    pub(super) has_assigned: bool,
}

impl Member {
    /// The coordinator has answered a heartbeat. `sent_at` was read from the clock before the request was sent.
    pub fn heartbeat_answered(&mut self, answer: Heartbeat, sent_at: u64, now: u64) {
        let sent_at = if planted!(self, LeaseFromAnswer) { now } else { sent_at };
        // A coordinator that waits for this member's SyncGroup also answers without an error.
        let is_stable = (answer == Heartbeat::Accepted && self.phase == Phase::Stable)
            || planted!(self, RebalanceTimeoutIgnored);
        let Some(generation) = &mut self.generation else { return };
        let lease = &mut generation.lease;
        if lease.end(&self.settings) <= now && !planted!(self, EndedLeaseRenewed) {
            return;
        }
        lease.heard_at = lease.heard_at.max(sent_at);
        if is_stable {
            lease.stable_at = lease.stable_at.max(sent_at);
        }
    }

    /// Jobs may poll, write and commit before this time, and not at all with `None`. Any event may change it.
    pub fn may_run_until(&self) -> Option<u64> {
        let generation = self.generation.as_ref()?;
        (!self.must_drop_jobs()).then(|| generation.lease.end(&self.settings))
    }

    /// Whether jobs may poll, write and commit now.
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

    /// Others may from now on get what is started here and not owned: nothing runs until that has stopped.
    pub(super) fn mark_leftovers(&mut self) {
        self.leftovers.extend(self.started_but_not_owned().cloned().collect::<Vec<_>>());
    }

    /// Whether the worker keeps jobs that may not run now, but may go on later.
    pub fn is_suspended(&self) -> bool {
        self.suspension.is_some()
    }

    /// Whether every started job must end where it stands: it will never be allowed to run again.
    pub fn must_drop_jobs(&self) -> bool {
        !self.leftovers.is_empty() && !planted!(self, LeftoversRun)
    }

    /// The coordinator has described the group to a suspended worker that is about to send JoinGroup.
    pub fn group_described(&mut self, is_empty: bool) {
        if let Some(suspension) = &mut self.suspension {
            suspension.was_empty = is_empty;
        }
    }

    /// The worker's session has ended, or may have. It joins again.
    pub fn expelled(&mut self) {
        self.suspend_or_drop();
        self.forget_generation();
    }

    /// The worker has left the group, was refused, or was replaced by another one.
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
            Some(generation) if self.is_alone && self.leftovers.is_empty() => {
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
        self.leftovers.extend(self.running.iter().chain(&self.stopping).cloned());
    }

    /// Ends a suspension, after `owned` has been updated by the assignment.
    pub(super) fn resume_or_drop(&mut self, synced: &Synced<'_>) {
        let Some(mut suspension) = self.suspension.take() else { return };
        let step = synced.generation.checked_sub(suspension.generation);
        // A static member that comes back to its own generation is sent only what was new in it.
        let is_same = (step == Some(0) && synced.is_leader && !suspension.has_assigned)
            || planted!(self, ResumedWithoutProof);
        if is_same {
            self.owned.append(&mut suspension.owned);
        }
        let is_next = step == Some(1 + i32::from(suspension.was_empty));
        if !(is_same || is_next) || self.started_but_not_owned().next().is_some() {
            self.drop_jobs();
        }
    }
}
