//! Fallback to the worker's TLS identity. It applies to an `http` registry that requires TLS, such
//! as a secured registry in the worker's cluster, and to an `https` registry with a private CA and
//! no configured credentials or trust store.
//!
//! Such requests use the same host and port, with the worker's certificate instead of the
//! endpoint's credentials.

use std::collections::BTreeSet;

use http_body_util::{BodyExt as _, Limited};
use hyper::header::{ACCEPT, CONTENT_TYPE};
use hyper::{Response, StatusCode};
use hyper_util::client::legacy;
use parking_lot::Mutex;
use serde_json::Value as Json;
use url::Url;

use super::Endpoint;
use super::http::{ExchangeResult, MAX_ANSWER_BYTES, MEDIA_TYPE};

#[derive(Debug)]
pub(super) struct Upgraded {
    /// URLs of the endpoints that get the worker's certificate.
    urls: Mutex<BTreeSet<String>>,
    has_default_trust: bool,
}

impl Upgraded {
    pub(super) fn new(has_default_trust: bool) -> Upgraded {
        Upgraded { urls: Mutex::default(), has_default_trust }
    }

    /// Returns the response to `plain`, unless the endpoint requires TLS now or did before. A
    /// connection failure reverts to plain requests, since security may have been disabled.
    pub(super) async fn exchange(
        &self,
        endpoint: &Endpoint,
        path: &str,
        body: Option<&Json>,
        plain: impl Future<Output = ExchangeResult>,
    ) -> ExchangeResult {
        let is_https = endpoint.is_https();
        let may_upgrade = !is_https || (self.has_default_trust && endpoint.credentials.is_none());
        let Some(client) = ::transport::upgrade::client().filter(|_| may_upgrade) else {
            return plain.await;
        };
        if !self.urls.lock().contains(&endpoint.url) {
            match plain.await {
                Ok((StatusCode::UPGRADE_REQUIRED, _)) => {}
                Err(error)
                    if is_https && error.downcast_ref().is_some_and(legacy::Error::is_connect) => {}
                outcome => return outcome,
            }
            self.urls.lock().insert(endpoint.url.clone());
        }
        let url =
            with_tls(&format!("{}{path}", endpoint.url)).ok_or("the URL has no https form")?;
        let request = match body {
            Some(body) => client.post(url).header(CONTENT_TYPE, MEDIA_TYPE).body(body.to_string()),
            None => client.get(url),
        };
        let response = request.header(ACCEPT, MEDIA_TYPE).send().await.inspect_err(|error| {
            if error.is_connect() {
                self.urls.lock().remove(&endpoint.url);
            }
        })?;
        let (head, body) = Response::<reqwest::Body>::from(response).into_parts();
        let body = Limited::new(body, MAX_ANSWER_BYTES).collect().await?.to_bytes();
        Ok((head.status, body))
    }
}

pub(super) fn with_tls(url: &str) -> Option<Url> {
    let mut url = Url::parse(url).ok()?;
    let port = url.port_or_known_default();
    url.set_scheme("https").and_then(|()| url.set_port(port)).ok()?;
    Some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preserves_port() {
        assert_eq!(with_tls("http://a:8081/b?c=d").unwrap().as_str(), "https://a:8081/b?c=d");
        assert_eq!(with_tls("http://a/b").unwrap().as_str(), "https://a:80/b");
    }
}
