//! Machines and their processes start and go down.

use protocol::Uuid;
use quorum::node::Input;

use super::event::{Event, Task};
use super::world::World;

impl World {
    pub(super) fn start(&mut self, machine: usize) -> Result<(), String> {
        if self.machines[machine].process.is_some() || self.absent == Some(machine) {
            return Ok(());
        }
        let incarnation = Uuid::from_random(self.random.u128(..));
        let (now, bug) = (self.now(), self.bug);
        let started_with = if self.plan.lax == Some(machine) { 1 } else { self.started_with };
        let started =
            self.machines[machine].start(now, &self.plan, (started_with, bug), incarnation);
        if let Err(what) = started {
            self.say(|| format!("{machine} cannot start: {what}"));
            let of = &mut self.machines[machine];
            if of.emptied {
                // As it should be: now it is given a disk of its own name.
                self.replace_disk(machine, 500);
                return Ok(());
            }
            if of.disk.is_faulty() || of.disk.stops() {
                let power = of.disk.loses_power();
                self.go_down(machine, power);
                self.at(200, Event::Start(machine));
                return Ok(());
            }
            return Err(what);
        }
        self.say(|| format!("{machine} starts"));
        for (delay, task) in [
            (1, Task::Register),
            (50, Task::LookAtIsr),
            (100, Task::Duties),
            (400, Task::Housekeeping),
        ] {
            self.task(machine, delay, task);
        }
        self.hand_in(machine, vec![Input::Tick])
    }

    /// A machine or its process has stopped in the middle of a call on its disk.
    pub(super) fn die_in_call(&mut self, machine: usize) {
        let power = self.machines[machine].disk.loses_power();
        self.die(machine, power);
    }

    /// A machine goes down: the process alone, or with the power; it comes back later.
    pub(super) fn die(&mut self, machine: usize, power: bool) {
        self.machines[machine].replaced |= self.plan.one_at_a_time();
        self.say(|| format!("{machine} dies{}", if power { " of a power failure" } else { "" }));
        self.go_down(machine, power);
        self.report.deaths += 1;
        let longest = if self.random.bool() { 100 } else { 4_000 };
        let delay = if self.healed { 1 } else { self.random.u64(1..longest) };
        self.at(delay, Event::Start(machine));
    }

    pub(super) fn go_down(&mut self, machine: usize, power: bool) {
        let of = &mut self.machines[machine];
        if let Some(process) = of.process.take() {
            let ends = process.partitions.iter();
            of.ends.extend(ends.map(|(key, hosted)| (*key, hosted.replica.log().end_offset())));
        }
        // What is drawn up of the machine's earlier life is void.
        of.life += 1;
        if power {
            of.disk.crash();
        } else {
            of.disk.kill();
        }
    }
}
