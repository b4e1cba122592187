//! Chooses the checksum of an archive's S3 uploads.
//!
//! Hashing with SHA-256 or MD5 would cost a broker more CPU than the upload itself. The body is
//! therefore not signed, and has a CRC-64 in a signed header instead, with which the store detects
//! corruption in transit. That also satisfies Object Lock on AWS. Older stores ignore the header, or
//! reject the upload and need `Content-MD5`.

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use parking_lot::Mutex;
use reqwest::{Method, StatusCode};

use crate::adapter::Adapter;

const CRC_HEADER: &str = "x-amz-checksum-crc64nvme";
const REJECTIONS: [StatusCode; 2] = [StatusCode::BAD_REQUEST, StatusCode::NOT_IMPLEMENTED];
/// How long uploads use MD5 after a failure, which may have had another cause than the CRC.
const MD5_PERIOD: Duration = Duration::from_mins(5);

#[derive(Clone, Debug)]
pub(super) struct Uploads {
    adapter: Adapter,
    crc_failed_at: Arc<Mutex<Option<Instant>>>,
}

impl Uploads {
    pub(super) fn new(adapter: Adapter) -> Self {
        Self { adapter, crc_failed_at: Arc::default() }
    }

    fn needs_md5(&self) -> bool {
        self.crc_failed_at.lock().is_some_and(|time| time.elapsed() < MD5_PERIOD)
    }
}

#[async_trait]
impl HttpService for Uploads {
    async fn call(&self, mut request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if request.method() != Method::PUT {
            return self.adapter.call(request).await;
        }
        if !self.needs_md5() {
            match self.adapter.send(request.clone()).await {
                Ok(response) if !REJECTIONS.contains(&response.status()) => return Ok(response),
                Err(error) if error.kind() == HttpErrorKind::Connect => return Err(error),
                failed => {
                    // A store may reject a large upload by closing the connection. The outcome is
                    // then unknown, so the caller decides whether to retry.
                    *self.crc_failed_at.lock() = Some(Instant::now());
                    failed?;
                }
            }
        }
        request.headers_mut().remove(CRC_HEADER);
        self.adapter.send_with_md5(request).await
    }
}

impl HttpConnector for Uploads {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}
