//! One HTTP exchange with one instance. It follows no redirect and uses no proxy, so credentials go
//! to the configured addresses only.

use std::error::Error;
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, StatusCode};
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use serde_json::Value as Json;

use super::upgrade::Upgraded;
use super::{Credentials, Endpoint, Patience, RegistryError, TrustStore};

/// Maximum response size.
pub const MAX_ANSWER_BYTES: usize = 16 << 20;

pub(super) const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

pub(super) type ExchangeResult = Result<(StatusCode, Bytes), Box<dyn Error + Send + Sync>>;

#[derive(Debug)]
pub(super) struct Http {
    client: Client<HttpsConnector<HttpConnector>, String>,
    /// Timeout for connecting and reading the whole response.
    timeout: Duration,
    upgraded: Upgraded,
}

impl Http {
    pub(super) fn new(trust: TrustStore, timeouts: Patience) -> Result<Http, RegistryError> {
        let upgraded = Upgraded::new(trust.is_default);
        let tls = trust.client_config().map_err(|error| RegistryError::Unusable(cause(&error)))?;
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(timeouts.connect_timeout));
        let mut builder = Client::builder(TokioExecutor::new());
        let client = builder.pool_timer(TokioTimer::new()).build((tcp, tls).into());
        let timeout = timeouts.connect_timeout.saturating_add(timeouts.read_timeout);
        Ok(Http { client, timeout, upgraded })
    }

    pub(super) async fn send(
        &self,
        endpoint: &Endpoint,
        path: &str,
        body: Option<&Json>,
    ) -> Result<(StatusCode, Bytes), RegistryError> {
        let request = request(endpoint, path, body);
        let request = request.map_err(|error| RegistryError::Unusable(cause(&error)))?;
        let url = &endpoint.url;
        let unavailable = |why| RegistryError::Unavailable { url: url.clone(), why };
        let exchange = self.upgraded.exchange(endpoint, path, body, self.exchange(request));
        match tokio::time::timeout(self.timeout, exchange).await {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(error)) if error.is::<LengthLimitError>() => Err(RegistryError::Unusable(
                format!("the response from {url} is longer than {MAX_ANSWER_BYTES} bytes"),
            )),
            Ok(Err(error)) => Err(unavailable(cause(&*error))),
            Err(_) => Err(unavailable(format!("no answer within {} ms", self.timeout.as_millis()))),
        }
    }

    async fn exchange(&self, request: Request<String>) -> ExchangeResult {
        let (head, body) = self.client.request(request).await?.into_parts();
        Ok((head.status, Limited::new(body, MAX_ANSWER_BYTES).collect().await?.to_bytes()))
    }
}

fn request(
    endpoint: &Endpoint,
    path: &str,
    body: Option<&Json>,
) -> hyper::http::Result<Request<String>> {
    let url = format!("{}{path}", endpoint.url);
    let mut request = match body {
        Some(_) => Request::post(url).header(CONTENT_TYPE, MEDIA_TYPE),
        None => Request::get(url),
    };
    if let Some(Credentials { header }) = &endpoint.credentials {
        request = request.header(AUTHORIZATION, header);
    }
    request.header(ACCEPT, MEDIA_TYPE).body(body.map(Json::to_string).unwrap_or_default())
}

/// Returns the root cause, since outer errors only report a failed request.
fn cause(error: &(dyn Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}
