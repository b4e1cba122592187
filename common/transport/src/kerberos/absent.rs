//! SASL/GSSAPI in a program that was built without the feature `kerberos`: every setting is refused.

use std::time::Duration;

use security::sasl::{Refusal, Step};

use crate::{ConnectError, LoginChannel, Properties, SettingsError};

const REASON: &str = "GSSAPI (Kerberos) needs the feature `kerberos`: use the image, or build with `--features kerberos`";

/// Why this program has no Kerberos, if it has none.
pub const MISSING: Option<&str> = Some(REASON);

/// There is none.
#[derive(Debug)]
pub enum Acceptor {}

impl Acceptor {
    /// Fails, and names the feature.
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

    pub(crate) async fn log_in(
        &self,
        _: &mut impl LoginChannel,
        _: &str,
    ) -> Result<Option<Duration>, ConnectError> {
        match *self {}
    }
}
