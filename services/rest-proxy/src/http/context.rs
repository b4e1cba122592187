//! An authenticated request.

use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use axum::extract::{FromRequestParts, Query, RawPathParams};
use axum::http::request::Parts;
use axum::http::{HeaderName, header};
use client::Admin;
use http_server::login::is_plain;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use security::Principal;

use crate::app::App;
use crate::error::{Code, RestError};
use crate::sessions::Session;

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_');
const MAX_NAME_BYTES: usize = 1_024;

/// Encodes a name as a URL path segment.
pub(crate) fn segment(name: &str) -> impl Display {
    utf8_percent_encode(name, ESCAPED)
}

/// Does not implement `Debug`, because the headers contain a password.
pub(crate) struct RequestContext {
    pub(crate) app: Arc<App>,
    pub(crate) user: Option<Principal>,
    pub(crate) session: Arc<Session>,
    pub(crate) request: Parts,
    path_params: RawPathParams,
}

impl FromRequestParts<Arc<App>> for RequestContext {
    type Rejection = RestError;

    async fn from_request_parts(
        request: &mut Parts,
        app: &Arc<App>,
    ) -> Result<RequestContext, RestError> {
        let (user, session) = app.sessions.get_or_open(request).await?;
        let path_params = RawPathParams::from_request_parts(request, app).await;
        let path_params = path_params.map_err(|error| Code::BadRequest.with(error))?;
        if let Some((key, _)) = path_params.iter().find(|(_, name)| name.len() > MAX_NAME_BYTES) {
            return Err(
                Code::BadRequest.with(format!("the {key} has more than {MAX_NAME_BYTES} bytes"))
            );
        }
        Ok(RequestContext {
            app: Arc::clone(app),
            user,
            session,
            request: request.clone(),
            path_params,
        })
    }
}

impl RequestContext {
    pub(crate) fn admin(&self) -> Admin {
        self.session.client.admin()
    }

    pub(crate) fn find(&self, key: &str) -> Option<&str> {
        self.path_params.iter().find_map(|(param, name)| (param == key).then_some(name))
    }

    pub(crate) fn name(&self, key: &str) -> &str {
        self.find(key).unwrap_or_default()
    }

    /// The number of a partition or broker in the path, if the route has it.
    pub(crate) fn number(&self, key: &str) -> Result<Option<i32>, RestError> {
        let number = self.find(key).map(|text| text.trim().parse()).transpose();
        number.map_err(|_| Code::NotFound.with(format!("the {key} in the path must be a number")))
    }

    /// A parameter of the query, unless it is empty.
    pub(crate) fn query(&self, key: &str) -> Result<Option<String>, RestError> {
        let pairs = Query::<Vec<(String, String)>>::try_from_uri(&self.request.uri);
        let mut pairs = pairs.map_err(|error| Code::BadRequest.with(error))?.0.into_iter();
        Ok(pairs.find_map(|(param, value)| (param == key && !value.is_empty()).then_some(value)))
    }

    /// Parses a query parameter as a number or boolean.
    pub(crate) fn parsed<T: FromStr<Err: Display>>(
        &self,
        key: &str,
    ) -> Result<Option<T>, RestError> {
        let parsed =
            self.query(key)?.map(|text| text.trim().to_ascii_lowercase().parse()).transpose();
        parsed.map_err(|error| Code::BadRequest.with(format!("{key}: {error}")))
    }

    pub(crate) fn header(&self, name: HeaderName) -> &str {
        self.request.headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default()
    }

    /// Returns the base URL for links in responses.
    pub(crate) fn base_url(&self) -> String {
        self.app.url.clone().unwrap_or_else(|| {
            let is_https = self.app.sessions.security.has_tls() && !is_plain(&self.request);
            format!("{}://{}", if is_https { "https" } else { "http" }, self.header(header::HOST))
        })
    }
}
