//! The checks and response headers that apply to every route.

use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{FromRequest as _, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http_server::Guard;
use http_server::login::is_plain;
use subtle::ConstantTimeEq as _;

use crate::auth::{self, LOGIN_PATHS, LOGOUT_PATH, LoginMethod};
use crate::browser_request::BrowserRequest;
use crate::sender::Sender;
use crate::server::Shared;
use crate::{Error, Params, Result, audit};

pub(crate) const HEALTH_PATH: &str = "/healthz";
/// The routes that use POST to carry a SQL query, and change nothing.
pub(crate) const QUERY_PATHS: [&str; 3] = ["/sql/run", "/sql/export", "/sql/app"];

const DEFAULT_HEADERS: [(&str, &str); 7] = [
    (
        "content-security-policy",
        "default-src 'self'; object-src 'none'; base-uri 'none'; form-action 'self'; \
         frame-ancestors 'none'",
    ),
    ("cache-control", "no-store"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "same-origin"),
    // Lets scripts distinguish the pages of the console from those of a proxy.
    ("vltava-console", "1"),
    ("x-content-type-options", "nosniff"),
];

pub(crate) async fn handle(
    State(shared): State<Arc<Shared>>,
    request: Request,
    next: Next,
) -> Response {
    let mut response = respond(shared, request, next).await;
    for (name, value) in DEFAULT_HEADERS {
        response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
    }
    response
}

async fn respond(shared: Arc<Shared>, mut request: Request, next: Next) -> Response {
    let public_url = shared.config.public_url.as_ref();
    if let Some(uri) = public_url.and_then(|url| url.strip_path(request.uri())) {
        *request.uri_mut() = uri;
    }
    if request.uri().path() == HEALTH_PATH {
        return next.run(request).await;
    }
    let (parts, body) = request.into_parts();
    let sender = Sender::of(&parts, &shared.config.trusted_proxies);
    // The sender may be another site, so the response must not be a page with the CSRF token.
    if let Err(error) = check_sender(&shared, sender, &parts) {
        return (error.status, error.message).into_response();
    }
    let mut browser = BrowserRequest::new(Arc::clone(&shared), sender, &parts);
    if parts.method.is_safe() && parts.uri.path().starts_with("/assets/") {
        return run(&Arc::new(browser), parts, body, next).await;
    }
    match shared.auth.authenticate(browser.cookie.value(), sender, &parts.headers).await {
        Ok(session) => browser.session = session,
        Err(error) => return auth::login_failed(&browser, error, browser.url()),
    }
    let browser = Arc::new(browser);
    let response = authorize(&browser, parts, body, next).await;
    // Behind an authenticating proxy, any request can start a session.
    if shared.auth.method() == LoginMethod::Proxy
        && let Some(session) = browser.session.as_ref().filter(|it| it.id != browser.cookie.value())
    {
        return ([(header::SET_COOKIE, browser.cookie.set(&session.id))], response).into_response();
    }
    response
}

/// Runs the handler if the request is allowed, and logs a change.
async fn authorize(
    browser: &Arc<BrowserRequest>,
    parts: Parts,
    body: Body,
    next: Next,
) -> Response {
    let is_login = LOGIN_PATHS.contains(&parts.uri.path());
    if browser.session.is_none() && !is_login {
        return auth::require_login(browser);
    }
    if parts.method.is_safe() {
        return run(browser, parts, body, next).await;
    }
    if is_login || parts.uri.path() == LOGOUT_PATH || QUERY_PATHS.contains(&parts.uri.path()) {
        return match check_csrf_token(browser, &parts) {
            Ok(()) => run(browser, parts, body, next).await,
            Err(error) => browser.render_error(&error),
        };
    }
    let user = browser.session.as_ref().and_then(|session| session.user());
    let mut change = audit::PendingChange::new(user, browser.sender.address, &parts);
    let form = accept_change(browser, &parts, body).await;
    change.add_details(&Params::decode(form.as_deref().unwrap_or_default()));
    change.add_details(&browser.query);
    let response = match form {
        Ok(form) => run(browser, parts, form.into(), next).await,
        Err(error) => browser.render_error(&error),
    };
    change.finish(&response);
    response
}

/// Runs the handler, and renders its error.
async fn run(browser: &Arc<BrowserRequest>, mut parts: Parts, body: Body, next: Next) -> Response {
    parts.extensions.insert(Arc::clone(browser));
    let handler = next.run(Request::from_parts(parts, body));
    let Some(response) = browser.shared.shutdown.run_until_cancelled(handler).await else {
        return browser.render_error(&Error::unavailable("The console is shutting down."));
    };
    match response.extensions().get::<Error>() {
        Some(error) => browser.render_error(error),
        None if response.status() == StatusCode::NOT_FOUND => {
            browser.render_error(&Error::not_found("There is no page at this address."))
        }
        None => response,
    }
}

/// Checks the transport, `Host` and `Origin`.
fn check_sender(shared: &Shared, sender: Sender, request: &Parts) -> Result<()> {
    // A forwarded port connects from loopback, and its tunnel is already encrypted.
    let is_forwarded = sender.is_local || sender.is_trusted_proxy;
    let allows_plaintext = shared.config.tls.is_none() && shared.auth.allows_plaintext();
    if is_plain(request) && !is_forwarded && !allows_plaintext {
        return Err(Error::new(StatusCode::UPGRADE_REQUIRED, "This console requires https://."));
    }
    // A proxy may replace `Host`, which then differs from the origin of the console's own pages.
    if let Some(url) = &shared.config.public_url
        && request.headers.get(header::ORIGIN).is_some_and(|origin| origin == url.origin())
    {
        return Ok(());
    }
    // DNS rebinding gains nothing against a login, since the cookie belongs to the real host name.
    let host = request.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let trusted_host = if shared.auth.has_login() { host } else { None };
    let guard = Guard::new((Ipv4Addr::LOCALHOST, 0).into(), trusted_host);
    guard.check(&request.method, &request.headers).map_err(Error::forbidden)
}

fn check_csrf_token(browser: &BrowserRequest, request: &Parts) -> Result<()> {
    let token = request.headers.get("x-csrf-token").map_or_default(HeaderValue::as_bytes);
    if !bool::from(token.ct_eq(browser.csrf_token().as_bytes())) {
        return Err(Error::forbidden("The page's CSRF token is missing or has expired.")
            .with_remedy("Reload the page and try again."));
    }
    Ok(())
}

/// Checks that a change is allowed, and reads its form.
async fn accept_change(browser: &BrowserRequest, request: &Parts, body: Body) -> Result<Bytes> {
    check_csrf_token(browser, request)?;
    if browser.shared.config.read_only {
        return Err(Error::forbidden("This console is read-only."));
    }
    let form = Bytes::from_request(Request::new(body), &()).await;
    form.map_err(|rejection| Error::new(rejection.status(), rejection.body_text()))
}

#[cfg(test)]
pub(crate) mod tests;
