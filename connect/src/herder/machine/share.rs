//! This worker's assignment.

use std::collections::BTreeSet;

use connect_group::Job;

use super::super::names::{State, TaskId};
use super::super::status_record::StatusKey;
use super::{Command, Machine};

/// A worker's assignment. The default is empty, with no generation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Share {
    pub generation: i32,
    pub connectors: BTreeSet<String>,
    pub tasks: BTreeSet<TaskId>,
    /// The ids of the group's workers. Only the leader has them.
    pub workers: Option<BTreeSet<String>>,
}

const GENERATION_WITHOUT_GROUP: i32 = 1;

#[derive(Debug)]
pub(super) enum Ownership {
    /// The worker has no group.
    Everything,
    Share(Share),
}

impl Ownership {
    pub(super) fn has_connector(&self, name: &str) -> bool {
        match self {
            Ownership::Everything => true,
            Ownership::Share(share) => share.connectors.contains(name),
        }
    }

    pub(super) fn has_task(&self, id: &TaskId) -> bool {
        match self {
            Ownership::Everything => true,
            Ownership::Share(share) => share.tasks.contains(id),
        }
    }

    pub(super) fn generation(&self) -> i32 {
        match self {
            Ownership::Everything => GENERATION_WITHOUT_GROUP,
            Ownership::Share(share) => share.generation,
        }
    }

    pub(super) fn is_leader(&self) -> bool {
        !matches!(self, Ownership::Share(Share { workers: None, .. }))
    }

    pub(super) fn has_left(&self, worker_id: &str) -> bool {
        match self {
            Ownership::Everything => true,
            Ownership::Share(share) => {
                share.workers.as_ref().is_some_and(|workers| !workers.contains(worker_id))
            }
        }
    }
}

impl Machine {
    /// Applies a new assignment and returns the resulting commands.
    pub fn assign(&mut self, share: Share) -> Vec<Command> {
        self.ownership = Ownership::Share(share);
        let mut out = Vec::new();
        if self.replayed {
            self.reconcile(&mut out);
            self.report(&mut out);
        }
        out
    }

    /// Returns whether a connector or task is assigned to this worker.
    pub fn owns(&self, key: &StatusKey) -> bool {
        match key {
            StatusKey::Connector(name) => self.ownership.has_connector(name),
            StatusKey::Task(id) => self.ownership.has_task(id),
        }
    }

    /// Whether a connector or task was started here and has not ended.
    pub(crate) fn is_running(&self, job: &Job) -> bool {
        match job {
            Job::Connector(name) => self.connectors.contains_key(name),
            Job::Task(id) => self.tasks.contains_key(id),
        }
    }

    /// Returns whether all revoked jobs have stopped, so other workers may start them.
    pub fn has_released(&self) -> bool {
        self.connectors.keys().all(|name| self.ownership.has_connector(name))
            && self.tasks.keys().all(|id| self.ownership.has_task(id))
    }

    /// Returns the ID of the other worker that owns a job, according to its status.
    pub fn other_owner(&self, key: &StatusKey) -> Option<&str> {
        let status = self.status(key).filter(|status| status.worker_id != self.worker_id)?;
        let is_assigned = status.state != State::Unassigned;
        (is_assigned && !self.owns(key)).then_some(&status.worker_id)
    }
}
