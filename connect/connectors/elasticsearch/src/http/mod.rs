//! Requests to the servers. They follow no redirect and use no proxy, so credentials go to the
//! configured URLs only.

mod error;
mod exchange;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use connect_api::ConnectorContext;
use connect_api::config::ConfigProblem;
use reqwest::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, HeaderMap};
use reqwest::{Client, ClientBuilder, Method, redirect};
use serde_json::Value as Json;
use url::Url;

pub(crate) use self::error::RequestError;
use self::exchange::{cause, exchange, gzip};
use crate::bulk::{Request, Response};
use crate::keys::URL;
use crate::settings::Connection;

/// Response size limit. Bulk responses also get an allowance for quoting each document.
const MAX_RESPONSE_BYTES: usize = 16 << 20;
const RESPONSE_BYTES_PER_RECORD: usize = 2048;
/// Omits unused response fields.
const BULK_QUERY: &str = "filter_path=error,items.*.status,items.*.error,items.*.failure_store";
const MAX_TIMEOUT_DOUBLINGS: u32 = 3;

pub(crate) struct SearchClient {
    client: Client,
    urls: Vec<Url>,
    /// The URL that [`SearchClient::request`] tries first.
    preferred: AtomicUsize,
    timeout: Duration,
    compresses: bool,
}

impl SearchClient {
    pub(crate) fn new(
        connection: &Connection,
        context: &ConnectorContext,
    ) -> Result<SearchClient, ConfigProblem> {
        let authorization =
            connection.authorization.iter().map(|value| (AUTHORIZATION, value.clone()));
        let client = builder(connection, context)?
            .default_headers(authorization.collect::<HeaderMap>())
            .redirect(redirect::Policy::none())
            .connect_timeout(connection.connect_timeout)
            .pool_idle_timeout(connection.idle_time)
            .build();
        Ok(SearchClient {
            client: client.map_err(|error| ConfigProblem::invalid(URL, cause(&error)))?,
            urls: connection.urls.clone(),
            preferred: AtomicUsize::new(0),
            timeout: connection.read_timeout,
            compresses: connection.compresses,
        })
    }

    fn url(&self, server: usize, path: &[&str]) -> Url {
        let mut url = self.urls[server % self.urls.len()].clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path);
        }
        url
    }

    pub(crate) async fn request(
        &self,
        method: Method,
        path: &[&str],
        body: Option<&Json>,
    ) -> Result<Response, RequestError> {
        self.request_with_failover(method, path, body, MAX_RESPONSE_BYTES).await
    }

    /// Fetches documents, given their approximate size.
    pub(crate) async fn read(
        &self,
        path: &[&str],
        query: &Json,
        bytes: usize,
    ) -> Result<Response, RequestError> {
        self.request_with_failover(Method::POST, path, Some(query), MAX_RESPONSE_BYTES + 4 * bytes)
            .await
    }

    /// Tries each server in turn until a healthy one responds.
    async fn request_with_failover(
        &self,
        method: Method,
        path: &[&str],
        body: Option<&Json>,
        max_bytes: usize,
    ) -> Result<Response, RequestError> {
        let mut untried = self.urls.len();
        loop {
            let url = self.url(self.preferred.load(Ordering::Relaxed), path);
            let mut request =
                self.client.request(method.clone(), url.clone()).timeout(self.timeout);
            if let Some(body) = body {
                request = request.json(body);
            }
            let response = exchange(request, &url, max_bytes).await;
            untried -= 1;
            if untried == 0 || response.as_ref().is_ok_and(|response| response.status < 500) {
                return response;
            }
            self.preferred.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) async fn bulk(&self, bulk: Request) -> Result<Response, RequestError> {
        let mut url = self.url(bulk.server, &["_bulk"]);
        url.set_query(Some(BULK_QUERY));
        let max_bytes =
            MAX_RESPONSE_BYTES + bulk.records * RESPONSE_BYTES_PER_RECORD + 4 * bulk.body.len();
        // With a fixed timeout, a slow server would receive the same request indefinitely.
        let timeout = self.timeout * (1 << bulk.failures.min(MAX_TIMEOUT_DOUBLINGS));
        let request = self.client.post(url.clone()).timeout(timeout);
        let request = request.header(CONTENT_TYPE, "application/x-ndjson");
        let request = match self.compresses {
            true => request.header(CONTENT_ENCODING, "gzip").body(gzip(bulk.body).await?),
            false => request.body(bulk.body),
        };
        exchange(request, &url, max_bytes).await
    }
}

fn builder(
    connection: &Connection,
    context: &ConnectorContext,
) -> Result<ClientBuilder, ConfigProblem> {
    if connection.urls.iter().all(|url| url.scheme() == "http") {
        return Ok(transport::http::plain());
    }
    let mut tls = connection.tls.clone();
    for (_, path) in
        tls.iter_mut().filter(|(key, path)| key.ends_with(".location") && !path.is_empty())
    {
        *path = context.file(path).display().to_string();
    }
    transport::http::client(&tls).map_err(|error| {
        ConfigProblem::invalid(&format!("{}{}", connection.tls_prefix, error.key()), error.reason())
    })
}
