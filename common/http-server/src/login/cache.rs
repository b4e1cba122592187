//! Cache of verified credentials. Stores only hashes under a per-process key.

use std::collections::HashMap;
use std::fmt;

use ring::hmac;
use ring::rand::SystemRandom;
use security::Principal;
use tokio::time::Instant;

use super::Credentials;

pub(super) const MAX_ENTRIES: usize = 4_096;

pub(super) type Digest = Vec<u8>;

pub(super) struct CredentialCache {
    /// `None` if randomness is unavailable, which disables the cache.
    key: Option<hmac::Key>,
    /// Principals with their expiry times.
    principals: HashMap<Digest, (Principal, Instant)>,
}

impl Default for CredentialCache {
    fn default() -> CredentialCache {
        let key = hmac::Key::generate(hmac::HMAC_SHA256, &SystemRandom::new()).ok();
        CredentialCache { key, principals: HashMap::new() }
    }
}

impl CredentialCache {
    pub(super) fn digest(&self, credentials: &Credentials) -> Option<Digest> {
        // User names are non-empty and contain no colon.
        let (user, secret) = match credentials {
            Credentials::Basic { user, password } => (user.as_str(), password),
            Credentials::Bearer { token } => ("", token),
        };
        let text = format!("{user}:{secret}");
        Some(hmac::sign(self.key.as_ref()?, text.as_bytes()).as_ref().to_vec())
    }

    pub(super) fn get(&self, digest: &Digest, now: Instant) -> Option<Principal> {
        let (principal, expires_at) = self.principals.get(digest)?;
        (now < *expires_at).then(|| principal.clone())
    }

    /// Inserts an entry. If the cache is full, evicts the one that expires first.
    pub(super) fn insert(&mut self, digest: Digest, principal: Principal, expires_at: Instant) {
        if self.principals.len() >= MAX_ENTRIES
            && let Some((first, _)) =
                self.principals.iter().min_by_key(|(_, (_, expires_at))| *expires_at)
        {
            let first = first.clone();
            self.principals.remove(&first);
        }
        self.principals.insert(digest, (principal, expires_at));
    }
}

impl fmt::Debug for CredentialCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remembered").field("count", &self.principals.len()).finish_non_exhaustive()
    }
}
