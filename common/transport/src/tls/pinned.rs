//! Restricts a TLS client to servers with known principals.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{ClientConfig, DigitallySignedStruct, Error, SignatureScheme};
use security::Principal;

use super::verifier::ServerVerifier;
use super::{Acceptor, connector};
use crate::{Properties, SettingsError};

pub(crate) fn client_config(
    properties: &Properties,
    principals: Vec<Principal>,
) -> Result<ClientConfig, SettingsError> {
    let inner = connector::server_verifier(properties)?;
    let verifier = PinnedVerifier { inner, acceptor: Acceptor::new(properties)?, principals };
    let mut config = connector::client_config(properties)?;
    config.dangerous().set_certificate_verifier(Arc::new(verifier));
    Ok(config)
}

#[derive(Debug)]
struct PinnedVerifier {
    inner: ServerVerifier,
    /// Gives a server the principal that it would have as a client of this process.
    acceptor: Acceptor,
    principals: Vec<Principal>,
}

impl ServerCertVerifier for PinnedVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verified = self.inner.verify_server_cert(certificate, chain, host, ocsp, now)?;
        match self.acceptor.principal_for(certificate) {
            Ok(principal) if self.principals.contains(&principal) => Ok(verified),
            Ok(principal) => Err(Error::General(format!("{principal} is not a trusted peer"))),
            Err(error) => Err(Error::General(error.to_string())),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.inner.supported_verify_schemes()
    }
}
