//! [`Trust`]: whose certificates are accepted.

use std::sync::{Arc, LazyLock};

use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::{CertificateError, DistinguishedName, RootCertStore};
use x509_parser::x509::X509Version;

use super::verifier::ALGORITHMS;
use super::version_one::VersionOne;
use crate::settings::{Properties, SettingsError};
use crate::store;

/// The system's authorities; Mozilla's where the system has none, as in an image without files.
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
    /// All that the store holds. Those that are no authorities stand only for themselves.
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

    /// Whether there is a trust store, and not the system's authorities.
    pub(super) fn is_configured(&self) -> bool {
        self.roots.is_some()
    }

    pub(super) fn roots(&self) -> &Arc<RootCertStore> {
        self.roots.as_ref().unwrap_or_else(|| &SYSTEM)
    }

    /// The issuers by which a client chooses among its certificates.
    pub(super) fn subjects(&self) -> Vec<DistinguishedName> {
        if self.is_configured() {
            anchors(&self.certificates).subjects()
        } else {
            SYSTEM.subjects()
        }
    }

    /// Whether a certificate needs no check of its chain: the trust store holds it, as Java allows, or it is of version 1 and the store
    /// holds its authority. It must not have expired.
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

/// Whether a trusted certificate is an authority, by Java's rule. rustls takes every one for that. Before version 3, a certificate
/// could not say what it is for.
fn may_sign(certificate: &[u8]) -> bool {
    x509_parser::parse_x509_certificate(certificate).is_ok_and(|(_, parsed)| {
        let usage = parsed.key_usage();
        let signs = usage.is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()));
        parsed.version() != X509Version::V3 || (parsed.is_ca() && signs)
    })
}
