//! The Connect worker: Vltava's in this process, or Kafka's in a JVM.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use connect::herder::{PutMode, TargetState};
use connect::{Herder, HerderError, Idle};

use super::actual::ActualConnector;
use super::desired::JAVA_PLUGINS_KEY;
#[cfg(feature = "java")]
use super::java_worker::{self, herder_error};
use super::platform::{Environment, PlatformError, stop_with_timeout};
use crate::{connect_topics, plugins};

/// Session timeout of sink consumers. The broker's minimum shortens the wait for stale members
/// after a kill.
const SESSION_TIMEOUT_MS: u32 = 6_000;
/// Timeout for the worker to read its internal topics.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) enum ConnectWorker {
    Native(Box<connect::WorkerHandle>),
    #[cfg(feature = "java")]
    Java(Box<connect_java::LocalWorker>),
}

impl ConnectWorker {
    pub(crate) fn native(&self) -> Option<&connect::WorkerHandle> {
        match self {
            Self::Native(worker) => Some(worker),
            #[cfg(feature = "java")]
            Self::Java(_) => None,
        }
    }

    pub(crate) fn rest_addr(&self) -> SocketAddr {
        match self {
            Self::Native(worker) => worker.rest_addr(),
            #[cfg(feature = "java")]
            Self::Java(worker) => worker.rest_addr(),
        }
    }

    /// Returns all connectors, with their secrets hidden.
    pub(crate) async fn connectors(
        &self,
    ) -> Result<BTreeMap<String, ActualConnector>, HerderError> {
        match self {
            Self::Native(worker) => connectors(&worker.herder()).await,
            #[cfg(feature = "java")]
            Self::Java(worker) => java_worker::connectors(worker).await,
        }
    }

    /// Updates a connector, or creates it in the state `initial`.
    pub(crate) async fn put(
        &self,
        name: &str,
        config: &BTreeMap<String, String>,
        initial: TargetState,
    ) -> Result<(), HerderError> {
        match self {
            Self::Native(worker) => {
                let mode = PutMode::CreateOrUpdate;
                worker
                    .herder()
                    .put_config(name, config.clone(), mode, Some(initial))
                    .await
                    .map(drop)
            }
            #[cfg(feature = "java")]
            Self::Java(worker) => {
                worker.connectors().put(name, config, initial).await.map_err(herder_error)
            }
        }
    }

    pub(crate) async fn set_target(
        &self,
        name: &str,
        target: TargetState,
    ) -> Result<(), HerderError> {
        match self {
            Self::Native(worker) => worker.herder().set_target(name, target).await,
            #[cfg(feature = "java")]
            Self::Java(worker) => {
                worker.connectors().set_target(name, target).await.map_err(herder_error)
            }
        }
    }

    pub(crate) async fn delete(&self, name: &str) -> Result<(), HerderError> {
        match self {
            Self::Native(worker) => worker.herder().delete(name).await,
            #[cfg(feature = "java")]
            Self::Java(worker) => worker.connectors().delete(name).await.map_err(herder_error),
        }
    }

    /// Waits until the worker's process exits, and returns the reason.
    pub(crate) async fn wait_for_failure(&self) -> String {
        match self {
            Self::Native(_) => std::future::pending().await,
            #[cfg(feature = "java")]
            Self::Java(worker) => worker.exited().await.to_string(),
        }
    }

    pub(crate) async fn shutdown(self) {
        match self {
            Self::Native(worker) => worker.shutdown().await,
            #[cfg(feature = "java")]
            Self::Java(worker) => worker.shutdown().await,
        }
    }
}

/// Starts the worker and waits until it has read its topics.
///
/// # Errors
/// If the settings are invalid or the worker does not become ready.
pub(super) async fn start_connect(
    env: &Environment,
    bootstrap: &str,
    properties: BTreeMap<String, String>,
) -> Result<ConnectWorker, PlatformError> {
    let mut config = connect::WorkerConfig {
        rest_listen: SocketAddr::new(env.bind, env.connect_port),
        properties,
        plugins: plugins::all(),
        // A single local worker does not benefit from more partitions.
        offset_partitions: 1,
        status_partitions: 1,
        ..connect::WorkerConfig::local(bootstrap, &env.files_dir)
    };
    if env.is_input_complete {
        config.plugins = config.plugins.for_finished_files();
    }
    let session = || SESSION_TIMEOUT_MS.to_string();
    config.properties.entry("consumer.session.timeout.ms".to_owned()).or_insert_with(session);
    match config.properties.remove(JAVA_PLUGINS_KEY) {
        None => Ok(ConnectWorker::Native(Box::new(start_native(config).await?))),
        #[cfg(feature = "java")]
        Some(plugins) => {
            let started = java_worker::start(env, config, &plugins).await;
            Ok(ConnectWorker::Java(Box::new(started.map_err(PlatformError::Connect)?)))
        }
        #[cfg(not(feature = "java"))]
        Some(_) => Err(PlatformError::Connect(anyhow::anyhow!(plugins::NO_JAVA))),
    }
}

/// Connectors start only after reconciliation, or a sink whose directory was renamed would write to
/// the old path.
async fn start_native(
    mut config: connect::WorkerConfig,
) -> Result<connect::WorkerHandle, PlatformError> {
    connect_topics::apply(&mut config).map_err(PlatformError::Connect)?;
    // The broker is in-process, so any earlier worker has exited, whatever its host and port.
    config.properties.entry("worker.instance.name".to_owned()).or_insert_with(|| "up".to_owned());
    // Local pipelines use servers on this machine and in containers.
    let local_hosts = || "public,private,loopback".to_owned();
    config.properties.entry(connect::api::HostPolicy::KEY.to_owned()).or_insert_with(local_hosts);
    let started = connect::Worker::start_idle(config).await;
    let worker = started.map_err(|error| PlatformError::Connect(error.into()))?;
    match tokio::time::timeout(READY_TIMEOUT, worker.herder().ready()).await {
        Ok(Ok(())) => Ok(worker),
        Ok(Err(error)) => Err(PlatformError::Connect(error.into())),
        Err(_) => {
            let reason = worker.herder().connectors().err().map_or_default(|e| e.to_string());
            stop_with_timeout("Connect worker", worker.shutdown()).await;
            let seconds = READY_TIMEOUT.as_secs();
            Err(PlatformError::Connect(anyhow::anyhow!(
                "it is not ready after {seconds} s: {reason}"
            )))
        }
    }
}

/// Lists all connectors, including those without a status yet.
async fn connectors(herder: &Herder) -> Result<BTreeMap<String, ActualConnector>, HerderError> {
    let mut connectors = BTreeMap::new();
    for name in herder.connectors()? {
        // The connector was deleted after it was listed.
        let Ok(info) = herder.info(&name) else { continue };
        let Ok(target) = herder.target(&name) else { continue };
        let mut connector =
            ActualConnector { config: info.config, target, ..ActualConnector::default() };
        if let Ok(status) = herder.status(&name) {
            connector.state = status.connector.state.to_owned();
            connector.tasks = status.tasks.iter().map(|task| task.state.to_owned()).collect();
            connector.failure = status.failure().map(first_line);
            connector.note = status.tasks.iter().find_map(|task| task.message.clone());
        }
        connector.data_problem = herder.data_problems(&name)?.summary();
        if let Ok(Idle::Busy(reason)) = herder.idle(&name).await {
            connector.pending_work = Some(reason);
        }
        connectors.insert(name, connector);
    }
    Ok(connectors)
}

fn first_line(trace: &str) -> String {
    trace.lines().next().unwrap_or("it failed without an error message").to_owned()
}
