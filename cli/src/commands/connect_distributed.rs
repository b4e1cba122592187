//! `vltava connect-distributed`: runs a distributed worker from Kafka's properties file.

use std::path::PathBuf;
use std::process::ExitCode;

use ::connect::Worker;
use ::connect::config::WorkerFile;
use clap::Args;

use super::connect::{FilesArgs, log_warnings, serve};
use crate::{plugins, shutdown};

const EXAMPLES: &str = "\
Examples:
  vltava connect-distributed connect-distributed.properties

A link to this program named connect-distributed or connect-distributed.sh does the same.";

/// Run a distributed Connect worker from Kafka's worker properties
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct DistributedArgs {
    #[command(flatten)]
    files: FilesArgs,
    /// The worker's properties
    worker: PathBuf,
}

pub(crate) async fn run(args: DistributedArgs) -> anyhow::Result<ExitCode> {
    let stop = shutdown::on_signal()?;
    let mut file = WorkerFile::distributed(&args.worker, plugins::all())?;
    log_warnings(&file);
    file.config.files_dir = args.files.dir();
    serve(Worker::start(file.config).await?, &stop).await
}
