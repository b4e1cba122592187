//! Reads the claims of a JSON Web Token, without verifying it.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use serde_json::Value;

/// A token's claims. Trust them only after this process or a broker has verified the token.
#[derive(Debug)]
pub struct Claims(pub Value);

impl Claims {
    /// Decodes a token. An opaque token has no claims.
    pub fn of(token: &str) -> Self {
        let payload = token.split('.').nth(1).unwrap_or_default().trim_end_matches('=');
        let json = BASE64_URL_SAFE_NO_PAD.decode(payload).unwrap_or_default();
        Self(serde_json::from_slice(&json).unwrap_or_default())
    }

    /// Returns a claim that is a string.
    pub fn text(&self, name: &str) -> Option<&str> {
        self.0[name].as_str()
    }

    /// Returns the user in `user_claim`, if the brokers take exactly the same name from it.
    pub fn user(&self, user_claim: &str) -> Option<&str> {
        // Brokers may trim the name.
        self.text(user_claim).filter(|name| name.trim() == *name)
    }

    /// Returns the time until the token expires, which is zero afterwards.
    pub fn time_left(&self, now: SystemTime) -> Option<Duration> {
        let expiry = Duration::try_from_secs_f64(self.0["exp"].as_f64()?).ok()?;
        Some(expiry.saturating_sub(now.duration_since(UNIX_EPOCH).ok()?))
    }

    /// Returns whether both tokens name a user, and the same one.
    pub fn is_same_user(&self, other: &Self, user_claim: &str) -> bool {
        self.text(user_claim).is_some()
            && ["iss", "sub", user_claim].iter().all(|name| self.0[name] == other.0[name])
    }
}
