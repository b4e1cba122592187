//! Key and trust stores: PEM, PKCS#12 and JKS. As in Java, a store is recognised by its content,
//! whatever its `type` key says.

mod jks;
mod pem;
mod pkcs12;
mod source;

use std::sync::Arc;

use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use crate::settings::{Properties, SettingsError, value};
pub(crate) use source::{Source, read_limited};

const KEY_STORE: &str = "ssl.keystore.location";
const TRUST_STORE: &str = "ssl.truststore.location";
// librdkafka's keys for separate PEM files, as found in a Kubernetes Secret.
const KEY_FILE: &str = "ssl.key.location";
const CHAIN_FILE: &str = "ssl.certificate.location";
const AUTHORITY_FILE: &str = "ssl.ca.location";
const CHAIN: &str = "ssl.keystore.certificate.chain";

/// The keys whose values are files.
pub(crate) const FILE_KEYS: [&str; 5] =
    [KEY_STORE, TRUST_STORE, KEY_FILE, CHAIN_FILE, AUTHORITY_FILE];

type Certificates = Vec<CertificateDer<'static>>;

#[derive(Default)]
struct Contents {
    /// The first key.
    key: Option<PrivateKeyDer<'static>>,
    /// The key's certificate, then those that signed it.
    chain: Certificates,
    trusted: Certificates,
}

#[derive(Clone, Copy)]
struct Passwords<'a> {
    store: Option<&'a str>,
    key: Option<&'a str>,
    /// Keys are left encrypted in a trust store.
    needs_key: bool,
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum StoreError {
    #[error("it is neither PEM nor PKCS#12 nor JKS")]
    UnknownFormat,
    #[error("the store's password is wrong or missing, or the file is damaged")]
    StorePassword,
    #[error("its key is encrypted, and ssl.key.password is wrong or missing")]
    KeyPassword,
    #[error("its key uses legacy encryption; convert it with `openssl pkcs8 -topk8 -v2 aes256`")]
    OldEncryption,
    #[error("it cannot be read as {0}: {1}")]
    Malformed(&'static str, String),
}

/// Loads the local key and certificate chain, if configured.
pub(crate) fn local_key(
    properties: &Properties,
) -> Result<Option<Arc<CertifiedKey>>, SettingsError> {
    let key = Source::one_of(properties, "ssl.keystore.key", &[KEY_STORE, KEY_FILE])?;
    let chain = Source::one_of(properties, CHAIN, &[CHAIN_FILE])?;
    let Some(source) = key else {
        return chain.map_or(Ok(None), |chain| Err(chain.error("no key is given for it")));
    };
    let store = value(properties, "ssl.keystore.password");
    let passwords =
        Passwords { store, key: value(properties, "ssl.key.password"), needs_key: true };
    let mut contents = open(&source, passwords)?;
    if let Some(chain) = &chain {
        contents.chain = open(chain, Passwords { needs_key: false, ..passwords })?.chain;
    }
    let key = contents.key.ok_or_else(|| source.error("it holds no private key"))?;
    if contents.chain.is_empty() {
        return Err(chain.unwrap_or(source).error("there is no certificate for the key"));
    }
    let unsupported_key =
        "its key is not RSA of 2048 to 4096 bits, EC of P-256 or P-384, or Ed25519";
    let key = any_supported_type(&key).map_err(|_| source.error(unsupported_key))?;
    let matches_key = |first: &CertificateDer<'_>| {
        let parsed = x509_parser::parse_x509_certificate(first).ok().zip(key.public_key());
        parsed.is_some_and(|((_, first), public)| first.public_key().raw == public.as_ref())
    };
    if !contents.chain.first().is_some_and(matches_key) {
        return Err(source.error("the key does not belong to the first certificate"));
    }
    Ok(Some(Arc::new(CertifiedKey::new(contents.chain, key))))
}

/// Loads the trust store's certificates, if configured.
pub(crate) fn trusted(
    properties: &Properties,
) -> Result<Option<(Source<'_>, Certificates)>, SettingsError> {
    let files = [TRUST_STORE, AUTHORITY_FILE];
    let Some(source) = Source::one_of(properties, "ssl.truststore.certificates", &files)? else {
        return Ok(None);
    };
    let store = value(properties, "ssl.truststore.password");
    let contents = open(&source, Passwords { store, key: None, needs_key: false })?;
    Ok(Some((source, contents.trusted)))
}

fn open(source: &Source<'_>, passwords: Passwords<'_>) -> Result<Contents, SettingsError> {
    let bytes = source.read()?;
    let contents = if bytes.starts_with(&jks::MAGIC) {
        jks::read(&bytes, passwords)
    } else if bytes.windows(pem::BEGIN.len()).any(|window| window == pem::BEGIN.as_bytes()) {
        pem::read(&String::from_utf8_lossy(&bytes), passwords)
    } else if bytes.first() == Some(&pkcs12::SEQUENCE) {
        pkcs12::read(&bytes, passwords)
    } else {
        Err(StoreError::UnknownFormat)
    };
    contents.map_err(|error| source.error(error))
}
