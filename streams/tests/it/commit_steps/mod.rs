//! Checks that a windowed count, a table join and a stream join stay exact under SIGKILL before and
//! after every commit step, state loss and broker restarts. `VLTAVA_ROUNDS` sets the kills per
//! step.

mod compacted;
mod model;
mod proxy;
mod step;

use crate::support::Cluster;
use broker_testing::examples;
use client::{OffsetSpec, TopicPartition};
use model::{INPUTS, Model, Results};
use proxy::{Kill, KillPoint, Process, Proxy};
use std::process::{Command, Stdio};
use std::time::Duration;
use step::Step;
use streams::Guarantee;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

const APP: &str = "shop";
const REPARTITION: &str = "shop-by-page-repartition";
/// Timeout per worker run, allowing for a session and a transaction timeout.
const TIMEOUT: Duration = Duration::from_secs(90);
const PAUSE: Duration = Duration::from_millis(50);

struct Run {
    guarantee: Guarantee,
    cluster: Cluster,
    model: Model,
    dir: TempDir,
}

impl Run {
    async fn start(guarantee: Guarantee) -> Run {
        let cluster = Cluster::start().await;
        let model = Model::new();
        let topics = INPUTS.into_iter().chain(model.results().map(|(topic, _)| topic));
        cluster.create(&topics.map(|topic| (topic, 2)).collect::<Vec<_>>()).await;
        cluster.produce(model.customers()).await;
        Run { guarantee, cluster, model, dir: tempfile::tempdir().unwrap() }
    }

    fn spawn(&self, bootstrap: &str) -> Process {
        let mut command = Command::new(examples::path("orders"));
        command.arg(bootstrap).arg(self.dir.path()).arg(self.guarantee.name());
        Process(command.stdout(Stdio::null()).spawn().unwrap())
    }

    /// Feeds a worker until it is killed, and returns the kill point.
    async fn live(&mut self, kill: Kill) -> (Step, KillPoint) {
        let broker = self.cluster.bootstrap().parse().unwrap();
        let proxy = Proxy::start(broker, kill, |proxy| self.spawn(&proxy.to_string()));
        self.cluster.produce(self.model.more_input()).await;
        loop {
            sleep(PAUSE).await;
            if let Some(at) = proxy.killed_at() {
                return at;
            }
            // Input would only pile up while the worker starts.
            if proxy.has_results() {
                self.cluster.produce(self.model.more_input()).await;
            }
        }
    }

    /// Injects a fault. The first round keeps the worker's name, since losing it costs a session
    /// timeout.
    async fn inject_fault(&mut self, round: u64, life: usize, rng: &mut fastrand::Rng) {
        let fault = if round == 0 { life % 6 } else { rng.usize(..7) };
        if matches!(fault, 1 | 2 | 4) {
            std::fs::remove_dir_all(self.dir.path().join("state")).unwrap();
        }
        if matches!(fault, 2 | 3) {
            self.cluster.restart().await;
        }
        if fault == 6 {
            self.dir = tempfile::tempdir().unwrap();
        }
    }

    /// Reads the offsets first, so that all output of earlier input is already in the repartition
    /// topic.
    async fn is_all_committed(&self) -> bool {
        let Ok(committed) = self.cluster.admin.committed_offsets(APP).await else { return false };
        let ends = |topic| [0, 1].map(|p| (TopicPartition::new(topic, p), OffsetSpec::Latest));
        let requests: Vec<_> = INPUTS.into_iter().chain([REPARTITION]).flat_map(ends).collect();
        let ends = self.cluster.admin.list_offsets(&requests).await;
        ends.into_iter()
            .all(|(id, end)| end.is_ok_and(|end| committed.get(&id) == Some(&end.offset)))
    }

    async fn finish(mut self) {
        let worker = self.spawn(&self.cluster.bootstrap());
        self.cluster.produce(self.model.more_input()).await;
        while !self.is_all_committed().await {
            sleep(PAUSE).await;
        }
        let text = |bytes: Option<bytes::Bytes>| String::from_utf8(bytes.unwrap().into()).unwrap();
        for (topic, mut expected) in self.model.results() {
            let records = self.cluster.read(topic).await.into_iter();
            let mut found: Results = records.map(|r| (text(r.key), text(r.value))).collect();
            found.sort();
            expected.sort();
            if self.guarantee == Guarantee::AtLeastOnce {
                found.dedup();
            }
            let differs = found.iter().zip(&expected).find(|(found, expected)| found != expected);
            assert_eq!((differs, found.len()), (None, expected.len()), "{topic}");
        }
        drop(worker);
        self.cluster.shutdown().await;
    }
}

async fn survives_kill_at_every_step(guarantee: Guarantee) {
    let rounds = std::env::var("VLTAVA_ROUNDS").map_or(1, |rounds| rounds.parse().unwrap());
    for round in 0..rounds {
        let mut run = Run::start(guarantee).await;
        let mut rng = fastrand::Rng::with_seed(round);
        let both = |step: &Step| [(*step, KillPoint::After), (*step, KillPoint::Before)];
        let mut points: Vec<_> = Step::all(guarantee).iter().flat_map(both).collect();
        if round > 0 {
            rng.shuffle(&mut points);
        }
        for (life, at) in points.into_iter().enumerate() {
            // A task claims its changelogs only once.
            let spared = if at.0 == Step::Claims { 0 } else { rng.usize(..3) };
            let killed_at = timeout(TIMEOUT, run.live(Kill { at, spared })).await;
            assert_eq!(killed_at, Ok(at), "round {round}");
            timeout(TIMEOUT, run.inject_fault(round, life, &mut rng))
                .await
                .expect("the broker restarts");
        }
        timeout(TIMEOUT, run.finish()).await.expect("the last worker commits all input");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn with_transactions_every_result_is_committed_once() {
    survives_kill_at_every_step(Guarantee::ExactlyOnceV2).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_transactions_no_result_is_missing_or_wrong() {
    survives_kill_at_every_step(Guarantee::AtLeastOnce).await;
}
