//! Settings derived from the seed, and state shared across a run.

use std::cell::RefCell;
use std::collections::BTreeSet;

use protocol::{Str, TopicPartition};
use streams::simulation::APP;
use streams::topology::TaskId;
use streams::{Guarantee, Topology};

use super::apps::App;
use super::history::History;
use super::{Bug, Report};
use crate::cluster::{APP_PARTITIONS, Brokers};

pub(super) struct Setup {
    pub(super) app: App,
    pub(super) topology: Topology,
    pub(super) guarantee: Guarantee,
    pub(super) max_idle_ms: i64,
    /// Whether some workers run release 0.1, as during an upgrade. They lack claims and miscount
    /// with concurrent writers, so such runs have one worker at a time, no freezes and no broker
    /// faults.
    pub(super) is_mixed: bool,
    pub(super) bug: Option<Bug>,
}

pub(super) struct Shared {
    pub(super) setup: Setup,
    pub(super) brokers: Brokers,
    pub(super) history: RefCell<History>,
    pub(super) random: RefCell<fastrand::Rng>,
    pub(super) report: RefCell<Report>,
}

impl Setup {
    /// Any 16 consecutive seeds cover all combinations.
    pub(super) fn new(seed: u64, bug: Option<Bug>) -> Result<Setup, String> {
        let guarantees = [Guarantee::ExactlyOnceV2, Guarantee::AtLeastOnce];
        let of_seed = (App::ALL[seed as usize % 4], guarantees[seed as usize / 4 % 2]);
        let (app, guarantee) = bug.map_or(of_seed, Bug::setting);
        let is_other = seed / 8 % 2 == 1;
        Ok(Setup {
            app,
            topology: app.topology().map_err(|error| error.to_string())?,
            guarantee,
            max_idle_ms: -i64::from(is_other),
            is_mixed: is_other && bug.is_none() && of_seed == (App::Words, Guarantee::AtLeastOnce),
            bug,
        })
    }

    pub(super) fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    pub(super) fn has_transactions(&self) -> bool {
        self.guarantee == Guarantee::ExactlyOnceV2
    }

    pub(super) fn topics(&self) -> BTreeSet<Str> {
        let mut topics = self.topology.input_topics(APP);
        topics.extend(self.topology.sink_topics());
        topics.extend(self.topology.internal_topics(APP).into_iter().map(|topic| topic.name));
        topics
    }

    pub(super) fn task_ids(&self) -> Vec<TaskId> {
        let of = |subtopology| {
            (0..APP_PARTITIONS).map(move |partition| TaskId { subtopology, partition })
        };
        (0..self.topology.subtopologies().len()).flat_map(of).collect()
    }

    pub(super) fn inputs(&self, id: TaskId) -> Vec<TopicPartition> {
        let sources = self.topology.subtopologies()[id.subtopology].sources.iter();
        sources.map(|topic| TopicPartition::new(topic.full_name(APP), id.partition)).collect()
    }
}

impl Shared {
    pub(super) fn draw(&self, range: std::ops::Range<u64>) -> u64 {
        self.random.borrow_mut().u64(range)
    }

    pub(super) fn one_in(&self, odds: u64) -> bool {
        self.draw(0..odds) == 0
    }
}
