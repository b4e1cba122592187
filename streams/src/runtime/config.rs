//! Worker configuration.

use crate::StoreError;
use crate::topology::Topology;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

/// Settings of a worker.
#[derive(Clone, Debug)]
pub struct WorkerConfig {
    /// Comma-separated `host:port` addresses.
    pub bootstrap: String,
    /// Kafka's `application.id`: the consumer group, and the prefix of internal topics.
    pub application_id: String,
    /// State directory (`state.dir`), exclusive to this worker. Missing state is restored from the
    /// changelogs.
    pub state_dir: PathBuf,
    pub topology: Arc<Topology>,
    /// `commit.interval.ms`, which bounds reprocessing after a crash. With transactions it also
    /// delays results, and is capped at one minute, or at 100 ms if the worker enabled them
    /// automatically. [`Topology::default_commit_interval_ms`] suits most apps.
    pub commit_interval_ms: u64,
    /// Optional address for `/livez`, `/readyz`, `/metrics` and `/status`.
    pub admin_listen: Option<SocketAddr>,
}

/// An error starting a worker.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error(transparent)]
    Bootstrap(#[from] client::ConfigError),
    #[error(
        "`{0}` cannot be an application id: use the characters a-z, A-Z, 0-9, '.', '_' and '-'"
    )]
    ApplicationId(String),
    #[error(
        "the state in {path} is in use by another process: give each worker a separate directory"
    )]
    StateInUse { path: String },
    #[error("the state in {path} cannot be opened: {source}")]
    State { path: String, source: StoreError },
    #[error("the state directory {path} cannot be used: {source}")]
    StateDirectory { path: String, source: std::io::Error },
    #[error("the admin address {addr} cannot be used: {source}")]
    AdminListen { addr: SocketAddr, source: std::io::Error },
    #[error("a thread cannot be started: {0}")]
    Thread(std::io::Error),
}
