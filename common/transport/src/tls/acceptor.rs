//! [`Acceptor`]: the server's side of a TLS handshake.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustls::ServerConfig;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use security::Principal;
use security::mapping::MappingRules;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;

use super::trust::Trust;
use super::verifier::ClientVerifier;
use super::{ReadAhead, algorithms, subject};
use crate::reloading::Reloading;
use crate::settings::{Properties, SettingsError, flag, value};
use crate::{Stream, store};

const CLIENT_AUTH: &str = "ssl.client.auth";
const RULES: &str = "ssl.principal.mapping.rules";
/// The first byte of a TLS handshake. A Kafka request that began with it would be longer than 369
/// MB.
const HANDSHAKE_RECORD: u8 = 0x16;
/// Time and byte limits for draining a rejected client.
const LINGER: (Duration, u64) = (Duration::from_millis(250), 64 * 1024);

/// Accepts TLS connections. Clones share the certificates, which are read again when their files
/// change.
#[derive(Debug, Clone)]
pub struct Acceptor {
    config: Arc<Reloading<LoadedConfig>>,
    rules: Arc<MappingRules>,
    allows_plaintext: bool,
    application_protocol: Option<&'static str>,
}

struct LoadedConfig {
    server: Arc<ServerConfig>,
    certificate_expiry: Option<i64>,
}

/// A connection after its handshake.
#[derive(Debug)]
#[non_exhaustive]
pub struct Accepted {
    /// Plain only with `ssl.allow.plaintext=true`.
    pub stream: Stream,
    /// Principal of the client certificate, if one was presented.
    pub principal: Option<Principal>,
}

/// Error accepting a connection.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HandshakeError {
    /// The connection closed, as a TCP probe's does.
    #[error("the connection ended during the TLS handshake: {0}")]
    Io(#[from] io::Error),
    /// One side rejected the other's certificate or algorithms, or the client does not use TLS.
    #[error("the TLS handshake failed: {0}")]
    Refused(String),
    /// The certificate is trusted but matches no mapping rule.
    #[error("no rule of ssl.principal.mapping.rules matches {0:?}")]
    NoRule(String),
}

impl Acceptor {
    /// Reads the `ssl.*` keys and the stores that they name.
    pub fn new(properties: &Properties) -> Result<Self, SettingsError> {
        let rules = value(properties, RULES).unwrap_or("DEFAULT").parse::<MappingRules>();
        Ok(Self {
            config: Arc::new(Reloading::new(properties, server_config)?),
            rules: Arc::new(rules.map_err(|error| SettingsError::new(RULES, error))?),
            allows_plaintext: flag(properties, "ssl.allow.plaintext")?,
            application_protocol: None,
        })
    }

    /// Selects `protocol` with ALPN, and rejects the clients that offer only other protocols.
    #[must_use]
    pub fn with_application_protocol(self, protocol: &'static str) -> Self {
        Self { application_protocol: Some(protocol), ..self }
    }

    /// Returns whether plaintext connections are also accepted.
    pub fn allows_plaintext(&self) -> bool {
        self.allows_plaintext
    }

    /// Returns the Unix time in seconds at which the server's certificate expires. Reloads the
    /// certificate if its file has changed, so it may block.
    pub fn certificate_expiry(&self) -> Option<i64> {
        self.config.get().certificate_expiry
    }

    /// Performs the handshake. The caller must apply a timeout.
    pub async fn accept(&self, socket: TcpStream) -> Result<Accepted, HandshakeError> {
        // Wait for a byte even if plaintext is off, so that idle connections allocate no TLS state.
        let mut first = [0];
        if socket.peek(&mut first).await? == 0 {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        if first != [HANDSHAKE_RECORD] && self.allows_plaintext {
            return Ok(Accepted { stream: socket.into(), principal: None });
        }
        // Boxed to keep the caller's future small.
        Box::pin(self.handshake(ReadAhead::new(socket))).await
    }

    async fn handshake(&self, socket: ReadAhead) -> Result<Accepted, HandshakeError> {
        let mut config = Arc::clone(&self.config.get().server);
        if let Some(protocol) = self.application_protocol {
            Arc::make_mut(&mut config).alpn_protocols = vec![protocol.into()];
        }
        let accepting = TlsAcceptor::from(config).accept(socket).into_fallible();
        let stream = match accepting.await {
            Ok(stream) => stream,
            Err((error, socket)) if error.kind() == io::ErrorKind::InvalidData => {
                linger(socket).await;
                return Err(HandshakeError::Refused(error.to_string()));
            }
            Err((error, _)) => return Err(error.into()),
        };
        let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let principal = certificate.map(|der| self.principal_for(der)).transpose()?;
        Ok(Accepted { stream: Stream::encrypted(stream.into()), principal })
    }

    pub(super) fn principal_for(&self, certificate: &[u8]) -> Result<Principal, HandshakeError> {
        let unreadable =
            || HandshakeError::Refused("the client's subject cannot be read".to_owned());
        let subject = subject::distinguished_name(certificate).ok_or_else(unreadable)?;
        let name = self.rules.name_of(&subject).ok_or(HandshakeError::NoRule(subject))?;
        Ok(Principal::user(&name))
    }
}

/// Drains the socket. Closing with unread data sends a reset, which could discard the TLS alert.
async fn linger(mut socket: ReadAhead) {
    let drain = async {
        socket.shutdown().await?;
        tokio::io::copy(&mut socket.take(LINGER.1), &mut tokio::io::sink()).await
    };
    let _ = tokio::time::timeout(LINGER.0, drain).await;
}

fn server_config(properties: &Properties) -> Result<LoadedConfig, SettingsError> {
    let missing = "a listener with TLS needs a key store, or ssl.keystore.key and its chain";
    let key = store::local_key(properties)?;
    let key = key.ok_or_else(|| SettingsError::new("ssl.keystore.location", missing))?;
    let leaf = key.cert.first().and_then(|der| x509_parser::parse_x509_certificate(der).ok());
    let certificate_expiry = leaf.map(|(_, leaf)| leaf.validity().not_after.timestamp());
    let mut config = algorithms::choose(properties, ServerConfig::builder_with_provider)?
        .with_client_cert_verifier(client_verifier(properties)?)
        .with_cert_resolver(Arc::new(SingleCertAndKey::from(key)));
    config.ignore_client_order = true;
    // Disable resumption, so that each connection presents a currently valid certificate.
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(LoadedConfig { server: Arc::new(config), certificate_expiry })
}

fn client_verifier(properties: &Properties) -> Result<Arc<dyn ClientCertVerifier>, SettingsError> {
    let invalid = |reason: &str| SettingsError::new(CLIENT_AUTH, reason);
    let required = match &*value(properties, CLIENT_AUTH).unwrap_or("none").to_ascii_lowercase() {
        "none" => return Ok(WebPkiClientVerifier::no_client_auth()),
        "requested" => false,
        "required" => true,
        _ => return Err(invalid("write required, requested or none")),
    };
    let trust = Trust::load(properties)?;
    let roots = Arc::clone(trust.roots());
    let provider = Arc::new(super::crypto_provider());
    let webpki = (!roots.is_empty())
        .then(|| WebPkiClientVerifier::builder_with_provider(roots, provider).build());
    let webpki = webpki.transpose().map_err(|error| invalid(&error.to_string()))?;
    Ok(Arc::new(ClientVerifier { subjects: trust.subjects(), trust, webpki, required }))
}
