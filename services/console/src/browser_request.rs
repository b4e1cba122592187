//! [`BrowserRequest`]: a request from a browser, whose user may not have logged in.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::request::Parts;
use axum::http::{StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use minijinja::context;
use minijinja::value::{Serde, Value, merge_maps};
use serde::Serialize;

use crate::auth::{Cookie, Session};
use crate::sender::Sender;
use crate::server::Shared;
use crate::{Error, Params, Result};

pub(crate) struct BrowserRequest {
    pub(crate) shared: Arc<Shared>,
    pub(crate) session: Option<Arc<Session>>,
    pub(crate) cookie: Cookie,
    pub(crate) sender: Sender,
    pub(crate) query: Params,
    /// Whether a page sent the request to update a part of itself.
    pub(crate) is_htmx: bool,
    uri: Uri,
}

/// The variable `request` of every template.
#[derive(Serialize)]
struct RequestView<'a> {
    path: &'a str,
    url: &'a str,
    query: BTreeMap<&'a str, &'a str>,
    /// The bootstrap addresses, once the user is authenticated.
    cluster: Option<&'a str>,
    user: Option<&'a str>,
    has_logout: bool,
    has_sql: bool,
    read_only: bool,
    csrf_token: &'a str,
}

impl BrowserRequest {
    /// Creates a request that has no session yet.
    pub(crate) fn new(shared: Arc<Shared>, sender: Sender, request: &Parts) -> Self {
        Self {
            session: None,
            cookie: Cookie::session(request, &shared.config),
            shared,
            sender,
            query: Params::decode(request.uri.query().unwrap_or_default().as_bytes()),
            is_htmx: request.headers.contains_key("hx-request"),
            uri: request.uri.clone(),
        }
    }

    /// Returns the path and the query.
    pub(crate) fn url(&self) -> &str {
        self.uri.path_and_query().map_or("/", |url| url.as_str())
    }

    pub(crate) fn csrf_token(&self) -> &str {
        self.session.as_ref().map_or(&self.shared.auth.csrf_token, |session| &session.csrf_token)
    }

    pub(crate) fn render(&self, template: &str, view: Value) -> Result<Response> {
        Ok(Html(self.render_html(template, view)?).into_response())
    }

    pub(crate) fn render_html(&self, template: &str, view: Value) -> Result<String> {
        let config = &self.shared.config;
        let request = Value::from(Serde(RequestView {
            path: self.uri.path(),
            url: self.url(),
            query: self.query.iter().collect(),
            cluster: self.session.as_ref().map(|_| config.bootstrap.as_str()),
            user: self.session.as_ref().and_then(|session| session.user()),
            has_logout: self.shared.auth.has_logout(),
            has_sql: crate::sql::is_enabled(config),
            read_only: config.read_only,
            csrf_token: self.csrf_token(),
        }));
        let variables = merge_maps([view, context! { request }]);
        self.shared.templates.render(template, variables)
    }

    pub(crate) fn render_error(&self, error: &Error) -> Response {
        let template = if self.is_htmx { "ui/error.html" } else { "ui/error_page.html" };
        match self.render(template, context! { error => Value::from(Serde(error)) }) {
            Ok(page) => (error.status, page).into_response(),
            Err(failure) => (failure.status, failure.message).into_response(),
        }
    }

    /// Makes the browser load another page of the console.
    pub(crate) fn redirect(&self, path: &str) -> Response {
        self.redirect_to_url(&format!("{}{path}", self.shared.config.base_path()))
    }

    /// Makes the browser load `url`, which must not come from the request.
    pub(crate) fn redirect_to_url(&self, url: &str) -> Response {
        if self.is_htmx {
            [("hx-redirect", url.as_bytes())].into_response()
        } else {
            (StatusCode::SEE_OTHER, [(header::LOCATION, url.as_bytes())]).into_response()
        }
    }
}
