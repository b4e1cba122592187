//! Requests to a registry that has an `http` URL and asks for TLS, as a protected registry of the worker's own cluster does.
//!
//! They go to the same host and port with the worker's certificate, and without the endpoint's credentials.

use std::collections::BTreeSet;

use http_body_util::{BodyExt as _, Limited};
use hyper::header::{ACCEPT, CONTENT_TYPE};
use hyper::{Response, StatusCode};
use parking_lot::Mutex;
use serde_json::Value as Json;
use url::Url;

use super::Endpoint;
use super::http::{Exchanged, MAX_ANSWER_BYTES, MEDIA_TYPE};

/// The URLs of the endpoints that have asked for TLS.
#[derive(Debug, Default)]
pub(super) struct Upgraded(Mutex<BTreeSet<String>>);

impl Upgraded {
    /// The answer to `plain`, unless the endpoint asks for TLS or has done so before. After a failed connection the next request is plain
    /// again, since the registry's protection may have been turned off.
    pub(super) async fn exchange(
        &self,
        endpoint: &Endpoint,
        path: &str,
        body: Option<&Json>,
        plain: impl Future<Output = Exchanged>,
    ) -> Exchanged {
        let Some(client) = ::transport::upgrade::client().filter(|_| !endpoint.is_https()) else {
            return plain.await;
        };
        if !self.0.lock().contains(&endpoint.url) {
            let answer = plain.await?;
            if answer.0 != StatusCode::UPGRADE_REQUIRED {
                return Ok(answer);
            }
            self.0.lock().insert(endpoint.url.clone());
        }
        let url =
            with_tls(&format!("{}{path}", endpoint.url)).ok_or("the URL has no https form")?;
        let request = match body {
            Some(body) => client.post(url).header(CONTENT_TYPE, MEDIA_TYPE).body(body.to_string()),
            None => client.get(url),
        };
        let response = request.header(ACCEPT, MEDIA_TYPE).send().await.inspect_err(|error| {
            if error.is_connect() {
                self.0.lock().remove(&endpoint.url);
            }
        })?;
        let (head, body) = Response::<reqwest::Body>::from(response).into_parts();
        let body = Limited::new(body, MAX_ANSWER_BYTES).collect().await?.to_bytes();
        Ok((head.status, body))
    }
}

/// The same host and port.
fn with_tls(url: &str) -> Option<Url> {
    let mut url = Url::parse(url).ok()?;
    let port = url.port_or_known_default();
    url.set_scheme("https").and_then(|()| url.set_port(port)).ok()?;
    Some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_port_stays() {
        assert_eq!(with_tls("http://a:8081/b?c=d").unwrap().as_str(), "https://a:8081/b?c=d");
        assert_eq!(with_tls("http://a/b").unwrap().as_str(), "https://a:80/b");
    }
}
