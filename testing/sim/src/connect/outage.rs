//! The coordinator is away for longer than a lone worker's lease, and nothing else goes wrong.

use super::world::{Checked, Event, World};
use crate::network::{Network, Weather};

impl World {
    pub(super) fn run_outage(&mut self) -> Checked {
        self.machines.truncate(1);
        (self.plan.workers, self.plan.slow_stops) = (1, 0);
        // A worker that misses an answer may miss a generation, and then has to drop its jobs.
        self.network = Network::new(Weather { lost: 0, twice: 0, late: 0 });
        self.start();
        self.run_until_in_order()?;

        let (starts, session_ms) = (self.report.starts, self.plan.session_ms());
        let away_ms = self.random.u64(2 * session_ms..20 * session_ms);
        self.fail_over(away_ms);
        self.run_until(self.now + away_ms)?;
        let mut processes = self.machines.iter().filter_map(|machine| machine.process.as_ref());
        if !processes.any(|process| process.member.is_suspended()) {
            return Err("the jobs are not suspended while the coordinator is away".to_owned());
        }

        self.run_until_in_order()?;
        match self.report.starts - starts {
            0 => Ok(()),
            again => Err(format!("{again} suspended jobs were started anew")),
        }
    }

    /// Until every job runs, and has committed since the call.
    fn run_until_in_order(&mut self) -> Checked {
        self.checker.healed(self.now);
        self.after(0, Event::CheckHealed);
        self.run_until(u64::MAX)
    }
}
