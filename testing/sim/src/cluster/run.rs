//! A run from its first event to its last.

use super::event::Event;
use super::world::World;
use super::{FAULTS_MS, HEAL_MS, Report};

impl World {
    /// Starts the machines and who uses them.
    pub(super) fn begin(&mut self) -> Result<(), String> {
        self.say(|| format!("{:?}", self.plan));
        for machine in 0..self.machines.len() {
            self.start(machine)?;
        }
        for client in 0..self.clients.len() {
            self.at(500 + client as u64, Event::Client(client));
        }
        self.at(200, Event::Admin);
        self.at(300, Event::Note);
        Ok(())
    }

    /// Lets an event happen, and fails if that breaks a promise.
    pub(super) fn step(&mut self, event: Event) -> Result<(), String> {
        self.happen(event)?;
        let violation = self.checker.violation.take();
        violation.or_else(|| self.checker.transactions.violation()).map_or(Ok(()), Err)
    }

    pub(super) fn run(&mut self) -> Result<Report, String> {
        self.begin()?;
        self.at(2_500, Event::Fault);
        self.at(FAULTS_MS, Event::Heal);
        let mut looked = 0;
        while let Some(((at, _), event)) = self.events.pop_first() {
            self.now = at;
            if at > FAULTS_MS + HEAL_MS && at > FAULTS_MS + self.heal_ms() {
                break;
            }
            self.step(event)?;
            if self.healed && self.now >= looked + 100 {
                looked = self.now;
                if self.open_ends().is_none() {
                    return self.finish();
                }
            }
        }
        let what = self.open_ends().unwrap_or_default();
        for machine in &self.machines {
            self.say(|| machine.state());
        }
        let within = self.heal_ms();
        Err(format!("no progress within {within} ms after everything was healed: {what}"))
    }

    /// How long the cluster has to get on. Where replicas are filled at a bounded rate, also the time that it takes one machine
    /// to be filled with all there is, twice: what was copied may be given to another before it counts.
    fn heal_ms(&self) -> u64 {
        let Some(throttle) = self.plan.throttle else { return HEAL_MS };
        let processes = self.machines.iter().filter_map(|machine| machine.process.as_ref());
        let hosted = processes.flat_map(|process| process.partitions.values());
        let led = hosted.filter(|hosted| hosted.replica.is_leader());
        let bytes: u64 = led.map(|hosted| hosted.replica.log().size()).sum();
        HEAL_MS + throttle.ms_for(2 * bytes)
    }

    fn finish(&mut self) -> Result<Report, String> {
        self.check_logs()?;
        self.check_transactions()?;
        self.report.transactions = self.checker.transactions.committed();
        self.report.elections = self.checker.elections();
        self.report.unclean_elections = self.checker.elections.unclean_count();
        self.report.controllers = self.checker.metadata.leaders.len() as u32;
        self.report.acknowledged = self.checker.acknowledged();
        self.report.deleted_topics = self.checker.topics.deleted();
        self.report.added_partitions = self.checker.topics.added;
        self.report.assignments = self.checker.groups.count;
        self.report.moves = self.checker.groups.owners.moves;
        self.report.simulated_ms = self.now;
        Ok(self.report)
    }
}
