//! The console's cookies.

use std::cmp::Reverse;

use axum::http::header;
use axum::http::request::Parts;
use axum::http::uri::Authority;
use http_server::login::is_plain;

use super::{LOGIN_TIMEOUT_S, random_token};
use crate::{ConsoleConfig, PublicUrl};

/// The limit on a browser's cookies of pending logins. Proxies reject headers above 8 KiB.
const MAX_LOGIN_COOKIE_BYTES: usize = 5 << 10;
const LOGIN_ID_CHARS: usize = 8;
/// The longest lifetime that browsers allow.
const MAX_AGE_S: i64 = 400 * 24 * 3600;

/// A cookie of one request.
#[derive(Clone)]
pub(crate) struct Cookie {
    name: String,
    value: String,
    path: String,
    is_secure: bool,
    /// Without it, the cookie lasts until the browser is closed.
    max_age_s: Option<i64>,
}

impl Cookie {
    pub(crate) fn session(request: &Parts, config: &ConsoleConfig) -> Self {
        Self::new("session", request, config)
    }

    /// Returns the cookie that is set from a logout until the next login.
    pub(super) fn logged_out(request: &Parts, config: &ConsoleConfig) -> Self {
        Self { max_age_s: Some(MAX_AGE_S), ..Self::new("logout", request, config) }
    }

    fn new(purpose: &str, request: &Parts, config: &ConsoleConfig) -> Self {
        let public_url = config.public_url.as_ref();
        let is_secure = public_url.map_or(!is_plain(request), PublicUrl::is_https);
        // Browsers share cookies between ports, and a user may forward several consoles.
        let host = request.headers.get(header::HOST);
        let port = host.and_then(|host| Authority::try_from(host.as_bytes()).ok()?.port_u16());
        let port = public_url.and_then(PublicUrl::port).or(port);
        // Other applications on the host must not receive the cookie, but `__Host-` forbids a path.
        let (prefix, path) = match config.base_path() {
            "" => ("__Host-", "/"),
            path => ("__Secure-", path),
        };
        let prefix = if is_secure { prefix } else { "" };
        let name = format!("{prefix}vltava-{purpose}-{}", port.unwrap_or_default());
        let value = pairs(request).find(|(other, _)| *other == name).map(|(_, value)| value);
        let value = value.unwrap_or_default().to_owned();
        Self { name, value, path: path.to_owned(), is_secure, max_age_s: None }
    }

    /// Returns the value, which is empty if the browser sent none.
    pub(crate) fn value(&self) -> &str {
        &self.value
    }

    /// Returns a `Set-Cookie` value. `Lax` lets a shared link open without another login.
    pub(crate) fn set(&self, value: &str) -> String {
        self.header(value, self.max_age_s)
    }

    pub(super) fn clear(&self) -> String {
        self.header("", Some(0))
    }

    fn header(&self, value: &str, max_age_s: Option<i64>) -> String {
        let Self { name, path, .. } = self;
        let secure = if self.is_secure { "; Secure" } else { "" };
        let max_age = max_age_s.map_or_default(|seconds| format!("; Max-Age={seconds}"));
        format!("{name}={value}; Path={path}; HttpOnly; SameSite=Lax{secure}{max_age}")
    }
}

/// The cookies of a browser's pending logins. Each has its own, so that tabs are independent.
pub(super) struct LoginCookies {
    /// Has the attributes of all of them, and the start of their names.
    template: Cookie,
    /// The newest first.
    received: Vec<Cookie>,
}

impl LoginCookies {
    pub(super) fn new(request: &Parts, config: &ConsoleConfig) -> Self {
        let mut template = Cookie::new("login", request, config);
        template.name.push('-');
        template.max_age_s = Some(LOGIN_TIMEOUT_S);
        let mut logins: Vec<_> =
            pairs(request).filter(|(name, _)| name.starts_with(&template.name)).collect();
        logins.sort_by_key(|(_, value)| Reverse(*value));
        let received = logins.into_iter().map(|(name, value)| Cookie {
            name: name.to_owned(),
            value: value.to_owned(),
            ..template.clone()
        });
        Self { received: received.collect(), template }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Cookie> {
        self.received.iter()
    }

    /// Returns the `Set-Cookie` values that add a login, and remove the oldest beyond the limit.
    pub(super) fn add(&self, value: &str) -> Vec<String> {
        let mut added = self.template.clone();
        added.name.push_str(&random_token()[..LOGIN_ID_CHARS]);
        let mut bytes = added.name.len() + value.len();
        let mut headers = vec![added.set(value)];
        for cookie in &self.received {
            bytes += cookie.name.len() + cookie.value.len();
            if bytes > MAX_LOGIN_COOKIE_BYTES {
                headers.push(cookie.clear());
            }
        }
        headers
    }
}

/// Returns the names and values of a request's cookies. Other applications' may not be UTF-8.
fn pairs(request: &Parts) -> impl Iterator<Item = (&str, &str)> {
    let lines = request.headers.get_all(header::COOKIE).into_iter();
    let pairs = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(|pair| str::from_utf8(pair).ok()?.trim().split_once('='))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use axum::http::Request;

    use super::*;

    #[test]
    fn keeps_the_newest_logins_within_the_size_limit() {
        let config = ConsoleConfig::new("");
        let mut jar = BTreeMap::from([("other".to_owned(), "1".to_owned())]);
        for number in 100..200 {
            let line: Vec<_> = jar.iter().map(|(name, value)| format!("{name}={value}")).collect();
            let request = Request::builder().header(header::COOKIE, line.join("; ")).body(());
            let cookies = LoginCookies::new(&request.unwrap().into_parts().0, &config);
            for header in cookies.add(&format!("{number}.{}", "x".repeat(1500))) {
                let (name, value) = header.split(';').next().unwrap().split_once('=').unwrap();
                jar.insert(name.to_owned(), value.to_owned());
            }
            jar.retain(|_, value| !value.is_empty());
        }
        let mut kept: Vec<_> = jar.values().filter_map(|it| it.split('.').next()).collect();
        kept.sort_unstable();
        assert_eq!(kept, ["1", "197", "198", "199"]);
    }
}
