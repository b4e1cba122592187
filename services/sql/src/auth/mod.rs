//! Decides who a client is, and with which credentials its session reads.

mod account;
mod registry;
mod scram;
mod users;

use std::sync::Arc;

use client::{Client, ClientConfig, ClientSecurity};
use http_login::delegation::{Identity, Verifier};

pub(crate) use account::Account;
pub(crate) use registry::Registries;
pub(crate) use scram::AccessPassword;
pub(crate) use users::{Rejection, Users};

use crate::{EndpointConfig, StartError};

/// The endpoint's name in the audit log.
pub(crate) const INTERFACE: &str = "sql";
/// The user of all sessions that share the configured identity.
const SHARED_USER: &str = "vltava";

pub(crate) enum Authenticator {
    /// Everyone reads with the configured identity.
    Trust(Arc<Account>),
    /// Users who know the password read with the configured identity.
    AccessPassword(AccessPassword, Arc<Account>),
    /// Each user reads with their own credentials.
    Users(Arc<Users>),
}

impl Authenticator {
    /// # Errors
    /// If the configuration is invalid, or would expose passwords or records.
    pub(crate) fn new(config: &EndpointConfig) -> Result<Self, StartError> {
        // A user is waiting, so an early error is more useful than a long retry.
        let client = ClientConfig {
            retry_timeout_ms: 5_000,
            connect_timeout_ms: 5_000,
            ..ClientConfig::new(&config.bootstrap).with_client_id("vltava-sql")
        };
        client.validate()?;
        let authenticator = match Verifier::new(&config.properties, &client)? {
            Some(verifier) => Self::Users(Arc::new(Users::new(verifier, config))),
            None => Self::shared(client, config)?,
        };
        authenticator.check_exposure(config)?;
        Ok(authenticator)
    }

    fn shared(client: ClientConfig, config: &EndpointConfig) -> Result<Self, StartError> {
        let security = ClientSecurity::from_properties(&config.properties)?;
        let client = Client::with_security(client, security);
        let identity = Identity { client, credentials: None, brokers: Vec::new() };
        let account = Account::permanent(SHARED_USER, identity);
        Ok(match &config.access_password {
            Some(password) => Self::AccessPassword(AccessPassword::new(password.trim())?, account),
            None => Self::Trust(account),
        })
    }

    fn check_exposure(&self, config: &EndpointConfig) -> Result<(), StartError> {
        let is_local = config.listen.ip().is_loopback();
        let protocol = config.properties.get("security.protocol");
        let protocol = protocol.and_then(|name| transport::SecurityProtocol::named(name.trim()));
        match self {
            Self::Trust(_) if !is_local => Err(StartError::LoginRequired(config.listen)),
            _ if config.tls.is_some() => Ok(()),
            Self::Users(_) if !is_local => Err(StartError::TlsRequired(config.listen)),
            _ if protocol.is_some_and(|it| it.has_tls()) => Err(StartError::ClusterRequiresTls),
            _ => Ok(()),
        }
    }

    pub(crate) fn has_user_credentials(&self) -> bool {
        matches!(self, Self::Users(_))
    }
}

pub(crate) fn random_bytes(count: usize) -> Vec<u8> {
    let mut bytes = vec![0; count];
    getrandom::getrandom(&mut bytes).expect("the system provides random bytes");
    bytes
}

#[cfg(test)]
mod tests {
    use broker_testing::certificates::{Authority, with};

    use super::*;

    #[test]
    fn rejects_configurations_that_expose_passwords_or_records() {
        const NETWORK: &str = "0.0.0.0:1";
        const LOOPBACK: &str = "[::1]:1";
        let start = |listen: &str, protocol, has_tls: bool, password: Option<&str>| {
            let keys = [("security.protocol", protocol), ("sasl.mechanism", "PLAIN")];
            let config = EndpointConfig {
                listen: listen.parse().unwrap(),
                properties: with(Authority::new("cluster").trust(), &keys),
                tls: has_tls.then(Default::default),
                access_password: password.map(str::to_owned),
                ..EndpointConfig::new("localhost:1")
            };
            Authenticator::new(&config).err()
        };
        let password = Some("0123456789abcdef");
        assert!(start(LOOPBACK, "PLAINTEXT", false, None).is_none());
        assert!(start(LOOPBACK, "SASL_PLAINTEXT", false, None).is_none());
        assert!(start(NETWORK, "PLAINTEXT", false, password).is_none());
        assert!(start(NETWORK, "SASL_SSL", true, None).is_none());
        assert!(matches!(start(NETWORK, "SSL", true, None), Some(StartError::LoginRequired(_))));
        let in_clear = start(NETWORK, "SASL_PLAINTEXT", false, password);
        assert!(matches!(in_clear, Some(StartError::TlsRequired(_))));
        for protocol in ["SSL", "SASL_SSL"] {
            let error = start(LOOPBACK, protocol, false, password);
            assert!(matches!(error, Some(StartError::ClusterRequiresTls)));
        }
        let guessable = start(NETWORK, "PLAINTEXT", false, Some("short"));
        assert!(matches!(guessable, Some(StartError::InvalidAccessPassword(_))));
    }
}
