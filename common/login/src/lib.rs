//! The cluster's logins and ACLs for the HTTP API of one of its clients: a Connect worker, a schema registry, a Streams worker.
//!
//! [`Access`] serves a port with TLS, has the brokers verify passwords and tokens, and decides by the brokers' ACLs.
//!
//! It must not know the routes, or which right each of them needs.
//!
//! Invariants:
//!
//! * While the ACLs cannot be read, only super users have a right.
//! * A password or token goes to the configured brokers only, and is kept nowhere but in what [`Access::login_of`] returns.

mod brokers;
mod rights;
mod settings;
#[cfg(test)]
mod tests;

use axum::Router;
use axum::http::request::Parts;
use client::{Client, ClientConfig, ClientSecurity};
use http_server::login::{Credentials, Logins, is_plain};
use http_server::{Https, Limits};
use reqwest::ClientBuilder;
use security::Principal;
use security::acl::Authorizer;
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;
use transport::Properties;

use brokers::Brokers;
pub use http_server::login::{Denied, User};
use rights::{Rights, Rules};
pub use security::acl::{Operation, ResourceType};
pub use settings::{AUTHENTICATION, is_key};
use settings::{Mode, Settings};
pub use transport::SettingsError;

/// Who may use an API.
#[derive(Debug)]
pub struct Access {
    mode: Mode,
    https: Https,
    logins: Logins,
    brokers: Brokers,
    rights: Rights,
    super_users: Vec<Principal>,
}

impl Access {
    /// From the keys of this crate and those of Kafka's clients; `None` for an open API. No broker is asked yet.
    ///
    /// # Errors
    /// When a key is wrong, or there is no certificate for the port.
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
            brokers: Brokers::new(settings, security.clone()),
            rights: Rights::new(Client::with_security(config, security)),
            super_users,
        }))
    }

    /// False with `rest.authentication=optional`: the API then advertises `http://`.
    pub fn requires_tls(&self) -> bool {
        self.mode == Mode::Cluster
    }

    /// Whether a request may do everything without a login: it has no TLS, and TLS is optional.
    pub fn exempts(&self, request: &Parts) -> bool {
        !self.requires_tls() && is_plain(request)
    }

    /// Who sent a request.
    ///
    /// # Errors
    /// When it has no TLS, no login or a wrong one, or when the brokers cannot be asked.
    pub async fn user(&self, request: &Parts) -> Result<User, Denied> {
        self.logins.user(request, |credentials| self.brokers.verify(credentials)).await
    }

    /// The brokers and the login with which a client acts as the sender of a request.
    ///
    /// # Errors
    /// As [`Access::user`], and when the request has no password or token: nobody but its owner can log in with a certificate.
    pub async fn login_of(&self, request: &Parts) -> Result<(String, ClientSecurity), Denied> {
        self.user(request).await?;
        let credentials = Credentials::of(&request.headers)?.ok_or(Denied::NoLogin)?;
        Ok((self.brokers.bootstrap(), self.brokers.accepted(credentials).await?.0))
    }

    /// # Errors
    /// As [`Access::user`], and unless the sender of `request` may do the operation on this group. An exempt request passes.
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
    /// Unless the user may do the operation on the resource of this type and name.
    pub async fn require(
        &self,
        user: &User,
        operation: Operation,
        of: ResourceType,
        name: &str,
    ) -> Result<(), Denied> {
        let User { principal, address, .. } = user;
        if self.super_users.contains(principal) {
            return Ok(());
        }
        let is_allowed = match self.rights.rules().await {
            Rules::Acls(acls) => {
                Authorizer::new([], false).allows(&acls, principal, *address, operation, of, name)
            }
            Rules::NoAuthorizer => true,
            Rules::Unknown(why) => {
                return Err(Denied::Unavailable(format!(
                    "the cluster's ACLs cannot be read: {why}"
                )));
            }
        };
        if is_allowed { Ok(()) } else { Err(Denied::lacks(user, operation, of, name)) }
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

/// A client for requests to the other instances of an API. It has this one's certificate also while this one is open, since others
/// may be protected.
///
/// # Errors
/// When the `ssl.*` keys are wrong.
pub fn peer_client(
    properties: &Properties,
    configure: impl FnOnce(ClientBuilder) -> ClientBuilder,
) -> Result<reqwest::Client, SettingsError> {
    let tls = settings::tls(properties);
    let builder = match tls.is_empty() {
        true => transport::http::plain(),
        false => transport::http::client(&tls)?,
    };
    let builder = configure(builder.redirect(reqwest::redirect::Policy::none()));
    builder.build().map_err(|why| SettingsError::new("ssl.*", why))
}
