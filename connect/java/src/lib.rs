//! Runs Apache Kafka's Connect worker, so that any Java connector works with Vltava's resources.
//!
//! A worker starts in four steps, which share a [`WorkDir`]. On Kubernetes each has a separate
//! container, because Vltava's binary does not run in Kafka's image. [`LocalWorker`] combines them
//! for `vltava up`.
//!
//! 1. [`plugins::install`] downloads, verifies and unpacks the plugins.
//! 2. [`launch::configure`] writes Kafka's properties and key stores.
//! 3. The directory's `run.sh` starts the JVM, whose REST API listens only on loopback.
//! 4. [`proxy::serve`] serves that API to users, to the operator and to the other workers.
//!
//! To test plugins without joining a group, `run.sh scan` and [`plugins::check`] follow step 1.
//!
//! This crate must not depend on Kubernetes or the CLI.
//!
//! Invariants:
//!
//! * A download is unpacked only after its checksum matches, and only into its cache entry.
//! * The worker advertises its proxy, so requests between workers are authenticated like any other.
//! * Kafka's file and directory config providers cannot read the worker's credentials.

#![doc(hidden)]

mod error;
pub mod launch;
mod local;
pub mod plugins;
pub mod proxy;
mod rest_client;
mod work_dir;

pub use error::{Error, PluginError};
pub use local::{ConnectorSummary, Connectors, LocalWorker};
pub use work_dir::WorkDir;
