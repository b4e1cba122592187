//! The flags of a worker.

use super::{CommandConfig, CommandConfigError};
use crate::query::{ListenError, QueryListener};
use crate::runtime::admin_http;
use crate::{StartError, Topology, Worker, WorkerConfig};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tracing::field::display;

/// State directory and listener flags of a worker, for clap's `#[command(flatten)]`.
#[derive(Debug, clap::Args)]
pub struct WorkerFlags {
    /// Directory for local state; missing state is restored from Kafka
    #[arg(long, value_name = "DIR")]
    state_dir: PathBuf,
    /// Address for /livez, /readyz, /metrics and the worker's status; disabled if not set
    #[arg(long, value_name = "IP:PORT")]
    admin_listen: Option<SocketAddr>,
    /// Address for HTTP queries of queryable stores; disabled if not set
    #[arg(long, value_name = "IP:PORT")]
    query_listen: Option<SocketAddr>,
    /// Query address advertised to the app's other workers [default: the listen address]
    #[arg(long, value_name = "HOST:PORT", requires = "query_listen")]
    query_advertise: Option<String>,
    #[command(flatten)]
    config: CommandConfig,
}

/// An error starting a worker from its flags.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RunError {
    #[error("--query-listen, --query-advertise: {0}")]
    Listen(ListenError),
    #[error("the Streams worker failed to start: {0}")]
    Start(StartError),
    #[error(transparent)]
    CommandConfig(#[from] CommandConfigError),
}

impl WorkerFlags {
    /// Returns the `--command-config` flag.
    pub fn command_config(&self) -> &CommandConfig {
        &self.config
    }

    /// Awaits `prepare`, such as a topology that needs registered schemas. While it is pending, the
    /// admin port reports that the worker is live but not ready, so Kubernetes does not restart it.
    /// `/status` shows `registry_wait`, the reason why the worker waits for its schema registry.
    ///
    /// # Errors
    /// If the admin port cannot be opened.
    pub async fn with_probes<T>(
        &self,
        prepare: impl Future<Output = T>,
        registry_wait: watch::Receiver<Option<String>>,
    ) -> Result<T, RunError> {
        let probes = async {
            if let Some(addr) = self.admin_listen {
                match TcpListener::bind(addr).await {
                    Ok(listener) => admin_http::serve_starting(listener, registry_wait).await,
                    Err(source) => return StartError::AdminListen { addr, source },
                }
            }
            std::future::pending().await
        };
        tokio::select! {
            biased;
            output = prepare => Ok(output),
            error = probes => Err(RunError::Start(error)),
        }
    }

    /// Runs a worker until `stop` is ready, and then shuts it down.
    ///
    /// # Errors
    /// If the worker fails to start. Later failures appear in its status and log.
    pub async fn run(
        self,
        bootstrap: &str,
        application_id: &str,
        topology: Arc<Topology>,
        commit_interval_ms: u64,
        stop: impl Future<Output = ()>,
    ) -> Result<(), RunError> {
        let (properties, security) = self.config.security()?;
        transport::upgrade::use_certificate_of(&properties)
            .map_err(|cause| self.config.error(&cause))?;
        let config = WorkerConfig {
            bootstrap: bootstrap.to_owned(),
            application_id: application_id.to_owned(),
            state_dir: self.state_dir,
            topology,
            commit_interval_ms,
            admin_listen: self.admin_listen,
        };
        let listener = match self.query_listen {
            Some(addr) => {
                let bound = QueryListener::bind(addr, self.query_advertise.as_deref()).await;
                Some(
                    bound
                        .and_then(|it| it.protected(&properties, bootstrap))
                        .map_err(RunError::Listen)?,
                )
            }
            None => None,
        };
        let worker = Worker::start_with_security(config, listener, security)
            .await
            .map_err(RunError::Start)?;
        let admin = worker.admin_addr().map(display);
        let queries = worker.query_addr().map(display);
        tracing::info!(app = application_id, admin, queries, "the Streams worker runs");
        stop.await;
        worker.shutdown().await;
        tracing::info!("the Streams worker has stopped");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    #[derive(Parser)]
    struct Arguments {
        #[command(flatten)]
        flags: WorkerFlags,
    }

    async fn get(addr: SocketAddr, path: &str) -> String {
        let mut client = TcpStream::connect(addr).await.unwrap();
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        client.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        client.read_to_string(&mut response).await.unwrap();
        response
    }

    #[tokio::test]
    async fn preparing_worker_is_live_but_not_ready() {
        let addr = TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap();
        let listen = format!("--admin-listen={addr}");
        let flags = Arguments::parse_from(["worker", "--state-dir=state", &listen]).flags;
        let (cause, registry_wait) = watch::channel(None);
        let prepare = async {
            // The port opens once the preparation is pending.
            tokio::task::yield_now().await;
            cause.send_replace(Some("no schema".to_owned()));
            [get(addr, "/livez").await, get(addr, "/readyz").await, get(addr, "/status").await]
        };
        let [live, ready, status] = flags.with_probes(prepare, registry_wait).await.unwrap();
        assert!(live.starts_with("HTTP/1.1 200"), "{live}");
        assert!(ready.starts_with("HTTP/1.1 503"), "{ready}");
        assert!(status.starts_with("HTTP/1.1 200"), "{status}");
        assert!(status.contains(r#""schemaRegistryWait":"no schema""#), "{status}");
        TcpListener::bind(addr).await.expect("the port is free for the worker");
    }
}
