//! [`ConnectError`]: why a client's connection could not be secured.

use std::io;

use protocol::ErrorCode;
use rustls::{AlertDescription, CertificateError};

/// A TLS or authentication failure. Also convert the first read's error, since that is where TLS
/// 1.3 reports a rejected client certificate.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ConnectError {
    /// The connection closed or the response was malformed.
    #[error("{0}")]
    Io(io::Error),
    /// One side rejected the other's certificate or algorithms.
    #[error("TLS failed: {0}")]
    Tls(String),
    /// The broker rejected the credentials or failed to authenticate itself.
    #[error("{}: {message}", code.name())]
    Login {
        /// Kafka's code.
        code: ErrorCode,
        /// The cause.
        message: String,
    },
    /// No OAuth token could be obtained.
    #[error("no OAuth token: {reason}")]
    Token {
        /// The cause.
        reason: String,
        /// Whether the endpoint rejected the request, rather than being unavailable.
        refused: bool,
    },
}

impl ConnectError {
    /// Returns whether retries will fail until credentials or settings change.
    pub fn is_authentication(&self) -> bool {
        match self {
            Self::Io(_) => false,
            Self::Tls(_) | Self::Login { .. } => true,
            Self::Token { refused, .. } => *refused,
        }
    }

    /// Adds the step at which the connection closed. A listener with another protocol gives no
    /// other hint.
    pub(crate) fn during(self, step: &str) -> Self {
        let Self::Io(error) = self else { return self };
        let message = format!("{error} during {step} (is security.protocol that of the listener?)");
        Self::Io(io::Error::new(error.kind(), message))
    }
}

impl From<io::Error> for ConnectError {
    fn from(error: io::Error) -> Self {
        use rustls::Error::{AlertReceived, InvalidCertificate, PeerIncompatible};
        let message = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
            Some(InvalidCertificate(CertificateError::UnknownIssuer)) => {
                "the broker's certificate is not signed by a CA in the trust store".to_owned()
            }
            Some(InvalidCertificate(reason)) => {
                format!("the broker's certificate is invalid: {reason}")
            }
            Some(PeerIncompatible(reason)) => {
                format!("the broker's TLS settings are incompatible: {reason:?}")
            }
            Some(AlertReceived(alert)) => match describe_alert(*alert) {
                Some(meaning) => format!("{meaning} ({alert:?})"),
                None => return Self::Io(error),
            },
            _ => return Self::Io(error),
        };
        Self::Tls(message)
    }
}

/// Describes a TLS alert that indicates a rejection.
fn describe_alert(alert: AlertDescription) -> Option<&'static str> {
    use AlertDescription as Alert;
    Some(match alert {
        Alert::CertificateRequired => "the broker requires a client certificate",
        Alert::CertificateExpired => "the broker reports that the client's certificate has expired",
        Alert::UnknownCA => "the broker does not trust the CA of the client's certificate",
        Alert::BadCertificate
        | Alert::CertificateUnknown
        | Alert::CertificateRevoked
        | Alert::UnsupportedCertificate
        | Alert::DecryptError
        | Alert::AccessDenied => "the broker rejected the client's certificate",
        Alert::HandshakeFailure | Alert::ProtocolVersion | Alert::InsufficientSecurity => {
            "the broker accepts none of the client's versions, cipher suites or certificates"
        }
        _ => return None,
    })
}
