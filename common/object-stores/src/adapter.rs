//! Adds what the store client lacks to its HTTP requests: upload checksums and arbitrary keys.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use async_trait::async_trait;
use connect_api::base64;
use http_body_util::BodyExt;
use md5::{Digest, Md5};
use object_store::ClientOptions;
use object_store::aws::{AwsAuthorizer, AwsCredentialProvider};
use object_store::azure::{AzureAuthorizer, AzureCredentialProvider};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpService,
};
use reqwest::header::{AUTHORIZATION, HeaderValue};
use reqwest::{Method, StatusCode};
use url::Url;

use super::error::BoxError;
use super::http::Connections;
use super::object_key;

const BODY_SHA256: &str = "x-amz-content-sha256";

/// A store's API, with the credentials to sign a modified request.
#[derive(Clone, Debug)]
pub(crate) enum Api {
    S3 { credentials: Option<AwsCredentialProvider>, region: String },
    Gcs,
    Azure { credentials: AzureCredentialProvider, account: String },
}

#[derive(Clone, Debug)]
pub(crate) struct Adapter {
    connections: Connections,
    api: Api,
    /// Whether S3 uploads have a `Content-MD5` header.
    sends_md5: Arc<AtomicBool>,
}

impl Adapter {
    pub(crate) fn new(connections: Connections, api: Api) -> Self {
        // A signed request already has the SHA-256 of its body.
        let is_unsigned = matches!(api, Api::S3 { credentials: None, .. });
        Self { connections, api, sends_md5: Arc::new(is_unsigned.into()) }
    }

    async fn prepare(&self, request: &mut HttpRequest) -> Result<(), BoxError> {
        if request.method() == Method::GET
            && let Some(path) = object_key::restore_url_path(request.uri().path())
        {
            let mut url = Url::parse(&request.uri().to_string())?;
            url.set_path(&path);
            *request.uri_mut() = url.as_str().parse()?;
            self.sign(request).await?;
        }
        Ok(())
    }

    /// Sends an upload to S3. Object Lock requires a checksum, and `Content-MD5` is the only one
    /// that older stores understand. MD5 is slow, so it is added only after an upload has failed.
    async fn upload(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if !self.sends_md5.load(Relaxed) {
            match self.send(request.clone()).await {
                Ok(response) if response.status() != StatusCode::BAD_REQUEST => {
                    return Ok(response);
                }
                failed => {
                    // A store may reject a large upload by closing the connection. The outcome is
                    // then unknown, so the caller decides whether to retry.
                    self.sends_md5.store(true, Relaxed);
                    failed?;
                }
            }
        }
        self.send_with_md5(request).await
    }

    /// Sends a request unchanged.
    pub(crate) async fn send(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        self.connections.0.call(request).await
    }

    pub(crate) async fn send_with_md5(
        &self,
        mut request: HttpRequest,
    ) -> Result<HttpResponse, HttpError> {
        let digest = md5(request.body().clone()).await;
        let digest = digest.map_err(|error| HttpError::new_boxed(HttpErrorKind::Unknown, error))?;
        request.headers_mut().insert("content-md5", digest);
        // AWS rejects this header unless it is signed.
        let signed = self.sign(&mut request).await;
        signed.map_err(|error| HttpError::new(HttpErrorKind::Unknown, error))?;
        self.send(request).await
    }

    async fn sign(&self, request: &mut HttpRequest) -> object_store::Result<()> {
        match &self.api {
            Api::S3 { credentials: Some(credentials), region } => {
                request.headers_mut().remove(AUTHORIZATION);
                let credential = credentials.get_credential().await?;
                let digest = body_sha256(request);
                let is_body_unsigned =
                    request.headers().get(BODY_SHA256).is_some_and(|it| it == "UNSIGNED-PAYLOAD");
                AwsAuthorizer::new(&credential, "s3", region)
                    .with_sign_payload(!is_body_unsigned)
                    .try_authorize(request, digest.as_deref())
            }
            Api::Azure { credentials, account } => {
                request.headers_mut().remove(AUTHORIZATION);
                let credential = credentials.get_credential().await?;
                AzureAuthorizer::new(&credential, account).try_authorize(request)
            }
            Api::S3 { credentials: None, .. } | Api::Gcs => Ok(()),
        }
    }
}

/// Returns the digest from the request's first signature. The signer cannot hash a chunked body.
fn body_sha256(request: &HttpRequest) -> Option<Vec<u8>> {
    hex::decode(request.headers().get(BODY_SHA256)?).ok()
}

/// Hashes on a blocking thread, because a large body would stall the other tasks.
async fn md5(mut body: HttpRequestBody) -> Result<HeaderValue, BoxError> {
    let mut parts = Vec::new();
    while let Some(frame) = body.frame().await {
        parts.extend(frame?.into_data().ok());
    }
    let hash = move || parts.iter().fold(Md5::new(), Md5::chain_update).finalize();
    Ok(base64::encode(&tokio::task::spawn_blocking(hash).await?).try_into()?)
}

#[async_trait]
impl HttpService for Adapter {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if matches!(self.api, Api::S3 { .. })
            && request.method() == Method::PUT
            && !request.headers().contains_key("x-amz-copy-source")
        {
            return self.upload(request).await;
        }
        let prepared = self.prepare(&mut request).await;
        prepared.map_err(|error| HttpError::new_boxed(HttpErrorKind::Unknown, error))?;
        let (listing, key_tag) = match self.api {
            Api::S3 { .. } | Api::Gcs => ("list-type=2", "<Key>"),
            Api::Azure { .. } => ("comp=list", "<Name>"),
        };
        let is_listing =
            request.uri().query().is_some_and(|query| query.split('&').any(|pair| pair == listing));
        let response = self.send(request).await?;
        if !is_listing || !response.status().is_success() {
            return Ok(response);
        }
        let (head, body) = response.into_parts();
        let body = body.bytes().await?;
        let xml =
            str::from_utf8(&body).map_err(|error| HttpError::new(HttpErrorKind::Decode, error))?;
        Ok(HttpResponse::from_parts(head, object_key::escape_listing(xml, key_tag).into()))
    }
}

impl HttpConnector for Adapter {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}
