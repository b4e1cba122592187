//! Delegation tokens (KIP-48): a name and a password with which a program logs in as the token's owner, for a limited time.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use serde::{Deserialize, Serialize};

use crate::Principal;

/// What the cluster keeps of a token. Its password is not part of it: see [`TokenKey`]. Times are milliseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelegationToken {
    /// As whom it logs in.
    pub owner: Principal,
    /// Who has asked for it.
    pub requester: Principal,
    /// Who may renew it and end it, beside the owner.
    pub renewers: Vec<Principal>,
    /// When it was made.
    pub issued_ms: i64,
    /// When it expires, unless it is renewed.
    pub expires_ms: i64,
    /// When it expires at the latest.
    pub max_ms: i64,
}

impl DelegationToken {
    /// Whether its time is over.
    pub fn has_expired(&self, now_ms: i64) -> bool {
        self.expires_ms.min(self.max_ms) < now_ms
    }

    /// Whether a principal may renew it and end it.
    pub fn may_be_changed_by(&self, principal: &Principal) -> bool {
        self.owner == *principal || self.renewers.contains(principal)
    }

    /// Whether a principal is its owner, its requester, or one of its renewers.
    pub fn concerns(&self, principal: &Principal) -> bool {
        self.requester == *principal || self.may_be_changed_by(principal)
    }

    /// The same token, which expires after a period or at its latest time.
    #[must_use]
    pub fn lasting(self, now_ms: i64, period_ms: i64) -> Self {
        Self { expires_ms: now_ms.saturating_add(period_ms).min(self.max_ms), ..self }
    }
}

/// `delegation.token.secret.key`, from which every node computes the passwords of tokens.
pub struct TokenKey(hmac::Key);

impl TokenKey {
    /// `None` for an empty secret: there are no tokens then.
    pub fn new(secret: &str) -> Option<Self> {
        (!secret.is_empty()).then(|| Self(hmac::Key::new(hmac::HMAC_SHA512, secret.as_bytes())))
    }

    /// The HMAC of the token with this id.
    pub fn hmac(&self, id: &str) -> Vec<u8> {
        hmac::sign(&self.0, id.as_bytes()).as_ref().to_vec()
    }

    /// Whether `hmac` is that of the token with this id.
    pub fn is_hmac_of(&self, id: &str, hmac: &[u8]) -> bool {
        hmac::verify(&self.0, id.as_bytes(), hmac).is_ok()
    }

    /// The SCRAM password of the token with this id.
    pub fn password(&self, id: &str) -> String {
        STANDARD.encode(self.hmac(id))
    }
}

impl fmt::Debug for TokenKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TokenKey").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Test case 2 of RFC 4231.
    #[test]
    fn the_hmac_is_that_of_sha_512() {
        let (key, id) = (TokenKey::new("Jefe").unwrap(), "what do ya want for nothing?");
        assert_eq!(key.hmac(id)[..6], [0x16, 0x4b, 0x7a, 0x7b, 0xfc, 0xf8]);
        assert!(key.is_hmac_of(id, &key.hmac(id)) && !key.is_hmac_of(id, &[]));
        assert!(TokenKey::new("").is_none());
    }
}
