//! Acts with a user's own credentials, for services that have no identity in the cluster: the
//! console and the SQL endpoint.

mod claims;
mod verifier;

use transport::{Properties, SettingsError};

pub use claims::Claims;
pub use verifier::{Identity, Verifier, VerifyError};

/// Returns a builder of a client for the cluster's HTTP APIs. If users log in, it presents no
/// certificate, because an API would then apply the service's permissions instead of the user's.
///
/// # Errors
/// If a TLS setting is invalid.
pub fn http_client(
    properties: &Properties,
    has_login: bool,
) -> Result<reqwest::ClientBuilder, SettingsError> {
    let mut keys = properties.clone();
    if has_login {
        keys.retain(|key, _| !key.starts_with("ssl.key") && !key.starts_with("ssl.certificate"));
    }
    Ok(transport::http::client(&keys)?.redirect(reqwest::redirect::Policy::none()))
}

/// Returns `host:port`, with brackets around an IPv6 address.
pub fn broker_address(host: &str, port: i32) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}
