//! Queries over HTTP: the listener here, `routes`, their `parameters`, and `json` for what they return.

mod json;
mod parameters;
mod routes;

use super::{Peers, Queries, owners};
use http_login::{Access, SettingsError};
use http_server::{Guard, Limits};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use transport::Properties;

/// What the clients of the port may take, other workers among them.
const LIMITS: Limits = Limits { connections: 256, request_timeout: Duration::from_secs(10) };

/// The port at which a worker takes queries, from people and from the app's other workers; see
/// [`crate::Worker::start_with_listener`]. It is open unless [`QueryListener::protected`] says otherwise.
#[derive(Debug)]
pub struct QueryListener {
    listener: TcpListener,
    addr: SocketAddr,
    advertised: String,
    access: Option<Arc<Access>>,
    peers: Peers,
}

/// Why there is no listener.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ListenError {
    #[error("the query address {addr} cannot be used: {source}")]
    Bind { addr: SocketAddr, source: std::io::Error },
    #[error(
        "other workers cannot connect to {0}: advertise an address at which they reach this one"
    )]
    NotAdvertised(SocketAddr),
    #[error("`{0}` cannot be advertised: write HOST:PORT")]
    Advertised(String),
    #[error("the query port cannot be protected: {0}")]
    Protection(#[from] SettingsError),
}

impl QueryListener {
    /// `advertised` is the `host:port` at which other workers reach this one (Kafka's `application.server`); by default, the address
    /// that is bound.
    pub async fn bind(
        addr: SocketAddr,
        advertised: Option<&str>,
    ) -> Result<QueryListener, ListenError> {
        match advertised {
            Some(text) if !is_address(text) => {
                return Err(ListenError::Advertised(text.to_owned()));
            }
            None if addr.ip().is_unspecified() => return Err(ListenError::NotAdvertised(addr)),
            _ => {}
        }
        let failed = |source| ListenError::Bind { addr, source };
        let listener = TcpListener::bind(addr).await.map_err(failed)?;
        let addr = listener.local_addr().map_err(failed)?;
        let advertised = advertised.map_or_else(|| addr.to_string(), str::to_owned);
        Ok(QueryListener { listener, addr, advertised, access: None, peers: Peers::plain() })
    }

    /// With `rest.authentication=cluster` among the keys of Kafka's clients, the port has TLS, and a query needs a login of the cluster
    /// at `bootstrap` with DescribeConfigs on the application's group. With `optional`, queries without TLS need neither.
    ///
    /// # Errors
    /// When a key is wrong, or there is no certificate for the port.
    pub fn protected(
        self,
        properties: &Properties,
        bootstrap: &str,
    ) -> Result<QueryListener, ListenError> {
        let access = Access::new(properties, bootstrap)?.map(Arc::new);
        let peers = Peers::new(properties, access.as_deref().is_some_and(Access::requires_tls));
        Ok(QueryListener { access, peers, ..self })
    }

    /// The way to the other workers, whose ports are taken to be like this one.
    pub(crate) fn peers(&self) -> Peers {
        self.peers.clone()
    }

    /// The address that is bound.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// The client id by which the worker makes its address known in the group.
    pub(crate) fn client_id(&self, application_id: &str) -> String {
        owners::client_id(application_id, &self.advertised)
    }

    pub(crate) async fn serve(self, queries: Arc<Queries>, stop: CancellationToken) {
        let guard = Guard::new(self.addr, Some(&self.advertised));
        let router = routes::router(queries, guard, self.access.clone());
        http_login::serve(self.access.as_deref(), self.listener, router, LIMITS, stop).await;
    }
}

fn is_address(text: &str) -> bool {
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | '_');
    let Some((host, port)) = text.rsplit_once(':') else { return false };
    let is_name = !host.is_empty() && host.chars().all(is_of_name);
    port.parse().is_ok_and(|port: u16| port > 0) && (is_name || text.parse::<SocketAddr>().is_ok())
}
