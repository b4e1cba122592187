//! Errors that every part of the client can report.

use std::fmt;

use protocol::ErrorCode;

use crate::CallError;

/// An error returned by a broker.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApiError {
    /// Kafka's code.
    pub code: ErrorCode,
    /// The broker's error message.
    pub message: Option<String>,
}

impl ApiError {
    /// Creates an error with Kafka's default message for `code`.
    pub fn new(code: ErrorCode) -> Self {
        Self { code, message: None }
    }

    /// Converts a non-zero code to an error.
    pub fn check(code: i16) -> Result<(), Self> {
        ErrorCode(code).ok().map_err(Self::new)
    }

    /// Adds the resource name if the error is the authorization failure `code`.
    pub(crate) fn with_resource(self, code: ErrorCode, name: &str) -> Self {
        let kind = match code {
            _ if code != self.code => return self,
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => "topic",
            ErrorCode::GROUP_AUTHORIZATION_FAILED => "group",
            _ => "transactional id",
        };
        Self { code, message: Some(format!("not authorized to access the {kind} {name}")) }
    }

    /// Like [`Self::check`], for a topic-level error code.
    pub(crate) fn check_topic(code: i16, topic: &str) -> Result<(), Self> {
        Self::check(code).map_err(|e| e.with_resource(ErrorCode::TOPIC_AUTHORIZATION_FAILED, topic))
    }

    /// Converts a non-zero code to an error with the broker's message.
    pub fn check_with(code: i16, message: Option<&protocol::Str>) -> Result<(), Self> {
        let message = message.filter(|m| !m.is_empty()).map(ToString::to_string);
        ErrorCode(code).ok().map_err(|code| Self { code, message })
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.code.name()),
            None => write!(f, "{}: {}", self.code.name(), self.code.message()),
        }
    }
}

impl std::error::Error for ApiError {}

/// Error of a client operation, after any retries.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ClientError {
    /// The configuration is invalid.
    #[error(transparent)]
    Config(#[from] crate::ConfigError),
    /// A connection failed.
    #[error(transparent)]
    Call(#[from] CallError),
    /// A broker returned an error.
    #[error(transparent)]
    Api(#[from] ApiError),
    /// No broker of the cluster could be reached.
    #[error("no broker can be reached ({tried}): {last}")]
    NoBroker {
        /// Addresses that were tried.
        tried: String,
        /// The last failure.
        last: Box<CallError>,
    },
    /// The broker is not, or not yet, in the cluster's metadata.
    #[error("broker {0} is not known to the cluster")]
    UnknownBroker(i32),
    /// The partition has no leader now, or does not exist.
    #[error("{0} has no leader")]
    NoLeader(crate::TopicPartition),
    /// The response lacks a requested item.
    #[error("the broker's response lacks {0}")]
    Incomplete(&'static str),
}

impl ClientError {
    /// Returns whether a retry may succeed.
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Config(_) => false,
            Self::Call(e) => e.is_retriable(),
            Self::Api(e) => e.code.is_retriable(),
            Self::NoBroker { last, .. } => last.fatal_auth_error().is_none(),
            Self::UnknownBroker(_) | Self::NoLeader(_) => true,
            Self::Incomplete(_) => false,
        }
    }

    /// Returns whether either side rejected credentials or a certificate.
    pub fn is_authentication(&self) -> bool {
        match self {
            Self::Call(error) => error.is_authentication(),
            Self::NoBroker { last, .. } => last.is_authentication(),
            _ => false,
        }
    }

    /// Returns the broker's error code, if any.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Api(e) => Some(e.code),
            _ => None,
        }
    }
}

impl From<ErrorCode> for ClientError {
    fn from(code: ErrorCode) -> Self {
        Self::Api(ApiError::new(code))
    }
}
