//! Verifies the access password with SCRAM-SHA-256 (RFC 7677), so that clients never send it.
//!
//! The brokers' implementation does not apply: PostgreSQL's clients leave the user name empty, and
//! announce that they could use channel binding.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ring::{digest, hmac};
use security::sasl::scram::{DEFAULT_ITERATIONS, Hash, salted_password};
use subtle::ConstantTimeEq as _;

use super::random_bytes;
use crate::StartError;

/// Attempts are not limited, so the password must be too long to guess.
const MIN_PASSWORD_CHARS: usize = 16;
const SALT_BYTES: usize = 16;
const NONCE_BYTES: usize = 18;
/// The headers of a client that does not use channel binding.
const HEADERS: [&str; 2] = ["n,,", "y,,"];

pub(crate) struct AccessPassword {
    salt: String,
    stored_key: digest::Digest,
    server_key: hmac::Tag,
}

/// An exchange that awaits the client's proof.
pub(crate) struct Challenge<'a> {
    password: &'a AccessPassword,
    client_first: String,
    pub(crate) server_first: String,
    /// The client's final message, without its proof.
    expected: String,
}

impl AccessPassword {
    pub(crate) const MECHANISM: &'static str = "SCRAM-SHA-256";

    pub(super) fn new(password: &str) -> Result<Self, StartError> {
        // Clients normalise other characters before they hash them.
        if password.len() < MIN_PASSWORD_CHARS || !password.is_ascii() {
            return Err(StartError::InvalidAccessPassword(MIN_PASSWORD_CHARS));
        }
        let salt = random_bytes(SALT_BYTES);
        let salted = salted_password(Hash::Sha256, password, &salt, DEFAULT_ITERATIONS);
        Ok(Self {
            salt: BASE64_STANDARD.encode(salt),
            stored_key: digest::digest(&digest::SHA256, sign(&salted, "Client Key").as_ref()),
            server_key: sign(&salted, "Server Key"),
        })
    }

    /// Responds to the body of a SASLInitialResponse. Returns `None` if that is malformed.
    pub(crate) fn challenge(&self, body: &[u8]) -> Option<Challenge<'_>> {
        let body = body.strip_prefix(Self::MECHANISM.as_bytes())?.strip_prefix(b"\0")?;
        let message = str::from_utf8(body.get(size_of::<i32>()..)?).ok()?;
        let header = HEADERS.into_iter().find(|header| message.starts_with(header))?;
        let client_first = &message[header.len()..];
        let client_nonce =
            client_first.strip_prefix("n=")?.split(',').nth(1)?.strip_prefix("r=")?;
        let nonce = format!("{client_nonce}{}", BASE64_STANDARD.encode(random_bytes(NONCE_BYTES)));
        Some(Challenge {
            password: self,
            client_first: client_first.to_owned(),
            server_first: format!("r={nonce},s={},i={DEFAULT_ITERATIONS}", self.salt),
            expected: format!("c={},r={nonce}", BASE64_STANDARD.encode(header)),
        })
    }
}

impl Challenge<'_> {
    /// Returns the server's final message if the client's proves that it knows the password.
    pub(crate) fn verify(self, client_final: &[u8]) -> Option<String> {
        let Self { password, client_first, server_first, expected } = self;
        let proof = client_final.strip_prefix(expected.as_bytes())?.strip_prefix(b",p=")?;
        let proof: [u8; 32] = BASE64_STANDARD.decode(proof).ok()?.try_into().ok()?;
        let transcript = format!("{client_first},{server_first},{expected}");
        let signature = sign(password.stored_key.as_ref(), &transcript);
        let client_key: Vec<u8> =
            proof.iter().zip(signature.as_ref()).map(|(a, b)| a ^ b).collect();
        let stored_key = digest::digest(&digest::SHA256, &client_key);
        let is_correct = bool::from(stored_key.as_ref().ct_eq(password.stored_key.as_ref()));
        let signature = sign(password.server_key.as_ref(), &transcript);
        is_correct.then(|| format!("v={}", BASE64_STANDARD.encode(signature)))
    }
}

fn sign(key: &[u8], text: &str) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
}

#[cfg(test)]
mod tests {
    use postgres_protocol::authentication::sasl::{ChannelBinding, ScramSha256};

    use super::*;

    const PASSWORD: &str = "0123456789abcdef";

    #[test]
    fn accepts_only_the_unaltered_proof_for_its_own_challenge() {
        let server = AccessPassword::new(PASSWORD).unwrap();
        let mut client = ScramSha256::new(PASSWORD.as_bytes(), ChannelBinding::unrequested());
        let first = [b"SCRAM-SHA-256\0\0\0\0\0", client.message()].concat();
        let challenge = server.challenge(&first).unwrap();
        client.update(challenge.server_first.as_bytes()).unwrap();
        let proof = client.message().to_vec();
        assert_eq!(server.challenge(&first).unwrap().verify(&proof), None);

        let copy = || Challenge {
            client_first: challenge.client_first.clone(),
            server_first: challenge.server_first.clone(),
            expected: challenge.expected.clone(),
            password: &server,
        };
        for index in 0..proof.len() {
            let mut altered = proof.clone();
            altered[index] ^= 1;
            assert_eq!(copy().verify(&altered), None);
            assert_eq!(copy().verify(&proof[..index]), None);
        }
        client.finish(challenge.verify(&proof).unwrap().as_bytes()).unwrap();
    }
}
