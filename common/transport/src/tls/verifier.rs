//! Peer certificate verification.

use std::sync::{Arc, LazyLock};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::ring::default_provider;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

use super::subject;
use super::trust::Trust;
use super::version_one::VersionOne;
use crate::reloading::Reloading;

pub(super) static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> =
    LazyLock::new(|| default_provider().signature_verification_algorithms);

/// The checks of a handshake's signature, which are the same on both sides.
macro_rules! signatures {
    () => {
        fn verify_tls12_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            match VersionOne::of(certificate) {
                Some(old) => old.verify_tls12(message, signature, &ALGORITHMS),
                None => verify_tls12_signature(message, certificate, signature, &ALGORITHMS),
            }
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            certificate: &CertificateDer<'_>,
            signature: &DigitallySignedStruct,
        ) -> Result<HandshakeSignatureValid, Error> {
            match VersionOne::of(certificate) {
                Some(old) => old.verify_tls13(message, signature, &ALGORITHMS),
                None => verify_tls13_signature(message, certificate, signature, &ALGORITHMS),
            }
        }

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            ALGORITHMS.supported_schemes()
        }
    };
}

/// Verifier of server certificates.
#[derive(Debug)]
pub(super) struct OfServers {
    pub(super) trust: Reloading<Trust>,
    pub(super) checks_host: bool,
}

impl ServerCertVerifier for OfServers {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let (trust, parsed) = (self.trust.get(), ParsedCertificate::try_from(certificate));
        if !trust.vouches_for(certificate, now)? {
            let (parsed, roots) = (parsed.as_ref().map_err(Error::clone)?, trust.roots());
            verify_server_cert_signed_by_trust_anchor(parsed, roots, chain, now, ALGORITHMS.all)?;
        }
        let is_common_name = || match host {
            ServerName::DnsName(host) => subject::common_name_is(certificate, host.as_ref()),
            _ => false,
        };
        if self.checks_host && !(trust.is_configured() && is_common_name()) {
            verify_server_name(&parsed.map_err(|_| CertificateError::NotValidForName)?, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    signatures!();
}

/// Verifier of client certificates.
#[derive(Debug)]
pub(super) struct OfClients {
    pub(super) trust: Trust,
    pub(super) subjects: Vec<DistinguishedName>,
    /// `None` when the trust store holds no authority.
    pub(super) by_authority: Option<Arc<dyn ClientCertVerifier>>,
    pub(super) required: bool,
}

impl ClientCertVerifier for OfClients {
    fn client_auth_mandatory(&self) -> bool {
        self.required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.trust.vouches_for(certificate, now)? {
            return Ok(ClientCertVerified::assertion());
        }
        let by_authority = self.by_authority.as_ref().ok_or(CertificateError::UnknownIssuer)?;
        by_authority.verify_client_cert(certificate, chain, now)
    }

    signatures!();
}
