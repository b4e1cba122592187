//! Connectors that copy topics and the offsets of groups from another cluster to the worker's.
//!
//! They use the class names, keys, offsets and record formats of MirrorMaker 2, and the keys of
//! Confluent's Replicator. This crate must not depend on the worker or REST.
//!
//! * `source` replicates topics with their records, configs and ACLs.
//! * `offsets` maps source offsets to target offsets.
//! * `checkpoint` translates the offsets of consumer groups with that mapping.
//! * `heartbeat` writes periodic records that show that a flow works.
//! * [`migrate`] copies a whole cluster with identical offsets, without a worker.
//! * `flow` names the target and internal topics, and `filter` selects topics and groups.
//! * `cluster`, `blocking`, `internal_topics`, `keys`, `formats` and `error` are shared utilities.
//!
//! Invariants:
//! * A task never skips an offset of a source partition without reporting it.
//! * A translated offset never passes a record that the group has not read, including a record that
//!   another producer wrote to the target topic.
//! * The target's defaults never cause a target topic to delete records that its source retains.
//! * An offset sync is written only for records that the target has acknowledged. With
//!   exactly-once, it is written only after their transaction commits.

mod blocking;
mod checkpoint;
mod cluster;
mod error;
mod filter;
mod flow;
mod formats;
mod heartbeat;
mod internal_topics;
mod keys;
pub mod migrate;
mod offsets;
mod source;
#[cfg(test)]
mod tests;

use std::time::{Duration, SystemTime};

use connect_api::Plugin;

use checkpoint::CheckpointConnector;
use heartbeat::HeartbeatConnector;
#[cfg(any(test, feature = "fuzzing"))]
pub use offsets::fuzzing::offset_syncs;
use source::{Dialect, ReplicationConnector};

const POLL_WAIT: Duration = Duration::from_millis(100);

/// Maximum delay before a retry.
const RETRY_WAIT: Duration = Duration::from_secs(2);

/// Returns the connectors with their class names.
pub fn plugins() -> Vec<Plugin> {
    vec![
        Plugin::Source("org.apache.kafka.connect.mirror.MirrorSourceConnector", || {
            Box::new(ReplicationConnector::new(Dialect::MirrorMaker))
        }),
        Plugin::Source("org.apache.kafka.connect.mirror.MirrorCheckpointConnector", || {
            Box::new(CheckpointConnector)
        }),
        Plugin::Source("org.apache.kafka.connect.mirror.MirrorHeartbeatConnector", || {
            Box::new(HeartbeatConnector)
        }),
        Plugin::Source("io.confluent.connect.replicator.ReplicatorSourceConnector", || {
            Box::new(ReplicationConnector::new(Dialect::Replicator))
        }),
    ]
}

fn now_ms() -> i64 {
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}

/// Returns a property test configuration with a fixed seed, so that runs are reproducible.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { rng_seed, failure_persistence: None, ..Default::default() }
}
