//! Drives a run from cluster startup to the final checks.

use std::cell::RefCell;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use futures_util::future::try_join_all;

use super::faults::Process;
use super::setup::{Setup, Shared};
use super::worker::{Ended, Volume};
use super::{Bug, Report};
use crate::cluster::{self, Brokers, Mistake, Writer};

/// Duration of the input and fault phase.
const FAULTS_MS: u64 = 20_000;
/// Timeout for each phase of a run.
const TIMEOUT_MS: u64 = 120_000;
const TICK_MS: u64 = 2;
/// Maximum message delay.
const LATEST_MS: u64 = 1_500;
const LAST_TRANSACTION_TIMEOUT_MS: i32 = 8_000;

pub(super) struct World {
    pub(super) shared: Rc<Shared>,
    pub(super) processes: Vec<Process>,
    /// Volumes of killed workers.
    pub(super) volumes: Vec<Volume>,
    /// Earliest start time of the next worker.
    pub(super) next_start: u64,
    has_faults: bool,
}

impl World {
    pub(super) fn new(seed: u64, bug: Option<Bug>, trace: bool) -> Result<World, String> {
        let setup = Setup::new(seed, bug)?;
        let hasty = cluster::Bug::Broker(Mistake::UnstableOffsetsTold);
        let of_brokers = setup.has(Bug::UnstableOffsets).then_some(hasty);
        let brokers =
            Brokers::start(seed, setup.topics().into_iter().collect(), of_brokers, trace)?;
        brokers.say(|| format!("{:?} with {}", setup.app, setup.guarantee));
        if !setup.has_transactions() && !setup.has(Bug::CompactsUnfinished) {
            brokers.compact_only_whole_commits();
        }
        let random = RefCell::new(fastrand::Rng::with_seed(!seed));
        let (history, report) = Default::default();
        let shared = Rc::new(Shared { setup, brokers, history, random, report });
        Ok(World { shared, processes: vec![], volumes: vec![], next_start: 0, has_faults: false })
    }

    pub(super) fn run(&mut self) -> Result<Report, String> {
        let shared = Rc::clone(&self.shared);
        let Shared { brokers, setup, .. } = &*shared;
        self.until("the cluster starts", shared.is_at_rest())?;
        if !setup.is_mixed {
            brokers.begin_faults();
        }
        self.has_faults = true;
        self.until("time passes", async {
            // The last input may remain in flight until the cluster heals.
            let healed = async {
                brokers.sleep(FAULTS_MS).await;
                brokers.heal().map_err(Ended::Broken)
            };
            futures_util::future::try_join(shared.write_input(), healed).await
        })?;
        self.has_faults = false;
        self.volumes.extend(self.processes.drain(..).map(|of| of.worker.volume.clone()));
        self.until("the cluster comes to rest", async {
            brokers.sleep(LATEST_MS).await;
            shared.is_at_rest().await
        })?;
        self.start_worker(LAST_TRANSACTION_TIMEOUT_MS);
        self.until("the last worker commits all input", shared.is_all_committed())?;
        self.processes.clear();
        let checker = self.new_worker(Volume::new("checker".into()), LAST_TRANSACTION_TIMEOUT_MS);
        self.until("the results can be read", checker.check())?;
        let report = shared.report.take();
        Ok(Report { cluster: brokers.report(), simulated_ms: brokers.now(), ..report })
    }

    /// Runs the cluster and the workers until `goal` is done.
    fn until<T>(
        &mut self,
        what: &str,
        goal: impl Future<Output = Result<T, Ended>>,
    ) -> Result<T, String> {
        let (mut goal, mut context) = (pin!(goal), Context::from_waker(Waker::noop()));
        let brokers = self.shared.brokers.clone();
        for _ in 0..TIMEOUT_MS / TICK_MS {
            brokers.advance(TICK_MS)?;
            for process in self.processes.iter_mut().filter(|of| of.frozen_until <= brokers.now()) {
                if let Poll::Ready(broken) = process.life.as_mut().poll(&mut context) {
                    return Err(broken);
                }
            }
            if self.has_faults {
                self.hurt_workers();
            }
            if let Poll::Ready(done) = goal.as_mut().poll(&mut context) {
                return done.map_err(|ended| ended.to_string());
            }
        }
        let open = brokers.open_ends().unwrap_or_default();
        Err(format!("it takes more than {TIMEOUT_MS} ms until {what}; {open}"))
    }
}

impl Shared {
    async fn is_at_rest(&self) -> Result<(), Ended> {
        while self.brokers.open_ends().is_some() {
            self.brokers.sleep(100).await;
        }
        Ok(())
    }

    async fn write_input(&self) -> Result<(), Ended> {
        let (mut writer, end) = (Writer::plain(&self.brokers), self.brokers.now() + FAULTS_MS);
        let mut number = 0;
        while self.brokers.now() < end {
            number += 1;
            let now = self.brokers.now();
            let record = self.setup.app.input(number, now, &mut self.random.borrow_mut());
            writer.write(&[record]).await?;
            self.brokers.sleep(self.draw(0..200)).await;
        }
        Ok(())
    }

    /// Reads the offsets first, so that all output of earlier input is already in the repartition
    /// topics.
    async fn is_all_committed(&self) -> Result<(), Ended> {
        let ids = self.setup.task_ids().into_iter();
        let inputs: Vec<_> = ids.flat_map(|id| self.setup.inputs(id)).collect();
        loop {
            self.brokers.sleep(200).await;
            let committed =
                try_join_all(inputs.iter().map(|id| self.brokers.committed(id))).await?;
            if committed == try_join_all(inputs.iter().map(|id| self.brokers.end(id))).await? {
                return Ok(());
            }
        }
    }
}
