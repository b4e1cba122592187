//! Client side of SCRAM.

use std::ops::RangeInclusive;

use subtle::ConstantTimeEq;

use super::text::{attribute, decode, encode, escape, text};
use super::{Credential, Hash, ITERATIONS, LastSalted, client_key, xor};
use crate::sasl::SaslError;
use crate::sasl::client::server_error;

/// Fewer would make the password easy to guess from the proof; more would let a server keep the
/// client busy.
const ACCEPTED_ITERATIONS: RangeInclusive<u32> = *ITERATIONS.start()..=100_000;

pub(in crate::sasl) struct Login {
    hash: Hash,
    password: String,
    nonce: String,
    /// The first message without its header.
    first: String,
}

/// Expected signature in the server's final message.
pub(in crate::sasl) struct ServerSignature(Vec<u8>);

impl Login {
    pub(in crate::sasl) fn new(
        hash: Hash,
        user: &str,
        password: &str,
        is_token: bool,
        nonce: &str,
    ) -> Self {
        let extension = if is_token { ",tokenauth=true" } else { "" };
        let first = format!("n={},r={nonce}{extension}", escape(user));
        Self { hash, password: password.to_owned(), nonce: nonce.to_owned(), first }
    }

    pub(in crate::sasl) fn first_message(&self) -> Vec<u8> {
        format!("n,,{}", self.first).into_bytes()
    }

    pub(in crate::sasl) fn final_message(
        self,
        challenge: &[u8],
        last: &LastSalted,
    ) -> Result<(ServerSignature, Vec<u8>), SaslError> {
        let challenge = text(challenge)?;
        let mut attributes = challenge.split(',');
        let nonce = attribute(&mut attributes, "r=", "the challenge has no nonce")?;
        let salt = decode(attribute(&mut attributes, "s=", "the challenge has no salt")?)?;
        let iterations = attribute(&mut attributes, "i=", "the challenge has no iterations")?
            .parse()
            .map_err(|_| SaslError::Malformed("the iterations are not a number"))?;
        if nonce.strip_prefix(&self.nonce).is_none_or(str::is_empty) {
            return Err(SaslError::Malformed("the server's nonce does not extend the client's"));
        }
        if !ACCEPTED_ITERATIONS.contains(&iterations) {
            return Err(SaslError::Iterations(iterations));
        }
        let hash = self.hash;
        let salted = last.get(hash, &self.password, &salt, iterations);
        let keys = Credential::of_salted(hash, &salted, &salt, iterations);
        let without_proof = format!("c=biws,r={nonce}");
        let auth_message = format!("{},{challenge},{without_proof}", self.first);
        let signature = hash.hmac(&keys.stored_key, auth_message.as_bytes());
        let proof = encode(&xor(&client_key(hash, &salted), &signature));
        let expected = ServerSignature(hash.hmac(&keys.server_key, auth_message.as_bytes()));
        Ok((expected, format!("{without_proof},p={proof}").into_bytes()))
    }
}

impl ServerSignature {
    pub(in crate::sasl) fn check(&self, message: &[u8]) -> Result<(), SaslError> {
        if let Some(error) = message.strip_prefix(b"e=") {
            return Err(server_error(error));
        }
        let mut attributes = text(message)?.split(',');
        let signature = decode(attribute(&mut attributes, "v=", "the server sent no signature")?)?;
        bool::from(signature.ct_eq(&self.0)).then_some(()).ok_or(SaslError::WrongServerSignature)
    }
}
