//! Starts the Connect worker.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use super::platform::{PlatformError, Site, stop_in_time};
use crate::{connect_topics, plugins};

/// Session of the sinks' consumers. A process that was killed leaves members behind that the next one must wait for:
/// the shortest session that a broker allows makes the wait short.
const SESSION_TIMEOUT_MS: u32 = 6_000;
/// Longest wait for the Connect worker to have read its topics.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// Starts it, and waits until it has read its topics. Its connectors run once they are configured as the files ask for: a sink whose
/// folder was renamed would write what is left to a file in the old one.
///
/// # Errors
/// When its settings are wrong, or it does not get ready.
pub(super) async fn start_connect(
    site: &Site,
    bootstrap: &str,
    properties: BTreeMap<String, String>,
) -> Result<connect::WorkerHandle, PlatformError> {
    let mut config = connect::WorkerConfig {
        rest_listen: SocketAddr::new(site.bind, site.connect_port),
        properties,
        plugins: plugins::all(),
        // One worker on one machine gains nothing by more.
        offset_partitions: 1,
        status_partitions: 1,
        ..connect::WorkerConfig::local(bootstrap, &site.files_dir)
    };
    if site.finished_files {
        config.plugins = config.plugins.for_finished_files();
    }
    connect_topics::take(&mut config).map_err(PlatformError::Connect)?;
    let session = || SESSION_TIMEOUT_MS.to_string();
    config.properties.entry("consumer.session.timeout.ms".to_owned()).or_insert_with(session);
    // The broker is in this process, so an earlier one has ended, whichever port and host name it had.
    config.properties.entry("worker.instance.name".to_owned()).or_insert_with(|| "up".to_owned());
    let started = connect::Worker::start_idle(config).await;
    let worker = started.map_err(|error| PlatformError::Connect(error.to_string()))?;
    match tokio::time::timeout(READY_TIMEOUT, worker.herder().ready()).await {
        Ok(Ok(())) => Ok(worker),
        Ok(Err(error)) => Err(PlatformError::Connect(error.to_string())),
        Err(_) => {
            let why = worker.herder().connectors().err().map(|e| e.to_string()).unwrap_or_default();
            stop_in_time("Connect worker", worker.shutdown()).await;
            let seconds = READY_TIMEOUT.as_secs();
            Err(PlatformError::Connect(format!("it is not ready after {seconds} s: {why}")))
        }
    }
}
