//! Configuration of a console.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::{fmt, io};

use ipnet::IpNet;
use transport::{Properties, SettingsError};
use url::Url;

use crate::{CompileFilter, PublicUrl, Resources, SingleSignOn};

/// Configuration of a [`crate::Console`].
#[derive(Clone)]
#[non_exhaustive]
pub struct ConsoleConfig {
    /// Comma-separated broker addresses.
    pub bootstrap: String,
    /// Kafka's client security keys. With PLAIN, SCRAM or OAUTHBEARER, each user logs in and any
    /// credentials in these keys are ignored.
    pub properties: Properties,
    /// Address to listen on. Any but a loopback address requires logins with `tls` or
    /// `trusted_proxies`, or else `access_token`.
    pub listen: SocketAddr,
    /// A secret that users enter if they do not log in with Kafka credentials. They then share the
    /// identity in `properties`. It replaces `tls` only if the cluster is plaintext too.
    pub access_token: Option<String>,
    /// PEM files of the certificate chain and the private key.
    pub tls: Option<(PathBuf, PathBuf)>,
    /// The address in the browser, if a reverse proxy serves the console. Unless it is a loopback
    /// address, it requires logins and HTTPS.
    pub public_url: Option<PublicUrl>,
    /// Reverse proxies that may connect without TLS, and forward a user's address and token.
    pub trusted_proxies: Vec<IpNet>,
    /// Replaces the login form. `properties` must select OAUTHBEARER.
    pub single_sign_on: Option<SingleSignOn>,
    /// The claim from which the brokers take a user's name, for the pages and the audit log.
    pub user_claim: String,
    /// Whether to reject every change.
    pub read_only: bool,
    /// REST APIs of Connect clusters.
    pub connects: Vec<Url>,
    /// REST API of the schema registry.
    pub registry: Option<Url>,
    /// Names and HTTP APIs of Streams apps.
    pub apps: Vec<(String, Url)>,
    /// Resources that are managed through manifests.
    pub resources: Resources,
    /// Compiler for the CEL filters of a record search.
    pub compile_filter: Option<CompileFilter>,
    /// Engine for the queries of the SQL page. Without one, the console has no such page.
    #[cfg(feature = "sql")]
    pub sql: Option<sql_session::Engine>,
}

impl ConsoleConfig {
    /// Default port of the console.
    pub const DEFAULT_PORT: u16 = 8080;

    /// Creates the configuration of a loopback console for a plaintext cluster.
    pub fn new(bootstrap: &str) -> Self {
        Self {
            bootstrap: bootstrap.to_owned(),
            properties: Properties::new(),
            listen: (Ipv4Addr::LOCALHOST, Self::DEFAULT_PORT).into(),
            access_token: None,
            tls: None,
            public_url: None,
            trusted_proxies: Vec::new(),
            single_sign_on: None,
            user_claim: "sub".to_owned(),
            read_only: false,
            connects: Vec::new(),
            registry: None,
            apps: Vec::new(),
            resources: Resources::default(),
            compile_filter: None,
            #[cfg(feature = "sql")]
            sql: None,
        }
    }

    /// Returns the sub-path of the public URL, which is empty for a console at the root.
    pub(crate) fn base_path(&self) -> &str {
        self.public_url.as_ref().map_or("", PublicUrl::path)
    }

    /// Generates a random value for [`Self::access_token`].
    pub fn new_access_token() -> String {
        crate::auth::random_token()
    }
}

impl fmt::Debug for ConsoleConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Properties, URLs and resources can contain passwords.
        f.debug_struct("ConsoleConfig")
            .field("bootstrap", &self.bootstrap)
            .field("listen", &self.listen)
            .finish_non_exhaustive()
    }
}

/// Reason why a console cannot start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The broker addresses are invalid.
    #[error(transparent)]
    Bootstrap(#[from] client::ConfigError),
    /// A security setting is invalid.
    #[error(transparent)]
    Settings(#[from] SettingsError),
    /// The HTTP client cannot be created.
    #[error("cannot create the console's HTTP client")]
    HttpClient(#[from] reqwest::Error),
    /// The address is not loopback, and users would not log in.
    #[error(
        "a console on {0} would give the network access to the cluster without a login; listen on \
         127.0.0.1, set security.protocol and sasl.mechanism for a SASL listener, or set an access \
         token"
    )]
    LoginRequired(SocketAddr),
    /// The address is not loopback, and there is no certificate.
    #[error(
        "a console on {0} would receive passwords in plaintext; listen on 127.0.0.1, set \
         --tls-cert and --tls-key, or name a proxy that terminates TLS with --trusted-proxy"
    )]
    TlsRequired(SocketAddr),
    /// The access token has fewer characters than this minimum.
    #[error("the console's access token could be guessed; use at least {0} random characters")]
    ShortAccessToken(usize),
    /// The address is unavailable.
    #[error("the console cannot listen on {0}")]
    Listen(SocketAddr, #[source] io::Error),
    /// The public URL is not loopback, and users would not log in.
    #[error(
        "--public-url would give the network access to the cluster without a login; set \
         security.protocol and sasl.mechanism for a SASL listener, or set an access token"
    )]
    PublicLoginRequired,
    /// Browsers would reach the reverse proxy without TLS.
    #[error("the proxy would receive credentials in plaintext; set an https:// --public-url")]
    PublicHttpsRequired,
    /// Single sign-on lacks this setting.
    #[error("single sign-on requires {0}")]
    SingleSignOnRequires(&'static str),
    /// An additional parameter would replace one of the OIDC flow.
    #[error("--oidc-parameter cannot set {0:?}, which the console controls")]
    ReservedParameter(String),
    /// The file with the OIDC client secret is unreadable.
    #[error("cannot read the OIDC client secret from {0}")]
    ClientSecret(PathBuf, #[source] io::Error),
}
