//! [`Session`]: a client with a dedicated thread.
//!
//! The library blocks on KDC requests, and its tasks hold connections until its runtime stops.

use std::sync::Arc;

use hdfs_native::{Client, ClientBuilder, HdfsError};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::OnceCell;
use tokio_util::task::AbortOnDropHandle;

use super::Cluster;
use crate::error::SinkError;

const DEFAULT_PORT: u16 = 8020;

/// Prevents the library from finding a configuration directory in the environment.
const NO_CONF_DIR: &str = "/dev/null";

pub(super) struct Session {
    /// Taken only when the session is dropped.
    runtime: Option<Runtime>,
    handle: Handle,
    client: Arc<(Cluster, OnceCell<Client>)>,
}

impl Session {
    pub(super) fn new(cluster: Cluster) -> Result<Session, SinkError> {
        let runtime =
            Builder::new_multi_thread().worker_threads(1).thread_name("hdfs").enable_all().build();
        let runtime = runtime
            .map_err(|error| SinkError::Retriable(format!("cannot start a thread: {error}")))?;
        let handle = runtime.handle().clone();
        let client = Arc::new((cluster, OnceCell::new()));
        Ok(Session { runtime: Some(runtime), handle, client })
    }

    /// The call ends when this future is dropped. A panic of the library becomes an error.
    pub(super) async fn run<T, F>(
        &self,
        call: impl FnOnce(Client) -> F + Send + 'static,
    ) -> Result<T, HdfsError>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, HdfsError>> + Send + 'static,
    {
        let shared = Arc::clone(&self.client);
        let task = self.handle.spawn(async move {
            let (cluster, client) = &*shared;
            call(client.get_or_try_init(|| async { build(cluster) }).await?.clone()).await
        });
        let result = AbortOnDropHandle::new(task).await;
        result.unwrap_or_else(|error| Err(HdfsError::OperationFailed(error.to_string())))
    }
}

impl Drop for Session {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// A host without a port is a name service if the configuration has one of that name.
fn build(cluster: &Cluster) -> Result<Client, HdfsError> {
    if let Some(dir) = cluster.conf_dir.as_ref().filter(|dir| !dir.is_dir()) {
        return Err(HdfsError::InvalidPath(format!(
            "hadoop.conf.dir {} is not a directory",
            dir.display()
        )));
    }
    let address = &cluster.address;
    match builder(cluster).with_url(format!("hdfs://{}", address.server())).build() {
        Err(HdfsError::InvalidArgument(_))
            if address.port.is_none() && !address.host.is_empty() =>
        {
            builder(cluster).with_url(format!("hdfs://{}:{DEFAULT_PORT}", address.host)).build()
        }
        built => built,
    }
}

fn builder(cluster: &Cluster) -> ClientBuilder {
    // Otherwise every new session would wait for the same unresponsive NameNode.
    let random_order = format!("dfs.client.failover.random.order.{}", cluster.address.host);
    let settings = [
        (
            "hadoop.security.authentication",
            if cluster.kerberos.is_some() { "kerberos" } else { "simple" },
        ),
        (random_order.as_str(), "true"),
        // Accept the principal that the NameNode advertises, because variables are not expanded.
        ("dfs.namenode.kerberos.principal", ""),
        ("dfs.namenode.kerberos.principal.pattern", "*"),
        // Permissions do not depend on the files in `hadoop.conf.dir`.
        ("fs.permissions.umask-mode", "022"),
        // The task retries, and reports the cause in its status.
        ("dfs.client.failover.max.attempts", "6"),
        ("dfs.client.failover.sleep.base.millis", "50"),
        ("dfs.client.failover.sleep.max.millis", "400"),
    ];
    let conf_dir =
        cluster.conf_dir.as_ref().map_or(NO_CONF_DIR.into(), |dir| dir.to_string_lossy());
    let builder = ClientBuilder::new().with_io_runtime(Handle::current());
    let builder = builder.with_config_dir(conf_dir).with_config(settings);
    match &cluster.kerberos {
        Some(login) => builder
            .with_kerberos_principal(&login.principal)
            .with_kerberos_keytab(format!("FILE:{}", login.keytab.display())),
        None => builder,
    }
}
