//! Server addresses and credentials.

use std::time::Duration;

use connect_api::base64;
use connect_api::config::ConfigProblem;
use reqwest::header::HeaderValue;
use transport::Properties;
use url::Url;

use crate::keys::{self, API_KEY, PASSWORD, URL, USER, Values, Vendor, confluent};

/// Substitute for a timeout of 0, which means unlimited in Java.
const MAX_TIMEOUT: Duration = Duration::from_secs(300);

/// It has no `Debug`, because `tls` has passwords.
pub(crate) struct Connection {
    /// At least one.
    pub(crate) urls: Vec<Url>,
    pub(crate) authorization: Option<HeaderValue>,
    /// Kafka's keys, without `tls_prefix`.
    pub(crate) tls: Properties,
    pub(crate) tls_prefix: &'static str,
    pub(crate) compresses: bool,
    pub(crate) connect_timeout: Duration,
    pub(crate) read_timeout: Duration,
    pub(crate) idle_time: Duration,
}

impl Connection {
    pub(super) fn read(vendor: Vendor, values: &Values) -> Result<Connection, ConfigProblem> {
        let urls = values.list(URL).into_iter().zip(1..).map(|(text, position)| {
            url(&text)
                .map_err(|reason| ConfigProblem::invalid(URL, format!("URL {position} {reason}")))
        });
        let urls = urls.collect::<Result<Vec<_>, _>>()?;
        if urls.is_empty() {
            return Err(ConfigProblem::invalid(URL, "give a URL such as http://localhost:9200"));
        }
        let requires_tls = vendor == Vendor::Confluent
            && values.choice(confluent::PROTOCOL, &[("plaintext", false), ("ssl", true)])?;
        if requires_tls && urls.iter().any(|url| url.scheme() != "https") {
            return Err(ConfigProblem::invalid(confluent::PROTOCOL, "`ssl` needs https URLs"));
        }
        let tls_prefix = vendor.tls_prefix();
        let tls = keys::TLS.iter().filter_map(|(key, _)| {
            let value = values.text_or_empty(&format!("{tls_prefix}{key}"))?;
            Some(((*key).to_owned(), value.to_owned()))
        });
        let timeout =
            |key| Some(values.duration(key)).filter(|time| !time.is_zero()).unwrap_or(MAX_TIMEOUT);
        Ok(Connection {
            urls,
            authorization: authorization(values)?,
            tls: tls.collect(),
            tls_prefix,
            compresses: values.is_true(keys::COMPRESSION),
            connect_timeout: timeout(keys::CONNECT_TIMEOUT),
            read_timeout: timeout(keys::READ_TIMEOUT),
            idle_time: timeout(keys::IDLE_TIME),
        })
    }
}

/// An invalid URL. No message quotes it, since it may contain a password.
#[derive(Debug, thiserror::Error)]
enum UrlError {
    #[error("is not like http://host:9200 or https://host:9200")]
    Malformed,
    #[error("has a user or a password: give them as {USER} and {PASSWORD}")]
    Credentials,
    #[error("has a query or a fragment")]
    QueryOrFragment,
}

fn url(text: &str) -> Result<Url, UrlError> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or(UrlError::Malformed)?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err(UrlError::Credentials);
    }
    if url.query().is_some() || url.fragment().is_some() {
        return Err(UrlError::QueryOrFragment);
    }
    Ok(url)
}

fn authorization(values: &Values) -> Result<Option<HeaderValue>, ConfigProblem> {
    let text = match (values.text(USER), values.text(PASSWORD), values.text(API_KEY)) {
        (None, None, None) => return Ok(None),
        (Some(user), Some(password), None) => {
            format!("Basic {}", base64::encode(format!("{user}:{password}").as_bytes()))
        }
        (None, None, Some(key)) if key.contains(':') => {
            format!("ApiKey {}", base64::encode(key.as_bytes()))
        }
        (None, None, Some(key)) => format!("ApiKey {key}"),
        (_, _, Some(_)) => return Err(ConfigProblem::invalid(API_KEY, "give either it or a user")),
        (None, _, None) => return Err(ConfigProblem::invalid(USER, "a password needs a user")),
        (_, None, None) => return Err(ConfigProblem::invalid(PASSWORD, "a user needs a password")),
    };
    let header = HeaderValue::from_bytes(text.as_bytes());
    let mut header =
        header.map_err(|_| ConfigProblem::invalid(API_KEY, "it has a control character"))?;
    header.set_sensitive(true);
    Ok(Some(header))
}
