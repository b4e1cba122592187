use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use protocol::Str;

use super::endpoints;
use super::member::{Member, Profile, Progress};
use super::task::{Role, TaskId, Tasks};
use super::topology::Topology;

/// The epoch of members before the group's first target assignment: 0 is that of a member that joins.
pub(super) const FIRST_EPOCH: i32 = 1;

/// A streams group as its records say.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct StreamsGroup {
    pub(super) epoch: Epoch,
    pub(super) topology: Option<Arc<Topology>>,
    /// The epoch that the target assignment was made for; 0: there is none.
    pub(super) assignment_epoch: i32,
    /// When that was, milliseconds since 1970. The last member leaves an assignment for nobody.
    pub(super) assigned_ms: i64,
    /// By id.
    pub(super) members: BTreeMap<Str, Member>,
    /// What each member is to have.
    pub(super) target: BTreeMap<Str, Tasks>,
    /// The members that have a copy of a task, or have not given it back yet.
    pub(super) holders: HashMap<TaskId, BTreeSet<(Role, Str)>>,
    /// The sum of [`endpoints::digest`] over all members.
    pub(super) endpoints_digest: u64,
}

/// A group's epoch with what a target assignment for it depends on, besides the members.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Epoch {
    /// Grows with every change that needs a new target assignment.
    pub(super) number: i32,
    /// Kafka's hash of the topics that the topology needs.
    pub(super) metadata_hash: i64,
    /// The epoch of the topology, if the topics are as it needs them.
    pub(super) validated_topology: Option<i32>,
    pub(super) standby_replicas: usize,
}

/// What one record says about a streams group; `None` is a tombstone.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Change {
    /// Without it there is no group.
    Group(Option<Epoch>),
    Topology(Option<Arc<Topology>>),
    /// The epoch of the target assignment, and when that was made.
    Assignment(Option<(i32, i64)>),
    /// What a member is to have.
    Target(Str, Option<Tasks>),
    /// What a member says about itself.
    Profile(Str, Option<Box<Profile>>),
    /// How far a member has come.
    Progress(Str, Option<Progress>),
}

/// A group's state; names as in StreamsGroupDescribe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StreamsState {
    /// No members; may have committed offsets.
    Empty,
    /// Topics are missing, or do not have the partitions that the topology needs.
    NotReady,
    /// A change waits for a new target assignment.
    Assigning,
    /// Members are on their way to the target.
    Reconciling,
    /// All members have what they are to have.
    Stable,
}

impl StreamsState {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::NotReady => "NotReady",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

impl StreamsGroup {
    /// Looks at all members.
    pub fn state(&self) -> StreamsState {
        let reached = |member: &Member| member.progress.has_reached(self.target_epoch());
        if self.is_empty() {
            StreamsState::Empty
        } else if self.epoch.validated_topology.is_none() {
            StreamsState::NotReady
        } else if self.epoch.number > self.assignment_epoch {
            StreamsState::Assigning
        } else if self.members.values().all(reached) {
            StreamsState::Stable
        } else {
            StreamsState::Reconciling
        }
    }

    /// Whether it has no members.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Without a record of its epoch a group is only what is left of one: not all of its tombstones were written.
    pub(crate) fn has_epoch(&self) -> bool {
        self.epoch.number > 0
    }

    /// The epoch that members go to.
    pub(super) fn target_epoch(&self) -> i32 {
        self.assignment_epoch.max(FIRST_EPOCH)
    }

    /// Does to a group what a record says; without a group nothing is there to delete.
    pub(crate) fn apply(group: &mut Option<Self>, change: &Change) {
        match change {
            Change::Group(None) => *group = None,
            Change::Topology(None)
            | Change::Assignment(None)
            | Change::Target(_, None)
            | Change::Profile(_, None)
            | Change::Progress(_, None)
                if group.is_none() => {}
            change => group.get_or_insert_default().change(change),
        }
    }

    pub(super) fn change(&mut self, change: &Change) {
        match change {
            Change::Group(Some(epoch)) => self.epoch = *epoch,
            Change::Group(None) => *self = Self::default(),
            Change::Topology(topology) => self.topology.clone_from(topology),
            Change::Assignment(made) => {
                (self.assignment_epoch, self.assigned_ms) = made.unwrap_or_default();
            }
            Change::Target(id, Some(target)) => {
                self.target.insert(id.clone(), target.clone());
            }
            Change::Target(id, None) => drop(self.target.remove(id)),
            Change::Profile(id, Some(profile)) => {
                let progress = self.take(id).unwrap_or_default().progress;
                self.put(id, Member { profile: Profile::clone(profile), progress });
            }
            Change::Profile(id, None) => drop(self.take(id)),
            Change::Progress(id, Some(progress)) => {
                let profile = self.take(id).unwrap_or_default().profile;
                self.put(id, Member { profile, progress: progress.clone() });
            }
            Change::Progress(id, None) => {
                // Without its progress a member has left: the next record deletes it.
                if let Some(Member { profile, .. }) = self.take(id) {
                    self.put(id, Member { profile, progress: Progress::left() });
                }
            }
        }
    }

    fn take(&mut self, id: &Str) -> Option<Member> {
        let member = self.members.remove(id)?;
        for (role, task) in member.progress.tasks() {
            if let Some(holders) = self.holders.get_mut(task) {
                holders.remove(&(*role, id.clone()));
                if holders.is_empty() {
                    self.holders.remove(task);
                }
            }
        }
        self.endpoints_digest = self.endpoints_digest.wrapping_sub(endpoints::digest(&member));
        Some(member)
    }

    fn put(&mut self, id: &Str, member: Member) {
        for (role, task) in member.progress.tasks() {
            self.holders.entry(task.clone()).or_default().insert((*role, id.clone()));
        }
        self.endpoints_digest = self.endpoints_digest.wrapping_add(endpoints::digest(&member));
        self.members.insert(id.clone(), member);
    }
}
