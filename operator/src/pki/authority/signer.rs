//! A CA key pair and certificate issuance. No I/O.

use std::time::Duration;

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, SerialNumber, date_time_ymd,
};

use super::info::{CertificateInfo, with_certificate};
use super::{Issued, Subject, key};

const AUTHORITY_LIFETIME: SignedDuration = SignedDuration::from_hours(10 * 365 * 24);
const CERTIFICATE_LIFETIME: SignedDuration = SignedDuration::from_hours(365 * 24);
/// Backdating that allows for clock skew.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_hours(1);
const END: &str = "-----END CERTIFICATE-----";

/// An unusable CA or a failure to issue a certificate.
#[derive(Debug, thiserror::Error)]
pub(crate) enum IssueError {
    #[error("the CA certificate is not a PEM certificate")]
    Certificate,
    #[error("the certificate may not sign others: it needs CA:TRUE and the usage keyCertSign")]
    NotCa,
    #[error("the CA key is not an unencrypted RSA, P-256, P-384 or Ed25519 key in PEM")]
    Key,
    #[error("the CA key does not belong to its certificate")]
    KeyMismatch,
    #[error(
        "the CA's subject cannot be written as an issuer: it may have each attribute, such as OU or DC, only once"
    )]
    Subject,
    #[error("the CA certificate expired at {0}")]
    Expired(Timestamp),
    #[error("failed to create a certificate: {0}")]
    Signing(#[from] rcgen::Error),
}

/// An authority's certificate and its key.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Signer {
    certificate_pem: String,
    key_pem: String,
    info: CertificateInfo,
}

impl std::fmt::Debug for Signer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Signer").field("subject", &self.info.subject).finish_non_exhaustive()
    }
}

impl Signer {
    /// Takes the first certificate of a chain, and its key.
    pub(crate) fn read(chain_pem: &str, key_pem: &str) -> Result<Self, IssueError> {
        let (first, _) = chain_pem.split_once(END).ok_or(IssueError::Certificate)?;
        let certificate_pem = format!("{}{END}\n", first.trim_start().replace("\r\n", "\n"));
        let info = CertificateInfo::read(&certificate_pem).ok_or(IssueError::Certificate)?;
        if !info.is_authority {
            return Err(IssueError::NotCa);
        }
        if key::read(key_pem).ok_or(IssueError::Key)?.public_key_raw() != info.public_key {
            return Err(IssueError::KeyMismatch);
        }
        Ok(Self { certificate_pem, key_pem: key_pem.to_owned(), info })
    }

    /// Checks that issued certificates name this CA as their issuer.
    pub(crate) fn verified(self) -> Result<Self, IssueError> {
        let subject = Subject { common_name: "trial".to_owned(), server_names: Vec::new() };
        let issued = self.issue(&subject, self.info.not_before)?;
        if self.has_signed(&issued.certificate_pem) { Ok(self) } else { Err(IssueError::Subject) }
    }

    /// Generates a CA with a new key and a unique name, since some verifiers try only the first CA
    /// with a given name.
    pub(crate) fn generate(cluster: &str, now: Timestamp) -> Result<Self, IssueError> {
        let name = format!("vltava {cluster} {:08x}", fastrand::u32(..));
        Self::self_signed(&name, &KeyPair::generate()?, now)
    }

    /// Renews the CA with the same name and key, so that both certificates are interchangeable.
    pub(super) fn renewed(&self, now: Timestamp) -> Result<Self, IssueError> {
        Self::self_signed(&self.info.common_name, &self.key()?, now)
    }

    fn self_signed(name: &str, key: &KeyPair, now: Timestamp) -> Result<Self, IssueError> {
        let mut params =
            params(name, &[], (later(now, -CLOCK_SKEW), later(now, AUTHORITY_LIFETIME)))?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        Self::read(&params.self_signed(key)?.pem(), &key.serialize_pem())
    }

    /// Generates a key and a certificate valid within the CA's lifetime.
    pub(crate) fn issue(&self, subject: &Subject, now: Timestamp) -> Result<Issued, IssueError> {
        let mut usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if !subject.server_names.is_empty() {
            usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        self.sign(subject, usages, now)
    }

    /// Like [`Self::issue`], but the certificate cannot authenticate a client.
    pub(crate) fn issue_for_server(
        &self,
        subject: &Subject,
        now: Timestamp,
    ) -> Result<Issued, IssueError> {
        self.sign(subject, vec![ExtendedKeyUsagePurpose::ServerAuth], now)
    }

    fn sign(
        &self,
        subject: &Subject,
        usages: Vec<ExtendedKeyUsagePurpose>,
        now: Timestamp,
    ) -> Result<Issued, IssueError> {
        if self.info.not_after <= now {
            return Err(IssueError::Expired(self.info.not_after));
        }
        let begin = later(now, -CLOCK_SKEW).max(self.info.not_before);
        let end = later(now, CERTIFICATE_LIFETIME).min(self.info.not_after);
        let mut params = params(&subject.common_name, &subject.server_names, (begin, end))?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = usages;
        let issuer = Issuer::from_ca_cert_pem(&self.certificate_pem, self.key()?)?;
        let key = KeyPair::generate()?;
        let certificate_pem = params.signed_by(&key, &issuer)?.pem();
        Ok(Issued { certificate_pem, key_pem: key.serialize_pem() })
    }

    /// Whether a certificate carries this authority's name and signature.
    pub(crate) fn has_signed(&self, certificate_pem: &str) -> bool {
        let verified = with_certificate(&self.certificate_pem, |issuer_certificate| {
            with_certificate(certificate_pem, |certificate| {
                let is_named = certificate.issuer().to_string() == self.info.subject;
                certificate
                    .verify_signature(Some(issuer_certificate.public_key()))
                    .ok()
                    .filter(|()| is_named)
            })
        });
        verified.is_some()
    }

    /// Returns whether `other` differs only in its validity period.
    pub(super) fn is_same_authority(&self, other: &Self) -> bool {
        self.info.public_key == other.info.public_key && self.info.subject == other.info.subject
    }

    pub(crate) fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }

    pub(crate) fn info(&self) -> &CertificateInfo {
        &self.info
    }

    pub(super) fn key_pem(&self) -> &str {
        &self.key_pem
    }

    fn key(&self) -> Result<KeyPair, IssueError> {
        key::read(&self.key_pem).ok_or(IssueError::Key)
    }
}

fn later(now: Timestamp, by: SignedDuration) -> Timestamp {
    now.saturating_add(by).unwrap_or(now)
}

fn params(
    name: &str,
    server_names: &[String],
    (begin, end): (Timestamp, Timestamp),
) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(server_names)?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let since_epoch = |at: Timestamp| Duration::from_secs(at.as_second().try_into().unwrap_or(0));
    params.not_before = date_time_ymd(1970, 1, 1) + since_epoch(begin);
    params.not_after = date_time_ymd(1970, 1, 1) + since_epoch(end);
    // The default serial derives from the key, so a renewed CA would repeat it.
    params.serial_number = Some(SerialNumber::from(fastrand::u64(1..)));
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}
