//! Seeded, single-threaded cluster simulation. Each machine runs a metadata quorum node, a
//! controller and its assigned replicas over a simulated network, disk and clock. Producers,
//! consumers, groups and an administrator use the cluster, and all their guarantees are checked.
//!
//! | file | purpose |
//! |---|---|
//! | `scenario`, `plan`, `transaction_plan`, `bug`, `mistake` | run settings and injected bugs |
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
//! | `fault`, `faults` | fault kinds and their injection |
//! | `check`, `history`, `elections`, `group_check`, `transaction_check` | safety checks |
//! | `progress` | healing and liveness checks |
//!
//! The state machines are production code (`quorum`, `replica`, `groups`, `transactions`,
//! `storage`). This module models the executors in `broker` without threads. A run injects faults
//! and then heals them. The cluster must then make progress within a deadline.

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
pub use report::Report;
pub use scenario::Scenario;

use crate::Violation;
use world::World;

/// Duration of the fault phase, in simulated milliseconds.
pub const FAULTS_MS: u64 = 15_000;
/// Time allowed for the cluster to recover after the fault phase.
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

const DATA_TOPIC: &str = "data";
/// A topic that is deleted and recreated while in use.
const CHURN_TOPIC: &str = "churn";
/// Maximum partition count of the churn topic.
const CHURN_PARTITIONS: i32 = 3;
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Runs a cluster of three to five brokers. With `trace`, writes events to standard error.
///
/// # Errors
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(
    scenario: Scenario,
    seed: u64,
    bug: Option<Bug>,
    trace: bool,
) -> Result<Report, Violation> {
    crate::simulate(seed, bug.and_then(Bug::planted), || {
        let mut world = World::new(seed, scenario, bug, trace);
        let result = world.run();
        result.map_err(|what| Violation { seed, step: world.now() as u32, what })
    })
}
