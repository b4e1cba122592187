//! A port with TLS. It also takes plain connections, so that probes need no certificate.

use std::io;
use std::net::IpAddr;

use axum::Router;
use security::Principal;
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;
use transport::tls::{Acceptor, has_trust_store};
use transport::{Properties, SettingsError};

use crate::{Limits, port};

/// What a request's connection has shown of its client.
#[derive(Clone, Debug)]
pub(crate) struct Caller {
    pub(crate) address: IpAddr,
    pub(crate) is_encrypted: bool,
    /// The principal of a certificate that the port trusts.
    pub(crate) certificate: Option<Principal>,
}

/// The TLS of a port. It refuses no request: the routes that need a login ask [`crate::login::Logins`].
#[derive(Clone, Debug)]
pub struct Https(Acceptor);

impl Https {
    /// From Kafka's `ssl.*` keys. With `takes_certificates` and a trust store, clients may log in by a certificate.
    ///
    /// # Errors
    /// When the keys name no usable certificate.
    pub fn new(properties: &Properties, takes_certificates: bool) -> Result<Https, SettingsError> {
        // Without a trust store, every certificate of a public authority would be a login.
        let has_trust = has_trust_store(properties)?;
        let client_auth = if takes_certificates && has_trust { "requested" } else { "none" };
        let mut properties = properties.clone();
        properties.insert("ssl.client.auth".to_owned(), client_auth.to_owned());
        properties.insert("ssl.allow.plaintext".to_owned(), "true".to_owned());
        Acceptor::new(&properties).map(Https)
    }

    /// As [`crate::serve`], with TLS for the clients that begin with it.
    pub async fn serve(
        self,
        listener: TcpListener,
        router: Router,
        limits: Limits,
        shutdown: CancellationToken,
    ) {
        let handshake = move |tcp: TcpStream| {
            let acceptor = self.0.clone();
            async move {
                let address = tcp.peer_addr()?.ip().to_canonical();
                let accepted = acceptor.accept(tcp).await.map_err(io::Error::other)?;
                let is_encrypted = accepted.stream.as_plain().is_none();
                let caller = Caller { address, is_encrypted, certificate: accepted.principal };
                Ok((accepted.stream, Some(caller)))
            }
        };
        port::accept_all(listener, handshake, router, limits, shutdown).await;
    }
}
