//! PEM parsing. Line breaks are ignored because properties files drop them or turn them into
//! spaces.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use pkcs8::EncryptedPrivateKeyInfoRef;
use rustls::pki_types::PrivateKeyDer;

use super::{Contents, Passwords, StoreError};

pub(super) const BEGIN: &str = "-----BEGIN ";

pub(super) fn read(text: &str, passwords: Passwords<'_>) -> Result<Contents, StoreError> {
    let mut contents = Contents::default();
    for (number, block) in text.split(BEGIN).enumerate().skip(1) {
        let malformed = |problem| StoreError::Malformed("PEM", format!("block {number} {problem}"));
        let parts = block.split_once("-----END ").and_then(|(block, _)| block.split_once("-----"));
        let (label, body) = parts.ok_or_else(|| malformed("has no END line"))?;
        let der = || {
            if body.contains("Proc-Type:") {
                return Err(StoreError::OldEncryption);
            }
            let base64: String = body.split_whitespace().collect();
            STANDARD.decode(base64).map_err(|_| malformed("is not base64"))
        };
        contents.key = Some(match label {
            "CERTIFICATE" => {
                contents.chain.push(der()?.into());
                continue;
            }
            _ if !passwords.needs_key || contents.key.is_some() => continue,
            "PRIVATE KEY" => PrivateKeyDer::Pkcs8(der()?.into()),
            "RSA PRIVATE KEY" => PrivateKeyDer::Pkcs1(der()?.into()),
            "EC PRIVATE KEY" => PrivateKeyDer::Sec1(der()?.into()),
            "ENCRYPTED PRIVATE KEY" => decrypt(&der()?, passwords.key)?,
            _ => continue,
        });
    }
    contents.trusted.clone_from(&contents.chain);
    Ok(contents)
}

fn decrypt(der: &[u8], password: Option<&str>) -> Result<PrivateKeyDer<'static>, StoreError> {
    let encrypted = EncryptedPrivateKeyInfoRef::try_from(der).ok();
    let encrypted = encrypted.filter(|key| key.encryption_algorithm.pbes2().is_some());
    let encrypted = encrypted.ok_or(StoreError::OldEncryption)?;
    let key = password.and_then(|password| encrypted.decrypt(password).ok());
    Ok(PrivateKeyDer::Pkcs8(key.ok_or(StoreError::KeyPassword)?.as_bytes().to_vec().into()))
}
