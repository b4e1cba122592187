//! Kafka Connect: a worker that runs source and sink connectors, and the interfaces that connectors are written to.
//!
//! It knows Kafka through `client` alone. It must not know the broker's insides, Kubernetes, or the command line.
//! Plugins are written to `connect-api` alone; those with heavy dependencies are crates of their own.
//!
//! * [`api`]: what a connector, a task, a converter and a record are (the crate `connect-api`).
//! * [`config`]: the keys of workers and connectors, their validation, their JSON; secrets.
//! * [`converters`]: String, Json, ByteArray and the fixed-width ones.
//! * [`connectors`]: the file connectors.
//! * `transforms`: the transformations that a connector names; `providers`: the values that it refers to.
//! * [`plugins`]: which of these a worker has, by Kafka's names.
//! * [`herder`]: which connectors and tasks there are: a state machine, and what carries out its commands.
//! * [`runtime`]: runs one task.
//! * `compat`: deprecated items of release 0.1.
//! * [`kafka`]: the config, offset and status topic, in Kafka Connect's own formats.
//! * [`loggers`]: the levels of the process's loggers.
//! * [`rest`]: the REST API of Kafka Connect 4.x.
//! * `metrics`: what monitoring reads.
//! * `membership`: which connectors and tasks of its group a worker runs.
//! * [`standalone`]: a worker without a group, and its file of offsets.
//! * [`worker`], `life`, `start`: puts it all together.
//!
//! Invariants:
//!
//! * A source's offset is committed only after every record up to it is acknowledged (or given up by the error handler).
//! * A sink's offset is committed only after the task has flushed everything up to it, and its dead letters are written.
//! * What the worker runs follows from what it has read in its topics: a killed worker resumes from them.
//! * What a config provider gives is in no configuration that is stored or shown, and in no message.
//! * No record and no plugin ends the worker: the task becomes FAILED and says why.

mod compat;
pub mod config;
pub mod connectors;
pub mod converters;
mod detached;
pub mod herder;
pub mod kafka;
mod life;
pub mod loggers;
mod membership;
mod metrics;
pub mod plugins;
mod providers;
pub mod rest;
pub mod runtime;
pub mod standalone;
mod start;
mod transforms;
pub mod worker;

pub use connect_api as api;
pub use herder::{Herder, HerderError, Idle};
pub use worker::{StartError, Worker, WorkerConfig, WorkerHandle};
