//! `vltava connect`: one Connect worker in the foreground.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use ::connect::config::WorkerFile;
use ::connect::{Worker, WorkerConfig, WorkerHandle};
use clap::Args;
use tokio_util::sync::CancellationToken;

use super::cluster::ClusterArgs;
use crate::{connect_topics, plugins, properties, shutdown};

const EXAMPLES: &str = "\
Examples:
  vltava connect --bootstrap 127.0.0.1:9092
  vltava connect --bootstrap kafka:9092 --rest-listen 0.0.0.0:8083 --group-id loaders \\
      --advertise-url http://worker-1:8083 --config worker.properties
  curl http://127.0.0.1:8083/connectors";

/// Run a Connect worker
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ConnectArgs {
    #[command(flatten)]
    worker: WorkerArgs,
    #[command(flatten)]
    files: FilesArgs,
}

#[derive(Debug, Args)]
pub(super) struct WorkerArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Address of the REST API
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:8083")]
    rest_listen: SocketAddr,
    /// URL at which other workers reach this one. Defaults to the listen address
    #[arg(long, value_name = "URL")]
    advertise_url: Option<String>,
    /// Group of workers that share connectors; overrides group.id in the file
    #[arg(long, value_name = "GROUP")]
    group_id: Option<String>,
    /// File with Kafka Connect's worker settings (key=value lines)
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Kafka Connect worker setting; overrides the file
    #[arg(long = "set", value_name = "KEY=VALUE", value_parser = properties::parse_pair)]
    settings: Vec<(String, String)>,
}

impl WorkerArgs {
    pub(super) fn into_config(self, files_dir: PathBuf) -> anyhow::Result<WorkerConfig> {
        let mut settings =
            self.config.as_deref().map(properties::read).transpose()?.unwrap_or_default();
        settings.extend(self.settings);
        settings.extend(self.group_id.map(|group| ("group.id".to_owned(), group)));
        let client = self.cluster.config.properties()?;
        Ok(WorkerConfig {
            rest_listen: self.rest_listen,
            advertised_url: self.advertise_url,
            properties: transport::laid_over(defaults(client.clone()), settings),
            plugins: plugins::all(),
            ..WorkerConfig::local(self.cluster.brokers.bootstrap(&client), files_dir)
        })
    }
}

#[derive(Debug, Args)]
pub(super) struct FilesArgs {
    /// Base directory for relative paths in file connectors
    #[arg(long, value_name = "DIR", default_value = ".")]
    files_dir: PathBuf,
}

impl FilesArgs {
    /// Returns the directory, and warns if it does not restrict access.
    pub(super) fn dir(self) -> PathBuf {
        if is_root(&self.files_dir) {
            tracing::warn!(
                "the files directory is /, so connectors created over REST can read and write \
                 any file; set --files-dir"
            );
        }
        self.files_dir
    }
}

fn is_root(dir: &Path) -> bool {
    dir.canonicalize().is_ok_and(|dir| dir.parent().is_none())
}

pub(crate) async fn run(args: ConnectArgs) -> anyhow::Result<ExitCode> {
    let stop = shutdown::on_signal()?;
    let mut config = args.worker.into_config(args.files.dir())?;
    connect_topics::apply(&mut config)?;
    serve(Worker::start(config).await?, &stop).await
}

/// Returns the security keys of `--command-config`. Other keys, such as `group.id`, are for other
/// clients.
fn defaults(mut keys: client::Properties) -> client::Properties {
    let is_rest_key = |key: &str| key.starts_with("rest.") || key.starts_with("listeners.https.");
    keys.retain(|key, _| client::ClientSecurity::is_key(key) || is_rest_key(key));
    keys
}

pub(super) fn log_warnings(file: &WorkerFile) {
    for warning in &file.warnings {
        tracing::warn!("{warning}");
    }
}

pub(super) async fn serve(
    worker: WorkerHandle,
    stop: &CancellationToken,
) -> anyhow::Result<ExitCode> {
    tracing::info!(rest = %worker.rest_addr(), "the Connect worker serves");
    stop.cancelled().await;
    worker.shutdown().await;
    tracing::info!("the Connect worker has stopped");
    Ok(ExitCode::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_root_directory_under_any_path() {
        assert_eq!(["/", "/usr/..", "."].map(|dir| is_root(dir.as_ref())), [true, true, false]);
    }
}
