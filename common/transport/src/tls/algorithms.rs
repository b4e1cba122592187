//! Versions of TLS and cipher suites, by Java's names.

use std::sync::Arc;

use rustls::crypto::CryptoProvider;
use rustls::crypto::ring::cipher_suite;
use rustls::version::{TLS12, TLS13};
use rustls::{ConfigBuilder, ConfigSide, SupportedCipherSuite, WantsVerifier, WantsVersions};

use crate::settings::{Properties, SettingsError, list, value};

const SUITES: &str = "ssl.cipher.suites";
const PROTOCOLS: &str = "ssl.enabled.protocols";

/// Returns the supported suites, cheapest per byte first.
fn preferred() -> [SupportedCipherSuite; 9] {
    [
        cipher_suite::TLS13_AES_128_GCM_SHA256,
        cipher_suite::TLS13_AES_256_GCM_SHA384,
        cipher_suite::TLS13_CHACHA20_POLY1305_SHA256,
        cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
        cipher_suite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
        cipher_suite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
        cipher_suite::TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
        cipher_suite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
        cipher_suite::TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
    ]
}

fn java_name(suite: &SupportedCipherSuite) -> String {
    suite.suite().as_str().unwrap_or_default().replace("TLS13_", "TLS_")
}

/// Starts a client or server config. Unsupported names are ignored if a supported one remains.
pub(super) fn choose<S: ConfigSide>(
    properties: &Properties,
    builder: fn(Arc<CryptoProvider>) -> ConfigBuilder<S, WantsVersions>,
) -> Result<ConfigBuilder<S, WantsVerifier>, SettingsError> {
    let mut enabled = list(properties, PROTOCOLS);
    if enabled.is_empty() {
        enabled.push("TLSv1.2");
        enabled.extend((value(properties, "ssl.protocol") != Some("TLSv1.2")).then_some("TLSv1.3"));
    }
    let supported = [("TLSv1.3", &TLS13), ("TLSv1.2", &TLS12)].into_iter();
    let versions: Vec<_> =
        supported.filter(|(name, _)| enabled.contains(name)).map(|v| v.1).collect();
    if versions.is_empty() {
        return Err(SettingsError::new(PROTOCOLS, "it names neither TLSv1.2 nor TLSv1.3"));
    }
    let mut cipher_suites = suites(&list(properties, SUITES));
    cipher_suites.retain(|suite| versions.contains(&suite.version()));
    let versions = versions.into_iter();
    let has_suite = |version: &_| cipher_suites.iter().any(|suite| suite.version() == *version);
    let versions: Vec<_> = versions.filter(has_suite).collect();
    let provider = Arc::new(CryptoProvider { cipher_suites, ..crypto_provider() });
    builder(provider).with_protocol_versions(&versions).map_err(|_| {
        let suite_names = preferred().map(|suite| java_name(&suite)).join(", ");
        SettingsError::new(
            SUITES,
            format!("it names none for the enabled protocols among {suite_names}"),
        )
    })
}

fn suites(names: &[&str]) -> Vec<SupportedCipherSuite> {
    if names.is_empty() {
        return preferred().to_vec();
    }
    let find_suite = |name: &&str| preferred().into_iter().find(|suite| java_name(suite) == *name);
    names.iter().filter_map(find_suite).collect()
}

/// Returns the cryptography of all TLS connections.
#[expect(
    deprecated,
    reason = "it lacks post-quantum algorithms, but AWS-LC takes minutes to build"
)]
pub fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}
