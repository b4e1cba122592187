//! Applies the cluster's authentication and ACLs to the HTTP APIs of Connect, the registry and
//! Streams.
//!
//! [`Access`] serves TLS, verifies passwords and tokens with the brokers, and authorizes by their
//! ACLs.
//!
//! This crate must not depend on the routes or the permissions that they require.
//!
//! Invariants:
//!
//! * While the ACLs are unreadable, only super users are authorized.
//! * Passwords and tokens are sent only to the configured brokers, and kept only in the result of
//!   [`Access::login_of`] and in a `delegation::Identity`.
//! * With `rest.authentication=cluster`, [`PeerClient`] sends requests only to super users.

mod acl_cache;
#[doc(hidden)]
pub mod delegation;
mod peers;
mod settings;
#[cfg(test)]
mod tests;
mod verifier;

use axum::Router;
use axum::http::request::Parts;
use client::{Client, ClientConfig, ClientSecurity};
use http_server::login::{Credentials, Logins, is_plain};
use http_server::{Https, Limits};
use security::Principal;
use security::acl::Authorizer;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use transport::Properties;

use acl_cache::{AclCache, AclState};
pub use http_server::login::{Denied, User};
pub use peers::{MEMBER_PATH, PeerClient, PeerError, peer_client};
pub use security::acl::{Operation, ResourceType};
pub use settings::{AUTHENTICATION, is_key};
use settings::{Mode, Settings};
pub use transport::SettingsError;
use verifier::SaslVerifier;

/// Access control of an API.
#[derive(Debug)]
pub struct Access {
    mode: Mode,
    https: Https,
    logins: Logins,
    verifier: SaslVerifier,
    acls: AclCache,
    super_users: Vec<Principal>,
}

impl Access {
    /// Reads this crate's keys and Kafka's client keys, without connecting. Returns `None` for an
    /// unprotected API.
    ///
    /// # Errors
    /// If a setting is invalid or the port has no certificate.
    pub fn new(properties: &Properties, bootstrap: &str) -> Result<Option<Access>, SettingsError> {
        let mode = settings::mode(properties)?;
        if mode == Mode::None {
            return Ok(None);
        }
        let settings = Settings::new(properties, bootstrap)?;
        let tls = settings::tls(properties);
        let https = Https::new(&tls, true)?;
        let security = ClientSecurity::from_properties(properties)?;
        let config = ClientConfig::new(bootstrap).with_client_id("rest-access");
        let mut super_users = settings.super_users.clone();
        super_users.extend(transport::tls::own_principal(&tls)?);
        Ok(Some(Access {
            mode,
            https,
            logins: Logins::default(),
            verifier: SaslVerifier::new(settings, security.clone()),
            acls: AclCache::new(Client::with_security(config, security)),
            super_users,
        }))
    }

    /// Returns `false` with `rest.authentication=optional`, where the API advertises `http://`.
    pub fn requires_tls(&self) -> bool {
        self.mode == Mode::Cluster
    }

    /// Returns whether a request skips all checks because it is plaintext and TLS is optional.
    pub fn exempts(&self, request: &Parts) -> bool {
        !self.requires_tls() && is_plain(request)
    }

    /// Authenticates a request.
    ///
    /// # Errors
    /// If it lacks TLS or valid credentials, or the brokers are unreachable.
    pub async fn user(&self, request: &Parts) -> Result<User, Denied> {
        self.logins.user(request, |credentials| self.verifier.verify(credentials)).await
    }

    /// Returns the bootstrap servers and credentials for acting as the request's sender.
    ///
    /// # Errors
    /// As [`Access::user`], or if the request has no password or token. Certificates cannot be
    /// delegated.
    pub async fn login_of(&self, request: &Parts) -> Result<(String, ClientSecurity), Denied> {
        self.user(request).await?;
        let credentials = Credentials::of(&request.headers)?.ok_or(Denied::NoLogin)?;
        Ok((
            self.verifier.servers(&credentials).join(","),
            self.verifier.authenticate_credentials(credentials).await?.0,
        ))
    }

    /// # Errors
    /// As [`Access::user`], or if the sender is not authorized on the group. Exempt requests pass.
    pub async fn require_on_group(
        &self,
        request: &Parts,
        operation: Operation,
        group: &str,
    ) -> Result<(), Denied> {
        if self.exempts(request) {
            return Ok(());
        }
        self.require(&self.user(request).await?, operation, ResourceType::Group, group).await
    }

    /// # Errors
    /// If the user is not authorized for the operation on the resource.
    pub async fn require(
        &self,
        user: &User,
        operation: Operation,
        resource_type: ResourceType,
        name: &str,
    ) -> Result<(), Denied> {
        let User { principal, address, .. } = user;
        if self.super_users.contains(principal) {
            return Ok(());
        }
        let is_allowed = match self.acls.rules().await {
            AclState::Acls(acls) => Authorizer::new([], false).allows(
                &acls,
                principal,
                *address,
                operation,
                resource_type,
                name,
            ),
            AclState::NoAuthorizer => true,
            AclState::Unknown(reason) => {
                return Err(Denied::Unavailable(format!(
                    "the cluster's ACLs cannot be read: {reason}"
                )));
            }
        };
        if is_allowed { Ok(()) } else { Err(Denied::lacks(user, operation, resource_type, name)) }
    }
}

/// Serves `router` as [`http_server::serve`] does; with `access`, also over TLS.
pub fn serve(
    access: Option<&Access>,
    listener: TcpListener,
    router: Router,
    limits: Limits,
    shutdown: CancellationToken,
) -> impl Future<Output = ()> + Send + use<> {
    let https = access.map(|access| access.https.clone());
    async move {
        match https {
            Some(https) => https.serve(listener, router, limits, shutdown).await,
            None => http_server::serve(listener, router, limits, shutdown).await,
        }
    }
}
