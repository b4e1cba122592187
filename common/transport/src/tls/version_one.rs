//! X.509 version 1 certificates. rustls rejects them, but Java accepts them and common Kafka TLS
//! guides produce them.

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::SignatureVerificationAlgorithm;
use rustls::{CertificateError, DigitallySignedStruct, Error};
use x509_parser::certificate::X509Certificate;
use x509_parser::parse_x509_certificate;
use x509_parser::x509::X509Version;

pub(super) struct VersionOne<'a>(X509Certificate<'a>);

impl<'a> VersionOne<'a> {
    /// `None` for a certificate of another version.
    pub(super) fn of(certificate: &'a [u8]) -> Option<Self> {
        let (_, parsed) = parse_x509_certificate(certificate).ok()?;
        (parsed.version() == X509Version::V1).then_some(Self(parsed))
    }

    /// Returns whether this CA directly signed the certificate.
    pub(super) fn is_signed_by(
        &self,
        authority: &[u8],
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> bool {
        let (signed, signature) = (self.0.tbs_certificate.as_ref(), &self.0.signature_value.data);
        parse_x509_certificate(authority).is_ok_and(|(_, authority)| {
            authority.subject().as_raw() == self.0.issuer().as_raw()
                && verifies(algorithms.all, &authority, signed, signature)
        })
    }

    pub(super) fn verify_tls12(
        &self,
        message: &[u8],
        signed: &DigitallySignedStruct,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> Result<HandshakeSignatureValid, Error> {
        let mut of_scheme =
            algorithms.mapping.iter().filter(|(scheme, _)| *scheme == signed.scheme);
        if of_scheme.any(|(_, all)| verifies(all, &self.0, message, signed.signature())) {
            Ok(HandshakeSignatureValid::assertion())
        } else {
            Err(CertificateError::BadSignature.into())
        }
    }

    pub(super) fn verify_tls13(
        &self,
        message: &[u8],
        signed: &DigitallySignedStruct,
        algorithms: &WebPkiSupportedAlgorithms,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature_with_raw_key(
            message,
            &self.0.public_key().raw.into(),
            signed,
            algorithms,
        )
    }
}

fn verifies(
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    signer: &X509Certificate<'_>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = &signer.public_key().subject_public_key.data;
    algorithms.iter().any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}
