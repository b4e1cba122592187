//! [`Owners`]: who has which partition in groups with the new protocol.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Str;
use protocol::messages::ConsumerGroupHeartbeatResponse;

use super::client::Kind;
use super::coordinator::group_name;
use super::message::Key;
use super::waits::Taken;
use super::world::World;

/// What members were told that they have.
#[derive(Debug, Default)]
pub(super) struct Owners {
    /// By group, epoch and partition.
    told: BTreeMap<(usize, i32, Key), Str>,
    /// By group and partition: when clients got it, in order.
    got: BTreeMap<(usize, Key), Vec<(u64, usize)>>,
    /// By group and partition: until when it waits for a static member that is away, and for which client.
    kept: BTreeMap<(usize, Key), (u64, usize)>,
    /// How often a partition went to another member.
    pub(super) moves: u32,
}

impl Owners {
    /// A member has partitions in an epoch, and nobody else has them in it.
    pub(super) fn has(
        &mut self,
        (group, epoch): (usize, i32),
        member: &Str,
        partitions: &BTreeSet<Key>,
    ) -> Result<(), String> {
        for key in partitions {
            let owner = self.told.entry((group, epoch, *key)).or_insert_with(|| member.clone());
            if owner != member {
                return Err(format!(
                    "epoch {epoch} of group {group}: {owner} and {member} have partition {} of {}",
                    key.1, key.0
                ));
            }
        }
        Ok(())
    }

    /// A static member is away, and told so: its partitions wait for it at least until then.
    pub(super) fn keep(&mut self, until: u64, group: usize, client: usize, of: &BTreeSet<Key>) {
        self.kept.extend(of.iter().map(|key| ((group, *key), (until, client))));
    }

    /// It comes back.
    pub(super) fn is_back(&mut self, client: usize) {
        self.kept.retain(|_, (_, of)| *of != client);
    }

    /// A client gets partitions.
    pub(super) fn got(
        &mut self,
        now: u64,
        group: usize,
        client: usize,
        partitions: &[Key],
    ) -> Result<(), String> {
        for key in partitions {
            if let Some((until, other)) = self.kept.get(&(group, *key))
                && now < *until
            {
                return Err(format!(
                    "client {client} of group {group} gets partition {}, which is kept for {other} until {until}",
                    key.1
                ));
            }
            let owners = self.got.entry((group, *key)).or_default();
            self.moves += u32::from(owners.last().is_some_and(|(_, last)| *last != client));
            owners.push((now, client));
        }
        Ok(())
    }

    /// An offset is committed that a coordinator took at a time: not from a client that had lost the partition to another before.
    pub(super) fn commits(&self, taken: &Taken) -> Result<(), String> {
        let Some(owners) = self.got.get(&(taken.group, taken.key)) else { return Ok(()) };
        match owners.iter().rfind(|(at, _)| *at < taken.at) {
            Some((at, owner)) if *owner != taken.client => Err(format!(
                "client {owner} of group {} has had partition {} since {at}, and an offset of client {} was taken after that",
                taken.group, taken.key.1, taken.client
            )),
            _ => Ok(()),
        }
    }
}

impl World {
    /// A coordinator is about to give a member partitions: no other member of the group has any of them still.
    pub(super) fn partitions_are_given(
        &mut self,
        machine: usize,
        key: Key,
        (to, id): (usize, u64),
        answer: &ConsumerGroupHeartbeatResponse,
    ) {
        let (Some(assignment), Some(client)) =
            (&answer.assignment, to.checked_sub(self.machines.len()))
        else {
            return;
        };
        let Kind::Subscriber(member) = &self.clients[client].kind else { return };
        let topics = assignment.topic_partitions.iter();
        let given: BTreeSet<Key> =
            topics.flat_map(|of| of.partitions.iter().map(|p| (of.topic_id, *p))).collect();
        let Some(process) = &self.machines[machine].process else { return };
        let hosted = process.partitions.get(&key);
        let Some(of) = hosted.and_then(|hosted| hosted.coordinator.as_ref()) else { return };
        let name = group_name(member.group);
        // One that others have succeeded knows of nobody who has come since.
        if !self.checker.is_newest(&key, of.epoch) {
            return;
        }
        let consumers = of.groups.cell(&name).and_then(|cell| cell.consumer_group());
        let streams = of.groups.describe_streams(&name).members;
        let is_member = |id: &Str| {
            consumers.is_some_and(|group| group.members.contains_key(id))
                || streams.iter().any(|member| member.member_id == *id)
        };
        let others = self.clients.iter().enumerate().filter(|(number, _)| *number != client);
        let mut both = others.filter_map(|(number, other)| match &other.kind {
            Kind::Subscriber(other)
                if other.group == member.group && is_member(&other.id()) && !other.goes() =>
            {
                Some((number, other.owned.intersection(&given).next()?.1))
            }
            _ => None,
        });
        if let Some((other, partition)) = both.next().filter(|_| member.awaits(id)) {
            self.checker.note(Err(format!(
                "client {client} of group {name} is given partition {partition}, and client {other} has it still"
            )));
        }
    }
}
