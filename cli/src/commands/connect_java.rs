//! `vltava connect-java`: the containers around Apache Kafka's worker in a pod.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Subcommand};

use super::connect::WorkerArgs;

const EXAMPLES: &str = "\
The operator runs these commands for a Connect with `runtime: kafka`.

Examples:
  vltava connect-java prepare --work-dir run --cache-dir plugins --config worker.properties
  KAFKA_HOME=/opt/kafka sh run/run.sh worker
  vltava connect-java proxy --config worker.properties";

/// Prepare Apache Kafka's Connect worker, and protect its REST API
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ConnectJavaArgs {
    #[command(subcommand)]
    step: Step,
    /// Also write the cause of a failure to this file
    #[arg(long, global = true, value_name = "FILE")]
    termination_log: Option<PathBuf>,
}

#[derive(Debug, Subcommand)]
enum Step {
    /// Install the plugins, and write the start script run.sh
    Fetch(PluginArgs),
    /// Check that `sh run.sh scan` has loaded every plugin
    Check {
        /// Directory of run.sh
        #[arg(long, value_name = "DIR")]
        work_dir: PathBuf,
    },
    /// Like fetch, and also write the settings for `sh run.sh worker`
    Prepare {
        #[command(flatten)]
        plugins: PluginArgs,
        #[command(flatten)]
        java: JavaArgs,
    },
    /// Serve the worker's REST API with authentication, ACLs and hidden secrets
    Proxy(JavaArgs),
}

#[derive(Debug, Args)]
struct PluginArgs {
    /// Directory for run.sh, the worker's settings and its key stores
    #[arg(long, value_name = "DIR")]
    work_dir: PathBuf,
    /// Directory that keeps this worker's downloads across restarts
    #[arg(long, value_name = "DIR")]
    cache_dir: PathBuf,
    /// Entry of a Connect's spec.plugins; may be repeated
    #[arg(long = "plugin", value_name = "JSON")]
    plugins: Vec<String>,
}

#[derive(Debug, Args)]
struct JavaArgs {
    #[command(flatten)]
    worker: WorkerArgs,
    /// Loopback port of Kafka's unprotected REST API
    #[arg(long, value_name = "PORT", default_value_t = 8084)]
    java_port: u16,
}

pub(crate) async fn run(args: ConnectJavaArgs) -> anyhow::Result<ExitCode> {
    let result = steps::run(args.step).await;
    if let (Err(failure), Some(path)) = (&result, &args.termination_log)
        && let Err(error) = std::fs::write(path, format!("{failure:#}"))
    {
        tracing::warn!(%error, "failed to write {}", path.display());
    }
    result.map(|()| ExitCode::SUCCESS)
}

#[cfg(not(feature = "java"))]
mod steps {
    pub(super) async fn run(_: super::Step) -> anyhow::Result<()> {
        anyhow::bail!(crate::plugins::NO_JAVA)
    }
}

#[cfg(feature = "java")]
mod steps {
    use anyhow::Context;
    use connect::foreign::ForeignWorker;
    use connect_java::{WorkDir, launch, plugins, proxy};
    use tokio::net::TcpListener;

    use super::{PluginArgs, Step, WorkerArgs};
    use crate::shutdown;

    pub(super) async fn run(step: Step) -> anyhow::Result<()> {
        match step {
            Step::Fetch(args) => drop(fetch(args).await?),
            Step::Check { work_dir } => {
                let classes = plugins::check(&WorkDir::open(&work_dir)?)?;
                tracing::info!(?classes, "all plugins load");
            }
            Step::Prepare { plugins, java } => {
                let worker = worker(java.worker)?;
                launch::configure(&worker, java.java_port, &fetch(plugins).await?).await?;
            }
            Step::Proxy(java) => {
                let stop = shutdown::on_signal()?;
                let worker = worker(java.worker)?;
                let address = worker.config().rest_listen;
                let listener = TcpListener::bind(address).await;
                let listener = listener.with_context(|| format!("cannot listen on {address}"))?;
                tracing::info!(rest = %address, "the proxy of the Java worker listens");
                proxy::serve(worker, listener, java.java_port, stop)?.await;
            }
        }
        Ok(())
    }

    async fn fetch(args: PluginArgs) -> anyhow::Result<WorkDir> {
        let entries = args.plugins.iter().map(|json| serde_json::from_str(json));
        let entries: Vec<_> = entries.collect::<Result<_, _>>().context("--plugin is invalid")?;
        // The cache must stay writable by the pod's group after a change of `runAsUser`.
        rustix::process::umask(rustix::fs::Mode::WOTH);
        let work = WorkDir::create(&args.work_dir)?;
        plugins::install(&entries, &args.cache_dir, &work).await?;
        Ok(work)
    }

    fn worker(args: WorkerArgs) -> anyhow::Result<ForeignWorker> {
        Ok(ForeignWorker::new(args.into_config(".".into())?)?)
    }
}
