//! Configuration of an endpoint.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;
use std::{fmt, io};

use transport::{Properties, SettingsError};

/// Configuration of an [`crate::Endpoint`].
#[derive(Clone)]
#[non_exhaustive]
pub struct EndpointConfig {
    /// Comma-separated broker addresses.
    pub bootstrap: String,
    /// Kafka's client security keys. With PLAIN, SCRAM or OAUTHBEARER, each user logs in and any
    /// credentials in these keys are ignored.
    pub properties: Properties,
    /// Address to listen on. Any but a loopback address requires logins with `tls`, or else
    /// `access_password`.
    pub listen: SocketAddr,
    /// A secret that users enter if they do not log in with Kafka credentials. They then share the
    /// identity in `properties`. It is verified with SCRAM, so it needs no TLS.
    pub access_password: Option<String>,
    /// PEM files of the certificate chain and the private key, which are read again when they
    /// change. With them, every client must use TLS. They are required if the cluster uses TLS.
    pub tls: Option<(PathBuf, PathBuf)>,
    /// Comma-separated URLs of the schema registry.
    pub registry: Option<String>,
    /// The claim from which the brokers take the name of a token's user.
    pub user_claim: String,
    /// Whether to log the text of each statement, which can contain personal data.
    pub logs_statements: bool,
    /// Address of the HTTP port for `/healthz` and `/metrics`.
    pub admin_listen: Option<SocketAddr>,
    /// Maximum number of sessions.
    pub max_connections: usize,
    /// Maximum number of sessions of one user who logs in with Kafka credentials.
    pub max_connections_per_user: usize,
    /// Time between a connection and the end of its login.
    pub login_timeout: Duration,
    /// Time for which a client may stay idle in a transaction, or not read its results.
    pub idle_timeout: Duration,
    /// Time after which the credentials of open sessions are verified again.
    pub recheck_interval: Duration,
}

impl EndpointConfig {
    /// Default port of the endpoint. It differs from PostgreSQL's, so that both can run on one host.
    pub const DEFAULT_PORT: u16 = 5433;
    /// Default of [`Self::max_connections`].
    pub const DEFAULT_MAX_CONNECTIONS: usize = 256;
    /// Default of [`Self::max_connections_per_user`].
    pub const DEFAULT_MAX_CONNECTIONS_PER_USER: usize = 100;

    /// Creates the configuration of a loopback endpoint for a plaintext cluster.
    pub fn new(bootstrap: &str) -> Self {
        Self {
            bootstrap: bootstrap.to_owned(),
            properties: Properties::new(),
            listen: (Ipv4Addr::LOCALHOST, Self::DEFAULT_PORT).into(),
            access_password: None,
            tls: None,
            registry: None,
            user_claim: "sub".to_owned(),
            logs_statements: false,
            admin_listen: None,
            max_connections: Self::DEFAULT_MAX_CONNECTIONS,
            max_connections_per_user: Self::DEFAULT_MAX_CONNECTIONS_PER_USER,
            login_timeout: Duration::from_secs(30),
            idle_timeout: Duration::from_mins(10),
            recheck_interval: Duration::from_secs(30),
        }
    }
}

impl fmt::Debug for EndpointConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Properties and URLs can contain passwords.
        f.debug_struct("EndpointConfig")
            .field("bootstrap", &self.bootstrap)
            .field("listen", &self.listen)
            .finish_non_exhaustive()
    }
}

/// Reason why an endpoint cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The broker addresses are invalid.
    #[error(transparent)]
    Bootstrap(#[from] client::ConfigError),
    /// A security setting is invalid.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// The registry's URL is invalid.
    #[error("the SQL endpoint cannot use the schema registry: {0}")]
    Registry(sql_types::Error),
    /// The address is not loopback, and users would not log in.
    #[error(
        "a SQL endpoint on {0} would give the network access to the cluster without a login; \
         listen on 127.0.0.1, set security.protocol and sasl.mechanism for a SASL listener, or set \
         an access password"
    )]
    LoginRequired(SocketAddr),
    /// The address is not loopback, and there is no certificate.
    #[error(
        "a SQL endpoint on {0} would receive passwords in plaintext; listen on 127.0.0.1, or set \
         --tls-cert and --tls-key"
    )]
    TlsRequired(SocketAddr),
    /// The cluster uses TLS, and there is no certificate.
    #[error(
        "the SQL endpoint would send records in plaintext although the cluster uses TLS; set \
         --tls-cert and --tls-key"
    )]
    ClusterRequiresTls,
    /// The access password has fewer characters than this minimum, or some that are not ASCII.
    #[error("the SQL endpoint's access password must have at least {0} random ASCII characters")]
    InvalidAccessPassword(usize),
    /// The HTTP client cannot be created.
    #[error("cannot create the SQL endpoint's client for the schema registry")]
    HttpClient(#[from] reqwest::Error),
    /// The address is unavailable.
    #[error("the SQL endpoint cannot listen on {0}")]
    Listen(SocketAddr, #[source] io::Error),
}
