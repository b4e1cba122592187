//! Request and record errors, with Confluent-compatible codes.

mod causes;

use std::fmt::Display;

use http_login::Denied;
use serde_json::{Value, json};

/// An `error_code`. Its first three digits are the HTTP status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Code {
    BadRequest = 400,
    ForeignPage = 403,
    NotFound = 404,
    WrongMethod = 405,
    TooLarge = 413,
    WrongMediaType = 415,
    Unprocessable = 422,
    TooMany = 429,
    Stopping = 503,
    RefusedByKafka = 40002,
    Unauthenticated = 40101,
    Unauthorized = 40301,
    NoTopic = 40401,
    NoPartition = 40402,
    /// A consumer instance in v2; a topic or partition in v3.
    NoResource = 40403,
    OtherFormat = 40601,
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
    pub(crate) fn with(self, message: impl Display) -> Refusal {
        Refusal::Api(self, message.to_string())
    }
}

#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("{1}")]
    Api(Code, String),
    #[error(transparent)]
    Denied(#[from] Denied),
}

impl Refusal {
    pub(crate) fn code(&self) -> u16 {
        match self {
            Refusal::Api(code, _) => *code as u16,
            Refusal::Denied(Denied::WrongLogin) => Code::Unauthenticated as u16,
            Refusal::Denied(denied) => denied.status().as_u16(),
        }
    }

    pub(crate) fn status(&self) -> u16 {
        Some(self.code()).filter(|code| *code < 1000).unwrap_or(self.code() / 100)
    }

    pub(crate) fn is(&self, code: Code) -> bool {
        self.code() == code as u16
    }

    /// Replaces the code `from` with the route-specific `to`.
    pub(crate) fn recoded(self, from: Code, to: Code) -> Refusal {
        if self.is(from) { to.with(self) } else { self }
    }

    /// Adds a location to the message.
    pub(crate) fn at(self, place: impl Display) -> Refusal {
        match self {
            Refusal::Api(code, message) => code.with(format!("{place}: {message}")),
            denied => denied,
        }
    }

    pub(crate) fn body(&self) -> Value {
        json!({ "error_code": self.code(), "message": self.to_string() })
    }
}
