//! Server side of OAUTHBEARER (RFC 7628) with JSON Web Tokens.

mod claims;
mod keys;
#[cfg(test)]
mod tests;
mod token;

pub use claims::{Expected, Unsecured};
pub use keys::{KeySet, KeySetError};
pub use token::Token;

use super::SaslError;
use super::scram::text::split_header;

/// Reason for rejecting a token. The client sees only [`TokenError::status`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum TokenError {
    /// The token is not a well-formed JWT.
    #[error("the token is not a JSON Web Token")]
    Malformed,
    /// The token is unsigned, or uses a symmetric or otherwise unaccepted algorithm.
    #[error("the token's algorithm is not accepted")]
    Algorithm,
    /// The key set has no key for it.
    #[error("the identity provider has no key with the token's key id and algorithm")]
    UnknownKey,
    /// The signature is invalid.
    #[error("the token's signature is wrong")]
    Signature,
    /// The token has expired.
    #[error("the token has expired")]
    Expired,
    /// A claim is missing, of a wrong type, or not as expected.
    #[error("the token's claim `{0}` is missing or not as expected")]
    Claim(String),
    /// It lacks a scope that is required.
    #[error("the token lacks a required scope")]
    Scope,
}

impl TokenError {
    /// Returns the RFC 6750 error code.
    pub fn status(&self) -> &'static str {
        if *self == Self::Scope { "insufficient_scope" } else { "invalid_token" }
    }
}

/// A client's first message. Its extensions are ignored.
pub(super) struct Bearer<'a> {
    pub(super) authorization_id: Option<String>,
    pub(super) token: &'a str,
}

impl<'a> Bearer<'a> {
    pub(super) fn parse(message: &'a [u8]) -> Result<Self, SaslError> {
        let message =
            str::from_utf8(message).map_err(|_| SaslError::Malformed("it is not UTF-8"))?;
        let (authorization_id, rest) = split_header(message)?;
        let pairs = rest.strip_prefix('\x01').and_then(|rest| rest.strip_suffix("\x01\x01"));
        let mut pairs = pairs.unwrap_or_default().split('\x01');
        match pairs.find_map(|pair| pair.strip_prefix("auth=")?.split_once(' ')) {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => {
                Ok(Self { authorization_id, token: token.trim_start() })
            }
            _ => Err(SaslError::Malformed("it has no bearer token")),
        }
    }
}
