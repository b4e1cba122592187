//! OpenID Connect's authorization code flow, with PKCE.
//!
//! 1. [`RelyingParty::begin`] sends the browser to the provider, with a signed cookie (`pending`).
//! 2. The provider sends it back with a code. [`RelyingParty::finish`] checks the state and the
//!    issuer, exchanges the code for tokens, and validates the ID token.
//! 3. The caller presents the access token to the brokers, which decide who the user is.
//! 4. The session's [`Grant`] refreshes the access token.
//!
//! Each login reads the provider's metadata and keys. The console therefore starts while the
//! provider is down, and has no cache that a key rotation could make stale. Access and refresh
//! tokens never reach the browser.

mod error;
mod grant;
mod pending;
mod provider;
#[cfg(test)]
mod tests;
mod tokens;

use std::sync::Arc;
use std::time::Instant;

use http_login::delegation::Claims;
use http_server::login::Credentials;
use jiff::Timestamp;
use security::sasl::oauth::{Expected, KeySet, TokenError};

pub(crate) use error::OidcError;
pub(super) use grant::Grant;
use pending::{PendingLogin, PendingLogins};
use provider::Provider;

use super::{LoginError, OidcConfig};
use crate::{ConsoleConfig, Params, StartError};

const CLOCK_SKEW_MS: i64 = 60_000;

/// The console as a client of one provider.
pub(super) struct RelyingParty {
    provider: Provider,
    pending: PendingLogins,
    user_claim: String,
}

impl RelyingParty {
    pub(super) fn new(
        config: &OidcConfig,
        console: &ConsoleConfig,
    ) -> Result<Arc<Self>, StartError> {
        let public_url = console.public_url.clone();
        let public_url = public_url.ok_or(StartError::SingleSignOnRequires("--public-url"))?;
        Ok(Arc::new(Self {
            provider: Provider::new(config.clone(), public_url)?,
            pending: PendingLogins::new(),
            user_claim: console.user_claim.clone(),
        }))
    }

    /// Starts a login that leads to the page `next`. Returns the provider's URL and the cookie.
    ///
    /// After a logout, the provider is asked to authenticate the user even if it has a session.
    pub(super) async fn begin(
        &self,
        next: &str,
        has_logged_out: bool,
    ) -> Result<(String, String), LoginError> {
        let metadata = self.provider.discover().await?;
        let (login, cookie) = self.pending.start(next, Timestamp::now());
        Ok((self.provider.authorization_url(&metadata, login, has_logged_out), cookie))
    }

    /// Returns the page that the user requested, if `response` belongs to the login in `cookie`.
    pub(super) fn next_page(&self, cookie: &str, response: &Params) -> Option<String> {
        self.resume(cookie, response).map(|login| login.next)
    }

    /// Completes the login in `cookie`, given the query with which the browser returned.
    pub(super) async fn finish(
        self: &Arc<Self>,
        cookie: &str,
        response: &Params,
    ) -> Result<(Credentials, Grant), LoginError> {
        let login = self.resume(cookie, response).ok_or(OidcError::State)?;
        if let Some(code) = response.get("error") {
            return Err(OidcError::rejected(code, response.get("error_description")).into());
        }
        let metadata = self.provider.discover().await?;
        metadata.check_response_issuer(response.get("iss"))?;
        let code = response.get("code").ok_or(OidcError::Missing("authorization code"))?;

        let requested_at = Instant::now();
        let mut tokens = self.provider.exchange_code(&metadata, code, login.verifier).await?;
        let id_token = tokens.id.take().ok_or(OidcError::Missing("ID token"))?;
        let keys = self.provider.keys(&metadata).await?;
        self.check_id_token(&id_token, &keys, &login.nonce).map_err(OidcError::IdToken)?;
        let credentials = Credentials::Bearer { token: tokens.access.clone() };
        Ok((credentials, Grant::new(Arc::clone(self), metadata, id_token, tokens, requested_at)))
    }

    /// Returns the provider's logout page, if it has one, for a user who has no [`Grant`].
    pub(super) async fn logout_url(&self) -> Result<Option<String>, LoginError> {
        Ok(self.provider.logout_url(&self.provider.discover().await?, None))
    }

    fn resume(&self, cookie: &str, response: &Params) -> Option<PendingLogin> {
        let login = self.pending.resume(cookie, Timestamp::now());
        login.filter(|login| response.get("state") == Some(&login.state))
    }

    fn check_id_token(&self, token: &str, keys: &KeySet, nonce: &str) -> Result<(), TokenError> {
        let OidcConfig { issuer, client_id, .. } = &self.provider.config;
        let expected = Expected {
            issuer: Some(issuer.clone()),
            audiences: vec![client_id.clone()],
            clock_skew_ms: CLOCK_SKEW_MS,
            subject_claim: "sub".to_owned(),
        };
        expected.check(token, keys, Timestamp::now().as_millisecond())?;
        let claims = Claims::of(token);
        if claims.text("nonce") != Some(nonce) {
            return Err(TokenError::Claim("nonce".to_owned()));
        }
        // A token for several audiences must name the client that requested it.
        let has_other_audiences = claims.0["aud"].as_array().is_some_and(|all| all.len() > 1);
        if claims.text("azp").map_or(has_other_audiences, |party| party != client_id) {
            return Err(TokenError::Claim("azp".to_owned()));
        }
        Ok(())
    }
}
