//! Calls the HTTP APIs of Connect, the schema registry and Streams apps.

use std::time::Duration;

use http_client::rest::{self, Request, Response};
use http_server::login::Credentials;
use reqwest::{Method, StatusCode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use transport::Properties;
use url::{Position, Url};

use crate::{Error, Result, StartError};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(5);
/// A change can wait for a rebalance.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_RESPONSE_BYTES: usize = 16 << 20;

/// Creates the client for all APIs.
pub(crate) fn http_client(
    properties: &Properties,
    has_login: bool,
) -> Result<reqwest::Client, StartError> {
    let builder = http_login::delegation::http_client(properties, has_login)?;
    Ok(builder.connect_timeout(CONNECT_TIMEOUT).build()?)
}

/// A configured HTTP API, called as one user.
#[derive(Clone)]
pub(crate) struct Upstream {
    /// Name of the resource or app, or else `host:port`.
    pub(crate) name: String,
    base: Url,
    http: reqwest::Client,
    credentials: Option<Credentials>,
}

impl Upstream {
    pub(crate) fn new(
        name: Option<&str>,
        mut base: Url,
        http: reqwest::Client,
        credentials: Option<&Credentials>,
    ) -> Self {
        let name = name.unwrap_or(&base[Position::BeforeHost..Position::AfterPort]).to_owned();
        if credentials.is_some() {
            // The API would apply the permissions of the account in the URL instead of the user's.
            // These calls fail only for a URL that cannot contain an account.
            let _ = base.set_password(None);
            let _ = base.set_username("");
        }
        let credentials = if base.scheme() == "https" { credentials.cloned() } else { None };
        Self { name, base, http, credentials }
    }

    /// Returns the scheme, host and port, without any password in the configured URL.
    pub(crate) fn origin(&self) -> String {
        self.base.origin().ascii_serialization()
    }

    /// Gets a JSON document.
    pub(crate) async fn get<T: DeserializeOwned>(
        &self,
        path: &[&str],
        query: &[(&str, &str)],
    ) -> Result<T> {
        self.call(Request::get(path).with_query(query)).await
    }

    /// Sends a request and parses the response.
    pub(crate) async fn call<T: DeserializeOwned>(&self, request: Request) -> Result<T> {
        serde_json::from_slice(&self.send(request).await?).map_err(|error| self.failure(&error))
    }

    /// Sends a request and returns the body. The error for a rejected request has the API's status
    /// and message.
    pub(crate) async fn send(&self, request: Request) -> Result<Vec<u8>> {
        let failed = |error: rest::Error| match error {
            rest::Error::InvalidName(name) => {
                Error::invalid(format!("The name \"{name}\" cannot be used in a URL."))
            }
            error => self.failure(&error),
        };
        let timeout = if request.method == Method::GET { READ_TIMEOUT } else { CHANGE_TIMEOUT };
        let request = request.build(&self.http, self.base.as_str()).map_err(failed)?;
        let request = match &self.credentials {
            Some(Credentials::Basic { user, password }) => request.basic_auth(user, Some(password)),
            Some(Credentials::Bearer { token }) => request.bearer_auth(token),
            _ => request,
        };
        let response = rest::send(request.timeout(timeout), MAX_RESPONSE_BYTES).await;
        let Response { status, body, .. } = response.map_err(failed)?;
        if status.is_success() { Ok(body) } else { Err(self.rejection(status, &body)) }
    }

    fn failure(&self, cause: &dyn std::error::Error) -> Error {
        Error::unavailable(format!("A request to {} failed: {cause}", self.origin()))
            .with_remedy("Check that the service is running and that the console has its address.")
    }

    fn rejection(&self, status: StatusCode, body: &[u8]) -> Error {
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        let message = match body["message"].as_str().or(body["error"].as_str()) {
            Some(message) => message.to_owned(),
            None => format!("{} responded with {status}.", self.origin()),
        };
        if status.is_redirection() {
            Error::unavailable(message)
        } else {
            Error::new(status, message)
        }
    }
}

#[cfg(feature = "sql")]
impl Upstream {
    /// Returns the configured URL, without any account in it.
    pub(crate) fn url_without_account(&self) -> String {
        self.origin() + self.base.path().trim_end_matches('/')
    }

    /// Returns a client of this registry for SQL queries, with the same credentials.
    pub(crate) fn into_sql_registry(self) -> Result<sql_session::Registry> {
        use base64::prelude::{BASE64_STANDARD, Engine as _};

        let authorization = match &self.credentials {
            Some(Credentials::Basic { user, password }) => {
                Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
            }
            Some(Credentials::Bearer { token }) => Some(format!("Bearer {token}")),
            _ => None,
        };
        let url = self.base.as_str();
        sql_session::Registry::with_authorization(url, self.http, authorization.as_deref())
            .map_err(Error::unavailable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_the_account_in_a_url_only_without_a_login() {
        let http = transport::http::plain().build().unwrap();
        let token = Credentials::Bearer { token: "secret".to_owned() };
        let url = "https://u:p@connect/";
        for (login, expected) in [(None, url), (Some(&token), "https://connect/")] {
            let api = Upstream::new(None, url.parse().unwrap(), http.clone(), login);
            assert_eq!(api.base.as_str(), expected);
        }
    }

    #[test]
    fn uses_credentials_only_with_tls() {
        let http = transport::http::plain().build().unwrap();
        let token = Credentials::Bearer { token: "secret".to_owned() };
        for (url, expected) in [("http://u:p@connect:1", false), ("https://connect:1", true)] {
            let api = Upstream::new(None, url.parse().unwrap(), http.clone(), Some(&token));
            assert_eq!((api.name.as_str(), api.credentials.is_some()), ("connect:1", expected));
        }
    }
}
