//! A worker's configuration, and the settings and limits that are derived from it.

pub(crate) mod budget;
pub(crate) mod group;
pub(crate) mod reserved;
pub(crate) mod task;
pub(crate) mod topics;
pub mod worker;
mod worker_config;

pub use worker::WorkerSettings;
pub use worker_config::WorkerConfig;
