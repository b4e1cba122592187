//! Which members may commit and read offsets, and which offsets are in use.
//!
//! One step of a member towards its target: first it gives back what it must not have any more, then it gets what others have given
//! back. Its states are those of a member of a consumer group. A task that changes its role is given back and assigned anew.
//!
//! Which process answers interactive queries for which partitions (`application.server`).
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use protocol::messages::streams_group_heartbeat_response::{
    Endpoint, EndpointToPartitions, TopicPartition,
};
use protocol::{ErrorCode, Str};
use xxhash_rust::xxh3::Xxh3;

use super::member::{Member, Profile, Progress};
use super::task::{Owned, Role, Task, TaskId, Tasks, by_subtopology};
use super::topology::{Topology, inputs};
use crate::consumer::{MemberState, Refusal, Topics, UNKNOWN_STATE};
use crate::coordinator::{CommitPartition, Committer};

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
    /// The sum of [`digest`] over all members.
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

/// A number that changes with a member's part in [`StreamsGroup::endpoints`]; 0 when it has none.
pub(super) fn digest(member: &Member) -> u64 {
    let Some(endpoint) = &member.profile.user_endpoint else { return 0 };
    let mut hash = Xxh3::new();
    (&endpoint.host, endpoint.port).hash(&mut hash);
    member.progress.assigned.keys().for_each(|task| task.hash(&mut hash));
    hash.finish()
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
        self.endpoints_digest = self.endpoints_digest.wrapping_sub(digest(&member));
        Some(member)
    }

    fn put(&mut self, id: &Str, member: Member) {
        for (role, task) in member.progress.tasks() {
            self.holders.entry(task.clone()).or_default().insert((*role, id.clone()));
        }
        self.endpoints_digest = self.endpoints_digest.wrapping_add(digest(&member));
        self.members.insert(id.clone(), member);
    }

    /// Whether a member may commit offsets of these partitions. One that has not heard of its new epoch yet may, for the active tasks that
    /// it had before and has not given back.
    ///
    /// # Errors
    /// [`ErrorCode::STALE_MEMBER_EPOCH`] and others: why not.
    pub(crate) fn check_commit(
        &self,
        committer: &Committer,
        knows_epochs: bool,
        partitions: &[CommitPartition],
    ) -> Result<(), ErrorCode> {
        let epoch = committer.generation;
        if epoch < 0 && self.is_empty() {
            // An administrator.
            return Ok(());
        }
        let member = self.members.get(&committer.member_id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let progress = &member.progress;
        if !knows_epochs {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        if epoch == progress.epoch {
            return Ok(());
        }
        let readers: HashMap<&Str, &Str> = self.readers().collect();
        let assigned_in = |of: &CommitPartition| {
            let subtopology = Str::clone(readers.get(&of.topic)?);
            let task = (Role::Active, TaskId { subtopology, partition: of.partition });
            progress.assigned.get(&task).or_else(|| progress.revoking.get(&task)).copied()
        };
        let had = |of| assigned_in(of).is_some_and(|assigned| assigned <= epoch);
        if epoch < progress.epoch && partitions.iter().all(had) {
            return Ok(());
        }
        Err(ErrorCode::STALE_MEMBER_EPOCH)
    }

    /// Whether a member may read the group's offsets. Who does not say that it is one may.
    ///
    /// # Errors
    /// As [`StreamsGroup::check_commit`].
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.members.get(id));
        let member = member.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if epoch == member.progress.epoch { Ok(()) } else { Err(ErrorCode::STALE_MEMBER_EPOCH) }
    }

    /// The topics that its members read; none without members.
    pub(crate) fn topics(&self) -> BTreeSet<Str> {
        self.readers().filter(|_| !self.is_empty()).map(|(topic, _)| topic.clone()).collect()
    }

    /// Since when it has had no members, milliseconds since 1970, as far as that is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        Some(self.assigned_ms).filter(|ms| self.is_empty() && *ms != 0)
    }

    /// Each input topic with the id of the subtopology that reads it.
    fn readers(&self) -> impl Iterator<Item = (&Str, &Str)> {
        let all = self.topology.iter().flat_map(|topology| topology.subtopologies());
        all.flat_map(|of| inputs(of).map(|topic| (topic, &of.subtopology_id)))
    }

    /// How far a member is after its next step; `None`: where it was. `owned` is what it says that it runs, if it says so.
    ///
    /// # Errors
    /// It must give up everything and join again.
    pub(super) fn step(
        &self,
        id: &Str,
        owned: Option<&Tasks>,
    ) -> Result<Option<Progress>, Refusal> {
        let Some(member) = self.members.get(id) else { return Ok(None) };
        let progress = &member.progress;
        let waits = match progress.state {
            MemberState::Stable => progress.epoch == self.target_epoch(),
            MemberState::Unrevoked => still_has(owned, &progress.revoking),
            MemberState::Unreleased => false,
            MemberState::Unknown if owned.is_some_and(Tasks::is_empty) => false,
            MemberState::Unknown => return Err(UNKNOWN_STATE),
        };
        let next = (!waits).then(|| self.towards_target(id, member, owned));
        Ok(next.filter(|next| next != progress))
    }

    fn towards_target(&self, id: &Str, member: &Member, owned: Option<&Tasks>) -> Progress {
        let (progress, none) = (&member.progress, Tasks::new());
        let target = self.target.get(id).unwrap_or(&none);
        let (mut assigned, revoking): (Owned, Owned) =
            progress.assigned.clone().into_iter().partition(|(task, _)| target.contains(task));
        if !revoking.is_empty() && still_has(owned, &revoking) {
            let state = MemberState::Unrevoked;
            return Progress { state, assigned, revoking, ..*progress };
        }
        let (epoch, mut state) = (self.target_epoch(), MemberState::Stable);
        for task in target.iter().filter(|task| !progress.assigned.contains_key(task)) {
            if self.is_free(task, id, member) {
                assigned.insert(task.clone(), if task.0 == Role::Active { epoch } else { 0 });
            } else {
                state = MemberState::Unreleased;
            }
        }
        // As long as the member has not said that it knows its epoch, it may come with the one before.
        let previous_epoch =
            if epoch == progress.epoch { progress.previous_epoch } else { progress.epoch };
        Progress { epoch, previous_epoch, state, assigned, revoking: Owned::new() }
    }

    /// Whether no other member has a copy of a task that rules this one out.
    fn is_free(&self, (role, task): &Task, id: &Str, member: &Member) -> bool {
        let is_beside = |other: &Str| {
            let other = self.members.get(other);
            other.is_some_and(|other| other.profile.process_id == member.profile.process_id)
        };
        let mut others = self.holders.get(task).into_iter().flatten().filter(|(_, of)| of != id);
        !others
            .any(|(has, other)| (*has, *role) == (Role::Active, Role::Active) || is_beside(other))
    }

    /// The `EndpointInformationEpoch`, which members only send back. It is a hash, not a counter: so it means the same to the next
    /// coordinator, though no record has it. 0 while no member has an endpoint.
    pub(super) fn endpoints_epoch(&self) -> i32 {
        match self.endpoints_digest {
            0 => 0,
            digest => (((digest ^ self.epoch.metadata_hash as u64) >> 33) as i32).max(1),
        }
    }

    /// Each endpoint with the input partitions of the tasks that its members may run.
    pub(super) fn endpoints(&self, topics: &dyn Topics) -> Vec<EndpointToPartitions> {
        let mut by_endpoint: BTreeMap<(&Str, u16), BTreeSet<&Task>> = BTreeMap::new();
        for member in self.members.values() {
            if let Some(endpoint) = &member.profile.user_endpoint {
                let tasks = by_endpoint.entry((&endpoint.host, endpoint.port)).or_default();
                tasks.extend(member.progress.assigned.keys());
            }
        }
        let entry = |((host, port), tasks): ((&Str, u16), BTreeSet<&Task>)| EndpointToPartitions {
            user_endpoint: Endpoint { host: host.clone(), port },
            active_partitions: self.partitions(&tasks, Role::Active, topics),
            standby_partitions: self.partitions(&tasks, Role::Standby, topics),
        };
        by_endpoint.into_iter().map(entry).collect()
    }

    fn partitions(
        &self,
        tasks: &BTreeSet<&Task>,
        role: Role,
        topics: &dyn Topics,
    ) -> Vec<TopicPartition> {
        let mut all = Vec::new();
        for (id, numbers) in by_subtopology(tasks.iter().copied(), role, |id, of| (id, of)) {
            let subtopology = self.topology.as_ref().and_then(|of| of.subtopology(&id));
            for name in subtopology.into_iter().flat_map(inputs) {
                // A subtopology has as many tasks as its widest input has partitions.
                let count = topics.by_name(name).map_or(0, |topic| topic.partitions);
                let partitions: Vec<i32> = numbers.iter().copied().filter(|n| *n < count).collect();
                if !partitions.is_empty() {
                    all.push(TopicPartition { topic: name.clone(), partitions });
                }
            }
        }
        all
    }
}

/// Whether a member may still run any of these.
fn still_has(owned: Option<&Tasks>, revoked: &Owned) -> bool {
    owned.is_none_or(|owned| revoked.keys().any(|task| owned.contains(task)))
}
