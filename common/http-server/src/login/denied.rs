//! Why a request does not reach its route.

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::Response;
use security::acl::{Operation, ResourceType};

use super::User;

/// No message repeats anything of the credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Denied {
    #[error("this request needs TLS and authentication: use https:// with the same host and port")]
    NotEncrypted,
    #[error("this request needs authentication: a client certificate, or a user and a password")]
    NoLogin,
    #[error("the user, the password or the token is wrong")]
    WrongLogin,
    /// With the principal and the right that it lacks.
    #[error("{0}")]
    Forbidden(String),
    /// The login or its rights cannot be checked now.
    #[error("{0}")]
    Unavailable(String),
}

impl Denied {
    /// For a user that may not do the operation on the resource of this type and name.
    pub fn lacks(user: &User, operation: Operation, of: ResourceType, name: &str) -> Denied {
        let principal = &user.principal;
        Denied::Forbidden(format!(
            "{principal} lacks the permission {operation:?} on {of:?} {name}"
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

    /// The response, whose body `in_format` makes of a status and a message.
    pub fn respond(&self, in_format: impl FnOnce(StatusCode, String) -> Response) -> Response {
        let mut response = in_format(self.status(), self.to_string());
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
