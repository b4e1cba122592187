//! `vltava connect-standalone`: runs a standalone worker from Kafka's properties files.

use std::path::PathBuf;
use std::process::ExitCode;

use ::connect::config::{ConnectorFile, WorkerFile};
use ::connect::{Herder, Worker};
use clap::Args;

use super::connect::{FilesArgs, log_warnings, serve};
use crate::{plugins, shutdown};

const EXAMPLES: &str = "\
Examples:
  vltava connect-standalone connect-standalone.properties file-source.properties file-sink.json

A link to this program named connect-standalone or connect-standalone.sh does the same.";

/// Run a standalone Connect worker from Kafka's files, with source offsets in a file
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct StandaloneArgs {
    #[command(flatten)]
    files: FilesArgs,
    /// The worker's properties
    worker: PathBuf,
    /// A file for each connector: properties or JSON
    connectors: Vec<PathBuf>,
}

pub(crate) async fn run(args: StandaloneArgs) -> anyhow::Result<ExitCode> {
    let stop = shutdown::on_signal()?;
    let (mut file, offsets) = WorkerFile::standalone(&args.worker, plugins::all())?;
    log_warnings(&file);
    file.config.files_dir = args.files.dir();
    let connectors = args.connectors.iter().map(|path| ConnectorFile::read(path));
    let connectors = connectors.collect::<Result<Vec<_>, _>>()?;
    let worker = Worker::start_standalone(file.config, &offsets).await?;
    match stop.run_until_cancelled(create(&worker.herder(), &connectors)).await {
        Some(Ok(())) => worker.run_connectors(),
        Some(Err(error)) => {
            worker.shutdown().await;
            return Err(error);
        }
        None => {}
    }
    serve(worker, &stop).await
}

/// Creates the connectors. Reports invalid files without waiting for the brokers.
async fn create(herder: &Herder, connectors: &[ConnectorFile]) -> anyhow::Result<()> {
    connectors.iter().try_for_each(|connector| connector.check(herder))?;
    herder.ready().await?;
    for connector in connectors {
        connector.create(herder).await?;
    }
    Ok(())
}
