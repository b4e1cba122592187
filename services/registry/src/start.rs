//! Puts an instance together, in the order in which things can fail.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use client::{Client, ClientConfig, ClientError, ClientSecurity};
use http_login::{Access, SettingsError};
use http_server::{Guard, Limits};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::RegistryConfig;
use crate::error::Refusal;
use crate::rest::{self, TopicAccess};
use crate::state::State;
use crate::store::Store;

/// Every serializer keeps a connection for a while; the port closes idle ones to make room.
const LIMITS: Limits = Limits { connections: 1_024, request_timeout: Duration::from_secs(30) };

/// Why an instance does not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// A setting cannot work.
    #[error("{0}")]
    Config(String),
    /// The port cannot be opened.
    #[error("failed to listen on {address}")]
    Listen {
        /// What was asked for.
        address: SocketAddr,
        /// Why.
        source: std::io::Error,
    },
    /// The brokers cannot be asked, or refuse.
    #[error("failed to create or describe the topic {topic}")]
    Client {
        /// The registry's topic.
        topic: String,
        /// Why.
        source: ClientError,
    },
    /// The topic exists, and schemas would not be safe in it, or it cannot be read.
    #[error("the topic {topic} cannot keep schemas: {reason}")]
    Topic {
        /// The registry's topic.
        topic: String,
        /// What is wrong, and what to do.
        reason: String,
    },
}

/// Starts instances.
#[derive(Debug)]
pub struct Registry;

impl Registry {
    /// Makes the topic if it is missing, reads it to its end, and serves.
    ///
    /// # Errors
    /// When a setting is wrong, the port is taken, no broker answers, or the topic is not one compacted partition.
    pub async fn start(config: RegistryConfig) -> Result<RegistryHandle, StartError> {
        let level = rest::keyword(&config.compatibility).ok_or_else(|| {
            StartError::Config(Refusal::InvalidLevel(config.compatibility.clone()).to_string())
        })?;
        let client_config = ClientConfig::new(&config.bootstrap).with_client_id("schema-registry");
        client_config.validate().map_err(|error| StartError::Config(error.to_string()))?;
        let wrong = |error: SettingsError| StartError::Config(error.to_string());
        let properties = config.client_properties();
        let security = ClientSecurity::from_properties(&properties).map_err(wrong)?;
        let forwarder = rest::forwarder(&properties).map_err(wrong)?;
        let access = Access::new(&properties, &config.bootstrap).map_err(wrong)?;
        let access =
            access.map(|access| Arc::new(TopicAccess { access, topic: config.topic.clone() }));
        let failed = |source| StartError::Listen { address: config.listen, source };
        let listener = TcpListener::bind(config.listen).await.map_err(failed)?;
        let addr = listener.local_addr().map_err(failed)?;
        let requires_tls = access.as_ref().is_some_and(|of_topic| of_topic.access.requires_tls());
        let url = advertised_url(config.advertised_url.as_deref(), addr, requires_tls)?;
        let guard = Guard::new(addr, url.as_deref());

        let stop = CancellationToken::new();
        let running = stop.clone().drop_guard();
        let store = Store::open(
            Client::with_security(client_config, security),
            &config,
            url,
            State::new(level),
        )
        .await?;
        let router = rest::router(Arc::clone(&store), forwarder, guard, access.clone());
        let served = tokio::spawn(async move {
            // Requests that are being handled still need the store.
            let access = access.as_ref().map(|of_topic| &of_topic.access);
            let serve = http_login::serve(access, listener, router, LIMITS, stop);
            tokio::select! { () = serve => {}, () = store.lead() => {} }
            store.close().await;
        });
        Ok(RegistryHandle { addr, running, served })
    }
}

/// A running instance. It stops when this is dropped.
#[derive(Debug)]
pub struct RegistryHandle {
    addr: SocketAddr,
    running: DropGuard,
    served: JoinHandle<()>,
}

impl RegistryHandle {
    /// Where the REST API listens.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Answers the requests that have arrived, and leaves the group, so that another instance leads at once.
    pub async fn shutdown(self) {
        drop(self.running);
        if let Err(error) = self.served.await {
            tracing::error!(%error, "the schema registry did not stop cleanly");
        }
    }
}

/// `None` when no address is known at which others could reach the instance.
fn advertised_url(
    given: Option<&str>,
    addr: SocketAddr,
    requires_tls: bool,
) -> Result<Option<String>, StartError> {
    let scheme = if requires_tls { "https" } else { "http" };
    let Some(given) = given else {
        return Ok((!addr.ip().is_unspecified()).then(|| format!("{scheme}://{addr}")));
    };
    let url = reqwest::Url::parse(given.trim()).ok().filter(|url| {
        let is_bare = url.as_str() == format!("{}/", url.origin().ascii_serialization());
        is_bare && ["http", scheme].contains(&url.scheme())
    });
    match url.as_ref().and_then(|url| url.host_str().zip(url.port_or_known_default())) {
        Some((host, port)) => Ok(Some(format!("{scheme}://{host}:{port}"))),
        // It is not repeated, since it may hold a password.
        None => Err(StartError::Config(format!("the advertised URL must be {scheme}://HOST:PORT"))),
    }
}
