//! Offsets that are forgotten: they have expired, or their topics are deleted. As `broker::group` does it around [`groups::Coordinator`].

use std::sync::Arc;

use groups::offsets::{Expiry, Subscribed};
use groups::record::KeyValue;
use groups::{Now, record};
use protocol::{Str, Uuid};

use super::Mistake;
use super::coordinator::Groups;
use super::expiry::RETENTION_MS;
use super::message::Key;
use super::world::World;

/// `offsets.retention.check.interval.ms`.
const SWEEP_MS: u64 = 250;

impl World {
    /// Offsets of deleted topics go, as `broker::group` has it when it sees a new image.
    pub(super) fn forget_offsets(&mut self, machine: usize, deleted: &[(Str, Uuid)]) {
        let Some(process) = self.process(machine) else { return };
        let mut tombstones = Vec::new();
        for (key, hosted) in &mut process.partitions {
            if let Some(coordinator) = hosted.coordinator.as_mut().filter(|of| of.loaded) {
                let of = coordinator.groups.of_deleted(deleted).unwrap_or_default();
                tombstones.push((*key, of));
            }
        }
        for (key, tombstones) in tombstones {
            self.write_tombstones(machine, key, tombstones);
        }
    }

    /// Offsets expire, as `broker::group` looks for them now and then; not after everything is healed, so that the end is quiet.
    pub(super) fn sweep_offsets(&mut self, machine: usize, key: Key) {
        let (now, hasty) = (self.group_now(machine), self.has(Mistake::ExpiresByWhatIsCommitted));
        // The members of an app do not say which topics they read.
        let keeps_all = self.healed || !self.plan.app_topics.is_empty();
        let Some(process) = self.process(machine) else { return };
        let applied = Arc::clone(&process.applied);
        let Some(coordinator) = self.coordinator(machine, &key) else { return };
        if keeps_all || now.monotonic_ms < coordinator.sweep_at {
            return;
        }
        coordinator.sweep_at = now.monotonic_ms + SWEEP_MS;
        let expired = match hasty {
            true => expired_of_committed(&coordinator.groups, now),
            false => coordinator.groups.expired(now, RETENTION_MS).unwrap_or_default(),
        };
        // A group that is forgotten counts its generations anew, which the checks would take for two groups of one name.
        let offsets = expired.into_iter().filter(|(key, _)| {
            // Transactional producers count on theirs.
            matches!(record::decode(key, None, 0), Ok(record::Entry::Offset { group, .. }) if group.starts_with('g'))
        });
        self.write_tombstones(machine, key, offsets.collect());
        let exists = |id: &Uuid| applied.topic_by_id(id).is_some();
        let Some(coordinator) = self.coordinator(machine, &key) else { return };
        let missing = coordinator.groups.of_missing(exists).unwrap_or_default();
        self.write_tombstones(machine, key, missing);
    }

    /// Nobody waits for them: the next sweep finds again what could not be written. One by one, as segments are small here.
    fn write_tombstones(&mut self, machine: usize, key: Key, mut tombstones: Vec<KeyValue>) {
        // The groups are in no order.
        tombstones.sort();
        for tombstone in tombstones {
            let Some(coordinator) = self.coordinator(machine, &key) else { return };
            let outputs = coordinator.groups.forget(vec![tombstone]);
            self.carry_out(machine, key, outputs, None);
        }
    }
}

/// A mistake on purpose: newer offsets that wait for their replicas do not count.
fn expired_of_committed(groups: &Groups, now: Now) -> Vec<KeyValue> {
    let expiry = Expiry {
        now_ms: now.wall_ms,
        retention_ms: RETENTION_MS,
        empty_since_ms: None,
        subscribed: Subscribed::None,
    };
    let expired = |cell: &groups::Cell| {
        let (id, expired) = (cell.group.id(), cell.offsets.expired(expiry));
        expired
            .into_iter()
            .map(|(topic, p)| record::offset_record(id, &topic, p, None))
            .collect::<Vec<_>>()
    };
    groups.cells().flat_map(expired).flatten().collect()
}
