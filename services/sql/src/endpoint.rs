//! Starts and stops the endpoint, and accepts its connections.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{fmt, io};

use socket2::{SockRef, TcpKeepalive};
use sql_session::Engine;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};
use transport::tls::Acceptor;
use transport::{Properties, SettingsError};

use crate::auth::{Authenticator, Registries};
use crate::metrics::Metrics;
use crate::sessions::Sessions;
use crate::{EndpointConfig, StartError, handshake};

/// The connections that have not logged in yet. A new one replaces the oldest, so that silent
/// connections cannot lock out users or their cancel requests.
const MAX_HANDSHAKES: usize = 256;
/// Backoff after an accept runs out of descriptors or memory, to avoid a busy loop.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
/// Finds the clients that have vanished while they were idle or subscribed.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_mins(1))
    .with_interval(Duration::from_secs(10))
    .with_retries(6);

/// State that all connections share.
pub(crate) struct Shared {
    pub(crate) config: EndpointConfig,
    pub(crate) engine: Engine,
    pub(crate) tls: Option<Acceptor>,
    pub(crate) authenticator: Authenticator,
    pub(crate) registries: Registries,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) stop: CancellationToken,
}

/// A running endpoint. Dropping it stops it.
pub struct Endpoint {
    local_addr: SocketAddr,
    admin_addr: Option<SocketAddr>,
    shared: Arc<Shared>,
    tasks: TaskTracker,
    stop: DropGuard,
}

impl Endpoint {
    /// Starts serving. The cluster is first contacted when a client connects.
    ///
    /// # Errors
    /// If the configuration is invalid or unsafe, or an address is unavailable.
    pub async fn start(config: EndpointConfig, engine: Engine) -> Result<Self, StartError> {
        let authenticator = Authenticator::new(&config)?;
        let tls = config.tls.as_ref().map(acceptor).transpose()?;
        let has_users = authenticator.has_user_credentials();
        let registries = Registries::new(&config.properties, has_users)?;
        registries.set_urls(config.registry.as_deref())?;
        let max_per_user = has_users.then_some(config.max_connections_per_user);
        let sessions = Sessions::new(config.max_connections, max_per_user);
        let metrics = Arc::new(Metrics::new());

        let stop = CancellationToken::new();
        let tasks = TaskTracker::new();
        let (listener, local_addr) = listen(config.listen).await?;
        let mut admin_addr = None;
        if let Some(address) = config.admin_listen {
            let (listener, address) = listen(address).await?;
            admin_addr = Some(address);
            tasks.spawn(metrics.serve(listener, Arc::clone(&sessions), stop.clone()));
        }
        let guard = stop.clone().drop_guard();
        let shared =
            Shared { config, engine, tls, authenticator, registries, sessions, metrics, stop };
        let shared = Arc::new(shared);
        tasks.spawn(accept_all(listener, Arc::clone(&shared), tasks.clone()));
        Ok(Self { local_addr, admin_addr, shared, tasks, stop: guard })
    }

    /// Returns the address for PostgreSQL's clients.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Returns the address of `/healthz` and `/metrics`.
    pub fn admin_addr(&self) -> Option<SocketAddr> {
        self.admin_addr
    }

    /// Replaces [`EndpointConfig::registry`] for the sessions that start afterwards.
    ///
    /// # Errors
    /// If a URL is invalid.
    pub fn use_registry(&self, urls: Option<&str>) -> Result<(), StartError> {
        self.shared.registries.set_urls(urls)
    }

    /// Closes the port and the sessions, and waits for that. A running statement has a few seconds
    /// to finish.
    pub async fn shutdown(self) {
        drop(self.stop);
        self.tasks.close();
        self.tasks.wait().await;
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint").field("local_addr", &self.local_addr).finish_non_exhaustive()
    }
}

fn acceptor((chain, key): &(PathBuf, PathBuf)) -> Result<Acceptor, SettingsError> {
    let files = [("ssl.certificate.location", chain), ("ssl.key.location", key)];
    let keys = files.map(|(key, path)| (key.to_owned(), path.display().to_string()));
    Ok(Acceptor::new(&Properties::from(keys))?.with_application_protocol("postgresql"))
}

async fn listen(address: SocketAddr) -> Result<(TcpListener, SocketAddr), StartError> {
    let unavailable = |error| StartError::Listen(address, error);
    let listener = TcpListener::bind(address).await.map_err(unavailable)?;
    let address = listener.local_addr().map_err(unavailable)?;
    Ok((listener, address))
}

async fn accept_all(listener: TcpListener, shared: Arc<Shared>, tasks: TaskTracker) {
    let mut handshakes = VecDeque::<AbortOnDropHandle<()>>::new();
    while let Some(accepted) = shared.stop.run_until_cancelled(listener.accept()).await {
        let (tcp, peer) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "failed to accept a SQL connection");
                sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        if let Err(error) = configure(&tcp) {
            tracing::debug!(%error, "cannot set the options of a socket");
        }
        handshakes.retain(|handshake| !handshake.is_finished());
        if handshakes.len() >= MAX_HANDSHAKES {
            handshakes.pop_front();
        }
        let open = handshake::open(tcp, peer.ip().to_canonical(), Arc::clone(&shared));
        let open = timeout(shared.config.login_timeout, open);
        let sessions = tasks.clone();
        handshakes.push_back(AbortOnDropHandle::new(tasks.spawn(async move {
            if let Ok(Some(connection)) = open.await {
                sessions.spawn(connection.run());
            }
        })));
    }
}

fn configure(tcp: &TcpStream) -> io::Result<()> {
    tcp.set_nodelay(true)?;
    SockRef::from(tcp).set_tcp_keepalive(&KEEPALIVE)
}
