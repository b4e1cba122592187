//! [`ClientSecurity`]: Kafka's client keys `security.protocol`, `ssl.*` and `sasl.*`, read once.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use security::sasl::Mechanism;
use tokio::net::TcpStream;

use crate::login::{Login, LoginChannel};
use crate::settings::value;
use crate::{ConnectError, Properties, SecurityProtocol, SettingsError, Stream, tls};

const PROTOCOL: &str = "security.protocol";

/// A client's TLS and SASL settings. Defaults to PLAINTEXT. Clones share certificates and tokens.
#[derive(Clone, Default)]
pub struct ClientSecurity {
    protocol: SecurityProtocol,
    tls: Option<Arc<rustls::ClientConfig>>,
    login: Option<Arc<Login>>,
}

/// A connection that is ready for requests.
#[derive(Debug)]
#[non_exhaustive]
pub struct Secured {
    /// The connection.
    pub stream: Stream,
    /// After this time the broker closes the connection at its next request (KIP-368).
    pub session_lifetime: Option<Duration>,
}

impl ClientSecurity {
    /// Reads the keys of [`Self::is_key`] that the protocol needs, and the stores that they name.
    pub fn from_properties(properties: &Properties) -> Result<Self, SettingsError> {
        let name = value(properties, PROTOCOL).unwrap_or("PLAINTEXT");
        let protocol = SecurityProtocol::named(name).ok_or_else(|| {
            let reason = format!("{name:?} is not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
            SettingsError::new(PROTOCOL, reason)
        })?;
        let tls = protocol.has_tls().then(|| tls::client_config(properties)).transpose()?;
        let login = protocol.has_sasl().then(|| Login::new(properties)).transpose()?;
        Ok(Self { protocol, tls: tls.map(Arc::new), login: login.map(Arc::new) })
    }

    /// Returns whether `key` is a client security setting.
    pub fn is_key(key: &str) -> bool {
        key == PROTOCOL || key.starts_with("ssl.") || key.starts_with("sasl.")
    }

    /// Returns the value of `security.protocol`.
    pub fn protocol(&self) -> SecurityProtocol {
        self.protocol
    }

    /// Returns a copy with the same TLS settings and these SCRAM or PLAIN credentials.
    #[must_use]
    pub fn with_password(&self, mechanism: Mechanism, user: &str, password: &str) -> Self {
        self.with_login(Login::with_password(mechanism, user, password))
    }

    /// Returns a copy with the same TLS settings and this OAuth token.
    #[must_use]
    pub fn with_token(&self, token: &str) -> Self {
        self.with_login(Login::with_token(token))
    }

    fn with_login(&self, login: Login) -> Self {
        let protocol = match self.tls {
            Some(_) => SecurityProtocol::SaslSsl,
            None => SecurityProtocol::SaslPlaintext,
        };
        Self { protocol, tls: self.tls.clone(), login: Some(Arc::new(login)) }
    }

    /// Performs the TLS handshake and SASL exchange as configured. The caller must apply a timeout.
    pub async fn secure(&self, socket: TcpStream, host: &str) -> Result<Secured, ConnectError> {
        let mut stream = match &self.tls {
            Some(config) => tls::connect(config, socket, host).await?,
            None => socket.into(),
        };
        let session_lifetime = self.log_in_again(&mut stream, host).await?;
        Ok(Secured { stream, session_lifetime })
    }

    /// Reauthenticates a connection to `host` (KIP-368) and returns the session lifetime.
    pub async fn log_in_again(
        &self,
        channel: &mut impl LoginChannel,
        host: &str,
    ) -> Result<Option<Duration>, ConnectError> {
        match &self.login {
            Some(login) => Box::pin(login.run(channel, host)).await,
            None => Ok(None),
        }
    }
}

impl fmt::Debug for ClientSecurity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientSecurity")
            .field("protocol", &self.protocol)
            .field("mechanism", &self.login.as_ref().map(|login| login.mechanism))
            .finish_non_exhaustive()
    }
}
