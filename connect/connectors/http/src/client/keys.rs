//! The keys that the source and the sink share.

use connect_api::config::keys::{flag, number, optional, text};
use connect_api::config::{ConfigDef, ConfigKey, ConfigProblem, ConfigType, Validator, Values};

pub(super) const AUTH_TYPE: &str = "auth.type";
pub(super) const USER: &str = "connection.user";
pub(super) const PASSWORD: &str = "connection.password";
pub(super) const BEARER_TOKEN: &str = "bearer.token";
pub(super) const TOKEN_URL: &str = "oauth2.token.url";
pub(super) const TOKEN_PROPERTY: &str = "oauth2.token.property";
pub(super) const CLIENT_ID: &str = "oauth2.client.id";
pub(super) const CLIENT_SECRET: &str = "oauth2.client.secret";
pub(super) const CLIENT_AUTH_MODE: &str = "oauth2.client.auth.mode";
pub(super) const CLIENT_MODE: &str = "oauth2.client.mode";
pub(super) const SCOPE: &str = "oauth2.client.scope";
pub(super) const TOKEN_HEADERS: &str = "oauth2.client.headers";
pub(super) const TOKEN_HEADER_SEPARATOR: &str = "oauth2.client.header.separator";
pub(super) const PROXY_HOST: &str = "http.proxy.host";
pub(super) const PROXY_PORT: &str = "http.proxy.port";
pub(super) const PROXY_USER: &str = "http.proxy.user";
pub(super) const PROXY_PASSWORD: &str = "http.proxy.password";
pub(super) const CONNECT_TIMEOUT: &str = "http.connect.timeout.ms";
pub(super) const REQUEST_TIMEOUT: &str = "http.request.timeout.ms";
pub(super) const MAX_RETRIES: &str = "max.retries";
pub(super) const BACKOFF: &str = "retry.backoff.ms";
pub(super) const RETRY_STATUSES: &str = "retry.on.status.codes";
pub(super) const OUTAGE_STATUSES: &str = "retry.outage.status.codes";
pub(super) const REQUIRE_TLS: &str = "https.ssl.enabled";
pub(super) const TLS_PREFIX: &str = "https.";
pub(crate) const FILES: &[&str] = &["https.ssl.keystore.location", "https.ssl.truststore.location"];

const HOUR_MS: i64 = 3_600_000;

/// Kafka's keys for TLS, which follow [`TLS_PREFIX`].
pub(super) const TLS: [(&str, ConfigType); 14] = [
    ("ssl.truststore.location", ConfigType::String),
    ("ssl.truststore.password", ConfigType::Password),
    ("ssl.truststore.type", ConfigType::String),
    ("ssl.truststore.certificates", ConfigType::Password),
    ("ssl.keystore.location", ConfigType::String),
    ("ssl.keystore.password", ConfigType::Password),
    ("ssl.keystore.type", ConfigType::String),
    ("ssl.keystore.key", ConfigType::Password),
    ("ssl.keystore.certificate.chain", ConfigType::Password),
    ("ssl.key.password", ConfigType::Password),
    ("ssl.protocol", ConfigType::String),
    ("ssl.enabled.protocols", ConfigType::String),
    ("ssl.cipher.suites", ConfigType::String),
    ("ssl.endpoint.identification.algorithm", ConfigType::String),
];

/// Returns a connector's `own` keys, followed by the shared ones.
pub(crate) fn def(own: impl IntoIterator<Item = ConfigKey>) -> ConfigDef {
    use ConfigType::{Int, Password, String};
    let shared = [
        text(AUTH_TYPE, "none", "`none`, `basic`, `bearer` or `oauth2` (client credentials)."),
        optional(USER, String, "The user for `basic`."),
        optional(PASSWORD, Password, "The password for `basic`."),
        optional(BEARER_TOKEN, Password, "The token for `bearer`."),
        optional(TOKEN_URL, String, "The URL that issues tokens for `oauth2`."),
        optional(CLIENT_ID, String, "The client id for `oauth2`."),
        optional(CLIENT_SECRET, Password, "The client secret for `oauth2`."),
        text(CLIENT_AUTH_MODE, "header", "Sends the secret in a `header`, or in a form (`url`)."),
        optional(CLIENT_MODE, String, "Another name for `oauth2.client.auth.mode`."),
        optional(SCOPE, String, "The token's scope. Differs: the default is none, not `any`."),
        text(TOKEN_PROPERTY, "access_token", "The field of the response that holds the token."),
        optional(TOKEN_HEADERS, Password, "Headers of token requests, each as `Name:value`."),
        text(TOKEN_HEADER_SEPARATOR, "|", "Separates the headers of token requests."),
        optional(PROXY_HOST, String, "The host of an HTTP proxy."),
        number(PROXY_PORT, 0, (0, 65_535), "The proxy's port."),
        optional(PROXY_USER, String, "The user for the proxy."),
        optional(PROXY_PASSWORD, Password, "The password for the proxy."),
        number(CONNECT_TIMEOUT, 30_000, (1, HOUR_MS), "Timeout for connecting."),
        number(REQUEST_TIMEOUT, 30_000, (1, HOUR_MS), "Timeout for a request and its response."),
        optional(
            MAX_RETRIES,
            Int,
            "Retries of a request. Differs: if unset, outages are retried indefinitely, and other \
             errors five times.",
        )
        .check(Validator::at_least(0)),
        number(BACKOFF, 3_000, (0, HOUR_MS), "The first retry delay. It doubles up to a minute."),
        text(
            RETRY_STATUSES,
            "500-",
            "Statuses to retry in addition to outages, such as `404,409-412,500-`. Differs: the \
             default is not `400-`.",
        ),
        flag(REQUIRE_TLS, false, "Rejects a URL that is not `https`."),
        optional("confluent.license", Password, "Not needed: there is no licence check."),
        optional("confluent.topic.*", String, "Not needed: there is no licence topic."),
    ];
    let tls = TLS.map(|(key, type_)| {
        let doc = format!("As a Kafka client's `{key}`, for `https` URLs.");
        optional(&format!("{TLS_PREFIX}{key}"), type_, &doc)
    });
    own.into_iter().chain(shared).chain(tls).fold(ConfigDef::new(), ConfigDef::define)
}

pub(crate) fn outage_statuses(default: &str) -> ConfigKey {
    text(OUTAGE_STATUSES, default, "Statuses that mean an outage instead of a rejected request.")
}

pub(crate) fn required<'a>(values: &'a Values, key: &str) -> Result<&'a str, ConfigProblem> {
    values.text(key).ok_or_else(|| ConfigProblem::invalid(key, "a value is required"))
}

/// Rejects the first of `keys` that is set, because it has no effect without `condition`.
pub(crate) fn reject_unused(
    values: &Values,
    keys: &[&str],
    condition: &str,
) -> Result<(), ConfigProblem> {
    match keys.iter().find(|key| values.text(key).is_some()) {
        Some(key) => Err(ConfigProblem::invalid(key, format!("this key requires {condition}"))),
        None => Ok(()),
    }
}
