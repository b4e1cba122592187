//! HTTP clients. They are made here, so that each has this crate's TLS and none depends on a provider that the process has installed.

use std::sync::Arc;

use rustls::{ClientConfig, RootCertStore};

use crate::{Properties, SettingsError};

/// A client for `http://` addresses, and for `https://` with the `ssl.*` keys. It follows the changes of their files.
pub fn client(properties: &Properties) -> Result<reqwest::ClientBuilder, SettingsError> {
    crate::tls::client_config(properties).map(with_tls)
}

/// A client for `http://` addresses: it trusts no certificate.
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
