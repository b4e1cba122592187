//! The client certificate for mutual TLS.

use std::io;
use std::path::{Path, PathBuf};

use connect_api::config::{ConfigKey, ConfigProblem, ConfigType};
use connect_databases::keys::{Values, optional};
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};

pub(crate) const CHAIN: &str = "database.sslcert";
pub(crate) const KEY: &str = "database.sslkey";

pub(crate) fn keys() -> [ConfigKey; 2] {
    [
        (CHAIN, "A PEM file with the client's certificate chain."),
        (KEY, "A PEM or DER file with the client's private key. Differs: it cannot be encrypted."),
    ]
    .map(|(name, doc)| optional(name, ConfigType::String, doc))
}

#[derive(Debug)]
pub(crate) struct ClientCertificate {
    pub(crate) chain: PathBuf,
    pub(crate) key: PathBuf,
}

impl ClientCertificate {
    pub(crate) fn new(values: &Values) -> Result<Option<Self>, ConfigProblem> {
        match (values.text(CHAIN), values.text(KEY)) {
            (None, None) => Ok(None),
            (Some(chain), Some(key)) => Ok(Some(Self { chain: chain.into(), key: key.into() })),
            (Some(_), None) => Err(ConfigProblem::invalid(CHAIN, format!("also set {KEY}"))),
            (None, Some(_)) => Err(ConfigProblem::invalid(
                KEY,
                format!("also set {CHAIN}; convert a PKCS #12 store to PEM files"),
            )),
        }
    }

    /// Reads the files. Each connection does so, to pick up a renewed certificate.
    pub(super) fn load(&self) -> io::Result<SingleCertAndKey> {
        let chain = read(CHAIN, &self.chain, "PEM certificates", |bytes| {
            let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(bytes).collect();
            chain.ok().filter(|chain| !chain.is_empty())
        })?;
        let key = read(KEY, &self.key, "an unencrypted private key", |bytes| {
            let key =
                PrivateKeyDer::from_pem_slice(bytes).or_else(|_| PrivateKeyDer::try_from(bytes));
            any_supported_type(&key.ok()?).ok()
        })?;
        Ok(CertifiedKey::new(chain, key).into())
    }
}

fn read<T>(
    key: &str,
    file: &Path,
    expected: &str,
    parse: impl FnOnce(&[u8]) -> Option<T>,
) -> io::Result<T> {
    let read_error =
        |reason| io::Error::other(format!("failed to read {key} {}: {reason}", file.display()));
    let bytes = std::fs::read(file).map_err(|error| read_error(error.to_string()))?;
    parse(&bytes).ok_or_else(|| read_error(format!("expected {expected}")))
}
