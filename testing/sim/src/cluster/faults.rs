//! What happens next of all that may go wrong, and to whom.

use quorum::node::Input;

use super::DATA_TOPIC;
use super::ambush::Ambush;
use super::event::Event;
use super::fault::Fault;
use super::world::World;

impl World {
    /// One fault, and the time of the next.
    pub(super) fn fault(&mut self) -> Result<(), String> {
        if self.healed {
            return Ok(());
        }
        let delay = self.random.u64(20..self.plan.fault_every_ms);
        self.at(delay, Event::Fault);
        let victim = self.victim();
        if let Some(fault) = self.draw() {
            return self.happens(fault, victim);
        }
        Ok(())
    }

    fn draw(&mut self) -> Option<Fault> {
        let faults = self.plan.scenario.faults();
        let sum: u32 = faults.iter().map(|(_, weight)| weight).sum();
        let mut draw = self.random.u32(..sum.max(1));
        let drawn = faults.iter().find(|(_, weight)| match draw.checked_sub(*weight) {
            Some(rest) => {
                draw = rest;
                false
            }
            None => true,
        });
        drawn.map(|(fault, _)| *fault)
    }

    fn happens(&mut self, fault: Fault, victim: usize) -> Result<(), String> {
        let until = self.now() + self.random.u64(50..4_000);
        let one_at_a_time = self.plan.one_at_a_time();
        let up = self.machines[victim].process.is_some();
        match fault {
            Fault::Kill | Fault::Power => {
                if up && (!one_at_a_time || self.is_spare(victim)) {
                    self.die(victim, fault == Fault::Power);
                }
            }
            Fault::KillInCall | Fault::PowerInCall => {
                if up && !one_at_a_time {
                    self.stop_in_call(victim, fault == Fault::PowerInCall);
                }
            }
            Fault::AllPower if one_at_a_time => {}
            Fault::AllPower => self.lose_power(),
            Fault::PowerAndDisk => self.lose_power_and_disk(),
            Fault::Split => self.split(victim, until),
            Fault::Cut => self.cut_some(victim, until),
            Fault::Pause => {
                self.say(|| format!("{victim} pauses until {until}"));
                let paused_until = &mut self.machines[victim].paused_until;
                *paused_until = until.max(*paused_until);
            }
            Fault::Clock => self.jump(victim),
            Fault::LostDisk => self.lose_disk(),
            Fault::OldDisk => self.old_disk(),
            Fault::EmptiedFolder => self.empty_folder(victim),
            Fault::RemovedFolders => self.remove_folders(victim),
            Fault::FailedReads => self.fail_reads(victim),
            Fault::FullDisk => self.fill_disk(victim),
            Fault::FailedSync => self.fail_sync(victim),
            Fault::SlowDisk => self.slow_down(victim),
            Fault::Stop if up && (!one_at_a_time || self.is_spare(victim)) => {
                return self.stop(victim);
            }
            Fault::Stop => {}
            Fault::Reassign => self.reassign(),
            Fault::Elect => self.elect(),
            Fault::Unclean => self.elect_uncleanly(),
            Fault::Resign => return self.resign(victim),
            Fault::Delete => self.delete_topic(),
            Fault::AddPartition => self.add_partition(),
            Fault::Minimum => self.change_minimum(),
            Fault::Unregister => self.unregister(victim),
            Fault::Voters => return self.change_voters(),
            Fault::Behind => self.fall_behind(victim),
            Fault::Ambush => self.lie_in_wait(),
            Fault::Echo => self.ambush = Some(Ambush::Echo),
            Fault::Heir => self.bequeath(),
            Fault::Alone => self.leave_alone(),
        }
        Ok(())
    }

    /// Leaders are where it hurts: of the quorum, of a partition, or anybody.
    fn victim(&mut self) -> usize {
        let anybody = self.random.usize(..self.machines.len());
        match self.random.u8(..3) {
            0 => self.controller().unwrap_or(anybody),
            1 => {
                let image = self.checker.metadata.newest();
                let leader = image.and_then(|image| Some(image.partition(DATA_TOPIC, 0)?.leader));
                leader.and_then(|leader| usize::try_from(leader).ok()).unwrap_or(anybody)
            }
            _ => anybody,
        }
    }

    /// The machine or its process stops in the middle of what it does with its disk.
    fn stop_in_call(&mut self, victim: usize, power: bool) {
        let disk = &self.machines[victim].disk;
        let calls = disk.calls() + self.random.u64(1..40);
        if power {
            disk.stop_after_calls(calls);
        } else {
            disk.kill_after_calls(calls);
        }
        if !power && self.plan.scenario.loses_power() && self.random.bool() {
            // The next life has found in its files what may not be on the disk.
            let delay = self.random.u64(50..3_000);
            self.at(delay, Event::PowerFails);
        }
    }

    /// The power fails everywhere, or in half of the machines.
    pub(super) fn lose_power(&mut self) {
        if self.healed {
            return;
        }
        let all = self.random.bool();
        for machine in 0..self.machines.len() {
            if self.machines[machine].process.is_some() && (all || self.random.bool()) {
                self.die(machine, true);
            }
        }
    }

    /// Somebody sets the clock; or the machine was asleep, and its monotonic clock runs on.
    fn jump(&mut self, victim: usize) {
        let wall = self.random.i64(-3_600_000..3_600_000);
        let asleep = if self.random.bool() { self.random.i64(0..6_000) } else { 0 };
        self.say(|| format!("{victim}'s clock jumps by {wall}, and {asleep}"));
        let of = &mut self.machines[victim];
        of.wall_offset_ms += wall;
        of.time.jump(asleep);
    }

    fn resign(&mut self, victim: usize) -> Result<(), String> {
        let to = self.random.usize(..self.plan.controllers) as i32;
        let leader = self.controller().unwrap_or(victim);
        let input = if self.random.bool() { Input::Resign } else { Input::Transfer { to } };
        self.hand_in(leader, vec![input])
    }
}
