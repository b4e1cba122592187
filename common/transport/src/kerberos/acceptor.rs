//! [`Acceptor`]: a listener's keytab and rules for names.

use std::sync::LazyLock;

use kerberos::{Replays, Service};
use parking_lot::Mutex;
use security::sasl::{Refusal, Step};
use security::short_names::ShortNames;

use super::files::Files;
use crate::{Properties, SettingsError};

/// Process-wide, because a token is valid on every listener with the same principal.
static REPLAYS: LazyLock<Mutex<Replays>> = LazyLock::new(Mutex::default);

/// Validates client tickets without contacting a KDC.
#[derive(Debug)]
pub struct Acceptor {
    files: Files,
    names: ShortNames,
}

impl Acceptor {
    /// Creates an acceptor from JAAS options and `sasl.kerberos.principal.to.local.rules`.
    pub fn new(options: &Properties, rules: &[&str]) -> Result<Self, SettingsError> {
        let files = Files::new(options)?;
        let realm = files.conf.default_realm();
        if realm.is_none() && rules.contains(&"DEFAULT") {
            tracing::warn!(
                "no krb5.conf names a default_realm: the rule DEFAULT maps no principal"
            );
        }
        let names = ShortNames::new(rules.iter().copied(), realm)
            .map_err(|error| SettingsError::new("sasl.kerberos.principal.to.local.rules", error))?;
        Ok(Self { files, names })
    }

    /// Validates a client's initial token.
    pub fn accept(&self, token: &[u8], now_ms: i64) -> Result<Step, Refusal> {
        let keytab = self.files.keytab.get();
        let service = Service { keytab: &keytab, names: &self.names, skew: self.files.conf.skew() };
        service.accept(token, now_ms.saturating_mul(1000))?.answer(&mut REPLAYS.lock())
    }
}
