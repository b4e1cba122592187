//! Starts and stops the schema registry, which is the cargo feature `registry`.

use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;

use crds::SchemaRegistryConfig;
#[cfg(feature = "registry")]
pub(crate) use registry::RegistryHandle;

use super::platform::{Platform, stop_with_timeout};
use super::reconcile::schema_registry::RegistryState;

#[derive(Debug, thiserror::Error)]
pub(crate) enum RegistryError {
    #[error(
        "the schema registry cannot listen on {0}: {1}; stop what uses the port, or choose another with --registry-port"
    )]
    Listen(SocketAddr, std::io::Error),
    #[error(
        "another server listens on {0}, where connectors expect the SchemaRegistry of {1}; stop it, or give that file and correct it"
    )]
    AddressInUse(SocketAddr, PathBuf),
    #[error("the schema registry failed to start: {0}")]
    Start(String),
}

/// Resolves port 0 to a free port, because converters are configured before the registry starts.
///
/// # Errors
/// If the address `is_needed` but in use. Stored connectors would treat that server as their
/// registry.
pub(super) fn free_address(
    address: SocketAddr,
    is_needed: bool,
) -> Result<SocketAddr, RegistryError> {
    if !is_needed && address.port() != 0 {
        return Ok(address);
    }
    let bound = TcpListener::bind(address).and_then(|listener| listener.local_addr());
    bound.map_err(|error| RegistryError::Listen(address, error))
}

impl Platform {
    /// Starts the registry `name`. A running one is stopped first to free the port.
    ///
    /// # Errors
    /// If the port is in use, the topic is unsuitable for schemas, or the build has no registry.
    pub(crate) async fn start_registry(
        &mut self,
        name: &str,
        config: &SchemaRegistryConfig,
    ) -> Result<(), RegistryError> {
        self.stop_registry().await;
        // Set first, in case this future is cancelled.
        self.running.registry = RegistryState::Failed;
        let address = self.env.registry;
        self.registry = Some(start(&self.running.broker_address, address, config).await?);
        self.env.proxy.use_registry(address).await;
        self.running.registry =
            RegistryState::Running { name: name.to_owned(), config: config.clone(), address };
        Ok(())
    }

    pub(crate) async fn stop_registry(&mut self) {
        self.running.registry = RegistryState::Stopped;
        if let Some(registry) = self.registry.take() {
            stop_with_timeout("schema registry", registry.shutdown()).await;
        }
    }
}

#[cfg(feature = "registry")]
async fn start(
    bootstrap: &str,
    listen: SocketAddr,
    settings: &SchemaRegistryConfig,
) -> Result<RegistryHandle, RegistryError> {
    let mut config = registry::RegistryConfig::new(bootstrap);
    config.listen = listen;
    config.topic.clone_from(&settings.topic);
    config.replication_factor = settings.replication_factor;
    config.group_id.clone_from(&settings.group_id);
    config.compatibility.clone_from(&settings.compatibility);
    registry::Registry::start(config).await.map_err(|error| match error {
        registry::StartError::Listen { address, source } => RegistryError::Listen(address, source),
        other => RegistryError::Start(format!("{:#}", anyhow::Error::new(other))),
    })
}

#[cfg(not(feature = "registry"))]
async fn start(
    _: &str,
    _: SocketAddr,
    _: &SchemaRegistryConfig,
) -> Result<RegistryHandle, RegistryError> {
    Err(RegistryError::Start(crate::plugins::NO_REGISTRY.to_owned()))
}

/// No registry runs in this build.
#[cfg(not(feature = "registry"))]
pub(crate) enum RegistryHandle {}

#[cfg(not(feature = "registry"))]
impl RegistryHandle {
    pub(crate) async fn shutdown(self) {}
}
