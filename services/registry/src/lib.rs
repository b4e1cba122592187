//! A schema registry with Confluent's REST API, for Avro, JSON Schema and Protobuf. It keeps all that it knows in one topic.
//!
//! It knows Kafka through `client` alone; it must not know Connect, the broker's insides, or Kubernetes.
//!
//! * [`Registry::start`] runs an instance with a [`RegistryConfig`].
//!
//! Inside, each part knows only those before it:
//!
//! * `format`: parsing, canonical forms and compatibility. Pure functions.
//! * `state`: subjects, versions, ids, configs and modes. A state machine without I/O: records in, decisions out.
//! * `store`: the topic, its reader, the election of a leader, and the leader's writer.
//! * `rest`: the routes, and the forwarding of changes to the leader.
//!
//! Invariants:
//!
//! * An id never stands for two schemas: not after a permanent delete, compaction, a restart or an import.
//! * The state changes only by records that are read from the topic, so all instances have the same.
//! * A change is answered when its records are committed on all in-sync replicas and read back.
//! * Records are committed only under the producer epoch under which the topic was read to its end before they were decided. So a
//!   leader that was replaced writes nothing, and a write with an unknown outcome is committed or aborted before the next decision.
//! * An instance says that something does not exist only after it has read the topic to its end.
//!
//! ```no_run
//! # async fn run() -> Result<(), registry::StartError> {
//! let registry = registry::Registry::start(registry::RegistryConfig::new("127.0.0.1:9092")).await?;
//! println!("http://{}", registry.addr());
//! registry.shutdown().await;
//! # Ok(()) }
//! ```

mod config;
mod error;
mod format;
mod rest;
mod start;
mod state;
mod store;

pub use config::RegistryConfig;
pub use start::{Registry, RegistryHandle, StartError};
