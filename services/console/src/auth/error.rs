//! [`LoginError`]: why a login failed or a session ended.

use axum::http::StatusCode;
use http_login::delegation::VerifyError;

use crate::Error;

const SEE_LOG: &str = "Try again. If it still fails, the console's log has the cause.";

/// The message is for the log. A visitor sees the fixed text of the conversion to [`Error`], which
/// reveals no address.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LoginError {
    #[error(transparent)]
    Verify(#[from] VerifyError),
    #[error("the access token is wrong")]
    WrongAccessToken,
    #[error("the token has expired")]
    ExpiredToken,
    #[error("the request is not from a trusted proxy")]
    UntrustedProxy,
    #[error("the proxy did not send exactly one {0} header")]
    NoForwardedToken(String),
    #[cfg(feature = "oidc")]
    #[error(transparent)]
    Oidc(#[from] super::oidc::OidcError),
}

impl From<LoginError> for Error {
    fn from(error: LoginError) -> Self {
        let rejected = |message| Self::new(StatusCode::UNAUTHORIZED, message);
        match error {
            LoginError::Verify(VerifyError::WrongPassword) => {
                rejected("The user name or password is wrong.")
            }
            LoginError::WrongAccessToken => rejected("The access token is wrong."),
            LoginError::Verify(VerifyError::RejectedToken) => {
                rejected("The cluster does not accept your token.")
                    .with_remedy("An administrator can find the cause in the brokers' log.")
            }
            LoginError::ExpiredToken => rejected("Your token has expired."),
            LoginError::Verify(VerifyError::Malformed) => Self::invalid(
                "The credentials are missing or too long, or contain a control character.",
            ),
            LoginError::UntrustedProxy | LoginError::NoForwardedToken(_) => {
                rejected("This console requires a token from its authenticating proxy.")
                    .with_remedy("Open the console at its public address.")
            }
            LoginError::Verify(VerifyError::ClusterUnavailable(_)) => {
                Self::unavailable("The cluster cannot verify your login now.").with_remedy(SEE_LOG)
            }
            #[cfg(feature = "oidc")]
            LoginError::Oidc(error) => error.public().with_remedy(SEE_LOG),
        }
    }
}
