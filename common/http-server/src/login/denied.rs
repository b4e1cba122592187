//! Authentication and authorization failures.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use security::acl::{Operation, ResourceType};

use super::User;

/// Reason for denying a request. Messages never include credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Denied {
    #[error("this request needs TLS and authentication: use https:// with the same host and port")]
    NotEncrypted,
    #[error("this request needs authentication: a client certificate, or a user and a password")]
    NoLogin,
    #[error("the user, the password or the token is wrong")]
    WrongLogin,
    /// Names the principal and the missing permission.
    #[error("{0}")]
    Forbidden(String),
    /// The credentials or permissions cannot be checked now.
    #[error("{0}")]
    Unavailable(String),
}

impl Denied {
    /// Creates the error for a user not authorized for `operation` on the resource.
    pub fn lacks(
        user: &User,
        operation: Operation,
        resource_type: ResourceType,
        name: &str,
    ) -> Denied {
        let principal = &user.principal;
        Denied::Forbidden(format!(
            "{principal} lacks the permission {operation:?} on {resource_type:?} {name}"
        ))
    }

    pub fn status(&self) -> StatusCode {
        match self {
            Denied::NotEncrypted => StatusCode::UPGRADE_REQUIRED,
            Denied::NoLogin | Denied::WrongLogin => StatusCode::UNAUTHORIZED,
            Denied::Forbidden(_) => StatusCode::FORBIDDEN,
            Denied::Unavailable(_) => StatusCode::SERVICE_UNAVAILABLE,
        }
    }

    /// Builds the response, using `render` to render the status and message.
    pub fn respond(&self, render: impl FnOnce(StatusCode, String) -> Response) -> Response {
        let mut response = render(self.status(), self.to_string());
        let (name, value) = match self {
            Denied::NotEncrypted => (header::UPGRADE, "TLS/1.2, HTTP/1.1"),
            Denied::NoLogin | Denied::WrongLogin => {
                (header::WWW_AUTHENTICATE, "Basic realm=\"Kafka\", charset=\"UTF-8\"")
            }
            Denied::Forbidden(_) | Denied::Unavailable(_) => return response,
        };
        response.headers_mut().insert(name, HeaderValue::from_static(value));
        response
    }
}
