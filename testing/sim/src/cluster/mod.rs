//! Whole clusters from a seed: every machine runs a node of the metadata quorum with its controller and the replicas that the
//! metadata gives it, on one thread, over a simulated network, disks and clocks; producers, consumers, groups and an
//! administrator use it; and everything that was promised to them is checked.
//!
//! | file | what |
//! |---|---|
//! | `scenario`, `plan`, `transaction_plan`, `bug`, `mistake` | [`Scenario`]: what a run is about; how its cluster is made; [`Bug`]: mistakes on purpose |
//! | `world`, `run`, `event`, `dispatch`, `report` | time, events, what happens next, and what has happened |
//! | `machine`, `start`, `node`, `process`, `power` | a disk, clocks, and the broker that runs on it; how it starts and goes down |
//! | `quorum_io`, `calls`, `commands`, `replies` | the quorum's node; what is asked of the active controller, and what it answers |
//! | `lifecycle`, `stopping` | registration, heartbeats, a controlled stop |
//! | `apply`, `opening`, `lost`, `leaving`, `roles` | from a committed image to replicas |
//! | `hosted`, `reads`, `waits`, `serve`, `commits`, `polls` | what a broker answers clients and followers |
//! | `fetcher`, `taking`, `cuts`, `isr`, `throttle` | how replicas follow, and who is in sync |
//! | `disk_work`, `housekeeping`, `flushes` | a broker's work with its disk |
//! | `coordinator`, `group_work`, `group_joins`, `group_effects`, `group_offsets`, `group_topics`, `group_configs`, `subscriber_work`, `offset_expiry`, `read_only` | a broker's work for groups |
//! | `client`, `producer`, `consumer`, `member`, `subscriber`, `subscriber_answers`, `subscriber_classic`, `subscriber_streams`, `admin` | who uses the cluster |
//! | `transaction_coordinator`, `transaction_work`, `transaction_effects`, `transaction_markers`, `transaction_verify`, `transaction_offsets` | a broker's work for transactions |
//! | `transaction_client`, `transaction_steps`, `transaction_begin`, `transaction_answers`, `transaction_reader`, `transaction_message` | transactional producers, and readers that leave out what was aborted |
//! | `remote` | the cluster as clients see it that are written as `async` functions |
//! | `fault`, `faults`, `spare` | what may go wrong, how often, whom it meets, and who can bear it |
//! | `disk_faults`, `folder_faults`, `network_faults`, `alone`, `ambush`, `behind`, `heir` | what goes wrong |
//! | `changes`, `minimum`, `topics`, `voters` | what administrators change meanwhile |
//! | `healing` | the end of it |
//! | `check`, `history`, `holders`, `elections`, `group_check`, `owner_check`, `position_check`, `expiry`, `topic_check`, `transaction_check`, `progress` | what must never happen, and what has to |
//!
//! The state machines are the product's own (`quorum`, `replica`, `groups`, `transactions`, `storage`); what is here stands for the executors of `broker`,
//! with their rules and without their threads. A run has a time of faults, then everything is healed, and the cluster must
//! get on within a bound.

mod admin;
mod alone;
mod ambush;
mod apply;
mod behind;
mod bug;
mod calls;
mod changes;
mod check;
mod client;
mod commands;
mod commits;
mod compacting;
mod consumer;
mod coordinator;
mod cuts;
mod disk_faults;
mod disk_work;
mod dispatch;
mod elections;
mod event;
mod expiry;
mod fault;
mod faults;
mod fetcher;
mod flushes;
mod folder_faults;
mod group_check;
mod group_configs;
mod group_effects;
mod group_joins;
mod group_offsets;
mod group_topics;
mod group_work;
mod healing;
mod heir;
mod history;
mod holders;
mod hosted;
mod housekeeping;
mod isr;
mod keyed;
mod leaving;
mod lifecycle;
mod lost;
mod machine;
mod member;
mod message;
mod minimum;
mod mistake;
mod network_faults;
mod node;
mod offset_expiry;
mod opening;
mod owner_check;
mod plan;
mod polls;
mod position_check;
mod power;
mod process;
mod producer;
mod progress;
mod quorum_io;
mod read_only;
mod reads;
mod remote;
mod replies;
mod report;
mod roles;
mod run;
mod scenario;
mod serve;
mod spare;
mod start;
mod stopping;
mod subscriber;
mod subscriber_answers;
mod subscriber_classic;
mod subscriber_streams;
mod subscriber_work;
mod taking;
mod throttle;
mod topic_check;
mod topics;
mod transaction_answers;
mod transaction_begin;
mod transaction_check;
mod transaction_client;
mod transaction_coordinator;
mod transaction_effects;
mod transaction_markers;
mod transaction_message;
mod transaction_offsets;
mod transaction_plan;
mod transaction_reader;
mod transaction_steps;
mod transaction_verify;
mod transaction_work;
mod voters;
mod waits;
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
