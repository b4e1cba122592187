//! Errors of requests to the servers.

use std::io;

use connect_api::ConnectError;

use super::exchange::cause;
use crate::bulk::Response;

/// A failed request. All of these errors are retriable.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RequestError {
    #[error("failed to compress a request: {0}")]
    Compress(io::Error),
    #[error("no answer from {server}: {}", cause(.error))]
    Transport { server: String, error: reqwest::Error },
    #[error("the response from {server} is longer than {max_bytes} bytes")]
    TooLong { server: String, max_bytes: usize },
    #[error("{0}")]
    Status(Response),
    #[error("the response is not a mapping")]
    NotMapping,
    #[error("{name} does not exist, and the connector is not configured to create it")]
    NotFound { name: String },
    #[error("failed to find or create {name}: {error}")]
    CreateIndex { name: String, error: Box<RequestError> },
    #[error("failed to give {name} a mapping: {error}")]
    PutMapping { name: String, error: Box<RequestError> },
    #[error("failed to query {name}: {response}")]
    Search { name: String, response: Response },
}

impl From<RequestError> for ConnectError {
    fn from(error: RequestError) -> ConnectError {
        ConnectError::Retriable(error.to_string())
    }
}
