//! Errors in Kafka Connect's form.

use axum::Json;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use serde_json::json;

use crate::herder::HerderError;

/// An HTTP status and error message.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct RestError {
    pub status: StatusCode,
    pub message: String,
}

impl RestError {
    /// Creates an error with Kafka Connect's default message for `status`.
    pub fn of(status: StatusCode) -> RestError {
        let reason = match status {
            StatusCode::PAYLOAD_TOO_LARGE => "Request Entity Too Large",
            other => other.canonical_reason().unwrap_or_default(),
        };
        RestError { status, message: format!("HTTP {} {reason}", status.as_u16()) }
    }

    pub fn bad_request(message: impl Into<String>) -> RestError {
        RestError { status: StatusCode::BAD_REQUEST, message: message.into() }
    }

    pub fn not_found(message: impl Into<String>) -> RestError {
        RestError { status: StatusCode::NOT_FOUND, message: message.into() }
    }
}

impl From<HerderError> for RestError {
    fn from(error: HerderError) -> Self {
        let status = match &error {
            HerderError::NotFound(_) => StatusCode::NOT_FOUND,
            HerderError::Conflict(_) => StatusCode::CONFLICT,
            HerderError::BadRequest(_) | HerderError::InvalidConfig(_) => StatusCode::BAD_REQUEST,
            HerderError::Forbidden(_) => StatusCode::FORBIDDEN,
            HerderError::Starting(_) | HerderError::Closed => StatusCode::SERVICE_UNAVAILABLE,
            HerderError::Store(_) | HerderError::Client(_) | HerderError::Timeout(_) => {
                StatusCode::INTERNAL_SERVER_ERROR
            }
        };
        RestError { status, message: error.to_string() }
    }
}

impl IntoResponse for RestError {
    fn into_response(self) -> Response {
        let body = json!({ "error_code": self.status.as_u16(), "message": self.message });
        (self.status, Json(body)).into_response()
    }
}

pub(super) async fn not_found() -> RestError {
    RestError::of(StatusCode::NOT_FOUND)
}

pub(super) async fn method_not_allowed() -> RestError {
    RestError::of(StatusCode::METHOD_NOT_ALLOWED)
}

/// Converts errors raised outside handlers, such as an oversized body, to JSON.
pub(super) async fn as_json(response: Response) -> Response {
    let status = response.status();
    let type_ = response.headers().get(header::CONTENT_TYPE);
    let is_json = type_.is_some_and(|type_| type_.as_bytes().starts_with(b"application/json"));
    let is_error = status.is_client_error() || status.is_server_error();
    if is_error && !is_json { RestError::of(status).into_response() } else { response }
}
