//! A schema registry with Confluent's REST API, for Avro, JSON Schema and Protobuf. All state is
//! stored in one topic.
//!
//! This crate accesses Kafka only through `client`. It must not depend on Connect, broker internals
//! or Kubernetes.
//!
//! * [`Registry::start`] runs an instance with a [`RegistryConfig`].
//!
//! Each module depends only on those listed before it:
//!
//! * `format`: parsing, canonical forms and compatibility. Pure functions.
//! * `state`: subjects, versions, ids, configs and modes. A state machine without I/O: records in,
//!   decisions out.
//! * `store`: the topic, its reader, the election of a leader, and the leader's writer.
//! * `rest`: the routes, and the forwarding of changes to the leader.
//!
//! Invariants:
//!
//! * An id never identifies two schemas, even after a permanent delete, compaction, restart or
//!   import.
//! * Only records read from the topic change the state, so all instances converge.
//! * A write is acknowledged once its records are committed on all in-sync replicas and read back.
//! * The leader reads the topic to its end, decides and commits under a single producer epoch. A
//!   replaced leader is therefore fenced, and a write with an unknown outcome is committed or
//!   aborted before the next decision.
//! * An instance returns "not found" only after reading the topic to its end.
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
