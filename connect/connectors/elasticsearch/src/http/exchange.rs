//! One request and its response.

use std::error::Error;
use std::io::Write as _;

use bytes::Bytes;
use flate2::{Compression, write::GzEncoder};
use reqwest::RequestBuilder;
use url::Url;

use super::RequestError;
use crate::bulk::Response;

pub(super) async fn gzip(body: Bytes) -> Result<Vec<u8>, RequestError> {
    let compressed = tokio::task::spawn_blocking(move || {
        let mut encoder = GzEncoder::new(Vec::with_capacity(body.len() / 4), Compression::fast());
        encoder.write_all(&body)?;
        encoder.finish()
    });
    let compressed = compressed.await.unwrap_or_else(|error| Err(error.into()));
    compressed.map_err(RequestError::Compress)
}

pub(super) async fn exchange(
    request: RequestBuilder,
    url: &Url,
    max_bytes: usize,
) -> Result<Response, RequestError> {
    let server = || url.origin().ascii_serialization();
    let transport_error = |error| RequestError::Transport { server: server(), error };
    let mut response = request.send().await.map_err(transport_error)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(transport_error)? {
        if body.len() + chunk.len() > max_bytes {
            return Err(RequestError::TooLong { server: server(), max_bytes });
        }
        body.extend_from_slice(&chunk);
    }
    Ok(Response { status: response.status().as_u16(), body })
}

/// Returns the innermost error, since the outer ones are generic.
pub(super) fn cause(error: &(dyn Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}
