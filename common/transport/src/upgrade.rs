//! The client certificate used when an HTTP server in the cluster requires TLS (status 426).
//!
//! It is process-wide because plugins create HTTP clients, and their configs must not be able to
//! access the key.

use parking_lot::Mutex;

use crate::tls::has_trust_store;
use crate::{Properties, SettingsError, store};

static CLIENT: Mutex<Option<reqwest::Client>> = Mutex::new(None);

/// Installs a cluster client's certificate and trust store. Does nothing unless both are set, so
/// the certificate is presented only to servers signed by the cluster's CAs.
pub fn use_certificate_of(properties: &Properties) -> Result<(), SettingsError> {
    if store::local_key(properties)?.is_some() && has_trust_store(properties)? {
        let builder = crate::http::client(properties)?.https_only(true);
        let client = builder.redirect(reqwest::redirect::Policy::none()).build();
        *CLIENT.lock() = Some(client.map_err(|error| SettingsError::new("ssl.*", error))?);
    }
    Ok(())
}

/// Returns an HTTPS-only client that follows no redirects, if a certificate is installed.
pub fn client() -> Option<reqwest::Client> {
    CLIENT.lock().clone()
}
