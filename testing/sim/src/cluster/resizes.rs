//! Lowers a partition's replication factor, which may leave only damaged replicas, and raises it again.
//!
//! A removed replica's log becomes a stray. It is a good copy within these limits:
//!
//! - A stray never catches up, and its own damage can hide intact batches. A removed replica must
//!   therefore be intact, and have records beyond all damage.
//! - A stray is deleted once the leader is intact, so the partition gets no new damage meanwhile.
//! - Damage counts as unrepairable while the stray's broker is down, so no client reads it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use quorum::image::PartitionImage;

use super::world::World;
use super::{DATA_TOPIC, Key, admin, one_in, pick, sleep_ms, trace};

const POLL_MS: u64 = 100;
/// The longest wait for a partition to become safe to shrink.
const MAX_POLLS: usize = 30;

#[derive(Debug, Default)]
pub(super) struct Resizes {
    active: RefCell<BTreeSet<Key>>,
    consumer_positions: RefCell<BTreeMap<Key, i64>>,
}

impl Resizes {
    /// Returns whether a partition's replicas must be neither damaged nor reordered.
    pub(super) fn is_active(&self, key: Key) -> bool {
        self.active.borrow().contains(&key)
    }

    pub(super) fn record_consumer_position(&self, key: Key, position: i64) {
        self.consumer_positions.borrow_mut().insert(key, position);
    }

    /// Describes a partition that may still lose or regain replicas, if there is one.
    pub(super) fn unmet_condition(&self) -> Option<String> {
        let key = self.active.borrow().first().copied()?;
        Some(format!("{key:?} has not returned to its replication factor"))
    }
}

impl World {
    /// Removes intact replicas of a partition, and adds them again after `duration_ms`.
    pub(super) fn lower_replication_factor(&self, duration_ms: u64) {
        let Some((key, partition)) = self.partition_to_resize() else { return };
        if self.damaged_replicas(key).is_empty() {
            self.damage_replica(pick(&partition.replicas) as usize, key.1);
        }
        if !self.resizes.active.borrow_mut().insert(key) {
            return;
        }
        if let Some(kept) = self.wait_for_replicas_to_keep(key, &partition.replicas) {
            trace!("{DATA_TOPIC}-{} keeps only {kept:?}", key.1);
            self.stop_reading_damage(key);
            self.resize(key, &kept);
            if let [only] = kept[..]
                && self.has_damaged_records(only as usize, key)
            {
                self.count("removals of the last intact replica");
            }
            self.last(duration_ms);
            self.resize(key, &partition.replicas);
            while !self.damaged_replicas(key).is_empty() {
                sleep_ms(POLL_MS);
            }
        }
        self.resizes.active.borrow_mut().remove(&key);
    }

    /// Picks a partition of the data topic, preferably a damaged one.
    fn partition_to_resize(&self) -> Option<(Key, PartitionImage)> {
        let mut partitions: Vec<_> = (0..self.plan.data_partitions)
            .filter_map(|index| self.partition(DATA_TOPIC, index))
            .filter(|(key, _)| !self.resizes.is_active(*key))
            .collect();
        fastrand::shuffle(&mut partitions);
        partitions.into_iter().max_by_key(|(key, _)| !self.damaged_replicas(*key).is_empty())
    }

    /// Returns the replicas that stay, which include all damaged ones, once the others can be removed.
    fn wait_for_replicas_to_keep(&self, key: Key, replicas: &[i32]) -> Option<Vec<i32>> {
        let log_end = |id: &i32| self.checker.borrow().log_end(*id as usize, key);
        let end = replicas.iter().filter_map(log_end).max()?;
        for _ in 0..MAX_POLLS {
            if !self.last(POLL_MS) {
                break;
            }
            let damaged = self.damaged_replicas(key);
            if damaged.len() < replicas.len() && self.has_passed_damage(key, end) {
                let mut kept = replicas.to_vec();
                fastrand::shuffle(&mut kept);
                kept.sort_by_key(|id| !damaged.contains(&(*id as usize)));
                kept.truncate(damaged.len().max(if one_in(4) { 2 } else { 1 }));
                return Some(kept);
            }
        }
        None
    }

    /// Returns whether all replicas are in sync beyond `end`, and the consumer has passed the damage.
    fn has_passed_damage(&self, key: Key, end: i64) -> bool {
        let Some((_, partition)) = self.partition(DATA_TOPIC, key.1) else { return false };
        let checker = self.checker.borrow();
        let is_beyond = |id: &i32| {
            let state = checker.replicas.get(&(*id as usize, key));
            partition.isr.contains(id) && state.is_some_and(|state| state.high_watermark > end)
        };
        let position = self.resizes.consumer_positions.borrow().get(&key).copied().unwrap_or(0);
        partition.replicas.iter().all(is_beyond) && position >= self.damaged_end(key)
    }

    /// Repeats a reassignment until it is complete. A request that fails may still take effect.
    /// It returns promptly, because the remaining replica repairs its damage within milliseconds.
    fn resize(&self, key: Key, replicas: &[i32]) {
        admin::set_replicas(self, DATA_TOPIC, key.1, Some(replicas.to_vec()));
        while let Some((_, partition)) = self.partition(DATA_TOPIC, key.1) {
            let is_target = |id: &&i32| !partition.removing_replicas.contains(id);
            if partition.replicas.iter().filter(is_target).count() != replicas.len() {
                admin::set_replicas(self, DATA_TOPIC, key.1, Some(replicas.to_vec()));
            } else if !partition.is_reassigning() {
                return;
            }
            sleep_ms(POLL_MS);
        }
    }
}
