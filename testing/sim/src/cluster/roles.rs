//! What begins when a replica leads or follows.

use std::sync::Arc;

use super::Mistake;
use super::coordinator::Coordinator;
use super::event::Task;
use super::message::Key;
use super::world::World;

impl World {
    /// What begins with a role: fetching, or the groups of a partition; and the checks of a new leader.
    pub(super) fn role_taken(&mut self, machine: usize, key: Key) {
        let migration = self.plan.migration();
        let Some(process) = self.process(machine) else { return };
        let Some(hosted) = process.partitions.get_mut(&key) else { return };
        let epoch = hosted.replica.assignment().leader_epoch;
        if !hosted.replica.is_leader() {
            hosted.coordinator = None;
            let leader = hosted.replica.assignment().leader;
            if hosted.replica.is_follower() {
                self.task(machine, 0, Task::Fetch(leader));
            }
            return self.take_transactions(machine, key, None);
        }
        if hosted.led_from.0 == epoch {
            return;
        }
        hosted.led_from = (epoch, hosted.replica.log().end_offset());
        let (loads, of_transactions) = (hosted.is_offsets(), hosted.is_transactions());
        if loads {
            let new = Coordinator::new(epoch, hosted.is_compacted);
            hosted.coordinator.insert(new).migration = migration;
        }
        let Some(process) = &self.machines[machine].process else { return };
        let Some(hosted) = process.partitions.get(&key) else { return };
        self.machines[machine].disk.look(|| self.checker.leads(machine, key, hosted));
        self.say(|| format!("{machine} leads {} {} in epoch {epoch}", key.1, key.0));
        self.inherits(machine, key);
        if of_transactions {
            self.take_transactions(machine, key, Some(epoch));
        }
        if loads {
            let delay = self.random.u64(1..30);
            self.task(machine, delay, Task::Load(key));
        }
    }

    /// What others have committed is known before groups are served.
    pub(super) fn load_coordinator(&mut self, machine: usize, key: Key) -> Result<(), String> {
        let skips = self.has(Mistake::CoordinatorServesUnloaded);
        let hasty = self.has(Mistake::CoordinatorServesUncommitted);
        let forgets = self.has(Mistake::SessionsForgotten);
        let now = self.group_now(machine);
        let Some(process) = &mut self.machines[machine].process else { return Ok(()) };
        let image = Arc::clone(&process.applied);
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let log = hosted.replica.log();
        let (start, end) = (log.start_offset(), log.end_offset());
        let leads = hosted.replica.is_leader();
        if leads && hosted.replica.high_watermark().offset < end && !(skips || hasty) {
            // What nobody has committed may be lost again.
            self.task(machine, 5, Task::Load(key));
            return self.show_committed(machine, key);
        }
        let Some(process) = &mut self.machines[machine].process else { return Ok(()) };
        let Some(hosted) = process.partitions.get_mut(&key) else { return Ok(()) };
        let epoch = hosted.replica.assignment().leader_epoch;
        let batches = if skips { Ok(Vec::new()) } else { hosted.batches(start, end) };
        let batches = match batches {
            Ok(batches) => batches,
            Err(_) if self.machines[machine].disk.stops() => {
                self.die_in_call(machine);
                return Ok(());
            }
            Err(_) if self.machines[machine].disk.is_faulty() => {
                self.task(machine, 50, Task::Load(key));
                return Ok(());
            }
            Err(what) => return Err(what),
        };
        let Some(coordinator) = &mut hosted.coordinator else { return Ok(()) };
        if leads && coordinator.epoch == epoch && !coordinator.loaded {
            coordinator.load(&batches, now, &image)?;
            if forgets {
                coordinator.wakes.clear();
            }
            self.checker.coordinator_loaded(key, epoch, coordinator)?;
            self.task(machine, 1, Task::Groups(key, epoch));
        }
        Ok(())
    }
}
