//! [`Acceptor`]: a listener's keytab and rules for names.

use std::sync::LazyLock;

use kerberos::{Replays, Service};
use parking_lot::Mutex;
use security::sasl::{Refusal, Step};
use security::short_names::ShortNames;

use super::files::Files;
use crate::{Properties, SettingsError};

/// One for the process: a token that one listener has seen is valid at all that have the same principal.
static REPLAYS: LazyLock<Mutex<Replays>> = LazyLock::new(Mutex::default);

/// Checks the tickets of clients. It never asks a KDC.
#[derive(Debug)]
pub struct Acceptor {
    files: Files,
    names: ShortNames,
}

impl Acceptor {
    /// From the options of the JAAS entry, and the items of `sasl.kerberos.principal.to.local.rules`.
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

    /// Takes a client's first token.
    pub fn accept(&self, token: &[u8], now_ms: i64) -> Result<Step, Refusal> {
        let keytab = self.files.keytab.get();
        let service = Service { keytab: &keytab, names: &self.names, skew: self.files.conf.skew() };
        service.accept(token, now_ms.saturating_mul(1000))?.answer(&mut REPLAYS.lock())
    }
}
