//! Verifies users' passwords and tokens with the brokers.

use std::sync::{Arc, Weak};
use std::time::{Duration, SystemTime};

use http_login::delegation::{Claims, Identity, Verifier, VerifyError};
use http_server::login::Credentials;
use parking_lot::Mutex;
use security::sasl::Mechanism;
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::account::{Account, Validity};
use crate::EndpointConfig;

/// Limits the CPU time and broker connections that unauthenticated clients can use, and their rate
/// of guesses, since a broker delays each rejection.
const MAX_VERIFICATIONS: usize = 8;
const VERIFICATION_TIMEOUT: Duration = Duration::from_secs(10);

/// A failed login, with its cause for the audit log.
#[derive(Debug)]
pub(crate) enum Rejection {
    Invalid(String),
    /// The credentials cannot be checked now.
    Unavailable(String),
}

pub(crate) struct Users {
    verifier: Arc<Verifier>,
    user_claim: String,
    recheck_interval: Duration,
    verifications: Arc<Semaphore>,
    /// The accounts of the open sessions.
    accounts: Mutex<Vec<Weak<Account>>>,
}

impl Users {
    pub(super) fn new(verifier: Verifier, config: &EndpointConfig) -> Self {
        Self {
            verifier: Arc::new(verifier),
            user_claim: config.user_claim.clone(),
            recheck_interval: config.recheck_interval,
            verifications: Arc::new(Semaphore::new(MAX_VERIFICATIONS)),
            accounts: Mutex::default(),
        }
    }

    pub(crate) fn mechanism(&self) -> Mechanism {
        self.verifier.mechanism
    }

    /// Returns the account for a password, or for a token, which names its user itself.
    ///
    /// A client can tell from the first delay that its guess is wrong. An attempt therefore keeps
    /// its permit and calls `on_rejection` even if this future is dropped.
    pub(crate) async fn log_in(
        self: &Arc<Self>,
        user: String,
        secret: String,
        on_rejection: impl FnOnce(&Rejection) + Send + 'static,
    ) -> Result<Arc<Account>, Rejection> {
        let permit = Arc::clone(&self.verifications).acquire_owned().await;
        let users = Arc::clone(self);
        let attempt = tokio::spawn(async move {
            let _permit = permit;
            users.authenticate(&user, &secret).await.inspect_err(on_rejection)
        });
        attempt.await.map_err(|error| Rejection::Unavailable(error.to_string()))?
    }

    async fn authenticate(&self, user: &str, secret: &str) -> Result<Arc<Account>, Rejection> {
        let (user, credentials, time_left) = if self.mechanism() == Mechanism::OauthBearer {
            let (user, time_left) = self.read_token(secret)?;
            (user, Credentials::Bearer { token: secret.to_owned() }, Some(time_left))
        } else {
            let credentials = Credentials::Basic { user: user.into(), password: secret.into() };
            (user.to_owned(), credentials, None)
        };
        if let Some(account) = self.find(&user, secret) {
            return Ok(account);
        }

        let verified_at = Instant::now();
        let identity = verify(&self.verifier, credentials, Vec::new()).await?;
        let time_left = time_left.map(|left| left.saturating_sub(verified_at.elapsed()));
        let validity = Validity { verified_at, recheck_interval: self.recheck_interval, time_left };
        let account = Account::revocable(user, identity, Arc::clone(&self.verifier), validity);
        let mut accounts = self.accounts.lock();
        accounts.retain(|account| account.strong_count() > 0);
        accounts.push(Arc::downgrade(&account));
        Ok(account)
    }

    /// Returns a token's user and lifetime, which are true if the brokers accept its signature.
    fn read_token(&self, token: &str) -> Result<(String, Duration), Rejection> {
        let claims = Claims::of(token);
        match (claims.user(&self.user_claim), claims.time_left(SystemTime::now())) {
            (_, Some(Duration::ZERO)) => Err(Rejection::Invalid("the token has expired".into())),
            (Some(user), Some(time_left)) => Ok((user.to_owned(), time_left)),
            _ => Err(Rejection::Invalid(format!(
                "the password is not a JSON Web Token with the claims exp and {}",
                self.user_claim
            ))),
        }
    }

    /// Returns a recently verified account with these credentials, so that the connections of a
    /// pool share one client of the brokers.
    fn find(&self, user: &str, secret: &str) -> Option<Arc<Account>> {
        self.accounts.lock().iter().filter_map(Weak::upgrade).find(|account| {
            let Some(
                Credentials::Basic { password: known, .. } | Credentials::Bearer { token: known },
            ) = &account.identity.credentials
            else {
                return false;
            };
            account.user == user
                && bool::from(known.as_bytes().ct_eq(secret.as_bytes()))
                && account.is_verified_within(self.recheck_interval)
        })
    }
}

pub(super) async fn verify(
    verifier: &Verifier,
    credentials: Credentials,
    brokers: Vec<String>,
) -> Result<Identity, Rejection> {
    let result = timeout(VERIFICATION_TIMEOUT, verifier.verify(credentials, brokers)).await;
    let timed_out = |_| Rejection::Unavailable("the login was not verified in time".to_owned());
    result.map_err(timed_out)?.map_err(|error| match error {
        VerifyError::ClusterUnavailable(_) => Rejection::Unavailable(error.to_string()),
        _ => Rejection::Invalid(error.to_string()),
    })
}

#[cfg(test)]
mod tests {
    use broker_testing::protected::ProtectedBroker;
    use client::ClientConfig;
    use futures_util::FutureExt as _;
    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn an_abandoned_guess_keeps_its_permit_and_is_reported() {
        let cluster = ProtectedBroker::start(&[]).await;
        let client = ClientConfig::new(&cluster.sasl_address());
        let verifier = Verifier::new(&cluster.sasl_configs("PLAIN", "", ""), &client).unwrap();
        let users = Arc::new(Users::new(verifier.unwrap(), &EndpointConfig::new("")));
        let (sender, reported) = oneshot::channel();
        let report = |rejection: &Rejection| sender.send(format!("{rejection:?}")).unwrap();
        assert!(users.log_in("pat".into(), "guessed".into(), report).now_or_never().is_none());
        assert_eq!(users.verifications.available_permits(), MAX_VERIFICATIONS - 1);
        assert!(reported.await.unwrap().contains("the user name or password is wrong"));
    }

    #[tokio::test]
    async fn the_password_of_an_open_session_waits_for_a_permit_like_a_guess() {
        let cluster = ProtectedBroker::start(&[]).await;
        let client = ClientConfig::new(&cluster.sasl_address());
        let verifier = Verifier::new(&cluster.sasl_configs("PLAIN", "", ""), &client).unwrap();
        let users = Arc::new(Users::new(verifier.unwrap(), &EndpointConfig::new("")));
        let log_in = || users.log_in("pat".into(), "p\"a:t".into(), |_| {});
        let open = log_in().await.unwrap();

        let permits = users.verifications.acquire_many(MAX_VERIFICATIONS as u32).await.unwrap();
        let mut second = std::pin::pin!(log_in());
        assert!(second.as_mut().now_or_never().is_none());
        tokio::task::yield_now().await;
        assert!(second.as_mut().now_or_never().is_none());
        drop(permits);
        assert!(Arc::ptr_eq(&second.await.unwrap(), &open));
    }
}
