//! Checks of plaintext passwords, as sent by HTTP Basic authentication.

use security::sasl::{Accounts, Mechanism};

use super::Authenticator;
use super::accounts::Known;

/// Whether the user could log in with this password at some listener, by PLAIN or SCRAM. It takes
/// milliseconds.
pub(crate) fn is_password_of(auth: &Authenticator, user: &str, password: &str) -> bool {
    auth.logins.listeners.values().any(|listener| {
        let known = Known::new(auth, listener);
        listener.mechanisms.keys().any(|mechanism| match mechanism.scram_hash() {
            Some(hash) => {
                let account = known.scram(hash, user, false);
                let mut credentials = account.others.iter().chain([&account.credential]);
                auth.authorization.is_caught_up()
                    && credentials.any(|one| one.is_of(hash, password))
            }
            None => *mechanism == Mechanism::Plain && known.has_password(user, password),
        })
    })
}
