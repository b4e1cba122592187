//! A Streams worker with the benchmark apps, written with the public DSL. `drivers/streams` has the
//! Kafka Streams equivalents.

mod apps;
mod json;
mod nexmark;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Result;
use clap::Parser;
use streams::{Guarantee, Worker, WorkerConfig};
use tokio::signal::unix::{SignalKind, signal};

/// The same allocator as `vltava`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Kafka Streams' default.
const CACHE_BYTES: usize = 10 * 1024 * 1024;

/// Runs an app until SIGTERM.
#[derive(Debug, Parser)]
struct Options {
    /// Such as `word-count` or `q5`.
    #[arg(long)]
    app: String,
    #[arg(long)]
    application_id: String,
    /// Prefix of the input topic names.
    #[arg(long)]
    input: String,
    /// Output topic.
    #[arg(long)]
    output: String,
    #[arg(long)]
    exactly_once: bool,
    /// Enables the record cache.
    #[arg(long)]
    cache: bool,
    #[arg(long)]
    commit_interval_ms: u64,
    #[arg(long)]
    bootstrap: String,
    #[arg(long)]
    state_dir: PathBuf,
    #[arg(long)]
    admin_listen: SocketAddr,
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = Options::parse();
    tracing_subscriber::fmt().with_ansi(false).init();
    let mut terminated = signal(SignalKind::terminate())?;
    let guarantee =
        if options.exactly_once { Guarantee::ExactlyOnceV2 } else { Guarantee::AtLeastOnce };
    let topology = apps::topology(&options.app, &options.input, &options.output)?;
    let topology =
        if options.cache { topology.with_cache_max_bytes(CACHE_BYTES) } else { topology };
    let worker = Worker::start(WorkerConfig {
        bootstrap: options.bootstrap,
        application_id: options.application_id,
        state_dir: options.state_dir,
        topology: Arc::new(topology.with_guarantee(guarantee)),
        commit_interval_ms: options.commit_interval_ms,
        admin_listen: Some(options.admin_listen),
    })
    .await?;
    terminated.recv().await;
    worker.shutdown().await;
    Ok(())
}
