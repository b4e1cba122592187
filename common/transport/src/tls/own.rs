//! Queries about the local `ssl.*` settings.

use security::Principal;

use super::Acceptor;
use crate::{Properties, SettingsError, store};

/// Returns the local certificate's principal under the local mapping rules, if one matches.
pub fn own_principal(properties: &Properties) -> Result<Option<Principal>, SettingsError> {
    let Some(key) = store::local_key(properties)? else { return Ok(None) };
    let acceptor = Acceptor::new(properties)?;
    Ok(key.cert.first().and_then(|certificate| acceptor.principal_for(certificate).ok()))
}

/// Returns whether a trust store is configured in place of the system CAs.
pub fn has_trust_store(properties: &Properties) -> Result<bool, SettingsError> {
    Ok(store::trusted(properties)?.is_some())
}
