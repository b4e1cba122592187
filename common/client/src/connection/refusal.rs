//! Refused logins and certificates. [`CallError`] can get no further variant, so they are known by the beginning of their reason.

use transport::ConnectError;

use super::CallError;

const FAILED: &str = "authentication failed";
/// Follows [`FAILED`] when the client's credentials have never been accepted.
const FINAL: &str = ": ";
const PASSING: &str = " after it had worked: ";

/// The reason of a [`CallError`] for this failure.
pub(super) fn reason(error: impl Into<ConnectError>) -> String {
    let error = error.into();
    if error.is_authentication() { format!("{FAILED}{FINAL}{error}") } else { error.to_string() }
}

impl CallError {
    /// Whether a login or a certificate was refused, by either side.
    pub fn is_authentication(&self) -> bool {
        matches!(self, Self::Connect { reason, .. } if reason.starts_with(FAILED))
    }

    /// The cause of a refusal that is not tried again.
    pub(crate) fn final_refusal(&self) -> Option<&str> {
        let Self::Connect { reason, .. } = self else { return None };
        reason.strip_prefix(FAILED)?.strip_prefix(FINAL)
    }

    /// The same for a client that has been accepted before: it waits for its credentials as it would for a broker.
    pub(crate) fn passing(self) -> Self {
        match (&self, self.final_refusal()) {
            (Self::Connect { address, .. }, Some(cause)) => Self::Connect {
                address: address.clone(),
                reason: format!("{FAILED}{PASSING}{cause}"),
            },
            _ => self,
        }
    }

    /// The same for the first request of a connection: with TLS 1.3 it is the one that learns of a refused certificate.
    pub(super) fn while_connecting(self) -> Self {
        match self {
            Self::Disconnected { address, reason } if reason.starts_with(FAILED) => {
                Self::Connect { address, reason }
            }
            other => other,
        }
    }
}
