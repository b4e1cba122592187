//! [`Account`]: verified credentials, which the sessions that logged in with them share.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use http_login::delegation::{Identity, Verifier};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::users::{Rejection, verify};

/// The number of consecutive checks without a broker's response after which an account ends.
const MAX_FAILED_CHECKS: u32 = 3;

pub(crate) struct Account {
    pub(crate) user: String,
    pub(crate) identity: Identity,
    status: Option<watch::Receiver<Status>>,
}

#[derive(Clone, Copy)]
enum Status {
    /// The brokers accepted the credentials in a check that started at this time.
    Verified(Instant),
    Revoked(&'static str),
}

/// The conditions under which an account stays valid.
pub(super) struct Validity {
    pub(super) verified_at: Instant,
    pub(super) recheck_interval: Duration,
    /// The time until a token expires.
    pub(super) time_left: Option<Duration>,
}

impl Account {
    /// Creates the account of the configured identity.
    pub(super) fn permanent(user: &str, identity: Identity) -> Arc<Self> {
        Arc::new(Self { user: user.to_owned(), identity, status: None })
    }

    /// Creates a user's account. Brokers keep a connection authenticated after its credentials are
    /// revoked, so a task authenticates again on new ones until the account is dropped.
    pub(super) fn revocable(
        user: String,
        identity: Identity,
        verifier: Arc<Verifier>,
        validity: Validity,
    ) -> Arc<Self> {
        let (status, receiver) = watch::channel(Status::Verified(validity.verified_at));
        let checked = identity.clone();
        tokio::spawn(async move {
            let cause = tokio::select! {
                cause = recheck(&verifier, checked, validity.recheck_interval, &status) => cause,
                () = sleep(validity.time_left.unwrap_or(Duration::MAX)) => "the token has expired",
                () = status.closed() => return,
            };
            status.send_replace(Status::Revoked(cause));
        });
        Arc::new(Self { user, identity, status: Some(receiver) })
    }

    pub(super) fn is_verified_within(&self, max_age: Duration) -> bool {
        let status = self.status.as_ref().map(|status| *status.borrow());
        matches!(status, Some(Status::Verified(time)) if time.elapsed() < max_age)
    }

    /// Waits until the account's sessions must end, and returns the cause.
    pub(crate) async fn revoked(&self) -> &'static str {
        let Some(mut status) = self.status.clone() else { return pending().await };
        loop {
            if let Status::Revoked(cause) = *status.borrow_and_update() {
                return cause;
            }
            if status.changed().await.is_err() {
                return "the credentials are no longer being verified";
            }
        }
    }
}

/// Verifies the credentials at each interval, until they are no longer known to be valid.
async fn recheck(
    verifier: &Verifier,
    Identity { credentials, mut brokers, .. }: Identity,
    interval: Duration,
    status: &watch::Sender<Status>,
) -> &'static str {
    let Some(credentials) = credentials else { return pending().await };
    let mut failures = 0;
    while failures < MAX_FAILED_CHECKS {
        sleep(interval).await;
        let started = Instant::now();
        match verify(verifier, credentials.clone(), brokers.clone()).await {
            Ok(identity) => {
                brokers = identity.brokers;
                failures = 0;
                status.send_replace(Status::Verified(started));
            }
            Err(Rejection::Unavailable(cause)) => {
                tracing::warn!(cause, "cannot verify the credentials of a SQL session");
                failures += 1;
            }
            Err(Rejection::Invalid(_)) => return "the brokers no longer accept the credentials",
        }
    }
    "the brokers are unavailable to verify the credentials"
}
