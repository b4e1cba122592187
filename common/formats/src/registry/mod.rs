//! A client for the schema registry REST API. The client does not cache responses.

mod client;
mod endpoint;
mod http;
mod schema_cache;
mod transport;
mod trust;
mod upgrade;

pub use client::{ANY_TYPE, MAX_REFERENCES, Registered, RegistryClient};
pub use endpoint::{Credentials, Endpoint};
pub use http::MAX_ANSWER_BYTES;
#[doc(hidden)]
pub use schema_cache::{DEFAULT_CACHE_SIZE, Fetch, SchemaCache};
pub use transport::Patience;
pub use trust::{TrustStore, TrustStoreError};

/// An error from a registry request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// Every instance was unavailable or sent an invalid response.
    #[error("the schema registry at {url} is not available: {why}")]
    Unavailable { url: String, why: String },
    #[error("the schema registry answered with status {status}: {message}")]
    Refused { status: u16, message: String },
    /// The request is invalid or the response is unusable.
    #[error("{0}")]
    Unusable(String),
}

impl RegistryError {
    /// Returns whether the registry responded that it requires TLS.
    pub fn asks_for_tls(&self) -> bool {
        matches!(self, Self::Unavailable { why, .. } if why.starts_with("status 426:"))
    }

    /// Returns whether the error concerns the registry or access to it, rather than the requested
    /// schema or ID.
    pub fn is_retriable(&self) -> bool {
        matches!(self, Self::Unavailable { .. } | Self::Refused { status: 403, .. })
    }
}
