//! `vltava streams`: one worker of a declared app in the foreground.

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;

use ::streams::program::WorkerFlags;
use clap::Args;
use tokio::sync::watch;

use super::cluster::{BrokersArgs, use_certificate};
use crate::shutdown;
use crate::up::apps::{self, SchemaLookup};

const EXAMPLES: &str = "\
Examples:
  vltava streams --app examples/wordcount/app.yaml --state-dir ./state
  vltava streams --app /etc/vltava/app.yaml --bootstrap kafka:9092 --state-dir /var/lib/vltava/state \\
      --admin-listen 0.0.0.0:9644

Several workers of one app share its partitions.";

/// Run a worker of a StreamsApp
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct StreamsArgs {
    /// File with the StreamsApp
    #[arg(long, value_name = "FILE")]
    app: PathBuf,
    #[command(flatten)]
    cluster: BrokersArgs,
    #[command(flatten)]
    worker: WorkerFlags,
}

pub(crate) async fn run(args: StreamsArgs) -> anyhow::Result<ExitCode> {
    let stop = shutdown::on_signal()?;
    use_certificate(args.worker.command_config())?;
    let (cause, registry_wait) = watch::channel(None);
    let read = apps::read_one(&args.app, SchemaLookup::Wait { cause: &cause });
    let app = tokio::select! {
        app = args.worker.with_probes(read, registry_wait) => app??,
        () = stop.cancelled() => return Ok(ExitCode::SUCCESS),
    };
    let properties = args.worker.command_config().properties()?;
    let bootstrap = args.cluster.bootstrap(&properties);
    let id = app.application_id();
    let topology = Arc::new(app.worker_topology()?);
    let interval_ms = app.commit_interval_ms();
    args.worker.run(bootstrap, id, topology, interval_ms, stop.cancelled()).await?;
    Ok(ExitCode::SUCCESS)
}
