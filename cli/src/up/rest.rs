//! Starts and stops the REST proxy, which is the cargo feature `rest`. It outlives restarts of the
//! brokers, which keep their ports.

use std::net::SocketAddr;

#[cfg(feature = "rest")]
use {
    super::platform::stop_with_timeout,
    rest_proxy::{ProxyConfig, ProxyHandle, RestProxy, StartError},
    std::sync::Arc,
    tokio::sync::Mutex,
};

use super::UpConfig;

/// Shared handle to the proxy, if one is running.
#[derive(Debug, Clone, Default)]
pub(crate) struct Proxy {
    #[cfg(feature = "rest")]
    running: Arc<Mutex<Option<ProxyHandle>>>,
}

#[cfg(feature = "rest")]
impl Proxy {
    const DEFAULT_PORT: u16 = 8082;

    /// Starts the proxy and returns a status line. Without `--rest-port`, it is skipped with
    /// `--once` or if the port is in use.
    ///
    /// # Errors
    /// If the requested port is in use.
    pub(super) async fn start(
        &self,
        up: &UpConfig,
        bootstrap: &str,
    ) -> anyhow::Result<Option<String>> {
        // The registry binds its port later.
        if up.rest_port.is_none() && (up.once || up.registry_port == Self::DEFAULT_PORT) {
            return Ok(None);
        }
        let mut config = ProxyConfig::default();
        config.bootstrap = Some(bootstrap.to_owned());
        config.listen = Some(SocketAddr::new(up.bind, up.rest_port.unwrap_or(Self::DEFAULT_PORT)));
        match RestProxy::start(config).await {
            Ok(proxy) => {
                let line = format!("REST proxy http://{}", proxy.addr());
                *self.running.lock().await = Some(proxy);
                Ok(Some(line))
            }
            Err(StartError::Listen { address, .. }) if up.rest_port.is_none() => Ok(Some(format!(
                "no REST proxy: {address} is taken; --rest-port gives it another port"
            ))),
            Err(error) => Err(anyhow::Error::new(error).context("the REST proxy failed to start")),
        }
    }

    /// Sets the registry address. Call only once the registry runs, since another server may hold
    /// it before.
    pub(super) async fn use_registry(&self, address: SocketAddr) {
        if let Some(proxy) = &*self.running.lock().await
            && let Err(error) = proxy.use_registry(&format!("http://{address}"))
        {
            tracing::warn!(%error, "the REST proxy has no schema registry");
        }
    }

    pub(super) async fn stop(&self) {
        if let Some(proxy) = self.running.lock().await.take() {
            stop_with_timeout("REST proxy", proxy.shutdown()).await;
        }
    }
}

#[cfg(not(feature = "rest"))]
impl Proxy {
    pub(super) async fn start(&self, up: &UpConfig, _: &str) -> anyhow::Result<Option<String>> {
        anyhow::ensure!(up.rest_port.is_none(), crate::plugins::NO_REST);
        Ok(None)
    }

    pub(super) async fn use_registry(&self, _: SocketAddr) {}

    pub(super) async fn stop(&self) {}
}
