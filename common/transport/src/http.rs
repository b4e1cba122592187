//! Builds HTTP clients with this crate's TLS, independent of the process-wide crypto provider.

use std::sync::Arc;

use rustls::{ClientConfig, RootCertStore};

use crate::{Properties, SettingsError};

/// Returns a builder for HTTP and HTTPS using the `ssl.*` keys. Changed files are reloaded.
pub fn client(properties: &Properties) -> Result<reqwest::ClientBuilder, SettingsError> {
    crate::tls::client_config(properties).map(with_tls)
}

/// Returns a builder for plain HTTP that trusts no certificates.
pub fn plain() -> reqwest::ClientBuilder {
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let versions = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap_or_else(|_| unreachable!("ring has the default versions"));
    with_tls(versions.with_root_certificates(RootCertStore::empty()).with_no_client_auth())
}

fn with_tls(tls: ClientConfig) -> reqwest::ClientBuilder {
    reqwest::ClientBuilder::new().tls_backend_preconfigured(tls).no_proxy()
}
