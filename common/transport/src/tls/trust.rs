//! [`Trust`]: whose certificates are accepted.

use std::sync::{Arc, LazyLock};

use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::{CertificateError, DistinguishedName, RootCertStore};
use x509_parser::x509::X509Version;

use super::verifier::ALGORITHMS;
use super::version_one::VersionOne;
use crate::settings::{Properties, SettingsError};
use crate::store;

/// The system CAs, or Mozilla's if there are none, as in a scratch image.
static SYSTEM: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if roots.is_empty() {
        roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    }
    Arc::new(roots)
});

#[derive(Debug, Default)]
pub(super) struct Trust {
    /// The authorities; `None` without a trust store.
    roots: Option<Arc<RootCertStore>>,
    /// All certificates in the store. Non-CA certificates are trusted only as themselves.
    certificates: Vec<CertificateDer<'static>>,
}

impl Trust {
    pub(super) fn load(properties: &Properties) -> Result<Self, SettingsError> {
        let Some((source, certificates)) = store::trusted(properties)? else {
            return Ok(Self::default());
        };
        if anchors(&certificates).is_empty() {
            return Err(source.error("it holds no certificate that can be read"));
        }
        let roots = anchors(certificates.iter().filter(|held| may_sign(held)));
        Ok(Self { roots: Some(Arc::new(roots)), certificates })
    }

    /// Returns whether a trust store is configured in place of the system CAs.
    pub(super) fn is_configured(&self) -> bool {
        self.roots.is_some()
    }

    pub(super) fn roots(&self) -> &Arc<RootCertStore> {
        self.roots.as_ref().unwrap_or_else(|| &SYSTEM)
    }

    /// Returns the acceptable issuers, by which a client selects its certificate.
    pub(super) fn subjects(&self) -> Vec<DistinguishedName> {
        if self.is_configured() {
            anchors(&self.certificates).subjects()
        } else {
            SYSTEM.subjects()
        }
    }

    /// Returns whether an unexpired certificate can skip chain validation: it is in the trust
    /// store, as Java allows, or it is version 1 and its CA is.
    pub(super) fn vouches_for(
        &self,
        certificate: &CertificateDer<'_>,
        now: UnixTime,
    ) -> Result<bool, CertificateError> {
        if !self.certificates.iter().any(|held| held.as_ref() == certificate.as_ref()) {
            let Some(old) = VersionOne::of(certificate) else { return Ok(false) };
            let mut authorities = self.certificates.iter().filter(|held| may_sign(held));
            if !authorities.any(|held| old.is_signed_by(held, &ALGORITHMS)) {
                return Err(CertificateError::UnknownIssuer);
            }
        }
        let parsed = x509_parser::parse_x509_certificate(certificate);
        let (_, parsed) = parsed.map_err(|_| CertificateError::BadEncoding)?;
        let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
        if now < parsed.validity().not_before.timestamp() {
            Err(CertificateError::NotValidYet)
        } else if now > parsed.validity().not_after.timestamp() {
            Err(CertificateError::Expired)
        } else {
            Ok(true)
        }
    }
}

fn anchors<'a>(
    certificates: impl IntoIterator<Item = &'a CertificateDer<'static>>,
) -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates.into_iter().cloned());
    roots
}

/// Returns whether a trusted certificate is a CA by Java's rule, whereas rustls assumes that all
/// are. Before version 3, certificates could not declare their purpose.
fn may_sign(certificate: &[u8]) -> bool {
    x509_parser::parse_x509_certificate(certificate).is_ok_and(|(_, parsed)| {
        let usage = parsed.key_usage();
        let signs = usage.is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
        parsed.version() != X509Version::V3 || (parsed.is_ca() && signs)
    })
}
