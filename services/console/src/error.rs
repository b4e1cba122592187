//! Errors that are shown to the user.

use std::fmt::Display;

use archive_api::admin::AdminError;
use axum::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use client::{ApiError, ClientError};
use protocol::ErrorCode;
use serde::Serialize;

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure with its cause and remedy.
///
/// Returned from a handler, it becomes an error page, or a message in the submitted form. If only a
/// part of a page fails, put the error in the view and show it with `ui.error`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Error {
    #[serde(skip)]
    pub(crate) status: StatusCode,
    pub(crate) title: &'static str,
    pub(crate) message: String,
    pub(crate) remedy: Option<String>,
}

impl Error {
    pub(crate) fn new(status: StatusCode, message: impl Display) -> Self {
        let title = match status.as_u16() {
            401 => "Authentication failed",
            403 => "Permission denied",
            404 => "Not found",
            409 => "Conflict",
            400..500 => "Invalid request",
            502..=504 => "Unavailable",
            _ => "Request failed",
        };
        Self { status, title, message: message.to_string(), remedy: None }
    }

    pub(crate) fn invalid(message: impl Display) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(crate) fn forbidden(message: impl Display) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    pub(crate) fn not_found(message: impl Display) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(crate) fn conflict(message: impl Display) -> Self {
        Self::new(StatusCode::CONFLICT, message)
    }

    pub(crate) fn unavailable(message: impl Display) -> Self {
        Self::new(StatusCode::BAD_GATEWAY, message)
    }

    pub(crate) fn internal(message: impl Display) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    }

    pub(crate) fn with_remedy(self, remedy: impl Display) -> Self {
        Self { remedy: Some(remedy.to_string()), ..self }
    }

    pub(crate) fn is_forbidden(&self) -> bool {
        self.status == StatusCode::FORBIDDEN
    }

    pub(crate) fn is_not_found(&self) -> bool {
        self.status == StatusCode::NOT_FOUND
    }
}

impl From<ApiError> for Error {
    fn from(error: ApiError) -> Self {
        match error.code {
            ErrorCode::CLUSTER_AUTHORIZATION_FAILED
            | ErrorCode::GROUP_AUTHORIZATION_FAILED
            | ErrorCode::TOPIC_AUTHORIZATION_FAILED
            | ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED => Self::forbidden(error)
                .with_remedy("Ask an administrator for an ACL that allows this operation."),
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION | ErrorCode::GROUP_ID_NOT_FOUND => {
                Self::not_found(error)
            }
            code if code.is_retriable() => Self::unavailable(error),
            _ => Self::invalid(error),
        }
    }
}

impl From<ErrorCode> for Error {
    fn from(code: ErrorCode) -> Self {
        ApiError::new(code).into()
    }
}

impl From<AdminError> for Error {
    fn from(error: AdminError) -> Self {
        match error {
            AdminError::Rejected { code, message } => {
                ApiError { code, message: Some(message) }.into()
            }
            error => Self::unavailable(error),
        }
    }
}

impl From<ClientError> for Error {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Api(error) => error.into(),
            _ if error.is_authentication() => Self::new(StatusCode::UNAUTHORIZED, error),
            _ => Self { title: "Cannot reach the cluster", ..Self::unavailable(error) }
                .with_remedy(
                    "Check that the brokers are running, and that the console can reach their \
                 advertised addresses.",
                ),
        }
    }
}

impl IntoResponse for Error {
    /// Leaves the body to the guard, which knows the user and the kind of request.
    fn into_response(self) -> Response {
        (self.status, Extension(self)).into_response()
    }
}
