//! The in-process components: brokers, schema registry, Connect worker and a worker per app.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use client::{Client, ClientConfig};
use crds::cluster::archive::{RECOVERY_URL, URL};
use k8s_openapi::jiff::Timestamp;
use streams::query::{ListenError, QueryListener};
use tokio_util::sync::CancellationToken;

use super::addresses::BrokerAddresses;
use super::archive::wait::{self, WaitError};
use super::brokers::Brokers;
use super::connect_worker::{ConnectWorker, start_connect};
use super::plan::Running;
use super::reconcile::schema_registry::RegistryState;
use super::reconcile::streams_app::DesiredApp;
use super::record_counts::RecordCounts;
use super::registry::RegistryHandle;
use super::settings::Component;
use crate::terminal::Terminal;

/// Shutdown timeout per component. Acknowledged data is safe even if it expires.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// By default, each app with a queryable store listens on the first of these ports that is free.
const FIRST_QUERY_PORT: u16 = 7070;
const LAST_QUERY_PORT: u16 = 7169;

/// Directories and addresses of the platform. Port 0 picks a free port, kept across restarts.
#[derive(Debug, Clone)]
pub(crate) struct Environment {
    pub(crate) data_dir: PathBuf,
    /// Base directory for relative paths of connectors created through REST.
    pub(crate) files_dir: PathBuf,
    pub(crate) bind: IpAddr,
    /// Addresses by broker id. There is at least one broker.
    pub(super) brokers: Vec<BrokerAddresses>,
    pub(crate) connect_port: u16,
    /// Listen address of the schema registry, if one is declared.
    pub(crate) registry: SocketAddr,
    pub(crate) proxy: super::rest::Proxy,
    pub(crate) query_port: Option<u16>,
    pub(crate) admin_port: Option<u16>,
    /// Whether the input is complete: the last line of a file needs no terminator, and apps emit
    /// their open windows.
    pub(crate) is_input_complete: bool,
    /// Shows the progress of waits for the archive.
    pub(crate) terminal: Terminal,
    /// Interrupts those waits.
    pub(crate) stop: CancellationToken,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum PlatformError {
    #[error("the broker failed to start: {0}")]
    Broker(anyhow::Error),
    #[error("the archive cannot be used: {0}")]
    Archive(WaitError),
    #[error("the recovery failed: {0}")]
    Recovery(WaitError),
    #[error("the Connect worker failed to start: {0}")]
    Connect(anyhow::Error),
}

impl PlatformError {
    /// Returns the component that failed.
    pub(crate) fn component(&self) -> Component {
        match self {
            Self::Broker(_) | Self::Archive(_) | Self::Recovery(_) => Component::Broker,
            Self::Connect(_) => Component::Connect,
        }
    }
}

pub(crate) struct RunningApp {
    pub(crate) app: DesiredApp,
    pub(crate) worker: streams::WorkerHandle,
}

impl RunningApp {
    pub(crate) fn query_port(&self) -> Option<u16> {
        self.worker.query_addr().map(|addr| addr.port())
    }
}

pub(crate) struct Platform {
    pub(crate) env: Environment,
    pub(crate) running: Running,
    pub(crate) brokers: Brokers,
    pub(crate) started: Timestamp,
    pub(crate) connect: ConnectWorker,
    pub(crate) registry: Option<RegistryHandle>,
    pub(crate) client: Client,
    pub(super) record_counts: tokio::sync::Mutex<RecordCounts>,
    pub(crate) apps: BTreeMap<String, RunningApp>,
    /// Configs last submitted to the worker, which redacts secrets in its responses.
    pub(crate) submitted: BTreeMap<String, BTreeMap<String, String>>,
}

impl Platform {
    /// Starts the brokers, waits for any recovery, then starts the Connect worker.
    ///
    /// # Errors
    /// If either fails to start. Nothing is left running.
    pub(crate) async fn start(
        mut env: Environment,
        broker_properties: BTreeMap<String, String>,
        connect_properties: BTreeMap<String, String>,
    ) -> Result<Self, PlatformError> {
        let brokers = Brokers::start(&env, &broker_properties).await?;
        let bootstrap = brokers.bootstrap();
        let client = Client::new(ClientConfig::new(&bootstrap).with_client_id("vltava-up"));
        let connect = async {
            let mut properties = connect_properties.clone();
            if broker_properties.contains_key(URL) {
                let checked = wait::for_location_check(&client.admin(), &env).await;
                checked.map_err(PlatformError::Archive)?;
            }
            if broker_properties.contains_key(RECOVERY_URL) {
                let point = wait::for_recovery(&client.admin(), &env).await;
                if let Some(point) = point.map_err(PlatformError::Recovery)? {
                    // The worker stops the restored connectors, and the declared ones are resumed.
                    properties.insert("recovery.id".to_owned(), point.time_ms.to_string());
                }
            }
            start_connect(&env, &bootstrap, properties).await
        };
        let connect = match connect.await {
            Ok(connect) => connect,
            Err(error) => {
                stop_with_timeout("broker", brokers.shutdown()).await;
                return Err(error);
            }
        };
        brokers.record_ports(&mut env.brokers);
        let client_addresses: Vec<_> =
            env.brokers.iter().map(BrokerAddresses::for_clients).collect();
        env.connect_port = connect.rest_addr().port();
        let running = Running {
            broker_address: bootstrap,
            client_address: client_addresses.join(","),
            broker: broker_properties,
            connect_url: format!("http://{}", connect.rest_addr()),
            connect: connect_properties,
            connect_rejected: None,
            registry: RegistryState::Stopped,
        };
        Ok(Self {
            env,
            running,
            brokers,
            started: Timestamp::now(),
            connect,
            registry: None,
            client,
            record_counts: Default::default(),
            apps: BTreeMap::new(),
            submitted: BTreeMap::new(),
        })
    }

    /// Starts `app`. A running version is stopped first because both use the same state.
    /// Without `query_port`, a queryable app listens on the next free one.
    ///
    /// # Errors
    /// If the worker fails to start.
    pub(crate) async fn start_app(
        &mut self,
        app: &DesiredApp,
        query_port: Option<u16>,
    ) -> anyhow::Result<()> {
        self.stop_app(&app.declared.name).await;
        let config = streams::WorkerConfig {
            bootstrap: self.running.broker_address.clone(),
            application_id: app.application_id().to_owned(),
            state_dir: self.env.data_dir.join("streams").join(app.application_id()),
            topology: app.topology.clone(),
            commit_interval_ms: app.commit_interval_ms(),
            admin_listen: Some((Ipv4Addr::LOCALHOST, 0).into()),
        };
        let is_queryable = app.topology.queryable_stores().next().is_some();
        let ports = query_port.map_or_else(|| self.query_ports(), |port| (port, port));
        let listener = match is_queryable {
            true => Some(query_listener(self.env.bind, ports).await?),
            false => None,
        };
        let worker = streams::Worker::start_with_listener(config, listener).await?;
        if self.env.is_input_complete {
            worker.end_input();
        }
        self.apps.insert(app.declared.name.clone(), RunningApp { app: app.clone(), worker });
        Ok(())
    }

    /// Returns the first and last port that the next queryable app may listen on.
    fn query_ports(&self) -> (u16, u16) {
        let Some(first) = self.env.query_port else { return (FIRST_QUERY_PORT, LAST_QUERY_PORT) };
        let is_free = |port: &u16| self.apps.values().all(|app| app.query_port() != Some(*port));
        let port = (first..=u16::MAX).find(is_free).unwrap_or(first);
        (port, port)
    }

    pub(crate) async fn stop_app(&mut self, name: &str) {
        if let Some(app) = self.apps.remove(name) {
            stop_with_timeout(name, app.worker.shutdown()).await;
        }
    }

    /// Stops clients before their dependencies: apps, Connect, schema registry, broker.
    pub(crate) async fn stop(self) -> Environment {
        let (env, brokers) = self.stop_clients().await;
        stop_with_timeout("broker", brokers.shutdown()).await;
        env
    }

    /// Like [`Self::stop`], but first waits for a restore point with the clients' last commits.
    ///
    /// # Errors
    /// If the brokers have an archive and fail to complete such a point.
    pub(crate) async fn archive_and_stop(self) -> Result<(), WaitError> {
        let admin = self.running.broker.contains_key(URL).then(|| self.client.admin());
        let (env, brokers) = self.stop_clients().await;
        let archived = match admin {
            Some(admin) => wait::for_restore_point(&admin, &env).await,
            None => Ok(()),
        };
        stop_with_timeout("broker", brokers.shutdown()).await;
        archived
    }

    async fn stop_clients(mut self) -> (Environment, Brokers) {
        let apps: Vec<_> = std::mem::take(&mut self.apps).into_iter().collect();
        let stopping = apps.into_iter().map(|(name, app)| async move {
            stop_with_timeout(&name, app.worker.shutdown()).await;
        });
        futures_util::future::join_all(stopping).await;
        stop_with_timeout("Connect worker", self.connect.shutdown()).await;
        if let Some(registry) = self.registry {
            stop_with_timeout("schema registry", registry.shutdown()).await;
        }
        (self.env, self.brokers)
    }
}

async fn query_listener(
    bind: IpAddr,
    (mut port, last_port): (u16, u16),
) -> Result<QueryListener, ListenError> {
    loop {
        // The app has no other worker that would have to reach this one, so any valid port will do.
        let advertised = bind.is_unspecified().then(|| format!("localhost:{}", port.max(1)));
        match QueryListener::bind(SocketAddr::new(bind, port), advertised.as_deref()).await {
            Err(ListenError::Bind { .. }) if port < last_port => port += 1,
            bound => return bound,
        }
    }
}

pub(super) async fn stop_with_timeout(component: &str, stop: impl Future) {
    if tokio::time::timeout(STOP_TIMEOUT, stop).await.is_err() {
        tracing::warn!(
            "{component} did not stop within {} s; continuing without it",
            STOP_TIMEOUT.as_secs()
        );
    }
}
