//! Seeded simulation of a cluster of real brokers.
//!
//! Each machine calls `Broker::start`, as the binary does. Connections, dispatch, replication,
//! flushing, the quorum and the coordinators therefore run unchanged, on the time, threads and
//! network of [`sim_runtime`] and on a [`SimDisk`](crate::SimDisk). Clients use Kafka's protocol.
//! TLS, SASL, `sendfile` and the admin port are not simulated. The workload has no moves between
//! log directories, and always uses `acks=all`.
//!
//! A run starts a cluster, injects faults under load, and then heals them. The cluster must converge
//! within a deadline. A check that fails panics, which ends the run.
//!
//! | module | purpose |
//! |---|---|
//! | `scenario`, `fault`, `plan` | the faults, workload and broker configs that a seed selects |
//! | `world` | the phases of a run, and its shared state |
//! | `machine`, `disk` | broker processes and their disks |
//! | `faults`, `races`, `admin` | random faults, targeted faults and administrative requests |
//! | `rollbacks` | disks that lose their latest writes while all machines crash |
//! | `damage` | damaged segments and indexes, and the check that they heal |
//! | `resizes` | a lower replication factor, which may remove the last intact replica |
//! | `clients` | producers, importers, consumers, group members and transactional producers |
//! | `archiving` | the object store, backups, restores and the recovery from the loss of all disks |
//! | `standby` | two clusters that exchange their roles |
//! | `checks` | safety checks after every change of a replica, and liveness checks |
//! | `detection` | the scenario that exposes each planted bug |

mod admin;
mod archiving;
mod checks;
mod clients;
mod damage;
mod detection;
mod disk;
mod fault;
mod faults;
mod machine;
mod plan;
mod races;
mod report;
mod resizes;
mod rollbacks;
mod scenario;
mod standby;
mod world;

pub use detection::{Detection, detections};
pub use report::Report;
pub use scenario::Scenario;

use crate::Violation;
use crate::bugs::Bug;

/// A partition's topic id and index.
type Key = (protocol::Uuid, i32);

/// `broker.session.timeout.ms`.
const BROKER_SESSION_MS: u64 = 1_500;
/// `replica.lag.time.max.ms`.
const MAX_LAG_MS: u64 = 600;
/// The session timeout of group members.
const MEMBER_SESSION_MS: u64 = 1_500;
/// The longest random delay of a packet.
const MAX_DELAY_MS: u64 = 2_048;

const DATA_TOPIC: &str = "data";
/// A topic that is deleted and recreated while in use.
const CHURN_TOPIC: &str = "churn";
/// Maximum partition count of the churn topic.
const CHURN_PARTITIONS: i32 = 3;
const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// Runs a cluster of three to five brokers. With `trace`, writes events and the brokers' logs to
/// standard error.
///
/// # Errors
/// Returns the first invariant violation. Its step is the simulated time in milliseconds.
pub fn run(
    scenario: Scenario,
    seed: u64,
    bug: Option<Bug>,
    trace: bool,
) -> Result<Report, Violation> {
    crate::simulate_threads(seed, bug, trace, move || {
        let report = match scenario {
            Scenario::Standby => standby::run(scenario),
            _ => world::run(scenario),
        };
        Report { simulated_ms: sim_runtime::time::elapsed_ms(), ..report }
    })
}

fn sleep_ms(ms: u64) {
    sim_runtime::thread::sleep(std::time::Duration::from_millis(ms));
}

fn one_in(odds: u32) -> bool {
    fastrand::u32(..odds) == 0
}

fn pick<T: Copy>(options: &[T]) -> T {
    options[fastrand::usize(..options.len())]
}

/// Writes a line to the trace.
macro_rules! trace {
    ($($argument:tt)*) => { sim_runtime::trace(format_args!($($argument)*)) };
}
use trace;
