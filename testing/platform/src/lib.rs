//! A model of Kafka and its clients, for simulating the Streams runtime.
//!
//! With its feature `simulation`, `streams` imports [`clients`] instead of `client`, whose
//! documentation applies, and its time and threads from `sim_runtime`. The clients call an in-memory
//! [`Cluster`]. A scenario injects faults into each [`Process`].

pub mod clients;
mod cluster;
mod process;

pub use cluster::{Cluster, PARTITIONS, cluster};
pub use process::{Moment, Process, Request};
pub use sim_runtime::{task, thread, time, trace};
