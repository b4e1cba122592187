//! Store and certificate parsers shared by `damaged` and the `fuzz` targets. Each returns whether
//! the input was accepted.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use transport::Properties;
use transport::tls::{has_trust_store, own_principal};

/// A certificate of version 1, and its key.
pub(crate) const VERSION_ONE: &str = include_str!("../stores/version1.pem");
const ROOT: &str = include_str!("../stores/root.pem");

fn keys(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

/// Parses `data` as a key store and a trust store. JKS is read without a password, since the digest
/// would reject any mutation.
pub(crate) fn store(data: &[u8]) -> bool {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, data).unwrap();
    let path = file.path().to_str().unwrap();
    let password = if data.starts_with(&[0xfe, 0xed]) { "" } else { "store-secret" };
    let own = keys(&[
        ("ssl.keystore.location", path),
        ("ssl.keystore.password", password),
        ("ssl.key.password", "key-secret"),
        ("ssl.truststore.certificates", ROOT),
    ]);
    let trusted = keys(&[("ssl.truststore.location", path), ("ssl.truststore.password", password)]);
    let has_key = own_principal(&own).is_ok();
    has_trust_store(&trusted).is_ok() || has_key
}

/// Returns settings that present `certificate`, with the key and CA of [`VERSION_ONE`].
pub(crate) fn showing(certificate: &[u8]) -> Properties {
    let base64 = STANDARD.encode(certificate);
    let pem = format!("-----BEGIN CERTIFICATE-----\n{base64}\n-----END CERTIFICATE-----\n");
    keys(&[
        ("ssl.keystore.key", VERSION_ONE),
        ("ssl.keystore.certificate.chain", &pem),
        ("ssl.truststore.certificates", ROOT),
    ])
}

/// A certificate in DER, as a broker's own and in its trust store. Its subject is read if it has
/// the key of [`VERSION_ONE`].
pub(crate) fn certificate(data: &[u8]) -> bool {
    let mut keys = showing(data);
    let trusted = format!("{ROOT}{}", keys["ssl.keystore.certificate.chain"]);
    keys.insert("ssl.truststore.certificates".to_owned(), trusted);
    keys.insert("ssl.client.auth".to_owned(), "required".to_owned());
    matches!(own_principal(&keys), Ok(Some(_)))
}
