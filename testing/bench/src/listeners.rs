//! Additional TLS listeners and their client settings.

use std::path::{Path, PathBuf};

use anyhow::Result;
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use transport::Properties;

use crate::server::{Listener, Plan, free_ports};

/// The only enabled TLS version.
pub(crate) const VERSION: &str = "TLSv1.3";
pub(crate) const CIPHER: &str = "TLS_AES_128_GCM_SHA256";
pub(crate) const MECHANISM: &str = "SCRAM-SHA-512";
pub(crate) const PASSWORD: &str = "password-of-the-benchmark";
const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";

/// A client's address and settings.
#[derive(Debug, Clone)]
pub(crate) struct Access {
    pub(crate) address: String,
    pub(crate) keys: Properties,
}

impl Access {
    pub(crate) fn plain(address: &str) -> Self {
        Self { address: address.to_owned(), keys: Properties::new() }
    }

    /// Writes the settings to `file` and returns the connection arguments for Kafka's tools.
    pub(crate) fn arguments(&self, file: &Path) -> Result<Vec<String>> {
        let lines = self.keys.iter().map(|(key, value)| format!("{key}={value}\n"));
        std::fs::write(file, lines.collect::<String>())?;
        let file = file.display().to_string();
        let words = ["--bootstrap-server", &self.address, "--command-config", &file];
        Ok(words.map(str::to_owned).into())
    }
}

/// The listeners SSL and SASL_SSL of one broker.
#[derive(Debug)]
pub(crate) struct Listeners {
    tls: Listener,
    login: Listener,
    key_store: PathBuf,
    trust_store: PathBuf,
}

impl Listeners {
    /// Chooses ports and writes the CA and broker certificates (ECDSA P-256) to `folder`.
    pub(crate) fn new(folder: &Path) -> Result<Self> {
        let mut authority = CertificateParams::default();
        authority.distinguished_name.push(DnType::CommonName, "authority");
        authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let (authority_key, key) = (KeyPair::generate()?, KeyPair::generate()?);
        let (key_store, trust_store) = (folder.join("broker.pem"), folder.join("authority.pem"));
        std::fs::write(&trust_store, authority.self_signed(&authority_key)?.pem())?;
        let certificate = CertificateParams::new(["127.0.0.1".to_owned()])?
            .signed_by(&key, &Issuer::new(authority, authority_key))?;
        std::fs::write(&key_store, key.serialize_pem() + &certificate.pem())?;
        let ports = free_ports(2)?;
        let tls = Listener { protocol: "SSL", port: ports[0] };
        let login = Listener { protocol: "SASL_SSL", port: ports[1] };
        Ok(Self { tls, login, key_store, trust_store })
    }

    /// Plans one broker with these listeners and the settings in `more`.
    pub(crate) fn plan(&self, more: &[(&'static str, &str)]) -> Plan {
        let key_store = self.key_store.display().to_string();
        let module = format!("{SCRAM_MODULE} required;");
        let own = [
            ("ssl.keystore.type", "PEM"),
            ("ssl.keystore.location", &key_store),
            ("ssl.enabled.protocols", VERSION),
            ("ssl.cipher.suites", CIPHER),
            ("sasl.enabled.mechanisms", MECHANISM),
            ("listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config", &module),
        ];
        let settings = own.iter().chain(more).map(|(key, value)| (*key, (*value).to_owned()));
        Plan { nodes: 1, settings: settings.collect(), listeners: vec![self.tls, self.login] }
    }

    pub(crate) fn tls(&self) -> Access {
        self.access(self.tls, &[])
    }

    pub(crate) fn login(&self, user: &str) -> Access {
        let entry = format!("{SCRAM_MODULE} required username=\"{user}\" password=\"{PASSWORD}\";");
        self.access(self.login, &[("sasl.mechanism", MECHANISM), ("sasl.jaas.config", &entry)])
    }

    fn access(&self, listener: Listener, more: &[(&str, &str)]) -> Access {
        let trust_store = self.trust_store.display().to_string();
        let own = [
            ("security.protocol", listener.protocol),
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.location", &trust_store),
            ("ssl.enabled.protocols", VERSION),
            ("ssl.cipher.suites", CIPHER),
        ];
        let keys = own.iter().chain(more).map(|&(key, value)| (key.to_owned(), value.to_owned()));
        Access { address: format!("127.0.0.1:{}", listener.port), keys: keys.collect() }
    }
}
