//! The certificate with which this process answers an HTTP server of its cluster that asks for TLS (status 426).
//!
//! It belongs to the process because plugins make HTTP clients, and a plugin's configuration must not be able to name or read the key.

use parking_lot::Mutex;

use crate::tls::has_trust_store;
use crate::{Properties, SettingsError, store};

static CLIENT: Mutex<Option<reqwest::Client>> = Mutex::new(None);

/// Takes the certificate and the trust store of a client of the cluster. Keys without both change nothing: the certificate is shown only
/// to servers that the cluster's own authorities vouch for.
pub fn use_certificate_of(properties: &Properties) -> Result<(), SettingsError> {
    if store::own_key(properties)?.is_some() && has_trust_store(properties)? {
        let builder = crate::http::client(properties)?.https_only(true);
        let client = builder.redirect(reqwest::redirect::Policy::none()).build();
        *CLIENT.lock() = Some(client.map_err(|error| SettingsError::new("ssl.*", error))?);
    }
    Ok(())
}

/// A client for `https://` alone that follows no redirect, if this process has a certificate.
pub fn client() -> Option<reqwest::Client> {
    CLIENT.lock().clone()
}
