//! Certification path validation (RFC 5280, section 6) for private CAs.
//!
//! webpki implements the profile of the public web, which excludes certificates that Java and
//! OpenSSL accept: version 1, `CA:true` on a peer, `anyExtendedKeyUsage`, critical policies and
//! directory name constraints. A restriction that this module cannot evaluate fails the path.

use std::time::Duration;

use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, UnixTime};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::ParsedExtension;
use x509_parser::x509::X509Version;

use super::name_constraints;
use super::signature::{is_signed_by, parse};

/// Maximum signatures checked for one peer, which also bounds the length of a path.
const MAX_SIGNATURES: usize = 16;

#[derive(Clone, Copy, Debug)]
pub(super) enum Role {
    Client,
    Server,
}

/// Returns whether a valid path leads from `peer` to a CA in `trusted`.
pub(super) fn is_valid(
    peer: &X509Certificate<'_>,
    intermediates: &[CertificateDer<'_>],
    trusted: &[CertificateDer<'_>],
    role: Role,
    now: UnixTime,
) -> bool {
    let is_usable = |certificate: &X509Certificate<'_>| {
        check_validity(certificate, now).is_ok() && extensions_allow(certificate, role)
    };
    let intermediates = intermediates.iter().filter_map(|der| parse(der).ok());
    let issuers = Issuers {
        anchors: trusted.iter().filter_map(|der| parse(der).ok()).filter(is_anchor).collect(),
        intermediates: intermediates.filter(is_ca).filter(is_usable).collect(),
    };
    let usage = peer.key_usage();
    let allows_signing =
        usage.is_ok_and(|usage| usage.is_none_or(|usage| usage.value.digital_signature()));
    let mut budget = MAX_SIGNATURES;
    allows_signing && is_usable(peer) && issuers.reaches_anchor(&[peer], &mut budget)
}

struct Issuers<'a> {
    anchors: Vec<X509Certificate<'a>>,
    intermediates: Vec<X509Certificate<'a>>,
}

impl<'a> Issuers<'a> {
    /// Returns whether `path`, which starts at the peer, can be extended to an anchor. Signatures are
    /// checked from the anchor down, so an untrusted key is never used.
    fn reaches_anchor(&self, path: &[&X509Certificate<'a>], budget: &mut usize) -> bool {
        let has_signed = |issuer| path.last().is_some_and(|last| is_signed_by(last, issuer));
        self.anchors
            .iter()
            .any(|anchor| can_extend_path(anchor, path, budget) && has_signed(anchor))
            || self.intermediates.iter().any(|next| {
                !path.contains(&next)
                    && can_extend_path(next, path, budget)
                    && self.reaches_anchor(&[path, &[next]].concat(), budget)
                    && has_signed(next)
            })
    }
}

/// Returns whether the last certificate of `path` names `issuer`, which permits all of them.
fn can_extend_path(
    issuer: &X509Certificate<'_>,
    path: &[&X509Certificate<'_>],
    budget: &mut usize,
) -> bool {
    let Some(last) = path.last() else { return false };
    if *budget == 0 || issuer.subject().as_raw() != last.issuer().as_raw() {
        return false;
    }
    *budget -= 1;
    let constraints = issuer.basic_constraints().ok().flatten();
    let max_intermediates = constraints.and_then(|basic| basic.value.path_len_constraint);
    max_intermediates.is_none_or(|max| path.len() - 1 <= max as usize)
        && path.iter().all(|certificate| name_constraints::permit(issuer, certificate))
}

fn extensions_allow(certificate: &X509Certificate<'_>, role: Role) -> bool {
    let has_duplicates = certificate.extensions_map().is_err();
    !has_duplicates
        && certificate.extensions().iter().all(|extension| match extension.parsed_extension() {
            ParsedExtension::ExtendedKeyUsage(usage) => match role {
                Role::Client => usage.any || usage.client_auth,
                Role::Server => usage.any || usage.server_auth,
            },
            // Policies restrict a path only if a CA requires an explicit one.
            ParsedExtension::PolicyConstraints(policy) => policy.require_explicit_policy.is_none(),
            ParsedExtension::CertificatePolicies(_)
            | ParsedExtension::PolicyMappings(_)
            | ParsedExtension::InhibitAnyPolicy(_)
            | ParsedExtension::BasicConstraints(_)
            | ParsedExtension::KeyUsage(_)
            | ParsedExtension::NameConstraints(_)
            | ParsedExtension::SubjectAlternativeName(_) => true,
            ParsedExtension::ParseError { .. } => false,
            _ => !extension.critical,
        })
}

pub(super) fn check_validity(
    certificate: &X509Certificate<'_>,
    now: UnixTime,
) -> Result<(), CertificateError> {
    let validity = certificate.validity();
    let [not_before, not_after] = [validity.not_before, validity.not_after].map(|time| {
        UnixTime::since_unix_epoch(Duration::from_secs(time.timestamp().try_into().unwrap_or(0)))
    });
    if now < not_before {
        Err(CertificateError::NotValidYetContext { time: now, not_before })
    } else if now > not_after {
        Err(CertificateError::ExpiredContext { time: now, not_after })
    } else {
        Ok(())
    }
}

/// Returns whether a trusted certificate is a CA by Java's rule, whereas rustls assumes that all
/// are. Before version 3, certificates could not declare their purpose.
pub(super) fn is_anchor(certificate: &X509Certificate<'_>) -> bool {
    certificate.version() != X509Version::V3 || is_ca(certificate)
}

fn is_ca(certificate: &X509Certificate<'_>) -> bool {
    let usage = certificate.key_usage();
    certificate.is_ca()
        && usage.is_ok_and(|usage| usage.is_none_or(|usage| usage.value.key_cert_sign()))
}
