//! Checks what a group coordinator tells its clients:
//!
//! - A partition has one owner per generation or epoch, and one at a time, except as
//!   [`World::has_longest_offsets_log`] describes.
//! - A member of a classic group has one assignment per generation.
//! - An assignment or an offset is committed before it is returned.
//! - A fetched offset is never older than the last acknowledged commit.
//! - A member that has lost a partition cannot commit its offset.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use protocol::Str;
use sim_runtime::time::elapsed_ms;

use super::keyed::Keyed;
use crate::cluster::fault::Fault;
use crate::cluster::world::World;
use crate::cluster::{Key, MEMBER_SESSION_MS, OFFSETS_TOPIC};

/// A lease ends this long before the session, to allow for the drift of the coordinator's clock.
const LEASE_MARGIN_MS: u64 = 100;

/// A client's group, and its number in the group.
pub(in crate::cluster) type Member = (usize, usize);

#[derive(Debug, Default)]
pub(in crate::cluster) struct GroupChecker {
    /// The owner of a partition, by group and generation or epoch.
    owners: BTreeMap<(usize, i32, Key), Member>,
    /// The assignment of a classic member, by member id and generation.
    assignments: BTreeMap<(Str, i32), Bytes>,
    /// The newest generation of each classic group that a member has been given.
    pub(in crate::cluster) generations: BTreeMap<usize, i32>,
    /// The member that was last given a partition, and until when the coordinator must leave it there.
    leases: BTreeMap<(usize, Key), (Member, u64)>,
    /// The group and partition of every offset that a client has tried to commit.
    requested: Vec<(usize, Key)>,
    /// The position in the log of the last acknowledged commit.
    acknowledged: BTreeMap<(usize, Key), i64>,
    /// The partitions of each member that has nothing left to do.
    pub(in crate::cluster) settled: BTreeMap<Member, BTreeSet<Key>>,
}

impl GroupChecker {
    /// Checks that partitions have no other owner in this generation or epoch.
    pub(in crate::cluster) fn assigned(
        &mut self,
        member: Member,
        epoch: i32,
        keys: &BTreeSet<Key>,
    ) {
        for key in keys {
            let owner = *self.owners.entry((member.0, epoch, *key)).or_insert(member);
            assert_eq!(owner, member, "partition {} has two owners in epoch {epoch}", key.1);
        }
    }

    /// Checks that every SyncGroup of a generation returns the same assignment to a member.
    pub(in crate::cluster) fn synced(&mut self, id: &Str, generation: i32, assignment: &Bytes) {
        let first =
            self.assignments.entry((id.clone(), generation)).or_insert_with(|| assignment.clone());
        assert_eq!(first, assignment, "member {id} has two assignments in generation {generation}");
    }

    /// Ends a member's leases, except those of `kept`.
    pub(in crate::cluster) fn release(&mut self, member: Member, kept: &BTreeSet<Key>) {
        let leases = self.leases.iter_mut().filter(|((_, key), _)| !kept.contains(key));
        leases.filter(|(_, lease)| lease.0 == member).for_each(|(_, lease)| lease.1 = 0);
    }

    /// Returns whether another member has been given a partition that this one owns in `epoch`.
    pub(in crate::cluster) fn has_lost(&self, member: Member, epoch: i32, key: Key) -> bool {
        // A lease alone may be outdated, because only the current coordinator renews it.
        let mut later = self.owners.range((member.0, epoch + 1, key)..(member.0, i32::MAX, key));
        self.leases.get(&(member.0, key)).is_some_and(|(owner, _)| *owner != member)
            && later.any(|((_, _, assigned), owner)| *assigned == key && *owner != member)
    }

    /// Returns a new value to commit as the offset of a partition.
    pub(in crate::cluster) fn next_offset(&mut self, group: usize, key: Key) -> i64 {
        self.requested.push((group, key));
        FIRST_OFFSET + self.requested.len() as i64 - 1
    }

    pub(in crate::cluster) fn last_acknowledged(&self, group: usize, key: Key) -> Option<i64> {
        self.acknowledged.get(&(group, key)).copied()
    }
}

/// Group members commit offsets from here on. Transactions commit lower ones.
const FIRST_OFFSET: i64 = 1_000_000;

impl World {
    /// Returns the leader epoch of the group coordinator, if `machine` is the current one and knows
    /// it. A deposed coordinator may return outdated state, as in Kafka.
    pub(in crate::cluster) fn coordinator_epoch(&self, machine: usize) -> Option<i32> {
        self.leader_epoch(machine, self.partition(OFFSETS_TOPIC, 0)?.0)
    }

    /// Returns whether no replica has a longer log than `coordinator`. A new coordinator confirms
    /// assignments without committing a record. If a replica with an uncommitted tail succeeds it,
    /// that tail can still remove the member.
    pub(in crate::cluster) fn has_longest_offsets_log(&self, coordinator: usize) -> bool {
        let (key, partition) = self.partition(OFFSETS_TOPIC, 0).expect("it is never deleted");
        let end = |machine| self.checker.borrow().log_end(machine, key);
        partition.replicas.iter().all(|id| end(*id as usize) <= end(coordinator))
    }

    fn with_offsets_log<T>(&self, access: impl FnOnce(&Keyed) -> T) -> T {
        let (key, _) = self.partition(OFFSETS_TOPIC, 0).expect("the topic is never deleted");
        access(&self.checker.borrow_mut().history(key).keyed)
    }

    /// Returns the committed positions of an offset. A retry can add a second one.
    fn offset_positions(&self, offset: i64) -> Vec<i64> {
        self.with_offsets_log(|log| log.offset_positions.get(&offset).cloned().unwrap_or_default())
    }

    pub(in crate::cluster) fn check_acknowledged_offset(
        &self,
        group: usize,
        key: Key,
        offset: i64,
    ) {
        self.count("offset commits");
        let position = self.offset_positions(offset).first().copied();
        let position =
            position.unwrap_or_else(|| panic!("g{group} acknowledges uncommitted {offset}"));
        let acknowledged = &mut self.checker.borrow_mut().groups.acknowledged;
        let last = acknowledged.entry((group, key)).or_default();
        *last = position.max(*last);
    }

    /// Checks a fetched offset. `acknowledged` is the position of a commit that it must reflect.
    pub(in crate::cluster) fn check_fetched_offset(
        &self,
        (group, key): (usize, Key),
        offset: i64,
        acknowledged: Option<i64>,
    ) {
        let position = self.offset_positions(offset).last().copied();
        if offset >= 0 {
            let index = (offset - FIRST_OFFSET) as usize;
            let requested = self.checker.borrow().groups.requested.get(index).copied();
            assert_eq!(requested, Some((group, key)), "g{group} returns another topic's offset");
            assert!(position.is_some(), "g{group} returns the uncommitted offset {offset}");
        }
        assert!(
            position >= acknowledged,
            "g{group} returns the offset at {position:?}, after acknowledging {acknowledged:?}"
        );
    }

    pub(in crate::cluster) fn check_member_epoch(&self, id: &Str, epoch: i32) {
        let committed = self.with_offsets_log(|log| log.member_epochs.get(id).copied());
        assert!(committed >= Some(epoch), "member {id} is given the uncommitted epoch {epoch}");
    }

    /// Renews a member's leases after the current coordinator has accepted a heartbeat that was sent
    /// at `sent_ms`, and checks that no other member holds them.
    pub(in crate::cluster) fn renew_leases(
        &self,
        member: Member,
        keys: &BTreeSet<Key>,
        sent_ms: u64,
    ) {
        let clocks_jump = self.plan.scenario.has(&[Fault::Clock]);
        let until_ms = if clocks_jump { 0 } else { sent_ms + MEMBER_SESSION_MS - LEASE_MARGIN_MS };
        let leases = &mut self.checker.borrow_mut().groups.leases;
        for key in keys.iter().filter(|_| elapsed_ms() < until_ms) {
            let Some((other, other_ms)) = leases.insert((member.0, *key), (member, until_ms))
            else {
                continue;
            };
            if other != member {
                self.count("moved partitions");
                assert!(other_ms <= elapsed_ms(), "{member:?} is given {} of {other:?}", key.1);
            }
        }
    }
}
