//! Authentication and certificate errors. [`CallError`] cannot gain variants, so they are
//! identified by a prefix of the reason.

use transport::ConnectError;

use super::CallError;

const FAILED: &str = "authentication failed";
/// Follows [`FAILED`] when the client's credentials have never been accepted.
const FATAL: &str = ": ";
const RETRIABLE: &str = " after it had worked: ";

/// Formats the reason of a [`CallError`] for this failure.
pub(super) fn reason(error: impl Into<ConnectError>) -> String {
    let error = error.into();
    if error.is_authentication() { format!("{FAILED}{FATAL}{error}") } else { error.to_string() }
}

impl CallError {
    /// Returns whether either side rejected credentials or a certificate.
    pub fn is_authentication(&self) -> bool {
        matches!(self, Self::Connect { reason, .. } if reason.starts_with(FAILED))
    }

    /// Returns the cause of a non-retriable authentication error.
    pub(crate) fn fatal_auth_error(&self) -> Option<&str> {
        let Self::Connect { reason, .. } = self else { return None };
        reason.strip_prefix(FAILED)?.strip_prefix(FATAL)
    }

    /// Makes an authentication error retriable, for a client that has authenticated before.
    pub(crate) fn into_retriable(self) -> Self {
        match (&self, self.fatal_auth_error()) {
            (Self::Connect { address, .. }, Some(cause)) => Self::Connect {
                address: address.clone(),
                reason: format!("{FAILED}{RETRIABLE}{cause}"),
            },
            _ => self,
        }
    }

    /// Classifies an error of a connection's first request, where TLS 1.3 reports a rejected
    /// certificate.
    pub(super) fn while_connecting(self) -> Self {
        match self {
            Self::Disconnected { address, reason } if reason.starts_with(FAILED) => {
                Self::Connect { address, reason }
            }
            other => other,
        }
    }
}
