//! [`Endpoint`]: asks an identity provider for a token, with a client's id and secret (RFC 6749, section 4.4).

use std::error::Error;
use std::time::Duration;

use reqwest::header::{ACCEPT, CONTENT_TYPE};
use reqwest::{StatusCode, redirect};
use serde_json::Value;
use url::{Url, form_urlencoded};

use super::JAAS;
use crate::settings::{flag, value};
use crate::{ConnectError, Properties, SettingsError, http};

/// Shorter than the client's connect timeout, so that the real cause is reported.
const TIMEOUT: Duration = Duration::from_secs(8);
const MAX_RESPONSE_BYTES: usize = 256 * 1024;

pub(super) struct Endpoint {
    http: reqwest::Client,
    url: Url,
    id: String,
    secret: String,
    form: String,
}

impl Endpoint {
    /// As in Kafka, the `ssl.*` keys for the provider are options of the JAAS entry.
    pub(super) fn new(
        url: Url,
        properties: &Properties,
        options: &Properties,
    ) -> Result<Self, SettingsError> {
        let setting = |key: &str, option: &str| value(properties, key).or(value(options, option));
        let should_urlencode = flag(properties, "sasl.oauthbearer.header.urlencode")?;
        let required = |key: &str, option: &str| match setting(key, option) {
            Some(text) if should_urlencode => {
                Ok(form_urlencoded::byte_serialize(text.as_bytes()).collect())
            }
            Some(text) => Ok(text.to_owned()),
            None => Err(SettingsError::new(key, format!("give it, or {option} in {JAAS}"))),
        };
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials");
        form.extend_pairs(setting("sasl.oauthbearer.scope", "scope").map(|scope| ("scope", scope)));
        let http = http::client(options).map_err(|error| SettingsError::new(JAAS, error))?;
        let http =
            http.timeout(TIMEOUT).redirect(redirect::Policy::none()).pool_max_idle_per_host(0);
        Ok(Self {
            http: http.build().map_err(|error| SettingsError::new(JAAS, error))?,
            url,
            id: required("sasl.oauthbearer.client.credentials.client.id", "clientId")?,
            secret: required("sasl.oauthbearer.client.credentials.client.secret", "clientSecret")?,
            form: form.finish(),
        })
    }

    /// Fetches a token and its reported lifetime.
    pub(super) async fn fetch(&self) -> Result<(String, Option<Duration>), ConnectError> {
        let token_error = |reason: String, refused| {
            let origin = self.url.origin().ascii_serialization();
            ConnectError::Token {
                reason: format!("{origin}{}: {reason}", self.url.path()),
                refused,
            }
        };
        let (status, body) =
            self.post().await.map_err(|error| token_error(error_chain(error), false))?;
        let response: Value = serde_json::from_slice(&body).unwrap_or_default();
        if !status.is_success() {
            let is_retriable =
                [StatusCode::REQUEST_TIMEOUT, StatusCode::TOO_MANY_REQUESTS].contains(&status);
            let code = response["error"].as_str().unwrap_or_default();
            let reason = format!("{status} {code:.64}").trim_end().to_owned();
            return Err(token_error(reason, !is_retriable && !status.is_server_error()));
        }
        let token = response["access_token"].as_str().or(response["id_token"].as_str());
        let token = token
            .ok_or_else(|| token_error("the response has no access_token".to_owned(), true))?;
        Ok((token.to_owned(), response["expires_in"].as_u64().map(Duration::from_secs)))
    }

    async fn post(&self) -> reqwest::Result<(StatusCode, Vec<u8>)> {
        let request = self.http.post(self.url.clone()).basic_auth(&self.id, Some(&self.secret));
        let request = request.header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let mut response =
            request.header(ACCEPT, "application/json").body(self.form.clone()).send().await?;
        let mut body = Vec::new();
        while body.len() < MAX_RESPONSE_BYTES
            && let Some(chunk) = response.chunk().await?
        {
            body.extend_from_slice(&chunk);
        }
        Ok((response.status(), body))
    }
}

fn error_chain(error: reqwest::Error) -> String {
    let error = error.without_url();
    let error_chain = std::iter::successors(Some(&error as &dyn Error), |error| (*error).source());
    error_chain.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}
