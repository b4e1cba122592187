//! Connectors that copy topics and the offsets of groups from another cluster to the worker's.
//!
//! They use the class names, keys, offsets and record formats of MirrorMaker 2, and the keys of
//! Confluent's Replicator. This crate must not depend on the worker or REST.
//!
//! * `source`: topics with their records, configs and ACLs.
//! * `offsets`: where the copy of each record is. `checkpoint`: the offsets of groups, translated
//!   by that.
//! * `heartbeat`: records that show that a flow works.
//! * [`migrate`]: copies a whole cluster with identical offsets, without a worker.
//! * `flow`, `filter`: names of copies and of internal topics, and which topics or groups are
//!   meant.
//! * `cluster`, `blocking`, `internal_topics`, `keys`, `formats`, `error`: what these share.
//!
//! Invariants:
//! * A task leaves no offset of a source partition out without a report.
//! * A translated offset never passes a record that the group has not read, nor one that another
//!   producer has written to the copy.
//! * No default of the target lets a copy delete what its original keeps.
//! * An offset sync is written only for records that the target has, and under exactly-once only
//!   after their commit.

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

/// Longest wait after a failure before the next try.
const RETRY_WAIT: Duration = Duration::from_secs(2);

/// The connectors, by their class names.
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

/// Property tests that are quick, and the same in each run.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { rng_seed, failure_persistence: None, ..Default::default() }
}
