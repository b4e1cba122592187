//! Whole clusters from a seed: every machine runs a node of the metadata quorum with its controller
//! and the replicas that the metadata gives it, on one thread, over a simulated network, disks and
//! clocks; producers, consumers, groups and an administrator use it; and everything that was
//! promised to them is checked.
//!
//! | file | what |
//! |---|---|
//! | `scenario`, `plan`, `transaction_plan`, `bug`, `mistake` | [`Scenario`]: what a run is about; how its cluster is made; [`Bug`]: mistakes on purpose |
//! | `world`, `event`, `report` | simulated time, the event loop and its statistics |
//! | `machine`, `lifecycle` | disks, clocks, and broker startup, registration and shutdown |
//! | `controller`, `apply` | the metadata quorum, and applying its images to replicas |
//! | `hosted`, `serve` | replicas, and produce and fetch handling |
//! | `replication` | follower fetches, truncation, ISR changes and throttling |
//! | `disk_work` | flushes, checkpoints, retention and compaction |
//! | `coordinator`, `group_offsets` | the group coordinator |
//! | `client`, `producer`, `consumer`, `member`, `subscriber`, `admin` | clients |
//! | `transaction_coordinator`, `transaction_partitions` | transactions on the broker |
//! | `transaction_client`, `transaction_reader`, `transaction_message` | transactional clients |
//! | `remote` | the cluster as clients see it that are written as `async` functions |
//! | `fault`, `faults` | fault kinds and their injection |
//! | `check`, `history`, `elections`, `group_check`, `transaction_check` | safety checks |
//! | `progress` | healing and liveness checks |
//!
//! The state machines are the product's own (`quorum`, `replica`, `groups`, `transactions`,
//! `storage`); what is here stands for the executors of `broker`, with their rules and without
//! their threads. A run has a time of faults, then everything is healed, and the cluster must get
//! on within a bound.

mod admin;
mod apply;
mod bug;
mod check;
mod client;
mod consumer;
mod controller;
mod coordinator;
mod disk_work;
mod elections;
mod event;
mod fault;
mod faults;
mod group_check;
mod group_offsets;
mod history;
mod hosted;
mod keyed;
mod lifecycle;
mod machine;
mod member;
mod message;
mod mistake;
mod plan;
mod producer;
mod progress;
mod remote;
mod replication;
mod report;
mod scenario;
mod serve;
mod subscriber;
mod transaction_check;
mod transaction_client;
mod transaction_coordinator;
mod transaction_message;
mod transaction_partitions;
mod transaction_plan;
mod transaction_reader;
mod world;

pub use bug::Bug;
pub use mistake::Mistake;
pub(crate) use remote::{Brokers, Fetched, Membership, Writer, partition_of};
pub use report::Report;
pub use scenario::Scenario;

use crate::Violation;
use world::World;

/// How long faults go on, in milliseconds of the simulation's time.
pub const FAULTS_MS: u64 = 15_000;
/// How long the cluster has to get on after that.
pub const HEAL_MS: u64 = 20_000;

/// `broker.session.timeout.ms`.
const SESSION_MS: u64 = 1_500;
/// `broker.heartbeat.interval.ms`.
const HEARTBEAT_MS: u64 = 300;
/// `replica.lag.time.max.ms`.
const MAX_LAG_MS: i64 = 500;
/// How long a leader waits for a produce to be committed.
const PRODUCE_MS: u64 = 700;
/// `offsets.commit.timeout.ms`.
const COMMIT_MS: u64 = 600;

/// Of each topic of a Streams app.
pub(crate) const APP_PARTITIONS: i32 = 2;
const DATA_TOPIC: &str = "data";
/// A topic that comes and goes while it is written and read.
const CHURN_TOPIC: &str = "churn";
/// Partitions that it has at most.
const CHURN_PARTITIONS: i32 = 3;
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Runs a cluster of three to five brokers. With `trace` what happens is written to standard error.
///
/// # Errors
/// The first broken promise; its step is the simulation's time in milliseconds.
pub fn run(
    scenario: Scenario,
    seed: u64,
    bug: Option<Bug>,
    trace: bool,
) -> Result<Report, Violation> {
    let has = |mistake| bug == Some(Bug::Broker(mistake));
    storage::planted::ignore_leaving(has(Mistake::CleansAfterLeaving));
    storage::planted::keep_entries(has(Mistake::RemovedStayInCheckpoints));
    storage::planted::trust_compaction(has(Mistake::CompactedUnsynced));
    storage::planted::leave_out(match bug {
        Some(Bug::Broker(mistake)) => mistake.first_sync(),
        _ => None,
    });
    let mut world = World::new(seed, scenario, bug, trace);
    let result = world.run();
    storage::planted::ignore_leaving(false);
    storage::planted::keep_entries(false);
    storage::planted::trust_compaction(false);
    storage::planted::leave_out(None);
    result.map_err(|what| Violation { seed, step: world.now() as u32, what })
}
