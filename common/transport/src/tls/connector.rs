//! The client's side of a TLS handshake.

use std::sync::Arc;

use rustls::client::{ResolvesClientCert, Resumption};
use rustls::pki_types::ServerName;
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, SignatureScheme};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::trust::Trust;
use super::verifier::ServerVerifier;
use super::{ReadAhead, algorithms};
use crate::reloading::Reloading;
use crate::settings::{Properties, SettingsError};
use crate::{ConnectError, Stream, store};

const HOST_CHECK: &str = "ssl.endpoint.identification.algorithm";

pub(super) fn server_verifier(properties: &Properties) -> Result<ServerVerifier, SettingsError> {
    let checks_host = match properties.get(HOST_CHECK).map_or("https", |name| name.trim()) {
        "" => false,
        name if name.eq_ignore_ascii_case("https") => true,
        name => {
            return Err(SettingsError::new(HOST_CHECK, format!("{name:?} is not https or empty")));
        }
    };
    Ok(ServerVerifier::reloading(Reloading::new(properties, Trust::load)?)
        .with_host_check(checks_host))
}

/// Builds a config that reloads changed files automatically.
pub(crate) fn client_config(properties: &Properties) -> Result<ClientConfig, SettingsError> {
    let verifier = server_verifier(properties)?;
    let mut config = algorithms::choose(properties, ClientConfig::builder_with_provider)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_client_cert_resolver(Arc::new(ClientCertResolver(Reloading::new(
            properties,
            store::local_key,
        )?)));
    // A resumed session would keep the old certificates.
    config.resumption = Resumption::disabled();
    Ok(config)
}

pub(crate) async fn connect(
    config: &Arc<ClientConfig>,
    socket: TcpStream,
    host: &str,
) -> Result<Stream, ConnectError> {
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(|_| {
        ConnectError::Tls(format!("the host {host:?} is not a valid TLS server name"))
    })?;
    let connecting = TlsConnector::from(Arc::clone(config)).connect(name, ReadAhead::new(socket));
    match Box::pin(connecting).await {
        Ok(stream) => Ok(Stream::encrypted(stream.into())),
        Err(error) => Err(ConnectError::from(error).during("the TLS handshake")),
    }
}

#[derive(Debug)]
struct ClientCertResolver(Reloading<Option<Arc<CertifiedKey>>>);

impl ResolvesClientCert for ClientCertResolver {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        Option::clone(&self.0.get())
    }

    fn has_certs(&self) -> bool {
        self.0.get().is_some()
    }
}
