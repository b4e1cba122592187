//! The webhook's certificate, key and CA bundle, and their renewal. No I/O.

use k8s_openapi::jiff::tz::TimeZone;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa,
    Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};

const LIFETIME: SignedDuration = SignedDuration::from_hours(365 * 24);
/// Time before expiry at which the certificate is renewed.
const RENEW_BEFORE: SignedDuration = SignedDuration::from_hours(60 * 24);
/// Backdating that allows for clock skew.
const CLOCK_SKEW: SignedDuration = SignedDuration::from_hours(24);
/// A bundle holds the current and previous CA.
const MAX_AUTHORITIES: usize = 2;
const END: &str = "-----END CERTIFICATE-----\n";

#[derive(Debug, thiserror::Error)]
#[error("failed to create a certificate for {host}")]
pub(crate) struct CertificateError {
    host: String,
    #[source]
    source: rcgen::Error,
}

/// The PEM material for serving TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Material {
    /// The CA bundle: current, then previous.
    pub(crate) authorities: String,
    pub(crate) certificate: String,
    pub(crate) key: String,
    pub(crate) not_after: Timestamp,
}

impl Material {
    /// Generates a certificate for a host. The CA of `before` stays trusted.
    pub(crate) fn generate(
        host: &str,
        before: Option<&Self>,
        now: Timestamp,
    ) -> Result<Self, CertificateError> {
        let not_after = now.saturating_add(LIFETIME).unwrap_or(Timestamp::MAX);
        let (authority, certificate, key) = sign(host, now, not_after)
            .map_err(|source| CertificateError { host: host.to_owned(), source })?;
        let old = before.map_or_default(|b| first_authorities(&b.authorities));
        Ok(Self { authorities: authority + &old, certificate, key, not_after })
    }

    pub(crate) fn is_due(&self, now: Timestamp) -> bool {
        self.not_after.duration_since(now) < RENEW_BEFORE
    }
}

/// Returns the CAs to keep from an older bundle.
fn first_authorities(bundle: &str) -> String {
    bundle.split_inclusive(END).take(MAX_AUTHORITIES - 1).collect()
}

/// The CA's certificate, the server's and the server's key.
fn sign(
    host: &str,
    now: Timestamp,
    not_after: Timestamp,
) -> Result<(String, String, String), rcgen::Error> {
    let mut ca = params(&format!("vltava {} {host}", now.as_second()), now, not_after)?;
    ca.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    ca.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    let ca_key = KeyPair::generate()?;
    let ca_certificate = ca.self_signed(&ca_key)?.pem();

    let mut server = params(host, now, not_after)?;
    server.subject_alt_names = CertificateParams::new(vec![host.to_owned()])?.subject_alt_names;
    server.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    server.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
    server.use_authority_key_identifier_extension = true;
    let key = KeyPair::generate()?;
    let certificate = server.signed_by(&key, &Issuer::new(ca, &ca_key))?.pem();
    let normalize = |pem: String| pem.replace("\r\n", "\n");
    Ok((normalize(ca_certificate), normalize(certificate), key.serialize_pem()))
}

fn params(
    name: &str,
    now: Timestamp,
    not_after: Timestamp,
) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(Vec::new())?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name.chars().take(64).collect::<String>());
    let begin = day(now.saturating_sub(CLOCK_SKEW).unwrap_or(now));
    let end = day(not_after);
    params.not_before = date_time_ymd(begin.0, begin.1, begin.2);
    params.not_after = date_time_ymd(end.0, end.1, end.2);
    Ok(params)
}

fn day(at: Timestamp) -> (i32, u8, u8) {
    let date = at.to_zoned(TimeZone::UTC).date();
    let part = |value: i8| u8::try_from(value).unwrap_or(1);
    (i32::from(date.year()), part(date.month()), part(date.day()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: &str = "vltava-webhook.system.svc";

    fn at(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    #[test]
    fn renews_before_expiry() {
        let made = Material::generate(HOST, None, at("2026-01-01T00:00:00Z")).unwrap();
        assert_eq!(made.not_after, at("2027-01-01T00:00:00Z"));
        assert!(!made.is_due(at("2026-10-01T00:00:00Z")));
        assert!(made.is_due(at("2026-11-03T00:00:00Z")));
        assert!(made.is_due(at("2028-01-01T00:00:00Z")));
    }

    #[test]
    fn trusts_only_current_and_previous_ca() {
        let now = at("2026-01-01T00:00:00Z");
        let first = Material::generate(HOST, None, now).unwrap();
        let second = Material::generate(HOST, Some(&first), now).unwrap();
        let third = Material::generate(HOST, Some(&second), now).unwrap();
        assert!(second.authorities.ends_with(&first.authorities));
        assert_eq!(third.authorities.matches(END).count(), 2);
        assert!(!third.authorities.contains(&first.authorities));
    }
}
