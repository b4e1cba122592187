//! Server side of PLAIN (RFC 4616).

use std::collections::BTreeMap;
use std::fmt;

use ring::digest::{Digest, SHA256, digest};
use subtle::ConstantTimeEq;

use super::jaas::Entry;
use super::{Accounts, Proved, Refusal, SaslError};

/// The users of a JAAS entry: its options `user_NAME="PASSWORD"`.
#[derive(Default)]
pub struct Users(BTreeMap<String, Digest>);

impl Users {
    /// Reads the users from `entry`.
    pub fn of(entry: &Entry) -> Self {
        let users = entry.options.iter().filter_map(|(key, password)| {
            Some((key.strip_prefix("user_")?.to_owned(), digest(&SHA256, password.as_bytes())))
        });
        Self(users.collect())
    }

    /// Checks a user's password without leaking it through timing.
    pub fn has_password(&self, user: &str, password: &str) -> bool {
        let given = digest(&SHA256, password.as_bytes());
        let matches = |expected: &Digest| expected.as_ref().ct_eq(given.as_ref()).into();
        !password.is_empty() && self.0.get(user).is_some_and(matches)
    }
}

impl fmt::Debug for Users {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

/// Verifies the client's message. Error texts match Kafka's because clients display them.
pub(super) fn verify(message: &[u8], accounts: &impl Accounts) -> Result<Proved, Refusal> {
    let message = String::from_utf8_lossy(message);
    let parts: Vec<&str> = message.splitn(4, '\0').collect();
    let [authorization_id, user, password] = parts[..] else {
        let count = parts.len();
        let failure = Refusal::new("", SaslError::Malformed("it does not have three parts"));
        let message = format!("Invalid SASL/PLAIN response: expected 3 tokens, got {count}");
        return Err(failure.saying(message));
    };
    let reject = |reason: &str| {
        let failure = Refusal::new(user, SaslError::WrongPassword);
        Err(failure.saying(format!("Authentication failed: {reason}")))
    };
    if user.is_empty() {
        reject("username not specified")
    } else if password.is_empty() {
        reject("password not specified")
    } else if !accounts.has_password(user, password) {
        reject("Invalid username or password")
    } else if !authorization_id.is_empty() && authorization_id != user {
        Err(Refusal::from_error(user, SaslError::OtherAuthorizationId))
    } else {
        Ok(Proved::user(user))
    }
}
