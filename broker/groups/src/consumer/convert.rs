//! A whole group changes its protocol: from the classic one when the first member comes with the new one, and back when the last of those
//! has gone.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::messages::consumer_protocol_assignment::TopicPartition;
use protocol::messages::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use protocol::{ErrorCode, Message, Str, Uuid};

use super::change::Change;
use super::edit::{Edit, Refusal};
use super::group::ConsumerGroup;
use super::member::{Classic, Member, Profile, Progress};
use super::topics::Topics;
use crate::assignors::Partitions;
use crate::machine::{self, Group, Now};
use crate::record::encode;
use crate::subscription::{assignment_of, subscription_of};
use crate::timers::Timer;

/// A member of a classic group as a consumer group takes it over: with what it reads.
pub(crate) type Convert = (Str, Profile, Partitions);

/// The members of a classic group as members of a consumer group.
///
/// # Errors
/// The group must go on with the classic protocol.
pub(crate) fn convert(group: &Group, topics: &dyn Topics) -> Result<Vec<Convert>, Refusal> {
    let refuse = |message| Err(Refusal(ErrorCode::GROUP_ID_NOT_FOUND, message));
    let (mut converted, mut taken, mut owned) = (Vec::new(), BTreeSet::new(), Vec::new());
    for member in group.members() {
        let chosen = group.protocol_name().and_then(|name| member.metadata(name));
        let metadata = chosen.or_else(|| member.protocols.first().map(|(_, metadata)| metadata));
        let Some(subscription) = metadata.and_then(subscription_of) else {
            return refuse("The members of the classic group are no consumers.");
        };
        let assignment = match member.assignment.is_empty() {
            true => Some(ConsumerProtocolAssignment::default()),
            false => assignment_of(&member.assignment),
        };
        let Some(assignment) = assignment else {
            return refuse("The assignment of the classic group cannot be read.");
        };
        if assignment.user_data.is_some_and(|data| !data.is_empty()) {
            return refuse("The classic group uses an assignor of its own.");
        }
        let assigned = assignment.assigned_partitions.iter();
        let assigned = assigned.map(|of| (&*of.topic, &of.partitions[..]));
        let assigned = by_id(assigned, topics);
        let mut partitions =
            assigned.iter().flat_map(|(topic, of)| of.iter().map(|p| (*topic, *p)));
        if !partitions.all(|partition| taken.insert(partition)) {
            return refuse("The classic group's assignor gives a partition to several members.");
        }
        let profile = Profile {
            instance_id: member.instance_id.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            classic: Some(Classic {
                session_timeout_ms: member.session_timeout_ms,
                protocols: member.protocols.clone(),
            }),
            ..profile(&subscription)
        };
        converted.push((member.id.clone(), profile, assigned));
        let had = subscription.owned_partitions.iter();
        owned.push(by_id(had.map(|of| (&*of.topic, &of.partitions[..])), topics));
    }
    // Who keeps partitions while it joins (KIP-429) reads also those that it is to give up, until it joins again.
    for ((_, _, reads), had) in converted.iter_mut().zip(owned) {
        for (topic, partition) in
            had.into_iter().flat_map(|(id, of)| of.into_iter().map(move |p| (id, p)))
        {
            if taken.insert((topic, partition)) {
                reads.entry(topic).or_default().insert(partition);
            }
        }
    }
    Ok(converted)
}

pub(super) fn profile(subscription: &ConsumerProtocolSubscription) -> Profile {
    Profile {
        topics: subscription.topics.iter().map(|topic| Str::copy(topic)).collect(),
        rack_id: subscription.rack_id.as_deref().map(Str::copy),
        ..Profile::default()
    }
}

pub(super) fn by_id<'a>(
    partitions: impl Iterator<Item = (&'a str, &'a [i32])>,
    topics: &dyn Topics,
) -> Partitions {
    let ids = partitions.filter(|(_, of)| !of.is_empty());
    ids.filter_map(|(topic, of)| Some((topics.by_name(topic)?.id, of.iter().copied().collect())))
        .collect()
}

/// A consumer group of which all members use the classic protocol, as a classic group. Its members join it anew.
pub(crate) fn revert(
    group: &ConsumerGroup,
    (id, generation): (&Str, i32),
    topics: &dyn Topics,
    now: Now,
) -> Group {
    let member = |(member_id, member): (&Str, &Member)| {
        let profile = &member.profile;
        let classic = profile.classic.clone().unwrap_or_default();
        // What it reads, and not what it is to read: until it has joined again nobody else may have that, whichever protocol it joins by.
        let mut reads = Partitions::new();
        for (topic, partition) in member.progress.partitions() {
            reads.entry(topic).or_default().insert(partition);
        }
        let reads = reads.iter().map(|(topic, of)| (topic, of.iter().copied().collect()));
        let assignment = assignment_for(&classic, reads, topics);
        let mut reverted = machine::Member::new(
            member_id.clone(),
            profile.instance_id.clone(),
            (profile.client_id.clone(), profile.client_host.clone()),
            (profile.rebalance_timeout_ms, classic.session_timeout_ms),
            classic.protocols,
        );
        reverted.assignment = assignment;
        reverted
    };
    Group::reverted(id.clone(), generation, group.members.iter().map(member).collect(), now)
}

/// An assignment as the member's client reads it.
pub(super) fn assignment_for<'a>(
    classic: &Classic,
    partitions: impl Iterator<Item = (&'a Uuid, Vec<i32>)>,
    topics: &dyn Topics,
) -> Bytes {
    let named = partitions.filter_map(|(topic, of)| Some((topics.by_id(topic)?.name, of)));
    let named: BTreeMap<Str, Vec<i32>> = named.collect();
    let partition = |(topic, partitions)| TopicPartition { topic, partitions };
    let assigned_partitions = named.into_iter().map(partition).collect();
    let assignment = ConsumerProtocolAssignment { assigned_partitions, user_data: None };
    // The version of its subscription, which stands at the beginning.
    let metadata = classic.protocols.first().map(|(_, metadata)| metadata);
    let version = metadata.and_then(|m| Some(i16::from_be_bytes([*m.first()?, *m.get(1)?])));
    let newest = *ConsumerProtocolAssignment::VERSIONS.end();
    let version = version.unwrap_or(0).clamp(0, newest);
    encode(version, &assignment, version).unwrap_or_default()
}

impl Edit<'_> {
    /// Takes over the members of a classic group in its generation, and begins a new epoch: if the group was about to share its partitions
    /// out anew, nobody else will.
    pub(crate) fn adopt(&mut self, generation: i32, members: Vec<Convert>) {
        for (id, profile, _) in &members {
            self.make(Change::Profile(id.clone(), Some(Box::new(profile.clone()))));
        }
        self.group.epoch = generation;
        self.begin_epoch();
        for (id, _, target) in &members {
            self.make(Change::Target(id.clone(), Some(target.clone())));
        }
        self.make(Change::Assignment(Some((generation, 0))));
        for (id, profile, target) in members {
            let assigned = target.into_iter().map(|(topic, partitions)| {
                (topic, partitions.into_iter().map(|partition| (partition, generation)).collect())
            });
            let progress = Progress {
                epoch: generation,
                previous_epoch: generation,
                assigned: assigned.collect(),
                ..Progress::default()
            };
            self.make(Change::Progress(id.clone(), Some(progress)));
            if let Some(classic) = profile.classic {
                let session_ms = u64::try_from(classic.session_timeout_ms).unwrap_or(0);
                self.memory.timers.set(
                    &id,
                    Timer::Session,
                    self.world.now.monotonic_ms + session_ms,
                );
            }
        }
    }
}
