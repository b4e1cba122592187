//! Server certificate verification.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use transport::tls::ServerVerifier;

/// TLS modes, from weakest to strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsMode {
    Disable,
    /// Unverified TLS if the server supports it, else plaintext.
    Prefer,
    /// TLS with any certificate.
    Require,
    /// The certificate is signed by a trusted authority.
    VerifyAuthority,
    /// The certificate is trusted and matches the host.
    VerifyHost,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tls {
    pub mode: TlsMode,
    /// PEM file of CAs to trust instead of the public web roots.
    pub authority: Option<PathBuf>,
}

/// Builds the rustls config for `tls`.
pub fn client_config(tls: &Tls) -> io::Result<ClientConfig> {
    let verifier = match &tls.authority {
        _ if tls.mode < TlsMode::VerifyAuthority => ServerVerifier::insecure(),
        Some(file) => build_verifier(file).ok_or_else(|| {
            io::Error::other(format!("failed to read PEM certificates from {}", file.display()))
        })?,
        None => ServerVerifier::public(),
    };
    let verifier = verifier.with_host_check(tls.mode == TlsMode::VerifyHost);
    let provider = Arc::new(transport::tls::crypto_provider());
    let builder =
        ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let builder = builder.map_err(io::Error::other)?;
    Ok(builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth())
}

fn build_verifier(file: &Path) -> Option<ServerVerifier> {
    let certificates: Result<_, _> = CertificateDer::pem_file_iter(file).ok()?.collect();
    ServerVerifier::trusting(certificates.ok()?)
}
