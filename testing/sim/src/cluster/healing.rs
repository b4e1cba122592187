//! The end of all faults, and who is missing even then.

use super::event::Event;
use super::plan::Absence;
use super::world::World;

/// How long a straggler stays down after everything else is healed: an election of the quorum, and a session's end.
const STRAGGLER_MS: u64 = 7_000;

impl World {
    pub(super) fn heal(&mut self) -> Result<(), String> {
        self.say(|| "everything is healed".to_owned());
        self.healed = true;
        (self.ambush, self.heir) = (None, None);
        self.admin.healed();
        self.network.heal();
        let absent = self.who_stays_away();
        for machine in 0..self.machines.len() {
            self.machines[machine].paused_until = 0;
            self.machines[machine].behind_until = 0;
            if self.machines[machine].disk.stops() {
                // Whatever it was in the middle of, it ends here.
                self.die_in_call(machine);
            }
            self.machines[machine].disk.cancel_stop();
            self.machines[machine].disk.fail_syncs(0);
            self.repaired(machine);
            if absent == Some(machine) {
                self.go_down(machine, false);
                self.absent = absent;
                if self.plan.absence == Absence::Straggler {
                    self.at(STRAGGLER_MS, Event::Straggler(machine));
                } else {
                    self.loses_for_good(machine);
                }
            } else {
                self.at(1, Event::Start(machine));
            }
        }
        Ok(())
    }

    /// The machine that stays down, if one does and the others have all that it has.
    fn who_stays_away(&mut self) -> Option<usize> {
        let machine = self.random.usize(..self.machines.len());
        let may = match self.plan.absence {
            Absence::None => false,
            Absence::Straggler => self.voters_are_whole(),
            // What a leader has asked of the controller is on its way, and may leave nobody in sync but itself.
            Absence::Gone => {
                self.voters_are_whole()
                    && self.is_spare(machine)
                    && !self.leads_any(machine)
                    && self.others_serve(machine)
            }
        };
        may.then_some(machine)
    }

    /// Whether all other machines are up, and the controller knows them so. Whoever registers anew is in sync no more, and may have
    /// left that to the one that is gone.
    fn others_serve(&self, machine: usize) -> bool {
        let Some(image) = self.checker.metadata.newest() else { return false };
        self.machines.iter().filter(|of| of.id != machine).all(|of| {
            let known = image.broker(of.id as i32);
            let serves = of.process.as_ref().zip(known).is_some_and(|(process, broker)| {
                process.stopping.is_none() && process.broker_epoch == broker.epoch && !broker.fenced
            });
            // One that is paused sends its next heartbeat only when the pause was to end, and may be fenced before.
            serves && !of.disk.stops() && of.paused_until <= self.now()
        })
    }

    fn leads_any(&self, machine: usize) -> bool {
        self.checker.metadata.newest().is_some_and(|image| {
            let mut topics = image.topics().iter();
            topics.any(|topic| topic.iter().any(|(_, of)| of.leader == machine as i32))
        })
    }

    /// Whether a machine never comes back.
    pub(super) fn is_gone(&self, machine: usize) -> bool {
        self.absent == Some(machine) && self.plan.absence == Absence::Gone
    }

    /// The last machine comes back. Its silence has not gone unnoticed, unless its vote was missing too: another voter may have lost
    /// its disk.
    pub(super) fn straggler_comes(&mut self, machine: usize) -> Result<(), String> {
        let image = self.checker.metadata.newest();
        let broker = image.and_then(|image| image.broker(machine as i32));
        if broker.is_some_and(|broker| !broker.fenced) && self.controller().is_some() {
            return Err(format!("{machine} is silent for {STRAGGLER_MS} ms, and not fenced"));
        }
        self.absent = None;
        self.at(0, Event::Start(machine));
        Ok(())
    }
}
