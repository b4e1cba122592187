//! Plugin errors.

/// An error specific to one record, passed to the error handler.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct DataError {
    message: String,
    retriable: bool,
    lacks: Option<Box<str>>,
    detail: Option<Box<str>>,
}

impl DataError {
    pub fn new(message: impl Into<String>) -> DataError {
        DataError { message: message.into(), retriable: false, lacks: None, detail: None }
    }

    /// Creates a transient error, such as an unavailable registry. It is retried for
    /// `errors.retry.timeout`.
    pub fn retriable(message: impl Into<String>) -> DataError {
        DataError { retriable: true, ..DataError::new(message) }
    }

    /// Creates an error for a missing dependency, such as a schema. The worker passes `what` to
    /// [`super::Converter::fetch`] and retries the conversion.
    pub fn lacking(message: impl Into<String>, what: impl Into<String>) -> DataError {
        DataError { lacks: Some(what.into().into()), ..DataError::new(message) }
    }

    /// Replaces the message and keeps the error kind.
    #[must_use]
    pub fn reworded(self, message: impl Into<String>) -> DataError {
        DataError { message: message.into(), ..self }
    }

    /// Adds text that may quote the record, such as a server's response. The message must not.
    ///
    /// The worker writes the detail to the dead letter, and logs it only with
    /// `errors.log.include.messages`. It never appears in a status.
    #[must_use]
    pub fn with_detail(self, detail: impl Into<String>) -> DataError {
        DataError { detail: Some(detail.into().into()), ..self }
    }

    /// Returns the text set by [`DataError::with_detail`].
    pub fn detail(&self) -> Option<&str> {
        self.detail.as_deref()
    }

    /// Returns the dependency to fetch, if any.
    pub fn lacks(&self) -> Option<&str> {
        self.lacks.as_deref()
    }
}

/// Error returned by a task or connector.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// A transient error. The worker backs off and retries (Kafka's `RetriableException`).
    #[error("{0}")]
    Retriable(String),
    /// An error specific to one record (Kafka's `DataException`).
    #[error(transparent)]
    Data(#[from] DataError),
    /// A fatal error. The task becomes FAILED with this trace (Kafka's `ConnectException`).
    #[error("{0}")]
    Fatal(String),
}

impl ConnectError {
    pub fn fatal(message: impl Into<String>) -> ConnectError {
        ConnectError::Fatal(message.into())
    }

    pub fn retriable(message: impl Into<String>) -> ConnectError {
        ConnectError::Retriable(message.into())
    }

    pub fn is_retriable(&self) -> bool {
        match self {
            ConnectError::Retriable(_) => true,
            ConnectError::Data(error) => error.retriable,
            ConnectError::Fatal(_) => false,
        }
    }

    /// Returns the equivalent Java exception name, used in dead letter headers.
    pub fn java_class(&self) -> &'static str {
        match self {
            ConnectError::Retriable(_) => "org.apache.kafka.connect.errors.RetriableException",
            ConnectError::Data(_) => "org.apache.kafka.connect.errors.DataException",
            ConnectError::Fatal(_) => "org.apache.kafka.connect.errors.ConnectException",
        }
    }
}
