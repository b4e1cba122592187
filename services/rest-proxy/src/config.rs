//! [`ProxyConfig`].

use std::fmt;
use std::net::SocketAddr;

use transport::Properties;

/// Settings of one instance. A field that is set overrides the corresponding property.
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct ProxyConfig {
    /// Addresses of brokers, separated by commas. Default: `bootstrap.servers`, or
    /// `127.0.0.1:9092`.
    pub bootstrap: Option<String>,
    /// Address of the API; port 0 takes a free one. Default: `listeners`, or `127.0.0.1:8082`.
    pub listen: Option<SocketAddr>,
    /// The URL at which clients reach this instance. Default: `advertised.listeners`, or the host
    /// that a request names.
    pub advertised_url: Option<String>,
    /// URLs of the schema registry, separated by commas. Default: `schema.registry.url`, or none.
    pub registry_url: Option<String>,
    /// Properties from `kafka-rest.properties`, Kafka client security properties, and `rest.*` for
    /// API authentication.
    pub properties: Properties,
}

impl fmt::Debug for ProxyConfig {
    /// The properties and the registry's URL may have passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProxyConfig")
            .field("bootstrap", &self.bootstrap)
            .field("listen", &self.listen)
            .finish_non_exhaustive()
    }
}
