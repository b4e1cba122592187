//! The console's lines in the audit log. They contain no credentials, settings or record data.

use std::net::IpAddr;

use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::response::Response;
use http_server::audit::{Change, FailedLogin, Outcome, truncate};
use url::form_urlencoded::Serializer;

use crate::Params;

/// The response header that reports a completed change to the browser.
pub(crate) const NOTICE_HEADER: &str = "vltava-notice";

const INTERFACE: &str = "console";
/// The fields of forms and queries that identify a change. Others may contain secrets or records.
const LOGGED_FIELDS: &[&str] = &[
    "name",
    "subject",
    "topic",
    "principal",
    "permission",
    "operation",
    "resource_type",
    "resource_name",
    "pattern_type",
    "host",
    "acl",
    "cluster",
    "compatibility",
    "partition",
    "partitions",
    "task",
    "to",
    "validate",
    "new_name",
    "backup",
    "time",
    "allow_partial",
];

/// A request for a change. It is logged when dropped, since a request that the browser abandons may
/// still take effect.
pub(crate) struct PendingChange {
    principal: String,
    address: IpAddr,
    method: Method,
    /// The path, with the identifying fields as its query.
    resource: String,
    status: Option<StatusCode>,
    is_preview: bool,
}

impl PendingChange {
    pub(crate) fn new(user: Option<&str>, address: IpAddr, request: &Parts) -> Self {
        Self {
            principal: principal(user),
            address,
            method: request.method.clone(),
            resource: request.uri.path().to_owned(),
            status: None,
            is_preview: false,
        }
    }

    pub(crate) fn add_details(&mut self, params: &Params) {
        let fields = LOGGED_FIELDS.iter().filter_map(|name| Some((name, params.get(name)?)));
        let query = Serializer::new(String::new()).extend_pairs(fields).finish();
        if !query.is_empty() {
            self.resource.push(if self.resource.contains('?') { '&' } else { '?' });
            self.resource.push_str(truncate(&query));
        }
    }

    pub(crate) fn finish(mut self, response: &Response) {
        self.status = Some(response.status());
        self.is_preview =
            response.status().is_success() && !response.headers().contains_key(NOTICE_HEADER);
    }
}

impl Drop for PendingChange {
    fn drop(&mut self) {
        if self.is_preview {
            return;
        }
        let outcome = match self.status.map(|status| status.as_u16()) {
            Some(..400) => Outcome::Success,
            Some(401 | 403) => Outcome::Denied,
            Some(400..500) => Outcome::Failure,
            _ => Outcome::Unknown,
        };
        let change = Change {
            interface: INTERFACE,
            principal: &self.principal,
            address: self.address,
            api: self.method.as_str(),
            resource: &self.resource,
            outcome,
            error: self.status.as_ref().filter(|it| it.as_u16() >= 400).map(StatusCode::as_str),
            is_forwarded: false,
        };
        change.log();
    }
}

/// Logs the logins and logouts of one console.
pub(crate) struct LoginLog {
    mechanism: &'static str,
}

impl LoginLog {
    pub(crate) fn new(mechanism: &'static str) -> Self {
        Self { mechanism }
    }

    pub(crate) fn login(&self, user: Option<&str>, address: IpAddr) {
        tracing::info!(
            target: "audit",
            interface = INTERFACE,
            principal = principal(user),
            %address,
            mechanism = self.mechanism,
            "login"
        );
    }

    /// Logs a failed login. `user` is the unverified name that the client gave.
    pub(crate) fn failure(&self, user: Option<&str>, address: IpAddr, cause: &str) {
        let user = user.unwrap_or_default();
        let mechanism = self.mechanism;
        FailedLogin { interface: INTERFACE, user, address, connection: None, mechanism, cause }
            .log();
    }

    /// Logs the end of a session. It has a `cause` unless the user requested it.
    pub(crate) fn logout(&self, user: Option<&str>, address: IpAddr, cause: Option<&str>) {
        tracing::info!(
            target: "audit",
            interface = INTERFACE,
            principal = principal(user),
            %address,
            mechanism = self.mechanism,
            cause = cause.map(truncate),
            "logout"
        );
    }
}

fn principal(user: Option<&str>) -> String {
    format!("User:{}", truncate(user.unwrap_or("ANONYMOUS")))
}
