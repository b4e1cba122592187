//! One HTTP exchange with one instance. It follows no redirect and uses no proxy, so credentials go
//! to the configured addresses only.

use std::time::Duration;

use http_client::rest::{self, Request, Response, root_cause};
use reqwest::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HeaderValue};
use reqwest::redirect::Policy;

use super::upgrade::Upgraded;
use super::{Credentials, Endpoint, Patience, RegistryError, TrustStore};

/// Maximum response size.
pub const MAX_ANSWER_BYTES: usize = 16 << 20;

const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

#[derive(Debug)]
pub(super) struct Http {
    client: reqwest::Client,
    /// Timeout for connecting and reading the whole response.
    timeout: Duration,
    /// `None` if requests must not fall back to the identity of this process.
    upgraded: Option<Upgraded>,
}

impl Http {
    pub(super) fn new(trust: TrustStore, timeouts: Patience) -> Result<Http, RegistryError> {
        let upgraded = Upgraded::new(trust.is_default);
        let tls = trust.client_config().map_err(|error| unusable(&error))?;
        let builder = ::transport::http::plain().tls_backend_preconfigured(tls);
        let builder = builder.redirect(Policy::none()).connect_timeout(timeouts.connect_timeout);
        let client = builder.build().map_err(|error| unusable(&error))?;
        Ok(Http { upgraded: Some(upgraded), ..Http::with_client(client, timeouts) })
    }

    pub(super) fn with_client(client: reqwest::Client, timeouts: Patience) -> Http {
        let timeout = timeouts.connect_timeout.saturating_add(timeouts.read_timeout);
        Http { client, timeout, upgraded: None }
    }

    pub(super) async fn send(
        &self,
        endpoint: &Endpoint,
        mut request: Request,
    ) -> Result<Response, RegistryError> {
        request.headers.insert(ACCEPT, HeaderValue::from_static(MEDIA_TYPE));
        if !request.body.is_empty() {
            request.headers.insert(CONTENT_TYPE, HeaderValue::from_static(MEDIA_TYPE));
        }
        let url = &endpoint.url;
        let mut plain = request.build(&self.client, url).map_err(|error| unusable(&error))?;
        if let Some(Credentials { header }) = &endpoint.credentials {
            let header =
                HeaderValue::from_bytes(header.as_bytes()).map_err(|error| unusable(&error))?;
            plain = plain.header(AUTHORIZATION, header);
        }
        let unavailable = |why| RegistryError::Unavailable { url: url.clone(), why };
        let exchange = async {
            match &self.upgraded {
                Some(upgraded) => upgraded.exchange(endpoint, &request, plain).await,
                None => rest::send(plain, MAX_ANSWER_BYTES).await,
            }
        };
        match tokio::time::timeout(self.timeout, exchange).await {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(rest::Error::TooLarge(limit))) => Err(RegistryError::Unusable(format!(
                "the response from {url} is longer than {limit} bytes"
            ))),
            Ok(Err(error)) => Err(unavailable(error.to_string())),
            Err(_) => Err(unavailable(format!("no answer within {} ms", self.timeout.as_millis()))),
        }
    }
}

fn unusable(error: &dyn std::error::Error) -> RegistryError {
    RegistryError::Unusable(root_cause(error))
}
