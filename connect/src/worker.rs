//! A worker: one process that runs connectors, with its REST API.

use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use client::ClientConfig;
use tokio::net::TcpListener;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::config::{Config, ConfigProblem, WorkerSettings};
use crate::herder::cluster::peer_client;
use crate::herder::service::Phase;
use crate::herder::{FilesDir, Herder, MAX_LIVE_CHECKS};
use crate::life::Life;
use crate::membership::Names;
use crate::plugins::Plugins;
use crate::rest::{self, Ports};
use crate::runtime::overrides::{policy, security};

/// How a worker is started. `Debug` shows the keys of its properties, and not their values.
#[derive(Clone)]
pub struct WorkerConfig {
    /// Kafka's addresses: `host:port,host:port`.
    pub bootstrap: String,
    /// Where REST listens; port 0 is any free one.
    pub rest_listen: SocketAddr,
    /// `http://host:port` under which others reach REST; without it, the address that REST listens on, with the machine's
    /// name for `0.0.0.0`. Its `host:port` is the worker's id. With `rest.authentication=cluster` it becomes `https://`.
    pub advertised_url: Option<String>,
    /// The group of workers that share the topics below.
    pub group_id: String,
    pub config_topic: String,
    pub offset_topic: String,
    pub status_topic: String,
    /// Partitions of the offset and of the status topic when they are made.
    pub offset_partitions: i32,
    pub status_partitions: i32,
    /// Replicas of the three topics when they are made; -1 is the broker's default.
    pub replication_factor: i16,
    /// Where the relative paths of file connectors lie, and all files of connectors that are made over REST, unless the
    /// property `files.outside.allowed` is true. Connectors that [`Herder::put_config`] makes may name any file.
    pub files_dir: PathBuf,
    /// Kafka's worker configuration keys ([`crate::config::worker`]).
    pub properties: Config,
    /// Everything that can be run here.
    pub plugins: Plugins,
}

impl fmt::Debug for WorkerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkerConfig")
            .field("bootstrap", &self.bootstrap)
            .field("rest_listen", &self.rest_listen)
            .field("group_id", &self.group_id)
            .field("files_dir", &self.files_dir)
            .field("properties", &self.properties.keys())
            .finish_non_exhaustive()
    }
}

impl WorkerConfig {
    /// A worker on a free local port, with Kafka's usual topic names.
    pub fn local(bootstrap: &str, files_dir: impl Into<PathBuf>) -> WorkerConfig {
        WorkerConfig {
            bootstrap: bootstrap.to_owned(),
            rest_listen: SocketAddr::from(([127, 0, 0, 1], 0)),
            advertised_url: None,
            group_id: "connect-cluster".to_owned(),
            config_topic: "connect-configs".to_owned(),
            offset_topic: "connect-offsets".to_owned(),
            status_topic: "connect-status".to_owned(),
            offset_partitions: 25,
            status_partitions: 5,
            replication_factor: -1,
            files_dir: files_dir.into(),
            properties: Config::new(),
            plugins: Plugins::builtin(),
        }
    }
}

/// Why a worker cannot be started at all.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("REST cannot listen on {address}: {source}")]
    Listen { address: SocketAddr, source: std::io::Error },
    #[error("the worker's configuration is invalid: {}", list(.0))]
    Properties(Vec<ConfigProblem>),
    #[error("the bootstrap address is invalid: {0}")]
    Bootstrap(#[from] client::ConfigError),
}

fn list(problems: &[ConfigProblem]) -> String {
    let messages: Vec<&str> = problems.iter().map(|problem| problem.message.as_str()).collect();
    messages.join("; ")
}

fn unprotected(error: http_login::SettingsError) -> StartError {
    StartError::Properties(vec![ConfigProblem::invalid(error.key(), error.reason())])
}

/// How long REST may take to finish its answers when the worker ends.
const REST_TIMEOUT: Duration = Duration::from_secs(2);

/// Makes workers.
#[derive(Debug)]
pub struct Worker;

impl Worker {
    /// Starts a worker and returns once REST listens. It then reads its topics, and tries for as long as it takes to
    /// reach Kafka: [`Herder::ready`] and `/health` show that.
    ///
    /// # Errors
    /// What waiting would not mend: an address in use, an invalid configuration.
    pub async fn start(config: WorkerConfig) -> Result<WorkerHandle, StartError> {
        let worker = Self::start_idle(config).await?;
        worker.run_connectors();
        Ok(worker)
    }

    /// As [`Worker::start`], but no connector runs before [`WorkerHandle::run_connectors`]: until then their configurations and
    /// offsets may be changed, and what they were never comes into effect.
    ///
    /// # Errors
    /// As [`Worker::start`].
    pub async fn start_idle(config: WorkerConfig) -> Result<WorkerHandle, StartError> {
        Self::launch(config, Life::run_in_group).await
    }

    /// Serves REST, and spawns `live`, which starts the herder and closes it when its token is cancelled.
    pub(crate) async fn launch<F: Future<Output = ()> + Send + 'static>(
        config: WorkerConfig,
        live: impl FnOnce(Life, CancellationToken) -> F,
    ) -> Result<WorkerHandle, StartError> {
        let mut settings =
            WorkerSettings::with_providers(&config.plugins, config.properties.clone())
                .map_err(StartError::Properties)?;
        settings.tasks.group_id.lock().clone_from(&config.group_id);
        settings.tasks.reserved_topics =
            vec![config.config_topic.clone(), config.status_topic.clone()];
        let client_config = ClientConfig::new(&config.bootstrap).with_client_id("connect");
        client_config.validate()?;
        let security = policy::allowed(&settings.properties)
            .and_then(|_| security::of_worker(&settings.properties))
            .map_err(|problem| StartError::Properties(vec![problem]))?;
        let ports = Ports::new(&config, &settings).map_err(unprotected)?;
        let to_peers = peer_client(&settings.properties).map_err(unprotected)?;
        transport::upgrade::use_certificate_of(&settings.properties).map_err(unprotected)?;
        let address = config.rest_listen;
        let listen = |source| StartError::Listen { address, source };
        let listener = TcpListener::bind(address).await.map_err(listen)?;
        let rest_addr = listener.local_addr().map_err(listen)?;

        let starting = Phase::Starting("Worker is still starting up.".to_owned());
        let (phase, phases) = watch::channel(starting);
        let (changes, changed) = watch::channel(0);
        let herder = Herder {
            phase: phases,
            changes: changed,
            plugins: config.plugins.clone(),
            settings: settings.clone(),
            files: None,
            checks_live: false,
            live_checks: Arc::new(Semaphore::new(MAX_LIVE_CHECKS)),
            forward: Default::default(),
        };
        let confined = (!settings.files_outside).then(|| FilesDir::new(&config.files_dir));
        let app = rest::router(Herder { files: confined, checks_live: true, ..herder.clone() });
        let (stop, may_run) = (CancellationToken::new(), CancellationToken::new());
        ports.serve_admin(&herder, &stop).await;
        let life = Life {
            names: Names::new(&config, settings.group(), rest_addr).with_tls(ports.requires_tls()),
            to_peers,
            config,
            settings,
            client: client::Client::with_security(client_config, security),
            phase,
            changes,
            may_run: may_run.clone(),
        };
        // The port stays taken until the tasks have stopped: a worker that gets it replaces this one in the group at once.
        let ended = CancellationToken::new();
        let rest = ports.serve(listener, rest_addr, app, ended.clone());
        let (life, ends_rest) = (live(life, stop.clone()), ended.drop_guard());
        let worker = tokio::spawn(async move {
            life.await;
            drop(ends_rest);
        });
        let rest = tokio::spawn(rest);
        tracing::info!(rest = %rest_addr, "Connect worker listens");
        Ok(WorkerHandle { rest_addr, herder, stop, may_run, worker, rest })
    }
}

/// A running worker. Dropping it lets the worker run on.
#[derive(Debug)]
pub struct WorkerHandle {
    rest_addr: SocketAddr,
    herder: Herder,
    stop: CancellationToken,
    may_run: CancellationToken,
    worker: JoinHandle<()>,
    rest: JoinHandle<()>,
}

impl WorkerHandle {
    /// Where REST listens.
    pub fn rest_addr(&self) -> SocketAddr {
        self.rest_addr
    }

    pub fn herder(&self) -> Herder {
        self.herder.clone()
    }

    /// Runs the connectors of a worker that was started without them.
    pub fn run_connectors(&self) {
        self.may_run.cancel();
    }

    /// Stops tasks and connectors, which commit what they have done, and REST.
    pub async fn shutdown(self) {
        self.stop.cancel();
        if let Err(error) = self.worker.await {
            tracing::error!(%error, "the worker failed");
        }
        let abort = self.rest.abort_handle();
        if tokio::time::timeout(REST_TIMEOUT, self.rest).await.is_err() {
            abort.abort();
        }
    }
}
