//! Starts the Connect worker.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use super::platform::{Environment, PlatformError, stop_with_timeout};
use crate::{connect_topics, plugins};

/// Session timeout of sink consumers. The broker's minimum shortens the wait for stale members
/// after a kill.
const SESSION_TIMEOUT_MS: u32 = 6_000;
/// Timeout for the worker to read its internal topics.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts the worker and waits until it has read its topics. Connectors start only after
/// reconciliation, or a sink whose directory was renamed would write to the old path.
///
/// # Errors
/// If the settings are invalid or the worker does not become ready.
pub(super) async fn start_connect(
    env: &Environment,
    bootstrap: &str,
    properties: BTreeMap<String, String>,
) -> Result<connect::WorkerHandle, PlatformError> {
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
    connect_topics::apply(&mut config).map_err(PlatformError::Connect)?;
    let session = || SESSION_TIMEOUT_MS.to_string();
    config.properties.entry("consumer.session.timeout.ms".to_owned()).or_insert_with(session);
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
            let reason =
                worker.herder().connectors().err().map(|e| e.to_string()).unwrap_or_default();
            stop_with_timeout("Connect worker", worker.shutdown()).await;
            let seconds = READY_TIMEOUT.as_secs();
            Err(PlatformError::Connect(anyhow::anyhow!(
                "it is not ready after {seconds} s: {reason}"
            )))
        }
    }
}
