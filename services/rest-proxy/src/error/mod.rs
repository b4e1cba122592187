//! Request and record errors, with Confluent-compatible codes.

mod convert;

use std::fmt::Display;

use http_login::Denied;
use serde_json::{Value, json};

/// An `error_code`. Its first three digits are the HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    BadRequest = 400,
    CrossOrigin = 403,
    NotFound = 404,
    MethodNotAllowed = 405,
    TooLarge = 413,
    UnsupportedMediaType = 415,
    Unprocessable = 422,
    TooManyRequests = 429,
    ShuttingDown = 503,
    RejectedByKafka = 40002,
    Unauthenticated = 40101,
    Unauthorized = 40301,
    NoTopic = 40401,
    NoPartition = 40402,
    /// A consumer instance in v2; a topic or partition in v3.
    NoResource = 40403,
    FormatMismatch = 40601,
    InstanceExists = 40902,
    IllegalState = 40903,
    NoKeySchema = 42201,
    NoValueSchema = 42202,
    Conversion = 42203,
    InvalidConsumerConfig = 42204,
    InvalidSchema = 42205,
    InvalidPayload = 42206,
    InvalidBatch = 42208,
    Kafka = 50002,
    Retriable = 50003,
}

impl Code {
    pub(crate) fn with(self, message: impl Display) -> RestError {
        RestError::Api(self, message.to_string())
    }
}

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum RestError {
    #[error("{1}")]
    Api(Code, String),
    #[error(transparent)]
    Denied(#[from] Denied),
}

impl RestError {
    pub(crate) fn code(&self) -> u16 {
        match self {
            RestError::Api(code, _) => *code as u16,
            RestError::Denied(Denied::WrongLogin) => Code::Unauthenticated as u16,
            RestError::Denied(denied) => denied.status().as_u16(),
        }
    }

    pub(crate) fn status(&self) -> u16 {
        Some(self.code()).filter(|code| *code < 1000).unwrap_or(self.code() / 100)
    }

    pub(crate) fn is(&self, code: Code) -> bool {
        self.code() == code as u16
    }

    /// Replaces the code `from` with the route-specific `to`.
    pub(crate) fn map_code(self, from: Code, to: Code) -> RestError {
        if self.is(from) { to.with(self) } else { self }
    }

    /// Adds a location to the message.
    pub(crate) fn at(self, location: impl Display) -> RestError {
        match self {
            RestError::Api(code, message) => code.with(format!("{location}: {message}")),
            denied => denied,
        }
    }

    pub(crate) fn body(&self) -> Value {
        json!({ "error_code": self.code(), "message": self.to_string() })
    }
}
