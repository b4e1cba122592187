//! The HDFS sink connector, with tables in Hive's metastore.
//!
//! It uses the class names, keys and file names of Confluent's connector, and Hadoop's native
//! protocols. This crate must not depend on the worker, REST or Kafka's protocol.
//!
//! * `protocol`: the renames that publish files exactly once, without I/O.
//! * `sink`: the task. It fills files, uploads them, and runs the protocol.
//! * `hadoop`: the calls to HDFS; nothing else knows the client library.
//! * `hive`: tables and partitions in the metastore.
//! * `connector`, `keys`, `settings`, `address`, `topic_folders`: the configuration.
//!
//! # Invariants
//! * No file of a topic is replaced or removed, except under `.commits` and `.columns`.
//! * An offset is committed only when the files of all records before it have their final names.
//! * Files are committed only after the worker has written the dead letters of the records between
//!   theirs.
//! * A table has its columns and its partition before a file that needs them appears.

mod address;
mod connector;
mod error;
#[cfg(any(test, feature = "fuzzing"))]
mod fuzzing;
mod hadoop;
mod hive;
mod keys;
mod protocol;
mod settings;
mod sink;
#[cfg(test)]
mod tests;
mod topic_folders;

use connect_api::Plugin;

pub use connector::HdfsSinkConnector;
#[cfg(any(test, feature = "fuzzing"))]
pub use fuzzing::parse_any;

/// The connector, by its two class names.
pub fn plugins() -> Vec<Plugin> {
    ["io.confluent.connect.hdfs.HdfsSinkConnector", "io.confluent.connect.hdfs3.Hdfs3SinkConnector"]
        .map(|class| Plugin::Sink(class, || Box::new(HdfsSinkConnector)))
        .into()
}

/// Property tests that are quick, and the same in each run.
#[cfg(test)]
fn seeded() -> proptest::test_runner::Config {
    let rng_seed = proptest::test_runner::RngSeed::Fixed(1);
    proptest::test_runner::Config { rng_seed, failure_persistence: None, ..Default::default() }
}
