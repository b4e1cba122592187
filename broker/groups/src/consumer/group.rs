//! Which members may commit and read offsets.
//!
//! ConsumerGroupDescribe.
use std::collections::{BTreeMap, BTreeSet, HashMap};

use protocol::messages::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
};
use protocol::{ErrorCode, Str, Uuid};

use super::member::{LEAVING, Member, Profile, Progress};
use super::topics::Topics;
use crate::assignors::Partitions;

/// A consumer group as its records say.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConsumerGroup {
    /// Grows with every change that needs a new target assignment.
    pub epoch: i32,
    /// Kafka's hash of the topics that it subscribes to.
    pub metadata_hash: i64,
    /// The epoch that the target assignment was made for.
    pub assignment_epoch: i32,
    /// When that was, milliseconds since 1970; 0: at no time that matters. The last member leaves an assignment for nobody.
    pub assigned_ms: i64,
    /// By id.
    pub members: BTreeMap<Str, Member>,
    /// What each member is to have.
    pub target: BTreeMap<Str, Partitions>,
    /// What the members' regular expressions match.
    pub matches: BTreeMap<Str, Matches>,
    /// Kafka before 4.1 has written the topics down in a record of their own; it is deleted with the next change.
    pub has_old_metadata: bool,
    /// Group instance id → member id.
    pub(super) instances: HashMap<Str, Str>,
    pub(super) owners: Owners,
    pub(super) counts: Counts,
}

/// What a regular expression matches.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Matches {
    pub topics: BTreeSet<Str>,
    /// The offset in the metadata log up to which topics were looked at.
    pub version: i64,
    /// When, milliseconds since 1970.
    pub looked_ms: i64,
}

/// How many members want something; none is 0.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Counts {
    /// Topics, by name.
    pub(super) topics: BTreeMap<Str, usize>,
    pub(super) regexes: BTreeMap<Str, usize>,
    pub(super) assignors: BTreeMap<Str, usize>,
    /// Members with the classic protocol.
    pub(super) classic: usize,
    /// What these support.
    pub(super) protocols: BTreeMap<Str, usize>,
}

/// A group's state; names as in ConsumerGroupDescribe.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ConsumerState {
    /// No members; may have committed offsets.
    Empty,
    /// A change waits for a new target assignment.
    Assigning,
    /// Members are on their way to the target.
    Reconciling,
    /// All members have what they are to have.
    Stable,
}

impl ConsumerState {
    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

/// `AuthorizedOperations` when nobody has asked for them.
const NOT_ASKED: i32 = i32::MIN;

impl ConsumerGroup {
    /// Looks at all members.
    pub fn state(&self) -> ConsumerState {
        let reached = |member: &Member| member.progress.has_reached(self.assignment_epoch);
        if self.members.is_empty() {
            ConsumerState::Empty
        } else if self.epoch > self.assignment_epoch {
            ConsumerState::Assigning
        } else if self.members.values().all(reached) {
            ConsumerState::Stable
        } else {
            ConsumerState::Reconciling
        }
    }

    /// Since when it has had no members, milliseconds since 1970, as far as that is known.
    pub(crate) fn empty_since_ms(&self) -> Option<i64> {
        Some(self.assigned_ms).filter(|ms| self.members.is_empty() && *ms != 0)
    }

    /// The topics that its members subscribe to, by name or by an expression, ascending.
    pub fn topics(&self) -> BTreeSet<&Str> {
        let matched = self.matches.values().flat_map(|matches| &matches.topics);
        self.counts.topics.keys().chain(matched).collect()
    }

    /// The same, as soon as it is known: members say later what they want, and what an expression matches has to be found out.
    pub(crate) fn known_topics(&self) -> Option<BTreeSet<Str>> {
        let is_known = self.counts.regexes.keys().all(|regex| self.matches.contains_key(regex));
        let topics = self.topics();
        (is_known && !topics.is_empty()).then(|| topics.into_iter().cloned().collect())
    }

    /// The member with this instance id.
    pub(super) fn instance(&self, instance_id: &str) -> Option<(&Str, &Member)> {
        self.members.get_key_value(self.instances.get(instance_id)?)
    }

    /// The `serverAssignor` that most members ask for; of several the first by name.
    pub(super) fn wanted_assignor(&self) -> Option<&Str> {
        let most = self.counts.assignors.values().max()?;
        self.counts.assignors.iter().find(|(_, count)| *count == most).map(|(name, _)| name)
    }

    pub(super) fn is_subscribed(&self, member: &Member, topic: &str) -> bool {
        let matches = member.profile.regex.as_ref().and_then(|regex| self.matches.get(regex));
        member.profile.topics.contains(topic)
            || matches.is_some_and(|matches| matches.topics.contains(topic))
    }

    /// Does to a group what a record says; without a group nothing is there to delete.
    pub(crate) fn apply(group: &mut Option<Self>, change: &Change) {
        match change {
            Change::Group(None) => *group = None,
            change if group.is_none() && change.is_tombstone() => {}
            change => group.get_or_insert_default().change(change),
        }
    }

    pub(super) fn change(&mut self, change: &Change) {
        match change {
            Change::Group(Some((epoch, hash))) => {
                (self.epoch, self.metadata_hash) = (*epoch, *hash);
            }
            Change::Group(None) => *self = Self::default(),
            Change::OldMetadata(is_there) => self.has_old_metadata = *is_there,
            Change::Assignment(made) => {
                (self.assignment_epoch, self.assigned_ms) = made.unwrap_or_default();
            }
            Change::Target(id, Some(target)) => {
                self.target.insert(id.clone(), target.clone());
            }
            Change::Target(id, None) => {
                self.target.remove(id);
            }
            Change::Matches(regex, Some(matches)) => {
                self.matches.insert(regex.clone(), matches.clone());
            }
            Change::Matches(regex, None) => {
                self.matches.remove(regex);
            }
            Change::Profile(id, Some(profile)) => {
                let progress = self.take(id).unwrap_or_default().progress;
                self.put(id, Member { profile: Profile::clone(profile), progress });
            }
            Change::Profile(id, None) => {
                self.take(id);
            }
            Change::Progress(id, progress) => {
                // Without its progress a member has left: the next record deletes it.
                let progress = progress.clone();
                match self.members.get_mut(id) {
                    Some(member) => {
                        let progress = progress.unwrap_or_else(Progress::left);
                        let before = std::mem::replace(&mut member.progress, progress);
                        disown(&mut self.owners, id, &before);
                        own(&mut self.owners, id, &member.progress);
                    }
                    None => {
                        if let Some(progress) = progress {
                            self.put(id, Member { profile: Profile::default(), progress });
                        }
                    }
                }
            }
        }
    }

    fn take(&mut self, id: &Str) -> Option<Member> {
        let member = self.members.remove(id)?;
        self.counts.count(&member, false);
        if let Some(instance) = &member.profile.instance_id
            && self.instances.get(instance) == Some(id)
        {
            self.instances.remove(instance);
        }
        disown(&mut self.owners, id, &member.progress);
        Some(member)
    }

    fn put(&mut self, id: &Str, member: Member) {
        self.counts.count(&member, true);
        if let Some(instance) = &member.profile.instance_id {
            self.instances.insert(instance.clone(), id.clone());
        }
        own(&mut self.owners, id, &member.progress);
        self.members.insert(id.clone(), member);
    }

    /// Whether a member may commit offsets of these partitions. One that has not heard of its new epoch yet may, for partitions that it had
    /// before and has not given back.
    ///
    /// # Errors
    /// [`ErrorCode::STALE_MEMBER_EPOCH`] and others: why not.
    pub(crate) fn check_commit(
        &self,
        (member_id, epoch): (&str, i32),
        knows_epochs: bool,
        mut partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> Result<(), ErrorCode> {
        if epoch < 0 && self.members.is_empty() {
            // An administrator, or a consumer that assigns itself.
            return Ok(());
        }
        let member = self.members.get(member_id).ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if !member.is_classic() && !knows_epochs {
            return Err(ErrorCode::UNSUPPORTED_VERSION);
        }
        let had = |(topic, partition): (Uuid, i32)| {
            member.assigned_in(&topic, partition).is_some_and(|assigned| assigned <= epoch)
        };
        if epoch == member.progress.epoch || (epoch < member.progress.epoch && partitions.all(had))
        {
            return Ok(());
        }
        Err(stale(member))
    }

    /// Whether a member may read the group's offsets. Who does not say that it is one may.
    ///
    /// # Errors
    /// As [`ConsumerGroup::check_commit`].
    pub(crate) fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.members.get(id));
        let member = member.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        if epoch == member.progress.epoch { Ok(()) } else { Err(stale(member)) }
    }

    /// The group for ConsumerGroupDescribe. `assignor` is that of groups whose members do not ask for one.
    pub(crate) fn describe(
        &self,
        id: &Str,
        assignor: &'static str,
        topics: &dyn Topics,
    ) -> DescribedGroup {
        let member = |(member_id, member): (&Str, &Member)| {
            let (profile, progress) = (&member.profile, &member.progress);
            let assigned = progress.assigned.iter();
            let assigned = assigned.map(|(topic, of)| (topic, of.keys().copied().collect()));
            let target = self.target.get(member_id).into_iter().flatten();
            let target = target.map(|(topic, of)| (topic, of.iter().copied().collect()));
            DescribedMember {
                member_id: member_id.clone(),
                instance_id: profile.instance_id.clone(),
                rack_id: profile.rack_id.clone(),
                member_epoch: progress.epoch,
                client_id: profile.client_id.clone(),
                client_host: profile.client_host.clone(),
                subscribed_topic_names: profile.topics.iter().cloned().collect(),
                subscribed_topic_regex: profile.regex.clone(),
                assignment: assignment(assigned, topics),
                target_assignment: assignment(target, topics),
                member_type: if member.is_classic() { 0 } else { 1 },
            }
        };
        DescribedGroup {
            error_code: ErrorCode::NONE.0,
            error_message: None,
            group_id: id.clone(),
            group_state: self.state().name().into(),
            group_epoch: self.epoch,
            assignment_epoch: self.assignment_epoch,
            assignor_name: self.wanted_assignor().cloned().unwrap_or(assignor.into()),
            members: self.members.iter().map(member).collect(),
            authorized_operations: NOT_ASKED,
        }
    }
}

/// Who has a partition, or has not given it back yet.
type Owners = HashMap<(Uuid, i32), Str>;

fn own(owners: &mut Owners, id: &Str, progress: &Progress) {
    owners.extend(progress.partitions().map(|partition| (partition, id.clone())));
}

fn disown(owners: &mut Owners, id: &Str, progress: &Progress) {
    for partition in progress.partitions() {
        if owners.get(&partition) == Some(id) {
            owners.remove(&partition);
        }
    }
}

impl Counts {
    fn count(&mut self, member: &Member, is_there: bool) {
        let count = |counts: &mut BTreeMap<Str, usize>, what: &Str| {
            if is_there {
                *counts.entry(what.clone()).or_default() += 1;
            } else if let Some(count) = counts.get_mut(what) {
                *count -= 1;
                if *count == 0 {
                    counts.remove(what);
                }
            }
        };
        let profile = &member.profile;
        profile.topics.iter().for_each(|topic| count(&mut self.topics, topic));
        profile.regex.iter().for_each(|regex| count(&mut self.regexes, regex));
        profile.assignor.iter().for_each(|assignor| count(&mut self.assignors, assignor));
        if let Some(classic) = &profile.classic {
            self.classic = if is_there { self.classic + 1 } else { self.classic - 1 };
            classic.protocols.iter().for_each(|(name, _)| count(&mut self.protocols, name));
        }
    }
}

/// What one record says about a consumer group; `None` is a tombstone.
#[derive(Debug, Clone, PartialEq)]
pub enum Change {
    /// The group's epoch and the hash of its topics. Without them there is no group.
    Group(Option<(i32, i64)>),
    /// Whether there is a record of the group's topics as Kafka wrote it before 4.1.
    OldMetadata(bool),
    /// The epoch of the target assignment, and when that was made.
    Assignment(Option<(i32, i64)>),
    /// What a member is to have.
    Target(Str, Option<Partitions>),
    /// What a regular expression matches.
    Matches(Str, Option<Matches>),
    /// What a member says about itself.
    Profile(Str, Option<Box<Profile>>),
    /// How far a member has come.
    Progress(Str, Option<Progress>),
}

impl Change {
    /// Whether it only deletes something.
    pub(super) fn is_tombstone(&self) -> bool {
        matches!(
            self,
            Self::Group(None)
                | Self::OldMetadata(false)
                | Self::Assignment(None)
                | Self::Target(_, None)
                | Self::Matches(_, None)
                | Self::Profile(_, None)
                | Self::Progress(_, None)
        )
    }
}

impl Progress {
    /// That of a member of which only the last record is still to be deleted.
    pub(super) fn left() -> Self {
        Self { epoch: LEAVING, previous_epoch: LEAVING, ..Self::default() }
    }
}

/// Clients of the classic protocol know the error by another code.
fn stale(member: &Member) -> ErrorCode {
    if member.is_classic() { ErrorCode::ILLEGAL_GENERATION } else { ErrorCode::STALE_MEMBER_EPOCH }
}

/// Topics that were deleted are left out: they have no name any more.
fn assignment<'a>(
    partitions: impl Iterator<Item = (&'a Uuid, Vec<i32>)>,
    topics: &dyn Topics,
) -> Assignment {
    let names: BTreeMap<Str, TopicPartitions> = partitions
        .filter_map(|(topic_id, partitions)| {
            let topic_name = topics.by_id(topic_id)?.name;
            Some((
                topic_name.clone(),
                TopicPartitions { topic_id: *topic_id, topic_name, partitions },
            ))
        })
        .collect();
    Assignment { topic_partitions: names.into_values().collect() }
}

/// The answer for a group that there is not.
pub(crate) fn no_group(id: &Str) -> DescribedGroup {
    DescribedGroup {
        error_code: ErrorCode::GROUP_ID_NOT_FOUND.0,
        error_message: Some(format!("Group {id} is not a consumer group.").into()),
        group_id: id.clone(),
        authorized_operations: NOT_ASKED,
        ..DescribedGroup::default()
    }
}
