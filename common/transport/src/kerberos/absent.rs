//! SASL/GSSAPI stub for builds without the `kerberos` feature. Rejects all settings.

use std::time::Duration;

use security::sasl::{Refusal, Step};

use crate::{ConnectError, LoginChannel, Properties, SettingsError};

const REASON: &str = "GSSAPI (Kerberos) needs the feature `kerberos`: use the image, or build with `--features kerberos`";

/// Reason that Kerberos is unavailable in this build, if it is.
pub const MISSING: Option<&str> = Some(REASON);

/// Uninhabited placeholder.
#[derive(Debug)]
pub enum Acceptor {}

impl Acceptor {
    /// Returns an error that names the missing feature.
    pub fn new(_: &Properties, _: &[&str]) -> Result<Self, SettingsError> {
        Err(SettingsError::new("sasl.enabled.mechanisms", REASON))
    }

    /// Cannot be called.
    pub fn accept(&self, _: &[u8], _: i64) -> Result<Step, Refusal> {
        match *self {}
    }
}

pub(crate) enum Client {}

impl Client {
    pub(crate) fn new(_: &Properties, _: &Properties) -> Result<Self, SettingsError> {
        Err(SettingsError::new("sasl.mechanism", REASON))
    }

    pub(crate) async fn login(
        &self,
        _: &mut impl LoginChannel,
        _: &str,
    ) -> Result<Option<Duration>, ConnectError> {
        match *self {}
    }
}
