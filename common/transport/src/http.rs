//! Builds HTTP clients with this crate's TLS, independent of the process-wide crypto provider.

use std::sync::Arc;

use rustls::{ClientConfig, RootCertStore};
use security::Principal;

use crate::{Properties, SettingsError};

/// Returns a builder for HTTP and HTTPS using the `ssl.*` keys. Changed files are reloaded.
pub fn client(properties: &Properties) -> Result<reqwest::ClientBuilder, SettingsError> {
    crate::tls::client_config(properties).map(with_tls)
}

/// Like [`client`], but uses only HTTPS, and fails the handshake unless the server's certificate
/// maps to one of `principals`. The keys must include a key store.
pub fn pinned_client(
    properties: &Properties,
    principals: Vec<Principal>,
) -> Result<reqwest::ClientBuilder, SettingsError> {
    Ok(with_tls(crate::tls::pinned::client_config(properties, principals)?).https_only(true))
}

/// Returns a builder for plain HTTP that trusts no certificates.
pub fn plain() -> reqwest::ClientBuilder {
    let provider = Arc::new(crate::tls::crypto_provider());
    let versions = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .unwrap_or_else(|_| unreachable!("ring has the default versions"));
    with_tls(versions.with_root_certificates(RootCertStore::empty()).with_no_client_auth())
}

fn with_tls(tls: ClientConfig) -> reqwest::ClientBuilder {
    reqwest::ClientBuilder::new().tls_backend_preconfigured(tls).no_proxy()
}
