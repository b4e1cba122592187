//! Who sent a request to a port with [`crate::Https`]: the principal of a password, a token or a certificate.
//!
//! Whether a password or token is right, and what the principal may do, is decided by the owner of the port.

mod credentials;
mod denied;
mod remembered;
#[cfg(test)]
mod tests;

use std::net::IpAddr;
use std::time::Duration;

use axum::http::request::Parts;
use parking_lot::Mutex;
use security::Principal;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

pub use credentials::Credentials;
pub use denied::Denied;
use remembered::Remembered;

use crate::tls::Caller;

/// Verifications at a time. Each costs a key derivation, and whoever reaches the port can ask for one.
const MAX_VERIFICATIONS: usize = 8;
/// Requests that are verified or wait for a turn. A port cannot close their connections to make room for a probe.
const MAX_UNVERIFIED: usize = 48;
/// For the wait for a turn and the verification together.
const VERIFICATION_TIMEOUT: Duration = Duration::from_secs(10);
/// How long verified credentials are taken without another verification.
pub const LIFETIME: Duration = Duration::from_secs(30);

/// The sender of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct User {
    pub principal: Principal,
    pub address: IpAddr,
}

impl User {
    /// The sender of a request that needs no login; `None` on a port without [`crate::Https`].
    pub fn anonymous(request: &Parts) -> Option<User> {
        let address = request.extensions.get::<Caller>()?.address;
        Some(User { principal: Principal::anonymous(), address })
    }
}

/// Whether a request came to a port with [`crate::Https`] without TLS.
pub fn is_plain(request: &Parts) -> bool {
    request.extensions.get::<Caller>().is_some_and(|caller| !caller.is_encrypted)
}

/// The logins of one API.
#[derive(Debug)]
pub struct Logins {
    remembered: Mutex<Remembered>,
    places: Semaphore,
    turns: Semaphore,
}

impl Default for Logins {
    fn default() -> Logins {
        Logins {
            remembered: Mutex::default(),
            places: Semaphore::new(MAX_UNVERIFIED),
            turns: Semaphore::new(MAX_VERIFICATIONS),
        }
    }
}

impl Logins {
    /// Who sent `request`. The header `Authorization` wins over a certificate. `verify` returns the principal of credentials, and how
    /// long they are valid; it is not asked again for them within that time or [`LIFETIME`], whichever is shorter.
    ///
    /// # Errors
    /// When the request has no TLS, no login or a wrong one, or when its login cannot be verified now.
    pub async fn user<F>(
        &self,
        request: &Parts,
        verify: impl FnOnce(Credentials) -> F,
    ) -> Result<User, Denied>
    where
        F: Future<Output = Result<(Principal, Duration), Denied>>,
    {
        let caller = request.extensions.get::<Caller>().filter(|caller| caller.is_encrypted);
        let caller = caller.ok_or(Denied::NotEncrypted)?;
        let principal = match Credentials::of(&request.headers)? {
            Some(credentials) => {
                timeout(VERIFICATION_TIMEOUT, self.verified(credentials, verify)).await.map_err(
                    |_| Denied::Unavailable("the login was not verified in time".to_owned()),
                )??
            }
            None => caller.certificate.clone().ok_or(Denied::NoLogin)?,
        };
        Ok(User { principal, address: caller.address })
    }

    async fn verified<F>(
        &self,
        credentials: Credentials,
        verify: impl FnOnce(Credentials) -> F,
    ) -> Result<Principal, Denied>
    where
        F: Future<Output = Result<(Principal, Duration), Denied>>,
    {
        let digest = self.remembered.lock().digest(&credentials);
        let known = || self.remembered.lock().get(digest.as_ref()?, Instant::now());
        if let Some(principal) = known() {
            return Ok(principal);
        }
        let busy = |_| Denied::Unavailable("too many logins wait to be verified".to_owned());
        let _place = self.places.try_acquire().map_err(busy)?;
        let _turn = self.turns.acquire().await;
        // Another request may have had the same credentials.
        if let Some(principal) = known() {
            return Ok(principal);
        }
        let began = Instant::now();
        let (principal, lifetime) = verify(credentials).await?;
        if let Some(digest) = digest {
            let end = began + lifetime.min(LIFETIME);
            self.remembered.lock().insert(digest, principal.clone(), end);
        }
        Ok(principal)
    }
}
