//! From one generation to the next: what the member says, and what it is assigned.

use super::{Generation, Lease, Member, Phase};
use crate::{Assignment, Job, Protocol, WireError, WorkerState};

/// The answer to SyncGroup.
#[derive(Clone, Copy, Debug)]
pub struct Synced<'a> {
    pub generation: i32,
    pub protocol: Protocol,
    /// Whether JoinGroup named this member as the leader.
    pub is_leader: bool,
    pub assignment: &'a [u8],
    /// Read from the clock before SyncGroup was sent. An earlier time, such as that of JoinGroup, is safe too.
    pub sent_at: u64,
}

impl Member {
    /// A rebalance begins. Under the eager protocol the worker gives up all its jobs.
    pub fn prepare_join(&mut self) {
        if self.phase == Phase::Stable {
            self.phase = Phase::Joining;
        }
        if !self.keeps_while_joining() {
            self.owned.clear();
        }
    }

    /// Whether everything has stopped that the worker is about to give up.
    pub fn may_join(&self) -> bool {
        self.started_but_not_owned().next().is_none() || planted!(self, JoinBeforeStopped)
    }

    /// Whether jobs run on during a rebalance.
    pub fn keeps_while_joining(&self) -> bool {
        self.protocol().is_some_and(Protocol::is_cooperative)
    }

    pub(super) fn started_but_not_owned(&self) -> impl Iterator<Item = &Job> {
        let started = self.stopping.iter().chain(&self.running);
        started.filter(|job| !self.owned.contains(job) && !self.is_suspended())
    }

    /// The protocols for a JoinGroup that is sent now, best first, each with the worker's state.
    pub fn protocols(&mut self) -> Vec<(Protocol, Vec<u8>)> {
        self.prepare_join();
        if !planted!(self, JoinBeforeStopped) {
            self.mark_leftovers();
        }
        if !self.is_behind() {
            // A leader of Kafka's that never saw a deleted job does not revoke it.
            let sets = [&self.configs.work, &self.running, &self.stopping];
            self.owned.retain(|job| sets.iter().any(|set| set.contains(job)));
        }
        let last = self.generation.as_ref().map(|generation| generation.assignment.clone());
        let state = WorkerState {
            url: self.settings.url.clone(),
            config_offset: self.configs.offset,
            assignment: last.map(|last| Assignment { assigned: self.owned.clone(), ..last }),
        };
        let offer = |protocol| Some((protocol, state.encode(protocol).ok()?));
        self.settings.protocol.offered().filter_map(offer).collect()
    }

    /// A generation has begun.
    ///
    /// # Errors
    /// The assignment cannot be read. The worker then has nothing, and should join again after a while.
    pub fn assigned(&mut self, synced: Synced<'_>, now: u64) -> Result<(), WireError> {
        let mut assignment = Assignment::decode(synced.assignment).inspect_err(|_| self.lost())?;
        self.check_lease(now);
        if planted!(self, SuspendedForEver) && self.is_suspended() {
            return Ok(());
        }
        let revoked = std::mem::take(&mut assignment.revoked);
        if !synced.protocol.is_cooperative() {
            self.owned.clear();
        }
        self.owned.append(&mut assignment.assigned);
        self.owned.retain(|job| !revoked.contains(job));
        self.resume_or_drop(&synced);
        if !synced.is_leader {
            self.is_alone = false;
            self.jobs_of_others = None;
            self.assignor.forget();
        }
        // A static member that comes back is sent its last assignment again, which holds only what was new then.
        let may_be_old = self.settings.is_static && self.generation.is_none();
        let needs_rejoin = may_be_old
            || (assignment.failed && synced.is_leader)
            || (!revoked.is_empty() && !planted!(self, NoRejoinAfterRevocation));
        let sent_at = if planted!(self, LeaseFromAnswer) { now } else { synced.sent_at };
        self.phase = Phase::Stable;
        self.generation = Some(Generation {
            id: synced.generation,
            protocol: synced.protocol,
            is_leader: synced.is_leader,
            assignment,
            assigned_at: now,
            needs_rejoin,
            may_be_old,
            asked_for_configs: false,
            lease: Lease::from_sync(sent_at),
        });
        Ok(())
    }
}
