//! The connections to a store.

use std::time::Duration;

use connect_api::ConnectError;
use connect_api::config::ConfigType::{Password, String as Text};
use connect_api::config::Importance::{High, Low};
use connect_api::config::{ConfigKey, Parsed, Validator};
use object_store::client::{HttpClient, HttpConnector};
use object_store::{ClientOptions, RetryConfig};
use transport::SettingsError;
use url::Url;

use super::{Cloud, Environment, non_empty};

pub(crate) const URL: &str = "store.url";
pub(crate) const AUTHORITIES: &str = "store.ssl.truststore.certificates";

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout of a request that carries at most a few MiB.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) fn keys(cloud: Cloud) -> [ConfigKey; 5] {
    let url = |name| ConfigKey::optional(name, Text).check(Validator::Custom(check_url));
    let [proxy, user, password] = proxy_keys(cloud);
    [
        url(URL.to_owned())
            .doc(High, "The store's address, if it is not the cloud's own: http://host:port."),
        ConfigKey::optional(AUTHORITIES, Password)
            .doc(Low, "The CAs to trust, as PEM, instead of the system trust store."),
        url(proxy).doc(
            Low,
            "An HTTP proxy for requests to the store. Credential requests do not use it.",
        ),
        ConfigKey::optional(user, Text).doc(Low, "The user at the proxy."),
        ConfigKey::optional(password, Password).doc(Low, "The password at the proxy."),
    ]
}

fn proxy_keys(cloud: Cloud) -> [String; 3] {
    let prefix = match cloud {
        Cloud::S3 => "s3",
        Cloud::Gcs => "gcs",
        Cloud::Azure => "azblob",
    };
    ["url", "user", "password"].map(|key| format!("{prefix}.proxy.{key}"))
}

pub(crate) fn check_url(text: &str) -> Result<(), String> {
    let is_plain = |url: Url| {
        let has_extra_parts = url.query().or(url.fragment()).or(url.password()).is_some();
        matches!(url.scheme(), "http" | "https") && !has_extra_parts && url.username().is_empty()
    };
    let is_valid = text.is_empty() || Url::parse(text).is_ok_and(is_plain);
    is_valid
        .then_some(())
        .ok_or_else(|| "it must be an http or https URL without a user and a query".to_owned())
}

pub(crate) fn endpoint(parsed: &Parsed) -> Option<Url> {
    Url::parse(non_empty(parsed, URL)?).ok()
}

/// Uses few attempts, because the caller also retries and reports the error meanwhile.
pub(crate) fn retries() -> RetryConfig {
    RetryConfig { max_retries: 2, retry_timeout: CONNECT_TIMEOUT, ..RetryConfig::default() }
}

#[derive(Clone, Debug)]
pub(crate) struct Connections(pub(super) reqwest::Client);

impl Connections {
    /// Creates the client for credential requests. It ignores the connector's proxy and CAs: a
    /// proxy cannot reach the worker's metadata service, and must not see the worker's tokens.
    pub(crate) fn for_credentials(environment: Environment) -> Result<Connections, ConnectError> {
        let builder = builder(None).map_err(trust_error)?.timeout(REQUEST_TIMEOUT);
        Self::with_proxy_of(environment, builder)
    }

    /// Creates the client for an archive. The caller sets timeouts that fit each object's size.
    pub(crate) fn for_archive(
        authorities: Option<&str>,
        environment: Environment,
    ) -> Result<Connections, ConnectError> {
        let builder =
            builder(authorities).map_err(|error| ConnectError::fatal(error.to_string()))?;
        Self::with_proxy_of(environment, builder)
    }

    fn with_proxy_of(
        environment: Environment,
        mut builder: reqwest::ClientBuilder,
    ) -> Result<Connections, ConnectError> {
        let variable = |name: &str| environment(name).or_else(|| environment(&name.to_lowercase()));
        if let Some(url) = variable("HTTPS_PROXY") {
            let direct =
                variable("NO_PROXY").and_then(|hosts| reqwest::NoProxy::from_string(&hosts));
            builder =
                builder.proxy(reqwest::Proxy::https(url).map_err(client_error)?.no_proxy(direct));
        }
        builder.build().map(Connections).map_err(client_error)
    }

    pub(crate) fn new(cloud: Cloud, parsed: &Parsed) -> Result<Connections, ConnectError> {
        let mut builder =
            builder(non_empty(parsed, AUTHORITIES)).map_err(trust_error)?.timeout(REQUEST_TIMEOUT);
        let [url, user, password] = proxy_keys(cloud).map(|key| non_empty(parsed, &key));
        if let Some(url) = url {
            let proxy = reqwest::Proxy::all(url).map_err(client_error)?;
            builder = builder.proxy(match user {
                Some(user) => proxy.basic_auth(user, password.unwrap_or_default()),
                None => proxy,
            });
        }
        builder.build().map(Connections).map_err(client_error)
    }
}

impl HttpConnector for Connections {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.0.clone()))
    }
}

fn builder(authorities: Option<&str>) -> Result<reqwest::ClientBuilder, SettingsError> {
    let trust = authorities.map(|pem| ("ssl.truststore.certificates".into(), pem.into()));
    Ok(transport::http::client(&trust.into_iter().collect())?
        .connect_timeout(CONNECT_TIMEOUT)
        .redirect(reqwest::redirect::Policy::none()))
}

fn trust_error(error: SettingsError) -> ConnectError {
    ConnectError::fatal(format!("store.{error}"))
}

fn client_error(error: reqwest::Error) -> ConnectError {
    ConnectError::fatal(format!("cannot create an HTTP client: {}", error.without_url()))
}
