//! Verifies passwords and tokens by authenticating to a broker with them.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, SystemTime};

use http_server::login::{Credentials, Denied, LIFETIME};
use protocol::ErrorCode;
use security::Principal;
use security::sasl::Mechanism;
use tokio::net::TcpStream;
use tokio::time::timeout;
use transport::{ClientSecurity, ConnectError};

use crate::delegation::Claims;
use crate::settings::Settings;

/// Per-broker timeout, short enough to try others.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug)]
pub(crate) struct SaslVerifier {
    settings: Settings,
    /// This process's security settings, used for TLS.
    security: ClientSecurity,
    /// Index of the server that last responded, which is tried first.
    last_responder: AtomicUsize,
}

impl SaslVerifier {
    pub(crate) fn new(settings: Settings, security: ClientSecurity) -> SaslVerifier {
        SaslVerifier { settings, security, last_responder: AtomicUsize::new(0) }
    }

    /// Verifies credentials with a broker and returns the principal and its validity.
    pub(crate) async fn verify(
        &self,
        credentials: Credentials,
    ) -> Result<(Principal, Duration), Denied> {
        Ok(self.authenticate_credentials(credentials).await?.1)
    }

    /// Returns the addresses of the SASL listener for these credentials.
    pub(crate) fn servers(&self, credentials: &Credentials) -> &[String] {
        let Settings { servers, token_servers, .. } = &self.settings;
        let is_token = matches!(credentials, Credentials::Bearer { .. });
        if is_token && !token_servers.is_empty() { token_servers } else { servers }
    }

    /// Like [`SaslVerifier::verify`], and also returns the accepted security settings.
    pub(crate) async fn authenticate_credentials(
        &self,
        credentials: Credentials,
    ) -> Result<(ClientSecurity, (Principal, Duration)), Denied> {
        for mechanism in &self.settings.mechanisms {
            let (login, identity) = match (&credentials, mechanism) {
                (Credentials::Bearer { token }, Mechanism::OauthBearer) => {
                    let claimed = claims(token, &self.settings.subject_claim, SystemTime::now());
                    (self.security.with_token(token), claimed.ok_or(Denied::WrongLogin)?)
                }
                (_, Mechanism::OauthBearer) => continue,
                (Credentials::Basic { user, password }, _) => {
                    let login = self.security.with_password(*mechanism, user, password);
                    (login, (Principal::user(user), LIFETIME))
                }
                _ => continue,
            };
            if self.is_accepted(&login, self.servers(&credentials)).await? {
                return Ok((login, identity));
            }
        }
        Err(Denied::WrongLogin)
    }

    /// Returns whether the first reachable broker accepts `login`.
    async fn is_accepted(
        &self,
        login: &ClientSecurity,
        servers: &[String],
    ) -> Result<bool, Denied> {
        let first = self.last_responder.load(Ordering::Relaxed);
        for (index, server) in servers.iter().enumerate().cycle().skip(first).take(servers.len()) {
            let is_accepted = match authenticate(login, server).await {
                Ok(()) => true,
                Err(ConnectError::Login { code, .. }) if is_auth_failure(code) => false,
                Err(error) => {
                    tracing::warn!(server, %error, "failed to verify a login there");
                    continue;
                }
            };
            self.last_responder.store(index, Ordering::Relaxed);
            return Ok(is_accepted);
        }
        let reason = "no broker of rest.sasl.bootstrap.servers verifies logins now";
        Err(Denied::Unavailable(reason.to_owned()))
    }
}

fn is_auth_failure(code: ErrorCode) -> bool {
    [ErrorCode::SASL_AUTHENTICATION_FAILED, ErrorCode::UNSUPPORTED_SASL_MECHANISM].contains(&code)
}

async fn authenticate(login: &ClientSecurity, server: &str) -> Result<(), ConnectError> {
    let host = server.rsplit_once(':').map_or(server, |(host, _)| host.trim_matches(['[', ']']));
    let exchange = async {
        let socket = TcpStream::connect(server).await?;
        socket.set_nodelay(true)?;
        login.secure(socket, host).await.map(drop)
    };
    timeout(LOGIN_TIMEOUT, exchange).await.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))?
}

/// Returns a token's subject and remaining lifetime. Trust them only after a broker has verified
/// its signature.
fn claims(token: &str, subject_claim: &str, now: SystemTime) -> Option<(Principal, Duration)> {
    let claims = Claims::of(token);
    Some((Principal::user(claims.user(subject_claim)?), claims.time_left(now)?))
}

#[cfg(test)]
mod tests {
    use base64::Engine as _;
    use base64::prelude::BASE64_URL_SAFE_NO_PAD;

    use super::*;

    #[test]
    fn tokens_can_have_a_separate_listener() {
        let key = "rest.sasl.oauthbearer.bootstrap.servers".to_owned();
        let settings = Settings::new(&[(key, "oauth:2".to_owned())].into(), "scram:1").unwrap();
        assert!(settings.mechanisms.contains(&Mechanism::OauthBearer));
        let verifier = SaslVerifier::new(settings, ClientSecurity::default());
        let password = Credentials::Basic { user: "ann".into(), password: "secret".into() };
        assert_eq!(verifier.servers(&password), ["scram:1"]);
        assert_eq!(verifier.servers(&Credentials::Bearer { token: "t".into() }), ["oauth:2"]);
    }

    #[test]
    fn extracts_subject_and_expiry_from_token() {
        let read = |payload: &str| {
            let token = format!("e30.{}.c2ln", BASE64_URL_SAFE_NO_PAD.encode(payload));
            claims(&token, "name", SystemTime::UNIX_EPOCH + Duration::from_secs(100))
        };
        let ann = |seconds| Some((Principal::user("ann"), Duration::from_secs(seconds)));
        assert_eq!(read(r#"{"sub":"bob","name":"ann","exp":107}"#), ann(7));
        assert_eq!(read(r#"{"name":"ann","exp":99}"#), ann(0));
        for wrong in
            [r#"{"name":"ann"}"#, r#"{"name":1,"exp":107}"#, r#"{"name":"ann","exp":-1}"#, "["]
        {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}
