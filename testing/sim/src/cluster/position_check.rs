//! [`Positions`]: what groups are told of their offsets never goes back behind what was acknowledged.

use std::collections::BTreeMap;

use super::client::topic_of;
use super::coordinator::group_name;
use super::message::Key;
use super::waits::Taken;
use super::world::World;

/// Where the newest acknowledged offsets are in the log of groups.
#[derive(Debug, Default)]
pub(super) struct Positions {
    /// By group and partition, then by the epoch of the coordinator that acknowledged it.
    acknowledged: BTreeMap<(usize, Key), BTreeMap<i32, i64>>,
}

impl Positions {
    /// An offset is acknowledged by the coordinator of this epoch.
    pub(super) fn acknowledge(&mut self, epoch: i32, taken: &Taken) {
        let of = self.acknowledged.entry((taken.group, taken.key)).or_default();
        let newest = of.entry(epoch).or_insert(taken.log_offset);
        *newest = taken.log_offset.max(*newest);
    }

    /// The coordinator of this epoch tells a group the offset that stands at this place of the log.
    fn told(&self, epoch: i32, (group, key): (usize, Key), place: i64) -> Result<(), String> {
        let known = self.acknowledged.get(&(group, key));
        let newest = known.and_then(|of| of.range(..=epoch).map(|(_, place)| *place).max());
        match newest {
            Some(newest) if newest > place => Err(format!(
                "group {group} is told its offset of partition {} at {place}, and the one at {newest} was acknowledged",
                key.1
            )),
            _ => Ok(()),
        }
    }
}

impl World {
    /// A coordinator is about to tell a group its offsets.
    pub(super) fn positions_are_told(&mut self, machine: usize, coordinator: &Key, group: usize) {
        let Some(process) = &self.machines[machine].process else { return };
        let hosted = process.partitions.get(coordinator);
        let Some(of) = hosted.and_then(|hosted| hosted.coordinator.as_ref()) else { return };
        let mut checked = Ok(());
        for lane in 0..self.plan.lanes() {
            let Some(topic_id) = topic_of(&process.applied, &self.plan, lane) else { continue };
            let (topic, index) = self.plan.lane(lane);
            let told = of.groups.offset(&group_name(group), (topic, Some(&topic_id)), index);
            // One that has expired is none.
            if let Some(told) = told {
                let key = (group, (topic_id, index));
                let positions = &self.checker.groups.positions;
                checked = checked.and_then(|()| positions.told(of.epoch, key, told.log_offset));
            }
        }
        self.checker.note(checked);
    }
}
