//! Copies key and trust stores for the JVM.
//!
//! PEM becomes PKCS #12, because Kafka's client for other workers cannot load PEM. The password is
//! random, so a connector with a key store option cannot use the worker's key by its path.

use std::path::Path;

use connect::config::Config;
use p12_keystore::{Certificate, KeyStore, KeyStoreEntry, PrivateKey, PrivateKeyChain};
use ring::rand::{SecureRandom, SystemRandom};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

use crate::error::Error;
use crate::work_dir::WorkDir;

/// A random password needs no stretching.
const ITERATIONS: u32 = 1;

type Conversion<T> = Result<T, Box<dyn std::error::Error>>;

struct Store {
    name: &'static str,
    /// The settings with its content or, if they end in `.location`, with the paths of its files.
    sources: &'static [&'static str],
    from_pem: fn(&[u8]) -> Conversion<KeyStore>,
}

const STORES: [Store; 2] = [
    Store {
        name: "keystore",
        sources: &[
            "ssl.keystore.location",
            "ssl.keystore.key",
            "ssl.key.location",
            "ssl.keystore.certificate.chain",
            "ssl.certificate.location",
        ],
        from_pem: key_store,
    },
    Store {
        name: "truststore",
        sources: &["ssl.truststore.location", "ssl.truststore.certificates", "ssl.ca.location"],
        from_pem: trust_store,
    },
];

/// Returns `settings` with their stores replaced by files in `work`, named after `purpose`.
pub(super) fn for_java(
    mut settings: Config,
    purpose: &str,
    work: &WorkDir,
) -> Result<Config, Error> {
    for Store { name, sources, from_pem } in STORES {
        let mut content = take_content(&mut settings, sources)?;
        if content.is_empty() {
            continue;
        }
        if str::from_utf8(&content).is_ok_and(|text| text.contains("-----BEGIN")) {
            let converted = from_pem(&content).and_then(|store| encrypt(&store));
            let (encrypted, password) =
                converted.map_err(|reason| Error::setting(&format!("ssl.{name}.*"), reason))?;
            content = encrypted;
            if name == "keystore" {
                settings.remove("ssl.key.password");
            }
            settings.insert(format!("ssl.{name}.type"), "PKCS12".to_owned());
            settings.insert(format!("ssl.{name}.password"), password);
        }
        let path = work.write(&format!("{purpose}.{name}"), content)?;
        settings.insert(format!("ssl.{name}.location"), path.display().to_string());
    }
    Ok(settings)
}

fn take_content(settings: &mut Config, sources: &[&str]) -> Result<Vec<u8>, Error> {
    let mut parts = Vec::new();
    for key in sources {
        let Some(value) = settings.remove(*key).filter(|value| !value.trim().is_empty()) else {
            continue;
        };
        if key.ends_with(".location") {
            let path = Path::new(value.trim());
            parts.push(std::fs::read(path).map_err(|error| Error::setting(key, error))?);
        } else {
            parts.push(restore_line_breaks(&value).into_bytes());
        }
    }
    Ok(parts.join(&b'\n'))
}

/// Puts each PEM boundary on a separate line. Line continuations in a properties file join them.
fn restore_line_breaks(pem: &str) -> String {
    let line = |part: &str| {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            format!("-----{part}-----")
        } else {
            part.split_whitespace().collect()
        }
    };
    pem.split("-----").map(line).collect::<Vec<_>>().join("\n")
}

fn key_store(pem: &[u8]) -> Conversion<KeyStore> {
    let key = PrivatePkcs8KeyDer::from_pem_slice(pem).map_err(|_| {
        "Java workers need an unencrypted PKCS #8 key; convert it with `openssl pkcs8 -topk8 -nocrypt`"
    })?;
    let key = PrivateKey::from_der(key.secret_pkcs8_der())?;
    let chain = PrivateKeyChain::new("worker", key, certificates(pem)?);
    let mut store = KeyStore::new();
    store.add_entry("worker", KeyStoreEntry::PrivateKeyChain(chain));
    Ok(store)
}

fn trust_store(pem: &[u8]) -> Conversion<KeyStore> {
    let mut store = KeyStore::new();
    for (index, certificate) in certificates(pem)?.into_iter().enumerate() {
        store.add_entry(&format!("ca-{index}"), KeyStoreEntry::Certificate(certificate));
    }
    Ok(store)
}

fn certificates(pem: &[u8]) -> Conversion<Vec<Certificate>> {
    CertificateDer::pem_slice_iter(pem).map(|der| Ok(Certificate::from_der(&der?)?)).collect()
}

/// Returns the content of the store's file, and its password.
fn encrypt(store: &KeyStore) -> Conversion<(Vec<u8>, String)> {
    let mut random = [0; 24];
    SystemRandom::new().fill(&mut random).map_err(|_| "the system provides no random numbers")?;
    let password = hex::encode(random);
    let writer =
        store.writer(&password).encryption_iterations(ITERATIONS).mac_iterations(ITERATIONS);
    Ok((writer.write()?, password))
}
