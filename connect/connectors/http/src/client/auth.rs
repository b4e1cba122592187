//! Credentials: a constant `Authorization` header, or OAuth2 tokens (RFC 6749, section 4.4).

use std::time::{Duration, Instant};

use connect_api::base64;
use connect_api::config::{ConfigProblem, Values};
use reqwest::Method;
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderValue};
use serde_json::Value as Json;
use url::form_urlencoded;
use url_template::{UrlError, UrlTemplate};

use super::headers::{self, sensitive};
use super::keys::{self, required};
use super::message::{Failure, Request};
use super::origin::OriginClient;

const MAX_TOKEN_RESPONSE_BYTES: usize = 256 * 1024;

pub(super) enum Auth {
    None,
    Header(HeaderValue),
    OAuth2(Box<TokenRequest>),
}

impl Auth {
    pub(super) fn read(values: &Values) -> Result<Auth, ConfigProblem> {
        let types = ["none", "basic", "bearer", "oauth2"].map(|name| (name, name));
        let selected = values.choice(keys::AUTH_TYPE, &types)?;
        for (name, keys) in [
            ("basic", [keys::USER, keys::PASSWORD].as_slice()),
            ("bearer", &[keys::BEARER_TOKEN]),
            ("oauth2", &[keys::TOKEN_URL, keys::CLIENT_ID, keys::CLIENT_SECRET]),
        ] {
            if name != selected {
                keys::reject_unused(values, keys, &format!("{}={name}", keys::AUTH_TYPE))?;
            }
        }
        match selected {
            "basic" => basic(values, keys::USER, keys::PASSWORD).map(Auth::Header),
            "bearer" => bearer(required(values, keys::BEARER_TOKEN)?)
                .map(Auth::Header)
                .ok_or_else(|| not_a_header(keys::BEARER_TOKEN)),
            "oauth2" => Ok(Auth::OAuth2(Box::new(TokenRequest::read(values)?))),
            _ => Ok(Auth::None),
        }
    }
}

fn basic(
    values: &Values,
    user_key: &str,
    password_key: &str,
) -> Result<HeaderValue, ConfigProblem> {
    let user = required(values, user_key)?;
    let password = values.text(password_key).unwrap_or_default();
    let encoded = base64::encode(format!("{user}:{password}").as_bytes());
    sensitive(&format!("Basic {encoded}")).ok_or_else(|| not_a_header(user_key))
}

fn bearer(token: &str) -> Option<HeaderValue> {
    sensitive(&format!("Bearer {}", token.strip_prefix("Bearer ").unwrap_or(token)))
}

fn not_a_header(key: &str) -> ConfigProblem {
    ConfigProblem::invalid(key, "it has a control character")
}

pub(super) struct TokenRequest {
    pub(super) request: Request,
    headers: HeaderMap,
    property: String,
}

impl TokenRequest {
    fn read(values: &Values) -> Result<Self, ConfigProblem> {
        let invalid = |error: UrlError| ConfigProblem::invalid(keys::TOKEN_URL, error);
        let url = UrlTemplate::parse(required(values, keys::TOKEN_URL)?, "${").map_err(invalid)?;
        let url = url.url(&url.target(|_| Err(UrlError::Malformed)).map_err(invalid)?);

        let mut headers =
            headers::read(values, &[keys::TOKEN_HEADERS], keys::TOKEN_HEADER_SEPARATOR)?;
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-www-form-urlencoded"));
        headers.entry(ACCEPT).or_insert(HeaderValue::from_static("application/json"));
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials");
        form.extend_pairs(values.text(keys::SCOPE).map(|scope| ("scope", scope)));
        let mode_key =
            values.text(keys::CLIENT_MODE).map_or(keys::CLIENT_AUTH_MODE, |_| keys::CLIENT_MODE);
        let is_in_header = values.choice(mode_key, &[("header", true), ("url", false)])?;
        if is_in_header {
            headers.insert(AUTHORIZATION, basic(values, keys::CLIENT_ID, keys::CLIENT_SECRET)?);
        } else {
            form.append_pair("client_id", required(values, keys::CLIENT_ID)?);
            form.extend_pairs(values.text(keys::CLIENT_SECRET).map(|it| ("client_secret", it)));
        }
        Ok(Self {
            request: Request { method: Method::POST, url, body: Some(form.finish().into()) },
            headers,
            property: required(values, keys::TOKEN_PROPERTY)?.to_owned(),
        })
    }
}

struct Token {
    header: HeaderValue,
    renew_at: Option<Instant>,
}

/// Fetches tokens, and caches each for four fifths of its lifetime.
pub(super) struct Tokens {
    client: OriginClient,
    request: TokenRequest,
    current: Option<Token>,
}

impl Tokens {
    pub(super) fn new(client: OriginClient, request: TokenRequest) -> Self {
        Self { client, request, current: None }
    }

    pub(super) fn cached(&self) -> Option<HeaderValue> {
        let token = self.current.as_ref()?;
        token.renew_at.is_none_or(|time| Instant::now() < time).then(|| token.header.clone())
    }

    pub(super) async fn renew(&mut self) -> Result<HeaderValue, Failure> {
        self.current = None;
        let TokenRequest { request, headers, property } = &self.request;
        let sent = self.client.send(request, headers.clone(), MAX_TOKEN_RESPONSE_BYTES).await;
        let response = sent.map_err(|failure| Failure::Token(Box::new(failure)))?;
        let body: Json = serde_json::from_slice(&response.body).unwrap_or_default();
        let header = body[property].as_str().and_then(bearer).ok_or(Failure::MissingToken)?;
        // Some providers send the number as a string.
        let seconds = &body["expires_in"];
        let lifetime =
            seconds.as_u64().or_else(|| seconds.as_str()?.parse().ok()).map(Duration::from_secs);
        let renew_at = lifetime.and_then(|lifetime| Instant::now().checked_add(lifetime / 5 * 4));
        self.current = Some(Token { header: header.clone(), renew_at });
        Ok(header)
    }
}
