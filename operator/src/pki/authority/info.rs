//! Certificate parsing.

use std::collections::BTreeSet;
use std::net::IpAddr;

use k8s_openapi::jiff::Timestamp;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::pem::parse_x509_pem;

use super::Subject;

/// The parsed fields of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CertificateInfo {
    pub(crate) common_name: String,
    /// Host names and IP addresses.
    pub(crate) server_names: BTreeSet<String>,
    pub(crate) not_before: Timestamp,
    pub(crate) not_after: Timestamp,
    /// The whole distinguished name.
    pub(super) subject: String,
    pub(super) public_key: Vec<u8>,
    /// Whether it may sign certificates.
    pub(super) is_authority: bool,
}

impl CertificateInfo {
    /// Parses the first certificate in `pem`.
    pub(crate) fn read(pem: &str) -> Option<Self> {
        with_certificate(pem, |certificate| {
            let name = certificate.subject().iter_common_name().next();
            let alternative = certificate.subject_alternative_name().ok()?;
            let names = alternative.iter().flat_map(|names| &names.value.general_names);
            let usage = certificate.key_usage().ok()?;
            Some(Self {
                common_name: name.and_then(|n| n.as_str().ok()).unwrap_or_default().to_owned(),
                server_names: names.filter_map(server_name).collect(),
                not_before: Timestamp::from_second(certificate.validity().not_before.timestamp())
                    .ok()?,
                not_after: Timestamp::from_second(certificate.validity().not_after.timestamp())
                    .unwrap_or(Timestamp::MAX),
                subject: certificate.subject().to_string(),
                public_key: certificate.public_key().subject_public_key.data.to_vec(),
                is_authority: certificate.is_ca()
                    && usage.is_none_or(|usage| usage.value.key_cert_sign()),
            })
        })
    }

    /// Returns a hash of the public key, which a renewal keeps.
    pub(crate) fn fingerprint(&self) -> String {
        hex::encode(ring::digest::digest(&ring::digest::SHA256, &self.public_key))
    }

    /// Returns whether less than a third of the lifetime remains.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        self.not_after.duration_since(now) < self.not_after.duration_since(self.not_before) / 3
    }

    pub(super) fn is_for(&self, subject: &Subject) -> bool {
        let normalize = |name: &String| {
            name.parse::<IpAddr>().map_or_else(|_| name.clone(), |address| address.to_string())
        };
        let names: BTreeSet<String> = subject.server_names.iter().map(normalize).collect();
        self.common_name == subject.common_name && self.server_names == names
    }
}

/// Calls a function with the first certificate in a PEM text.
pub(super) fn with_certificate<T>(
    pem: &str,
    inspect: impl FnOnce(&X509Certificate<'_>) -> Option<T>,
) -> Option<T> {
    let (_, block) = parse_x509_pem(pem.as_bytes()).ok()?;
    let certificate = block.parse_x509().ok()?;
    inspect(&certificate)
}

fn server_name(name: &GeneralName<'_>) -> Option<String> {
    match name {
        GeneralName::DNSName(name) => Some((*name).to_owned()),
        GeneralName::IPAddress(bytes) => {
            let v4 = <[u8; 4]>::try_from(*bytes).map(IpAddr::from);
            let address = v4.or_else(|_| <[u8; 16]>::try_from(*bytes).map(IpAddr::from));
            address.ok().map(|address| address.to_string())
        }
        _ => None,
    }
}
