//! Failed Kubernetes operations and their classification.

use crds::Reason;

use crate::kubernetes::conditions::Health;
use crate::kubernetes::ownership::Conflict;

#[derive(Debug, thiserror::Error)]
pub(crate) enum KubeError {
    #[error("failed to {operation}: {}", describe(source))]
    Request {
        /// The failed operation, such as `apply StatefulSet demo-0`.
        operation: String,
        source: Box<kube::Error>,
    },
    #[error(transparent)]
    Conflict(#[from] Conflict),
}

impl KubeError {
    pub(crate) fn new(operation: impl Into<String>, source: kube::Error) -> Self {
        Self::Request { operation: operation.into(), source: Box::new(source) }
    }

    /// Returns the HTTP status of the API server's response.
    pub(crate) fn code(&self) -> Option<u16> {
        let Self::Request { source, .. } = self else { return None };
        if let kube::Error::Api(status) = &**source { Some(status.code) } else { None }
    }

    /// Returns whether the operation was rejected, so that retrying cannot help.
    pub(crate) fn is_rejection(&self) -> bool {
        match self {
            Self::Request { .. } => matches!(self.code(), Some(400 | 403 | 422)),
            Self::Conflict(conflict) => !conflict.is_transient(),
        }
    }

    /// Returns whether the API server reported an invalid field.
    pub(crate) fn is_invalid(&self) -> bool {
        self.code() == Some(422)
    }

    /// Returns whether the API server responded.
    pub(crate) fn is_response(&self) -> bool {
        self.code().is_some() || matches!(self, Self::Conflict(_))
    }

    pub(crate) fn describe(&self) -> String {
        self.to_string()
    }

    pub(crate) fn health(&self) -> Health {
        match self {
            Self::Conflict(conflict) => conflict.health(),
            _ if self.is_rejection() => Health::stalled(Reason::ApiError, self.describe()),
            _ => Health::reconciling(Reason::ApiError, self.describe()),
        }
    }
}

fn describe(error: &kube::Error) -> String {
    match error {
        kube::Error::Api(status) if !status.message.is_empty() => status.message.clone(),
        other => other.to_string(),
    }
}
