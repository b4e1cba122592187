//! Replaces `oidc` in a build without that feature. Its types have no values.

use std::sync::Arc;
use std::time::Instant;

use http_server::login::Credentials;

use super::{LoginError, OidcConfig};
use crate::{ConsoleConfig, Params, StartError};

pub(super) struct RelyingParty(!);

impl RelyingParty {
    pub(super) fn new(_: &OidcConfig, _: &ConsoleConfig) -> Result<Arc<Self>, StartError> {
        Err(StartError::SingleSignOnRequires("a build with the cargo feature `oidc`"))
    }

    pub(super) async fn begin(&self, _: &str, _: bool) -> Result<(String, String), LoginError> {
        match self.0 {}
    }

    pub(super) async fn logout_url(&self) -> Result<Option<String>, LoginError> {
        match self.0 {}
    }

    pub(super) fn next_page(&self, _: &str, _: &Params) -> Option<String> {
        match self.0 {}
    }

    pub(super) async fn finish(
        &self,
        _: &str,
        _: &Params,
    ) -> Result<(Credentials, Grant), LoginError> {
        match self.0 {}
    }
}

pub(super) struct Grant(!);

impl Grant {
    pub(super) async fn credentials(&self, _: Instant) -> Result<Credentials, LoginError> {
        match self.0 {}
    }

    pub(super) fn id_token(&self) -> &str {
        match self.0 {}
    }

    pub(super) fn logout_url(&self) -> Option<String> {
        match self.0 {}
    }
}
