//! Serves TLS with a reloadable certificate.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use transport::tls::crypto_provider;

use super::Material;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ServingError {
    #[error("failed to read the certificate or its key")]
    Pem(#[from] rustls::pki_types::pem::Error),
    /// The certificate and key do not match.
    #[error("failed to serve with the certificate")]
    Tls(#[from] rustls::Error),
}

/// The current certificate, shared by the listener and the renewal task.
#[derive(Clone, Default)]
pub(crate) struct Serving(Arc<Mutex<Option<(Material, TlsAcceptor)>>>);

impl Serving {
    /// Uses `material` for new connections. Does nothing if it is unchanged.
    pub(crate) fn set(&self, material: Material) -> Result<(), ServingError> {
        if self.lock().as_ref().is_some_and(|(current, _)| *current == material) {
            return Ok(());
        }
        let certificates: Result<Vec<_>, _> =
            CertificateDer::pem_slice_iter(material.certificate.as_bytes()).collect();
        let key = PrivateKeyDer::from_pem_slice(material.key.as_bytes())?;
        let config = ServerConfig::builder_with_provider(Arc::new(crypto_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(certificates?, key)?;
        tracing::info!(not_after = %material.not_after, "serving the webhook with a certificate");
        *self.lock() = Some((material, TlsAcceptor::from(Arc::new(config))));
        Ok(())
    }

    pub(crate) fn is_set(&self) -> bool {
        self.lock().is_some()
    }

    pub(crate) fn material(&self) -> Option<Material> {
        self.lock().as_ref().map(|(material, _)| material.clone())
    }

    /// Performs the TLS handshake. Fails if no certificate is set.
    pub(crate) async fn handshake(self, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        match self.acceptor() {
            Some(acceptor) => acceptor.accept(stream).await,
            None => Err(io::Error::other("there is no certificate yet")),
        }
    }

    fn acceptor(&self) -> Option<TlsAcceptor> {
        self.lock().as_ref().map(|(_, acceptor)| acceptor.clone())
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, Option<(Material, TlsAcceptor)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
