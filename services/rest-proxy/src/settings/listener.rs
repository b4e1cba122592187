//! Listen and advertised addresses.

use std::net::{Ipv4Addr, SocketAddr};

use transport::SettingsError;
use url::Url;

use super::Keys;
use crate::ProxyConfig;

const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";

#[derive(Debug)]
pub(crate) struct Listener {
    pub(crate) address: SocketAddr,
    pub(crate) is_https: bool,
    advertised: Option<Url>,
    host_name: Option<String>,
}

impl Listener {
    pub(crate) async fn new(config: &ProxyConfig) -> Result<Listener, SettingsError> {
        let keys = Keys::new(&config.properties, &[""]);
        // Java servers treat an empty host as the wildcard address.
        let listener = keys
            .text(LISTENERS)
            .map(|text| parse_url(LISTENERS, &text.replace("://:", "://0.0.0.0:")));
        let listener = listener.transpose()?;
        let address = match (config.listen, &listener) {
            (Some(address), _) => address,
            (None, Some(url)) => resolve(url).await?,
            (None, None) => (Ipv4Addr::LOCALHOST, keys.number("port", 8082, 0..=u16::MAX)?).into(),
        };
        let advertised = config.advertised_url.as_deref().or(keys.text(ADVERTISED));
        Ok(Listener {
            address,
            is_https: listener.is_some_and(|url| url.scheme() == "https"),
            advertised: advertised.map(|text| parse_url(ADVERTISED, text)).transpose()?,
            host_name: keys.text("host.name").map(str::to_owned),
        })
    }

    /// Returns `None` if URLs are derived from each request's host.
    pub(crate) fn advertised_url(&self, port: u16, requires_tls: bool) -> Option<String> {
        let scheme = if requires_tls { "https" } else { "http" };
        let Some(url) = &self.advertised else {
            return Some(format!("{scheme}://{}:{port}", self.host_name.as_ref()?));
        };
        let path = url.path().trim_end_matches('/');
        Some(match url.scheme() {
            "http" => format!("{scheme}://{}:{}{path}", url.host()?, url.port_or_known_default()?),
            _ => url.as_str().trim_end_matches('/').to_owned(),
        })
    }
}

/// The error does not repeat the text, which may hold a password.
fn parse_url(key: &str, text: &str) -> Result<Url, SettingsError> {
    let url = Url::parse(text.trim()).ok().filter(|url| {
        let is_bare =
            url.username().is_empty() && url.password().is_none() && url.query().is_none();
        is_bare && !text.contains([',', '#']) && matches!(url.scheme(), "http" | "https")
    });
    url.ok_or_else(|| SettingsError::new(key, "expected a single URL, such as http://HOST:8082"))
}

async fn resolve(url: &Url) -> Result<SocketAddr, SettingsError> {
    let host = url.host_str().unwrap_or_default();
    let addresses =
        tokio::net::lookup_host(format!("{host}:{}", url.port_or_known_default().unwrap_or(0)))
            .await;
    let first = addresses.ok().and_then(|addresses| addresses.min_by_key(SocketAddr::is_ipv6));
    first.ok_or_else(|| SettingsError::new(LISTENERS, format!("cannot resolve {host}")))
}
