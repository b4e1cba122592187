//! Certificates for tests: an authority, what it signs, and Kafka's keys for both.

use std::collections::BTreeMap;
use std::path::Path;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, IsCa, KeyPair,
};

/// Kafka's keys and their values.
pub type Properties = BTreeMap<String, String>;

/// An authority with a new key.
#[derive(Debug)]
pub struct Authority(CertifiedIssuer<'static, KeyPair>);

/// A key with its certificate, for servers and for clients.
#[derive(Debug, Clone)]
pub struct Certified {
    /// The certificate.
    pub certificate_pem: String,
    /// The key, in PKCS#8.
    pub key_pem: String,
    /// The certificate of the authority that its owner trusts: at first the one that signed it.
    pub trusted_pem: String,
}

impl Authority {
    /// An authority whose subject is `CN=<name>`.
    pub fn new(name: &str) -> Self {
        let mut params = params(name, &[]);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        Self(CertifiedIssuer::self_signed(params, key).expect("an authority"))
    }

    /// Its certificate.
    pub fn pem(&self) -> String {
        self.0.pem()
    }

    /// The keys of a client that trusts it and has no certificate.
    pub fn trust(&self) -> Properties {
        properties(&[("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", &self.pem())])
    }

    /// A certificate of `CN=<name>` for `localhost` and `127.0.0.1`.
    pub fn server(&self, name: &str) -> Certified {
        self.server_at(name, &["localhost", "127.0.0.1"])
    }

    /// A certificate of `CN=<name>` for these hosts.
    pub fn server_at(&self, name: &str, hosts: &[&str]) -> Certified {
        self.sign(&params(name, hosts))
    }

    /// A certificate of `CN=<name>` for no host.
    pub fn client(&self, name: &str) -> Certified {
        self.server_at(name, &[])
    }

    /// As [`Self::server`], but it expired long ago.
    pub fn expired(&self, name: &str) -> Certified {
        let mut params = params(name, &["localhost", "127.0.0.1"]);
        params.not_after = rcgen::date_time_ymd(2001, 1, 1);
        self.sign(&params)
    }

    fn sign(&self, params: &CertificateParams) -> Certified {
        let key = KeyPair::generate().expect("a key");
        let certificate_pem = params.signed_by(&key, &self.0).expect("a certificate").pem();
        Certified { certificate_pem, key_pem: key.serialize_pem(), trusted_pem: self.pem() }
    }
}

impl Certified {
    /// The same for an owner who trusts another authority.
    pub fn trusting(self, authority: &Authority) -> Self {
        Self { trusted_pem: authority.pem(), ..self }
    }

    /// Key store and trust store as PEM in the values.
    pub fn inline(&self) -> Properties {
        properties(&[
            ("ssl.keystore.type", "PEM"),
            ("ssl.keystore.key", &self.key_pem),
            ("ssl.keystore.certificate.chain", &self.certificate_pem),
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.certificates", &self.trusted_pem),
        ])
    }

    /// Writes `keystore.pem` and `truststore.pem` into a folder, over those that are there, and
    /// names them.
    pub fn files(&self, folder: &Path) -> Properties {
        std::fs::create_dir_all(folder).expect("a folder");
        let write = |name: &str, text: &str| {
            let (new, path) = (folder.join("new.pem"), folder.join(name));
            std::fs::write(&new, text).and_then(|()| std::fs::rename(&new, &path)).expect("a file");
            path.display().to_string()
        };
        let both = format!("{}{}", self.key_pem, self.certificate_pem);
        properties(&[
            ("ssl.keystore.type", "PEM"),
            ("ssl.keystore.location", &write("keystore.pem", &both)),
            ("ssl.truststore.type", "PEM"),
            ("ssl.truststore.location", &write("truststore.pem", &self.trusted_pem)),
        ])
    }
}

/// Pairs as [`Properties`].
pub fn properties(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
}

/// Properties with further pairs.
pub fn with(mut first: Properties, more: &[(&str, &str)]) -> Properties {
    first.extend(properties(more));
    first
}

fn params(name: &str, hosts: &[&str]) -> CertificateParams {
    let hosts: Vec<String> = hosts.iter().map(|host| (*host).to_owned()).collect();
    let mut params = CertificateParams::new(hosts).expect("names of hosts");
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}
