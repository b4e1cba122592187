//! What becomes of started jobs when the right to run ends.
//!
//! A worker that was alone in its group suspends them, since a job that is dropped repeats what it did since its last commit.
//! They go on if the next assignment has all of them, and no generation lies between in which another worker could have had them.
//!
//! A worker among others drops them at once: their successors need the files and connections that they hold.

use super::{Member, Synced};
use crate::Work;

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
