//! What the `ssl.*` keys say of this side.

use security::Principal;

use super::Acceptor;
use crate::{Properties, SettingsError, store};

/// Whom this side's own certificate stands for by its own mapping rules, if a rule matches.
pub fn own_principal(properties: &Properties) -> Result<Option<Principal>, SettingsError> {
    let Some(key) = store::own_key(properties)? else { return Ok(None) };
    let acceptor = Acceptor::new(properties)?;
    Ok(key.cert.first().and_then(|certificate| acceptor.principal_of(certificate).ok()))
}

/// Whether the keys name the authorities to trust, as opposed to leaving that to the system.
pub fn has_trust_store(properties: &Properties) -> Result<bool, SettingsError> {
    Ok(store::trusted(properties)?.is_some())
}
