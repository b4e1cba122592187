//! What the worker has to do next.

use super::{Generation, Member, Phase};
use crate::Work;

/// What the worker has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Start these, by the configs last reported with [`Member::config_read`].
    Start(Work),
    /// Stop these, and report each with [`Member::stopped`].
    Stop(Work),
    /// Read the config topic to its end: the assignment is by configs that the worker has not seen.
    ReadConfigs,
    /// Ask the group client to join again.
    Rejoin,
}

impl Member {
    /// What follows from the events so far, and from the time. Returns each action once.
    pub fn poll(&mut self, now: u64) -> Vec<Action> {
        let mut actions = Vec::new();
        self.check_lease(now);
        let gives_up = self.catch_up_deadline().is_some_and(|deadline| deadline <= now);
        if !self.is_suspended() {
            self.stop_and_start(self.may_run(now) && !gives_up, &mut actions);
        }
        let must_catch_up = self.must_catch_up();
        if let Some(generation) = self.generation.as_mut().filter(|_| must_catch_up) {
            let is_first = !std::mem::replace(&mut generation.asked_for_configs, true);
            let leaves = gives_up && self.stopping.is_empty();
            if is_first || leaves {
                actions.push(Action::ReadConfigs);
            }
            if leaves {
                self.phase = Phase::Behind { has_read: false };
                self.lost();
            }
        } else if self.wants_to_rejoin(now) {
            self.phase = Phase::Joining;
            actions.push(Action::Rejoin);
        }
        actions
    }

    /// When [`Member::poll`] may have something to do although nothing has happened. Always after `now`.
    pub fn next_deadline(&self, now: u64) -> Option<u64> {
        let generation = self.generation.as_ref()?;
        let lease_end = generation.lease.end(&self.settings);
        let deadlines = [Some(lease_end), self.catch_up_deadline(), self.delay_end(generation)];
        deadlines.into_iter().flatten().filter(|deadline| *deadline > now).min()
    }

    /// False while the worker stays out of the group because it cannot read the config topic. All its jobs have stopped.
    pub fn is_alive(&self) -> bool {
        !matches!(self.phase, Phase::Behind { .. })
    }

    /// The offset of the config topic that the worker is waiting to read.
    pub fn awaited_offset(&self) -> Option<i64> {
        let generation = self.generation.as_ref().filter(|_| self.must_catch_up())?;
        Some(generation.assignment.config_offset)
    }

    /// An assignment that may be an old one may also be by a config topic that has been deleted since.
    fn must_catch_up(&self) -> bool {
        self.is_behind() && self.generation.as_ref().is_some_and(|g| !g.may_be_old)
    }

    fn stop_and_start(&mut self, may_run: bool, actions: &mut Vec<Action>) {
        let is_wanted = |job: &_| may_run && self.owned.contains(job);
        let stop: Work = (self.running)
            .extract_if(.., |job| !is_wanted(job) || !self.configs.work.contains(job))
            .collect();
        if !stop.is_empty() {
            self.stopping.extend(stop.iter().cloned());
            actions.push(Action::Stop(stop));
        }
        if !may_run || (self.is_behind() && !planted!(self, StartBeforeCaughtUp)) {
            return;
        }
        let start: Work = (self.owned.difference(&self.running))
            .filter(|job| self.configs.work.contains(job) && !self.stopping.contains(job))
            .cloned()
            .collect();
        if !start.is_empty() {
            self.running.extend(start.iter().cloned());
            actions.push(Action::Start(start));
        }
    }

    fn wants_to_rejoin(&self, now: u64) -> bool {
        match (self.phase, &self.generation) {
            (Phase::Behind { has_read }, _) => has_read,
            (Phase::Stable, Some(generation)) => {
                self.is_outdated(generation)
                    || (generation.lease.end(&self.settings) <= now
                        && !planted!(self, EndedLeaseRenewed))
                    || self.delay_end(generation).is_some_and(|end| end <= now)
            }
            _ => false,
        }
    }

    /// When the leader assigns what it holds back. Its JoinGroup makes the others join.
    fn delay_end(&self, generation: &Generation) -> Option<u64> {
        let delay_ms = generation.assignment.delay_ms;
        (generation.is_leader && delay_ms > 0 && !planted!(self, DelayNeverEnds))
            .then(|| generation.assigned_at.saturating_add(delay_ms.into()))
    }

    fn catch_up_deadline(&self) -> Option<u64> {
        let generation = self.generation.as_ref()?;
        (self.phase == Phase::Stable && self.must_catch_up()).then(|| {
            generation.assigned_at.saturating_add(self.settings.catch_up_timeout_ms.into())
        })
    }
}
