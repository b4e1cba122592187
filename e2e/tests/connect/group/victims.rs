//! Selects the target worker of each fault.

use std::net::SocketAddr;

use anyhow::{Result, ensure};
use e2e::platform::DEADLINE;
use e2e::wait;

use super::Worker;

/// Past targets of one kind of fault, and whether each was the leader.
#[derive(Default)]
pub(super) struct Victims(Vec<(SocketAddr, bool)>);

impl Victims {
    /// Returns the index of the least targeted worker, breaking ties by the preferred role.
    pub(super) fn choose(&mut self, workers: &[Worker], prefers_leader: bool) -> Result<usize> {
        let leader = leader_of(workers)?;
        let rank = |n: &usize| (self.times(&workers[*n]), (*n == leader) != prefers_leader);
        let chosen = (0..workers.len()).min_by_key(rank).unwrap();
        self.0.push((workers[chosen].rest, chosen == leader));
        Ok(chosen)
    }

    /// Returns whether every worker and both roles have been targeted.
    pub(super) fn are_complete(&self, workers: &[Worker]) -> bool {
        let has_role = |leads| self.0.iter().any(|(_, has_led)| *has_led == leads);
        workers.iter().all(|worker| self.times(worker) > 0) && has_role(true) && has_role(false)
    }

    fn times(&self, worker: &Worker) -> usize {
        self.0.iter().filter(|(victim, _)| *victim == worker.rest).count()
    }
}

/// Finds the leader with a no-op change that may not be forwarded.
fn leader_of(workers: &[Worker]) -> Result<usize> {
    let path = "/connectors/source-0/resume?forward=false";
    wait::until("one leader", DEADLINE, || {
        let leads = |n: &usize| workers[*n].request("PUT", path, None).is_ok();
        let leaders: Vec<usize> = (0..workers.len()).filter(leads).collect();
        ensure!(leaders.len() == 1, "the leaders are {leaders:?}");
        Ok(leaders[0])
    })
}
