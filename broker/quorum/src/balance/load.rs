//! Broker loads during planning.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use protocol::Str;

use super::error::{MoveError, SpaceError};
use super::{Disk, Sizes, Survey};
use crate::image::{MetadataImage, PartitionImage, TopicImage};

/// The load of one replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Weight {
    pub(super) bytes: u64,
    /// Bytes per second written to each replica.
    pub(super) bytes_in: u64,
    /// Bytes per second that consumers read from the leader.
    pub(super) bytes_out: u64,
}

impl Weight {
    pub(super) fn of(survey: &Survey, topic: &TopicImage, index: i32) -> Self {
        let rate = survey.traffic.rate(topic.id, index);
        let bytes = size(&survey.sizes, topic, index);
        Self { bytes, bytes_in: rate.bytes_in, bytes_out: rate.bytes_out }
    }

    /// Returns the bytes per second that the leader sends to consumers and followers.
    pub(super) fn sent(&self, replicas: usize) -> u64 {
        let followers = replicas.saturating_sub(1) as u64;
        self.bytes_out.saturating_add(self.bytes_in.saturating_mul(followers))
    }
}

#[derive(Debug, Clone, Default)]
pub(super) struct Load {
    pub(super) replicas: usize,
    pub(super) preferred: usize,
    pub(super) bytes: u64,
    pub(super) bytes_in: u64,
    /// Outbound traffic of its preferred leaders.
    pub(super) bytes_out: u64,
    /// Bytes that may be moved here. `None` if the disk is full or unreported.
    pub(super) room: Option<u64>,
}

/// The loads of all destination brokers, counting moves in progress as complete.
#[derive(Debug, Clone)]
pub(super) struct Loads {
    pub(super) brokers: BTreeMap<i32, Load>,
    /// The racks of all registered brokers.
    racks: BTreeMap<i32, Str>,
    /// [`Disk::headroom`] of each broker that reported its disk.
    headrooms: BTreeMap<i32, u64>,
    /// The initial mean load, at least 1.
    mean: Weight,
}

impl Loads {
    pub(super) fn of(image: &MetadataImage, survey: &Survey, excluded: &[i32]) -> Self {
        let active = image.brokers().filter(|b| b.is_active() && !excluded.contains(&b.id));
        let empty = |id: i32| {
            let room = survey.disks.get(&id).and_then(Disk::room);
            (id, Load { room, ..Load::default() })
        };
        let racks = image.brokers().filter_map(|b| Some((b.id, b.rack.clone()?)));
        let mut loads = Self {
            brokers: active.map(|b| empty(b.id)).collect(),
            racks: racks.collect(),
            headrooms: survey.disks.iter().map(|(id, disk)| (*id, disk.headroom())).collect(),
            mean: Weight::default(),
        };
        for topic in image.topics().iter() {
            for (index, partition) in topic.iter() {
                loads.add(&partition.target_replicas(), &Weight::of(survey, topic, index));
            }
        }
        let mean = |metric: fn(&Load) -> u64| loads.mean(metric).max(1);
        loads.mean = Weight {
            bytes: mean(|load| load.bytes),
            bytes_in: mean(|load| load.bytes_in),
            bytes_out: mean(|load| load.bytes_out),
        };
        loads
    }

    /// The average over the brokers, rounded down.
    pub(super) fn mean(&self, metric: impl Fn(&Load) -> u64) -> u64 {
        let sum: u128 = self.brokers.values().map(|load| u128::from(metric(load))).sum();
        let mean = sum / (self.brokers.len() as u128).max(1);
        u64::try_from(mean).unwrap_or(u64::MAX)
    }

    pub(super) fn add(&mut self, replicas: &[i32], weight: &Weight) {
        for (position, id) in replicas.iter().enumerate() {
            if let Some(load) = self.brokers.get_mut(id) {
                load.replicas += 1;
                load.bytes += weight.bytes;
                load.bytes_in += weight.bytes_in;
                if position == 0 {
                    load.preferred += 1;
                    load.bytes_out += weight.sent(replicas.len());
                }
            }
        }
    }

    pub(super) fn remove(&mut self, replicas: &[i32], weight: &Weight) {
        for (position, id) in replicas.iter().enumerate() {
            if let Some(load) = self.brokers.get_mut(id) {
                load.replicas = load.replicas.saturating_sub(1);
                load.bytes = load.bytes.saturating_sub(weight.bytes);
                load.bytes_in = load.bytes_in.saturating_sub(weight.bytes_in);
                if position == 0 {
                    load.preferred = load.preferred.saturating_sub(1);
                    load.bytes_out = load.bytes_out.saturating_sub(weight.sent(replicas.len()));
                }
            }
        }
    }

    /// Adds a partition's replicas and reserves disk space on brokers not in `holders`.
    pub(super) fn place(&mut self, replicas: &[i32], holders: &[i32], weight: &Weight) {
        self.add(replicas, weight);
        for id in replicas.iter().filter(|id| !holders.contains(id)) {
            if let Some(load) = self.brokers.get_mut(id) {
                load.room = load.room.and_then(|room| room.checked_sub(weight.bytes));
            }
        }
    }

    /// Reverts [`Loads::place`].
    pub(super) fn unplace(&mut self, replicas: &[i32], holders: &[i32], weight: &Weight) {
        self.remove(replicas, weight);
        for id in replicas.iter().filter(|id| !holders.contains(id)) {
            if let Some(load) = self.brokers.get_mut(id) {
                load.room = load.room.map(|room| room.saturating_add(weight.bytes));
            }
        }
    }

    /// Returns whether the broker has disk space for `bytes`.
    pub(super) fn has_space(&self, id: i32, bytes: u64) -> bool {
        let room = self.brokers.get(&id).and_then(|load| load.room);
        room.is_some_and(|room| room >= bytes)
    }

    pub(super) fn rack(&self, id: i32) -> Option<&Str> {
        self.racks.get(&id)
    }

    /// Picks a broker for a new replica, among those that hold the partition or have space for it.
    /// Prefers a rack not used by `others`, then the fewest replicas, then the lowest disk and
    /// network load relative to the mean.
    pub(super) fn best_destination(
        &self,
        others: &[i32],
        is_leader: bool,
        (holders, bytes): (&[i32], u64),
    ) -> Option<i32> {
        let racks: Vec<&Str> = others.iter().filter_map(|id| self.rack(*id)).collect();
        let candidates = self.brokers.iter().filter(|(id, _)| {
            !others.contains(id) && (holders.contains(id) || self.has_space(**id, bytes))
        });
        let rank = |(id, load): &(&i32, &Load)| {
            let is_new_rack = self.rack(**id).is_none_or(|rack| !racks.contains(&rack));
            let preferred = if is_leader { load.preferred } else { 0 };
            (Reverse(is_new_rack), load.replicas, preferred, self.pressure(load, is_leader), **id)
        };
        candidates.min_by_key(rank).map(|(id, _)| *id)
    }

    /// Returns a broker's load in thousandths of the mean.
    fn pressure(&self, load: &Load, is_leader: bool) -> u128 {
        let share = |part: u64, mean: u64| u128::from(part) * 1000 / u128::from(mean.max(1));
        let out = if is_leader { share(load.bytes_out, self.mean.bytes_out) } else { 0 };
        share(load.bytes, self.mean.bytes) + share(load.bytes_in, self.mean.bytes_in) + out
    }

    /// Returns whether replacing `from` with `to` preserves the partition's rack count.
    pub(super) fn keeps_racks(&self, replicas: &[i32], from: i32, to: i32) -> bool {
        let count = |ids: &mut dyn Iterator<Item = i32>| {
            let mut racks: Vec<&Str> = ids.filter_map(|id| self.rack(id)).collect();
            racks.sort_unstable();
            racks.dedup();
            racks.len()
        };
        let mut after = replicas.iter().map(|id| if *id == from { to } else { *id });
        count(&mut after) >= count(&mut replicas.iter().copied())
    }

    /// Explains why no broker outside `others` has capacity, or returns `None` if there is no such
    /// broker.
    pub(super) fn no_space(&self, others: &[i32]) -> Option<MoveError> {
        // Report a broker with unknown disk usage first, since it may have space.
        let candidates = self.brokers.keys().filter(|id| !others.contains(id));
        let id = candidates.min_by_key(|id| self.headrooms.contains_key(id))?;
        Some(MoveError::NoSpace(self.explain_no_space(*id)))
    }

    /// Explains why a disk cannot take a partition.
    pub(super) fn explain_no_space(&self, id: i32) -> SpaceError {
        match self.headrooms.get(&id) {
            None => SpaceError::Unreported(id),
            Some(headroom) => SpaceError::BelowHeadroom { id, mib: headroom.div_ceil(1 << 20) },
        }
    }
}

pub(super) fn size(sizes: &Sizes, topic: &TopicImage, index: i32) -> u64 {
    sizes.get(&(topic.id, index)).copied().unwrap_or(0)
}

/// Returns the number of partitions being moved.
pub fn under_way(image: &MetadataImage) -> usize {
    let all = image.topics().iter().flat_map(|topic| topic.iter());
    all.filter(|(_, partition)| is_moving(partition)).count()
}

/// Returns the total size of the replicas being added.
pub fn bytes_under_way(image: &MetadataImage, sizes: &Sizes) -> u64 {
    let topics = image.topics();
    let all = topics.iter().flat_map(|topic| {
        let moving = topic.iter().filter(|(_, partition)| is_moving(partition));
        moving.map(move |(index, partition)| {
            size(sizes, topic, index) * partition.adding_replicas.len() as u64
        })
    });
    all.sum()
}

/// Returns whether a reassignment is in progress and not blocked on an unclean election.
fn is_moving(partition: &PartitionImage) -> bool {
    partition.is_reassigning() && !partition.is_unelectable()
}

/// Returns whether a new move may be planned for the partition.
pub(super) fn is_stable(partition: &PartitionImage) -> bool {
    !partition.is_reassigning()
}

#[cfg(test)]
mod tests;
