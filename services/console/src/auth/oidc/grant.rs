//! [`Grant`]: the tokens of one session, and their refresh.

use std::sync::Arc;
use std::time::{Duration, Instant};

use http_login::delegation::Claims;
use http_server::login::Credentials;
use tokio::sync::Mutex;

use super::provider::Metadata;
use super::tokens::Tokens;
use super::{OidcError, RelyingParty};
use crate::auth::LoginError;

/// The lifetime of a token that states none.
const DEFAULT_LIFETIME: Duration = Duration::from_mins(5);
const MAX_LIFETIME: Duration = Duration::from_hours(24);
/// Pages wait for a refresh, so a provider that hangs must not delay each of them.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

pub(in crate::auth) struct Grant {
    party: Arc<RelyingParty>,
    metadata: Arc<Metadata>,
    id_token: String,
    state: Arc<Mutex<TokenState>>,
}

impl Grant {
    pub(super) fn new(
        party: Arc<RelyingParty>,
        metadata: Metadata,
        id_token: String,
        tokens: Tokens,
        now: Instant,
    ) -> Self {
        let state = Arc::new(Mutex::new(TokenState::new(tokens, now)));
        Self { party, metadata: Arc::new(metadata), id_token, state }
    }

    /// Returns the access token, after a refresh if one is due. An error ends the session.
    pub(in crate::auth) async fn credentials(
        &self,
        now: Instant,
    ) -> Result<Credentials, LoginError> {
        let mut state = Arc::clone(&self.state).lock_owned().await;
        let Some(token) = state.due_refresh_token(now) else { return state.credentials(now) };
        let party = Arc::clone(&self.party);
        let metadata = Arc::clone(&self.metadata);
        // A refresh token may be valid only once, so its successor must be stored even if the
        // browser abandons this request.
        let refresh = tokio::spawn(async move {
            let result = party.provider.refresh(&metadata, token).await;
            if let Err(error) = result.and_then(|it| state.on_refresh(it, &party.user_claim, now)) {
                state.on_failure(error, now)?;
            }
            state.credentials(now)
        });
        refresh.await.unwrap_or(Err(LoginError::ExpiredToken))
    }

    pub(in crate::auth) fn id_token(&self) -> &str {
        &self.id_token
    }

    /// Returns the page that ends the user's session at the provider, if it has one.
    pub(in crate::auth) fn logout_url(&self) -> Option<String> {
        self.party.provider.logout_url(&self.metadata, Some(&self.id_token))
    }
}

/// Decides when to refresh a token and when to stop using it. No I/O.
struct TokenState {
    /// Absent after the grant has ended.
    tokens: Option<Tokens>,
    refresh_at: Instant,
    expires_at: Instant,
}

impl TokenState {
    fn new(tokens: Tokens, now: Instant) -> Self {
        let lifetime = tokens.lifetime.unwrap_or(DEFAULT_LIFETIME).min(MAX_LIFETIME);
        // The second half is for long requests, and for retries while the provider is down.
        Self { tokens: Some(tokens), refresh_at: now + lifetime / 2, expires_at: now + lifetime }
    }

    fn credentials(&self, now: Instant) -> Result<Credentials, LoginError> {
        match &self.tokens {
            Some(tokens) if now < self.expires_at => {
                Ok(Credentials::Bearer { token: tokens.access.clone() })
            }
            _ => Err(LoginError::ExpiredToken),
        }
    }

    fn due_refresh_token(&self, now: Instant) -> Option<String> {
        if now < self.refresh_at {
            return None;
        }
        self.tokens.as_ref()?.refresh.clone()
    }

    fn on_refresh(
        &mut self,
        mut new: Tokens,
        user_claim: &str,
        now: Instant,
    ) -> Result<(), OidcError> {
        let Some(old) = self.tokens.take() else { return Ok(()) };
        // The session's caches and audit lines belong to the user who logged in.
        if Claims::of(&old.access).text(user_claim) != Claims::of(&new.access).text(user_claim) {
            return Err(OidcError::UserChanged);
        }
        new.refresh = new.refresh.or(old.refresh);
        *self = Self::new(new, now);
        Ok(())
    }

    /// Schedules a retry, or ends the grant and returns the error.
    fn on_failure(&mut self, error: OidcError, now: Instant) -> Result<(), OidcError> {
        if error.ends_grant() || now >= self.expires_at {
            self.tokens = None;
            return Err(error);
        }
        tracing::warn!(
            error = error.to_string(),
            "cannot refresh a token; using it until it expires"
        );
        self.refresh_at = self.expires_at.min(now + RETRY_INTERVAL);
        Ok(())
    }
}
