//! When a machine may lose what it has.

use quorum::image::PartitionImage;

use super::event::Event;
use super::folder_faults::can_be_read;
use super::machine::Machine;
use super::message::Key;
use super::world::World;

impl World {
    /// Whether all that a machine has is on other disks as well, which can be read and are counted on: the disk that was replaced last is
    /// known to be, and no broker is about to be unregistered. Only then may its own be lost.
    pub(super) fn is_spare(&mut self, victim: usize) -> bool {
        let Some(image) = self.checker.metadata.newest() else { return false };
        let id = victim as i32;
        let others_have = |key: Key, of: &PartitionImage| {
            // One whose folder was removed has not said so yet, perhaps.
            let has_log = |member: &i32| self.end_at(*member as usize, &key).is_some();
            of.isr.iter().any(|member| *member != id && has_log(member))
        };
        let spare = image.topics().len() > 1
            && image
                .topics()
                .iter()
                .all(|topic| topic.iter().all(|(index, of)| others_have((topic.id, index), of)));
        let known = |machine: &Machine| {
            let broker = image.broker(machine.id as i32);
            let process = machine.process.as_ref();
            broker.is_some_and(|broker| {
                broker.directory_id == machine.directory_id
                    && machine.unregistered_in != Some(broker.epoch)
                    && process.is_some_and(|process| process.broker_epoch == broker.epoch)
            })
        };
        let is_whole = |of: &Machine| (!of.replaced && of.unregistered_in.is_none()) || known(of);
        let leaves = |event: &Event| matches!(event, Event::Unregister(_));
        let known = !self.events.values().any(leaves)
            && self.machines.iter().all(|of| is_whole(of) && can_be_read(of));
        let spare = spare && known && (!self.votes(victim) || self.voters_are_whole());
        if spare {
            for of in &mut self.machines {
                (of.replaced, of.unregistered_in) = (false, None);
            }
        }
        spare
    }

    /// Where a disk was replaced others fail, too, now and then: the empty one is asked first.
    pub(super) fn and_others(&mut self, victim: usize) {
        if self.random.u8(..3) > 0 {
            return;
        }
        for machine in 0..self.machines.len() {
            let (dies, power) = (self.random.bool(), self.random.bool());
            if machine != victim && dies && self.machines[machine].process.is_some() {
                self.die(machine, power);
            }
        }
    }
}
