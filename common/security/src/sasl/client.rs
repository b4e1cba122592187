//! [`ClientExchange`]: the client's half of every mechanism.

use std::collections::BTreeMap;
use std::fmt;

use super::SaslError;
use super::scram::{self, Hash, LastSalted};

/// Client side of a SASL exchange.
pub struct ClientExchange(State);

enum State {
    /// The mechanism has one message, which is not sent yet.
    Single(Vec<u8>),
    /// Awaiting the server's response, which is empty or an error.
    SingleSent,
    ScramNew(scram::client::Login),
    ScramFirstSent(scram::client::Login),
    ScramFinalSent(scram::client::ServerSignature),
    Ended,
}

impl ClientExchange {
    /// Starts a PLAIN exchange.
    pub fn plain(user: &str, password: &str) -> Self {
        Self(State::Single(format!("\0{user}\0{password}").into_bytes()))
    }

    /// Starts a SCRAM exchange. With `is_token`, `user` is a delegation token id and `password` its
    /// Base64 HMAC. `nonce` must be random, printable, comma-free and unique.
    pub fn scram(hash: Hash, user: &str, password: &str, is_token: bool, nonce: &str) -> Self {
        Self(State::ScramNew(scram::client::Login::new(hash, user, password, is_token, nonce)))
    }

    /// Starts an OAUTHBEARER exchange.
    pub fn oauth_bearer(token: &str, extensions: &BTreeMap<String, String>) -> Self {
        let mut message = format!("n,,\x01auth=Bearer {token}\x01");
        for (key, value) in extensions {
            message.extend([key.as_str(), "=", value.as_str(), "\x01"]);
        }
        message.push('\x01');
        Self(State::Single(message.into_bytes()))
    }

    /// Handles the server's message (initially empty). Returns the next to send, or `None` when
    /// done.
    pub fn step(&mut self, from_server: &[u8]) -> Result<Option<Vec<u8>>, SaslError> {
        self.step_with(from_server, &LastSalted::default())
    }

    /// Like [`Self::step`], but reuses the salted password across exchanges.
    pub fn step_with(
        &mut self,
        from_server: &[u8],
        last: &LastSalted,
    ) -> Result<Option<Vec<u8>>, SaslError> {
        let (next, message) = match std::mem::replace(&mut self.0, State::Ended) {
            State::Single(message) => (State::SingleSent, message),
            State::SingleSent if from_server.is_empty() => return Ok(None),
            State::SingleSent => return Err(server_error(from_server)),
            State::ScramNew(login) => {
                let message = login.first_message();
                (State::ScramFirstSent(login), message)
            }
            State::ScramFirstSent(login) => {
                let (signature, message) = login.final_message(from_server, last)?;
                (State::ScramFinalSent(signature), message)
            }
            State::ScramFinalSent(signature) => return signature.check(from_server).map(|()| None),
            State::Ended => return Err(SaslError::Malformed("the exchange has ended")),
        };
        self.0 = next;
        Ok(Some(message))
    }
}

/// Converts the start of a server's error text to an error.
pub(super) fn server_error(text: &[u8]) -> SaslError {
    SaslError::Refused(String::from_utf8_lossy(text).chars().take(256).collect())
}

impl fmt::Debug for ClientExchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ClientExchange").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_is_one_message() {
        let mut exchange = ClientExchange::plain("tim", "tanstaaftanstaaf");
        assert_eq!(exchange.step(b""), Ok(Some(b"\0tim\0tanstaaftanstaaf".to_vec())));
        assert_eq!(exchange.step(b""), Ok(None));
        assert!(exchange.step(b"").is_err());
    }

    #[test]
    fn non_empty_oauth_response_is_a_rejection() {
        let extensions = BTreeMap::from([("pool".to_owned(), "7".to_owned())]);
        let mut exchange = ClientExchange::oauth_bearer("a.b.c", &extensions);
        let sent = b"n,,\x01auth=Bearer a.b.c\x01pool=7\x01\x01";
        assert_eq!(exchange.step(b""), Ok(Some(sent.to_vec())));
        assert_eq!(exchange.step(b"{}"), Err(SaslError::Refused("{}".to_owned())));
    }
}
