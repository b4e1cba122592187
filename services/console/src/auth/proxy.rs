//! Reads the token that an authenticating proxy forwards.
//!
//! Headers that only name a user are ignored: the brokers could not apply that user's ACLs.

use axum::http::{HeaderMap, HeaderName};
use http_login::delegation::VerifyError;

use super::{LoginError, ProxyConfig};
use crate::sender::Sender;
use crate::{ConsoleConfig, StartError};

pub(super) struct Proxy {
    header: HeaderName,
    pub(super) logout_url: Option<String>,
}

impl Proxy {
    pub(super) fn new(config: &ProxyConfig, console: &ConsoleConfig) -> Result<Self, StartError> {
        if console.trusted_proxies.is_empty() {
            return Err(StartError::SingleSignOnRequires("--trusted-proxy"));
        }
        let invalid = |_| StartError::SingleSignOnRequires("a header name in --proxy-token-header");
        let header = config.token_header.parse().map_err(invalid)?;
        Ok(Self { header, logout_url: config.logout_url.clone().map(String::from) })
    }

    pub(super) fn token<'a>(
        &self,
        sender: Sender,
        headers: &'a HeaderMap,
    ) -> Result<&'a str, LoginError> {
        if !sender.is_trusted_proxy {
            return Err(LoginError::UntrustedProxy);
        }
        let mut values = headers.get_all(&self.header).iter();
        let (Some(value), None) = (values.next(), values.next()) else {
            return Err(LoginError::NoForwardedToken(self.header.to_string()));
        };
        let value = value.to_str().map_err(|_| VerifyError::Malformed)?;
        match value.split_once(' ') {
            Some((scheme, token)) if scheme.eq_ignore_ascii_case("bearer") => Ok(token.trim()),
            Some(_) => Err(VerifyError::Malformed.into()),
            None => Ok(value),
        }
    }
}
