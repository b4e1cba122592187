//! Trust roots for `https` registries.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use rustls::{ClientConfig, RootCertStore};

const MAX_FILE_BYTES: u64 = 4 << 20;

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// Trusted certificate authorities. Defaults to Mozilla's root store.
#[derive(Debug)]
pub struct TrustStore {
    roots: RootCertStore,
    pub(super) is_default: bool,
}

/// An error loading a trust store. Never includes the store's content.
#[derive(Debug, thiserror::Error)]
pub enum TrustStoreError {
    #[error("the file cannot be read: {0}")]
    Unreadable(#[from] io::Error),
    #[error("it is not a file of at most {MAX_FILE_BYTES} bytes")]
    NoFile,
    #[error("it has no line {BEGIN}; convert a JKS or PKCS12 store to PEM")]
    NoCertificate,
    #[error("certificate {0} is damaged")]
    Damaged(usize),
}

impl Default for TrustStore {
    fn default() -> TrustStore {
        TrustStore {
            roots: webpki_roots::TLS_SERVER_ROOTS.iter().cloned().collect(),
            is_default: true,
        }
    }
}

impl TrustStore {
    /// Trusts only the certificates in a PEM file.
    pub fn read(path: &Path) -> Result<TrustStore, TrustStoreError> {
        let metadata = path.metadata()?;
        if !metadata.is_file() || metadata.len() > MAX_FILE_BYTES {
            return Err(TrustStoreError::NoFile);
        }
        let mut bytes = Vec::new();
        File::open(path)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
        TrustStore::parse(&String::from_utf8_lossy(&bytes))
    }

    /// Trusts only the certificates in `pem`. Line breaks may be spaces or missing, as in a
    /// properties file.
    pub fn parse(pem: &str) -> Result<TrustStore, TrustStoreError> {
        let mut roots = RootCertStore::empty();
        for (number, block) in pem.split(BEGIN).enumerate().skip(1) {
            let damaged = || TrustStoreError::Damaged(number);
            let (encoded, _) = block.split_once(END).ok_or_else(damaged)?;
            let encoded: String = encoded.split_whitespace().collect();
            let certificate = BASE64_STANDARD.decode(encoded).map_err(|_| damaged())?;
            roots.add(certificate.into()).map_err(|_| damaged())?;
        }
        if roots.is_empty() {
            return Err(TrustStoreError::NoCertificate);
        }
        Ok(TrustStore { roots, is_default: false })
    }

    /// A client that checks a server's certificate against these authorities and against the host
    /// of its URL.
    pub(super) fn client_config(self) -> Result<ClientConfig, rustls::Error> {
        let provider = Arc::new(transport::tls::crypto_provider());
        let builder = ClientConfig::builder_with_provider(provider);
        let builder = builder.with_safe_default_protocol_versions()?;
        Ok(builder.with_root_certificates(self.roots).with_no_client_auth())
    }
}
