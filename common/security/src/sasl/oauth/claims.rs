//! Validation of token claims.

use serde_json::{Map, Value};

use super::{KeySet, Token, TokenError};
use crate::sasl::Proved;

/// The rules for signed tokens.
#[derive(Debug, Clone)]
pub struct Expected {
    /// Required value of `iss`.
    pub issuer: Option<String>,
    /// Accepted values of `aud`. If empty, a token with that claim is meant for another service and
    /// is rejected.
    pub audiences: Vec<String>,
    /// Allowed clock skew of the provider.
    pub clock_skew_ms: i64,
    /// The claim with the user's name.
    pub subject_claim: String,
}

/// The rules for unsigned tokens, which any client can forge.
#[derive(Debug, Clone)]
pub struct Unsecured {
    /// The claim with the user's name.
    pub subject_claim: String,
    /// The claim with the scopes.
    pub scope_claim: String,
    /// The scopes that a token must have.
    pub required_scopes: Vec<String>,
    /// Allowed clock skew of the client.
    pub clock_skew_ms: i64,
}

impl Expected {
    /// Checks the signature, then the claims.
    pub fn check(&self, token: &str, keys: &KeySet, now_ms: i64) -> Result<Proved, TokenError> {
        let token = Token::parse(token)?;
        keys.verify(&token)?;
        let claims = Claims(token.claims()?);
        claims.time("iat")?.ok_or_else(|| invalid_claim("iat"))?;
        if self.issuer.as_deref().is_some_and(|issuer| claims.text("iss") != Some(issuer)) {
            return Err(invalid_claim("iss"));
        }
        let is_accepted =
            |audience: &str| self.audiences.iter().any(|accepted| accepted == audience);
        let has_audience = claims.0.contains_key("aud") || !self.audiences.is_empty();
        if has_audience && !claims.texts("aud").any(is_accepted) {
            return Err(invalid_claim("aud"));
        }
        claims.authenticate(&self.subject_claim, now_ms, self.clock_skew_ms)
    }
}

impl Unsecured {
    /// Checks that the token has no signature, then the claims.
    pub fn check(&self, token: &str, now_ms: i64) -> Result<Proved, TokenError> {
        let token = Token::parse(token)?;
        if token.header.alg != "none" || !token.signature.is_empty() {
            return Err(TokenError::Algorithm);
        }
        let claims = Claims(token.claims()?);
        if claims.time("iat")?.is_some_and(|at| at > now_ms.saturating_add(self.clock_skew_ms)) {
            return Err(invalid_claim("iat"));
        }
        let identity = claims.authenticate(&self.subject_claim, now_ms, self.clock_skew_ms)?;
        let has_scope =
            |scope: &String| claims.texts(&self.scope_claim).any(|granted| granted.trim() == scope);
        self.required_scopes.iter().all(has_scope).then_some(identity).ok_or(TokenError::Scope)
    }
}

struct Claims(Map<String, Value>);

impl Claims {
    fn text(&self, name: &str) -> Option<&str> {
        self.0.get(name)?.as_str()
    }

    /// Returns the values of a string or string-array claim.
    fn texts(&self, name: &str) -> impl Iterator<Item = &str> {
        let list = self.0.get(name).and_then(Value::as_array).into_iter().flatten();
        self.text(name).into_iter().chain(list.filter_map(Value::as_str))
    }

    /// Returns a time claim in milliseconds since the Unix epoch.
    fn time(&self, name: &str) -> Result<Option<i64>, TokenError> {
        let seconds =
            self.0.get(name).map(|value| value.as_f64().ok_or_else(|| invalid_claim(name)));
        Ok(seconds.transpose()?.map(|seconds| (seconds * 1000.0) as i64))
    }

    /// Returns the token's subject if the token is currently valid.
    fn authenticate(&self, subject: &str, now_ms: i64, skew_ms: i64) -> Result<Proved, TokenError> {
        let expires_ms = self.time("exp")?.ok_or_else(|| invalid_claim("exp"))?;
        if now_ms.saturating_sub(skew_ms) >= expires_ms {
            return Err(TokenError::Expired);
        }
        if self
            .time("nbf")?
            .is_some_and(|not_before_ms| not_before_ms > now_ms.saturating_add(skew_ms))
        {
            return Err(invalid_claim("nbf"));
        }
        let name = self.text(subject).map(str::trim).filter(|name| !name.is_empty());
        let user = Proved::user(name.ok_or_else(|| invalid_claim(subject))?);
        Ok(Proved { expires_ms: Some(expires_ms), ..user })
    }
}

fn invalid_claim(claim: &str) -> TokenError {
    TokenError::Claim(claim.to_owned())
}
