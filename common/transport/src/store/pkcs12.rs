//! PKCS#12, as keytool and openssl write it.

use p12_keystore::error::Error;
use p12_keystore::{CertificateBag, Pkcs12Archive};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::{Contents, Passwords, StoreError};

/// The first byte of every such file.
pub(super) const SEQUENCE: u8 = 0x30;

pub(super) fn read(bytes: &[u8], passwords: Passwords<'_>) -> Result<Contents, StoreError> {
    let archive = Pkcs12Archive::from_pkcs12(bytes, passwords.store.unwrap_or_default());
    let Pkcs12Archive { keys, certs, .. } = archive.map_err(|error| match error {
        Error::MacError(_) | Error::UnpadError => StoreError::StorePassword,
        other => StoreError::Malformed("PKCS#12", other.to_string()),
    })?;
    let der = |bag: &CertificateBag| CertificateDer::from(bag.cert.as_der().to_vec());
    // As in Java, CAs in a key's chain are not implicitly trusted.
    let is_trusted =
        |bag: &&CertificateBag| keys.is_empty() || bag.trusted || bag.local_key_id.is_some();
    let trusted = certs.iter().filter(is_trusted).map(der).collect();
    let Some(key) = keys.first() else { return Ok(Contents { trusted, ..Contents::default() }) };
    let id = key.local_key_id.as_ref().map(|id| &id.0);
    let leaf = certs.iter().find(|bag| bag.local_key_id.as_ref() == id).or(certs.first());
    let issuer = |child: &&CertificateBag| {
        let is_root = child.cert.issuer() == child.cert.subject();
        certs.iter().find(|bag| !is_root && bag.cert.subject() == child.cert.issuer())
    };
    let chain = std::iter::successors(leaf, issuer).take(certs.len()).map(der).collect();
    Ok(Contents {
        key: Some(PrivateKeyDer::Pkcs8(key.key.as_der().to_vec().into())),
        chain,
        trusted,
    })
}
