//! Starts, checks and ends sessions, and reports them to the audit log.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use axum::http::HeaderMap;
use client::{Client, ClientConfig, ClientSecurity, SecurityProtocol};
use http_login::delegation::{Claims, Identity, Verifier, VerifyError};
use http_server::login::Credentials;
use parking_lot::Mutex;
use security::sasl::Mechanism;
use serde::Serialize;
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;

use super::oidc::{Grant, RelyingParty};
use super::proxy::Proxy;
use super::session::{Entry, Session, Sessions, random_token};
use super::{LoginError, SingleSignOn};
use crate::audit::LoginLog;
use crate::sender::Sender;
use crate::{ConsoleConfig, StartError};

/// Limits the CPU time and broker connections that unauthenticated clients can use.
const MAX_CONCURRENT_LOGINS: usize = 4;
/// Attempts are not limited, so the token must be too long to guess.
const MIN_ACCESS_TOKEN_CHARS: usize = 16;
const EXPIRY_INTERVAL: Duration = Duration::from_mins(1);
/// Brokers keep a connection authenticated after its credentials are revoked, so sessions
/// authenticate again on a new one.
const RECHECK_INTERVAL: Duration = Duration::from_mins(1);
/// The name of a user whose token is opaque or lacks the user claim.
const UNNAMED_USER: &str = "OAuth user";

enum Mode {
    /// Everyone acts with the configured identity.
    Shared(Arc<Session>),
    /// Users who enter this access token act with the configured identity.
    Token(String, Identity),
    /// Each user acts with their own credentials.
    Login(Box<Verifier>, CredentialSource),
}

enum CredentialSource {
    Form,
    Oidc(Arc<RelyingParty>),
    Proxy(Proxy),
}

/// The way in which users log in.
#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum LoginMethod {
    None,
    AccessToken,
    Password,
    OauthToken,
    Oidc,
    Proxy,
}

impl Mode {
    fn new(config: &ConsoleConfig) -> Result<Self, StartError> {
        // A user is waiting, so an early error is more useful than a long retry.
        let client = ClientConfig {
            request_timeout_ms: 10_000,
            retry_timeout_ms: 2_000,
            connect_timeout_ms: 5_000,
            ..ClientConfig::new(&config.bootstrap).with_client_id("vltava-console")
        };
        client.validate()?;
        let verifier = Verifier::new(&config.properties, &client)?;
        let source = match &config.single_sign_on {
            None => CredentialSource::Form,
            Some(_)
                if verifier.as_ref().is_none_or(|it| it.mechanism != Mechanism::OauthBearer) =>
            {
                return Err(StartError::SingleSignOnRequires(
                    "a SASL security.protocol and sasl.mechanism=OAUTHBEARER in --command-config, \
                     so that the brokers apply each user's ACLs",
                ));
            }
            Some(SingleSignOn::Oidc(oidc)) => {
                CredentialSource::Oidc(RelyingParty::new(oidc, config)?)
            }
            Some(SingleSignOn::Proxy(proxy)) => CredentialSource::Proxy(Proxy::new(proxy, config)?),
        };
        if let Some(verifier) = verifier {
            return Ok(Self::Login(Box::new(verifier), source));
        }
        let security = ClientSecurity::from_properties(&config.properties)?;
        let identity = Identity {
            client: Client::with_security(client, security),
            credentials: None,
            brokers: Vec::new(),
        };
        match config.access_token.as_deref().map(str::trim) {
            Some(token) if token.chars().count() < MIN_ACCESS_TOKEN_CHARS => {
                Err(StartError::ShortAccessToken(MIN_ACCESS_TOKEN_CHARS))
            }
            Some(token) => Ok(Self::Token(token.to_owned(), identity)),
            None => Ok(Self::Shared(Session::new(identity, None, None))),
        }
    }

    /// Returns the mechanism's name in the audit log.
    fn name(&self) -> &'static str {
        match self {
            Self::Shared(_) => "none",
            Self::Token(..) => "access-token",
            Self::Login(verifier, CredentialSource::Form) => verifier.mechanism.name(),
            Self::Login(_, CredentialSource::Oidc(_)) => "oidc",
            Self::Login(_, CredentialSource::Proxy(_)) => "proxy",
        }
    }
}

pub(crate) struct Authenticator {
    /// CSRF token of the login form.
    pub(crate) csrf_token: String,
    mode: Mode,
    user_claim: String,
    sessions: Mutex<Sessions>,
    logins: Semaphore,
    log: LoginLog,
}

impl Authenticator {
    pub(crate) fn new(config: &ConsoleConfig) -> Result<Self, StartError> {
        let mode = Mode::new(config)?;
        Ok(Self {
            csrf_token: random_token(),
            log: LoginLog::new(mode.name()),
            mode,
            user_claim: config.user_claim.clone(),
            sessions: Mutex::default(),
            logins: Semaphore::new(MAX_CONCURRENT_LOGINS),
        })
    }

    pub(crate) fn method(&self) -> LoginMethod {
        match &self.mode {
            Mode::Shared(_) => LoginMethod::None,
            Mode::Token(..) => LoginMethod::AccessToken,
            Mode::Login(_, CredentialSource::Oidc(_)) => LoginMethod::Oidc,
            Mode::Login(_, CredentialSource::Proxy(_)) => LoginMethod::Proxy,
            Mode::Login(verifier, CredentialSource::Form) => match verifier.mechanism {
                Mechanism::OauthBearer => LoginMethod::OauthToken,
                _ => LoginMethod::Password,
            },
        }
    }

    /// Returns whether users must log in, with Kafka credentials or the access token.
    pub(crate) fn has_login(&self) -> bool {
        !matches!(self.mode, Mode::Shared(_))
    }

    /// Returns whether each user acts with their own Kafka credentials.
    pub(crate) fn has_user_credentials(&self) -> bool {
        matches!(self.mode, Mode::Login(..))
    }

    /// Returns whether a user stays logged out. A proxy logs them in again unless it is told.
    pub(crate) fn has_logout(&self) -> bool {
        self.has_login() && self.proxy().is_none_or(|proxy| proxy.logout_url.is_some())
    }

    /// Returns whether the token may travel without TLS: it protects a cluster that has neither
    /// TLS nor authentication, so it reveals nothing that the same network does not.
    pub(crate) fn allows_plaintext(&self) -> bool {
        matches!(&self.mode, Mode::Token(_, identity)
            if identity.client.security().protocol() == SecurityProtocol::Plaintext)
    }

    pub(super) fn oidc(&self) -> Option<&Arc<RelyingParty>> {
        let Mode::Login(_, CredentialSource::Oidc(oidc)) = &self.mode else { return None };
        Some(oidc)
    }

    pub(super) fn proxy(&self) -> Option<&Proxy> {
        let Mode::Login(_, CredentialSource::Proxy(proxy)) = &self.mode else { return None };
        Some(proxy)
    }

    /// Returns the session of a request whose cookie is `id`. Behind an authenticating proxy, the
    /// session may be a new one, and a request without a valid token is an error.
    pub(crate) async fn authenticate(
        &self,
        id: &str,
        sender: Sender,
        headers: &HeaderMap,
    ) -> Result<Option<Arc<Session>>, LoginError> {
        let Some(proxy) = self.proxy() else {
            return Ok(self.session(id, sender.address, Instant::now()).await);
        };
        let token = proxy.token(sender, headers);
        let token = token.inspect_err(|error| self.log_failure(None, sender.address, error))?;
        self.forwarded_session(id, token, sender.address).await.map(Some)
    }

    /// Continues the session `id` if `token` belongs to its user, or else starts another.
    async fn forwarded_session(
        &self,
        id: &str,
        token: &str,
        address: IpAddr,
    ) -> Result<Arc<Session>, LoginError> {
        let claims = Claims::of(token);
        let log_failure =
            |error: &LoginError| self.log_failure(claims.text(&self.user_claim), address, error);
        if claims.time_left(SystemTime::now()) == Some(Duration::ZERO) {
            log_failure(&LoginError::ExpiredToken);
            return Err(LoginError::ExpiredToken);
        }
        let credentials = Credentials::Bearer { token: token.to_owned() };
        let previous = self.sessions.lock().get(id, Instant::now());
        if let Some(session) = previous
            && let Mode::Login(verifier, _) = &self.mode
            && let Some(Credentials::Bearer { token: current }) = session.identity().credentials
        {
            if current.as_bytes().ct_eq(token.as_bytes()).into() {
                let session = self.session(id, address, Instant::now()).await;
                return session.ok_or(VerifyError::RejectedToken.into());
            }
            if claims.is_same_user(&Claims::of(&current), &self.user_claim) {
                let brokers = session.identity().brokers;
                let identity = match verifier.verify(credentials.clone(), brokers.clone()).await {
                    // The session survives an outage. Each server still validates the token.
                    Err(VerifyError::ClusterUnavailable(_)) => {
                        verifier.identity(credentials, brokers)
                    }
                    result => result,
                };
                session.set_identity(identity.map_err(LoginError::from).inspect_err(log_failure)?);
                return Ok(session);
            }
            self.end(&session, address, Some("the proxy forwarded another token"));
        }
        self.log_in(credentials, None, address).await
    }

    /// Returns the session, unless it has expired or its credentials are no longer valid.
    async fn session(&self, id: &str, address: IpAddr, now: Instant) -> Option<Arc<Session>> {
        if let Mode::Shared(session) = &self.mode {
            return Some(Arc::clone(session));
        }
        let session = self.sessions.lock().get(id, now)?;
        if let Err(error) = self.revalidate(&session, now).await {
            self.end(&session, address, Some(&error.to_string()));
            return None;
        }
        Some(session)
    }

    /// Refreshes the session's token and verifies its credentials again, when each is due.
    async fn revalidate(&self, session: &Session, now: Instant) -> Result<(), LoginError> {
        let Mode::Login(verifier, _) = &self.mode else { return Ok(()) };
        let mut checked_at = session.checked_at.lock().await;
        if let Some(grant) = &session.grant {
            let credentials = grant.credentials(now).await?;
            if session.identity().credentials.as_ref() != Some(&credentials) {
                session.set_identity(verifier.identity(credentials, session.identity().brokers)?);
            }
        }
        if now.saturating_duration_since(*checked_at) >= RECHECK_INTERVAL
            && let Some(credentials) = session.identity().credentials
        {
            match verifier.verify(credentials, session.identity().brokers).await {
                Ok(Identity { brokers, .. }) => {
                    session.set_identity(Identity { brokers, ..session.identity() });
                }
                // An outage must not log out the users who are investigating it.
                Err(VerifyError::ClusterUnavailable(_)) => {}
                Err(error) => return Err(error.into()),
            }
            *checked_at = now;
        }
        Ok(())
    }

    async fn verify(&self, credentials: Credentials) -> Result<Identity, LoginError> {
        match (&self.mode, credentials) {
            (Mode::Login(verifier, _), credentials) => {
                let _permit = self.logins.acquire().await;
                Ok(verifier.verify(credentials, Vec::new()).await?)
            }
            (Mode::Token(expected, identity), Credentials::Bearer { token })
                if token.trim().as_bytes().ct_eq(expected.as_bytes()).into() =>
            {
                Ok(identity.clone())
            }
            _ => Err(LoginError::WrongAccessToken),
        }
    }

    /// Verifies the credentials and starts a session.
    pub(super) async fn log_in(
        &self,
        credentials: Credentials,
        grant: Option<Grant>,
        address: IpAddr,
    ) -> Result<Arc<Session>, LoginError> {
        let user = match &credentials {
            Credentials::Basic { user, .. } => Some(user.clone()),
            Credentials::Bearer { token } if self.has_user_credentials() => {
                let mut tokens =
                    [token.as_str()].into_iter().chain(grant.iter().map(Grant::id_token));
                tokens.find_map(|it| Claims::of(it).text(&self.user_claim).map(str::to_owned))
            }
            _ => None,
        };
        let identity = self.verify(credentials).await;
        let identity = identity.inspect_err(|it| self.log_failure(user.as_deref(), address, it))?;
        let user = user.or_else(|| self.has_user_credentials().then(|| UNNAMED_USER.to_owned()));
        let session = Session::new(identity, user, grant);
        self.remove_expired();
        let evicted = self.sessions.lock().insert(Arc::clone(&session), address, Instant::now());
        self.log_ended(evicted, "the console has reached its session limit");
        self.log.login(session.user(), address);
        Ok(session)
    }

    pub(super) fn log_failure(&self, user: Option<&str>, address: IpAddr, error: &LoginError) {
        self.log.failure(user, address, &error.to_string());
    }

    /// Ends a session. Returns the page that also logs the user out of the provider or the proxy.
    pub(super) fn log_out(&self, session: &Session, address: IpAddr) -> Option<String> {
        self.end(session, address, None);
        match &session.grant {
            Some(grant) => grant.logout_url(),
            None => self.proxy()?.logout_url.clone(),
        }
    }

    fn end(&self, session: &Session, address: IpAddr, cause: Option<&str>) {
        if self.sessions.lock().remove(&session.id) {
            self.log.logout(session.user(), address, cause);
        }
    }

    pub(crate) fn log_out_user(&self, name: &str) {
        let removed = self.sessions.lock().remove_user(name);
        self.log_ended(removed, "the user's password was revoked");
    }

    fn remove_expired(&self) {
        let expired = self.sessions.lock().remove_expired(Instant::now());
        self.log_ended(expired, "the session has expired");
    }

    fn log_ended(&self, entries: impl IntoIterator<Item = Entry>, cause: &str) {
        for entry in entries {
            self.log.logout(entry.session.user(), entry.address, Some(cause));
        }
    }

    /// Releases the credentials and connections of abandoned sessions. Never returns.
    pub(crate) async fn expire_sessions(&self) {
        loop {
            tokio::time::sleep(EXPIRY_INTERVAL).await;
            self.remove_expired();
        }
    }
}

#[cfg(test)]
mod tests;
