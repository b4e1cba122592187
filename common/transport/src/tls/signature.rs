//! Signatures of certificates and handshakes.
//!
//! rustls extracts a peer's key with a parser that rejects some certificates that [`super::chain`]
//! accepts, so handshakes are verified against the bare public key.

use std::sync::LazyLock;

use p256::ecdsa::signature::hazmat::PrehashVerifier;
use ring::digest::{SHA512, digest};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls13_signature_with_raw_key};
use rustls::pki_types::{SignatureVerificationAlgorithm, alg_id};
use rustls::{CertificateError, DigitallySignedStruct, Error};
use x509_parser::asn1_rs::{Any, FromDer};
use x509_parser::certificate::X509Certificate;

type Algorithm = &'static dyn SignatureVerificationAlgorithm;

pub(super) static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> =
    LazyLock::new(|| super::crypto_provider().signature_verification_algorithms);

pub(super) fn parse(der: &[u8]) -> Result<X509Certificate<'_>, CertificateError> {
    match X509Certificate::from_der(der) {
        Ok(([], certificate)) => Ok(certificate),
        _ => Err(CertificateError::BadEncoding),
    }
}

pub(super) fn is_signed_by(
    certificate: &X509Certificate<'_>,
    issuer: &X509Certificate<'_>,
) -> bool {
    let signed = &certificate.tbs_certificate;
    let declared = &certificate.signature_algorithm;
    if signed.signature != *declared {
        return false;
    }
    let message = signed.as_ref();
    let signature = &certificate.signature_value.data;
    let is_declared = |id: &[u8]| contents(id) == Some(declared.algorithm.as_bytes());
    if is_declared(&alg_id::ECDSA_SHA512) {
        return verify_ecdsa_sha512(issuer, message, signature).is_ok();
    }
    let candidates =
        ALGORITHMS.all.iter().filter(|algorithm| is_declared(&algorithm.signature_alg_id()));
    verify_with_any(candidates, issuer, message, signature)
}

pub(super) fn verify_tls12(
    message: &[u8],
    certificate: &[u8],
    signed: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, Error> {
    let schemes = ALGORITHMS.mapping.iter();
    let candidates = schemes
        .filter(|(scheme, _)| *scheme == signed.scheme)
        .flat_map(|(_, algorithms)| *algorithms);
    if verify_with_any(candidates, &parse(certificate)?, message, signed.signature()) {
        Ok(HandshakeSignatureValid::assertion())
    } else {
        Err(CertificateError::BadSignature.into())
    }
}

pub(super) fn verify_tls13(
    message: &[u8],
    certificate: &[u8],
    signed: &DigitallySignedStruct,
) -> Result<HandshakeSignatureValid, Error> {
    let certificate = parse(certificate)?;
    let key = certificate.public_key().raw.into();
    verify_tls13_signature_with_raw_key(message, &key, signed, &ALGORITHMS)
}

fn verify_with_any<'a>(
    candidates: impl Iterator<Item = &'a Algorithm>,
    signer: &X509Certificate<'_>,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = &signer.public_key().subject_public_key.data;
    candidates
        .filter(|algorithm| key_type(signer) == Some(&*algorithm.public_key_alg_id()))
        .any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}

/// Verifies ECDSA with SHA-512, a combination that ring lacks.
fn verify_ecdsa_sha512(
    signer: &X509Certificate<'_>,
    message: &[u8],
    signature: &[u8],
) -> Result<(), p256::ecdsa::Error> {
    let key = &signer.public_key().subject_public_key.data;
    let hash = digest(&SHA512, message);
    match key_type(signer) {
        Some(id) if *id == *alg_id::ECDSA_P256 => p256::ecdsa::VerifyingKey::from_sec1_bytes(key)?
            .verify_prehash(hash.as_ref(), &p256::ecdsa::Signature::from_der(signature)?),
        Some(id) if *id == *alg_id::ECDSA_P384 => p384::ecdsa::VerifyingKey::from_sec1_bytes(key)?
            .verify_prehash(hash.as_ref(), &p384::ecdsa::Signature::from_der(signature)?),
        _ => Err(p256::ecdsa::Error::new()),
    }
}

/// Returns the algorithm identifier of the public key.
fn key_type<'a>(certificate: &'a X509Certificate<'_>) -> Option<&'a [u8]> {
    contents(contents(certificate.public_key().raw)?)
}

/// Returns the first DER value without its tag and length.
fn contents(der: &[u8]) -> Option<&[u8]> {
    Any::from_der(der).ok().map(|(_, value)| value.data)
}
