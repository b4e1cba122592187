//! The operator's in-memory client certificate for one cluster.

use client::ClientSecurity;
use k8s_openapi::jiff::Timestamp;
use transport::Properties;

use crate::clients::HTTP_TIMEOUT;
use crate::pki::authority::{Authority, IssueError, Issued, Subject};

/// The name of the operator's principal. No User can have it.
pub(crate) const OPERATOR_NAME: &str = "vltava:operator";

#[derive(Debug, thiserror::Error)]
pub(super) enum LoginError {
    #[error(transparent)]
    Issue(#[from] IssueError),
    #[error(transparent)]
    Settings(#[from] transport::SettingsError),
    #[error(transparent)]
    Http(#[from] reqwest::Error),
}

/// The operator's certificate, and the clients' settings that present it.
#[derive(Debug)]
pub(super) struct Login {
    certificate_pem: String,
    trusted_pem: String,
    pub(super) security: ClientSecurity,
    pub(super) https: reqwest::Client,
}

impl Login {
    pub(super) fn new(authority: &Authority, now: Timestamp) -> Result<Self, LoginError> {
        let issued = authority.issue(&operator_subject(), now)?;
        let properties = client_properties(&issued, authority.trusted_pem());
        Ok(Self {
            security: ClientSecurity::from_properties(&properties)?,
            https: transport::http::client(&properties)?.timeout(HTTP_TIMEOUT).build()?,
            certificate_pem: issued.certificate_pem,
            trusted_pem: authority.trusted_pem().to_owned(),
        })
    }

    pub(super) fn is_current(&self, authority: &Authority, now: Timestamp) -> bool {
        self.trusted_pem == authority.trusted_pem()
            && authority.is_current(&self.certificate_pem, &operator_subject(), now)
    }
}

pub(crate) fn operator_subject() -> Subject {
    Subject { common_name: OPERATOR_NAME.to_owned(), server_names: Vec::new() }
}

/// Kafka's client keys for mutual TLS.
pub(crate) fn client_properties(issued: &Issued, trusted_pem: &str) -> Properties {
    let entries = [
        ("security.protocol", "SSL"),
        ("ssl.keystore.type", "PEM"),
        ("ssl.keystore.key", &issued.key_pem),
        ("ssl.keystore.certificate.chain", &issued.certificate_pem),
        ("ssl.truststore.type", "PEM"),
        ("ssl.truststore.certificates", trusted_pem),
    ];
    entries.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}
