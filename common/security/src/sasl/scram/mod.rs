//! SCRAM (RFC 5802) with SHA-256 and SHA-512. As in Kafka, names and passwords are not normalised,
//! and there is no channel binding.

pub(super) mod client;
mod credential;
mod initial;
mod last_salted;
mod server;
#[cfg(test)]
mod tests;
pub(super) mod text;

use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use ring::{digest, hmac, pbkdf2};

use super::Mechanism;

pub use credential::Credential;
pub use initial::{InitialUser, InitialUserError};
pub use last_salted::LastSalted;
pub use server::{Challenge, ClientFirst};

/// Allowed iteration counts of a stored credential.
pub const ITERATIONS: RangeInclusive<u32> = 4096..=16384;
/// Default iteration count.
pub const DEFAULT_ITERATIONS: u32 = 4096;
/// Name suffix of the credential that holds a user's second password. The suffixed name cannot
/// authenticate.
pub const PREVIOUS: &str = "#previous";

/// The hash function of a SCRAM mechanism, with its number in the protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Hash {
    /// SHA-256.
    Sha256 = 1,
    /// SHA-512.
    Sha512 = 2,
}

impl Hash {
    /// All hash functions.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    /// Returns the protocol code.
    pub fn code(self) -> i8 {
        self as i8
    }

    /// Returns the hash function for `code`.
    pub fn of(code: i8) -> Option<Self> {
        Self::ALL.into_iter().find(|hash| hash.code() == code)
    }

    /// Returns the corresponding mechanism.
    pub fn mechanism(self) -> Mechanism {
        match self {
            Self::Sha256 => Mechanism::ScramSha256,
            Self::Sha512 => Mechanism::ScramSha512,
        }
    }

    /// Returns the length in bytes of a hash or salted password.
    pub fn output_len(self) -> usize {
        self.hmac_algorithm().digest_algorithm().output_len()
    }

    fn hmac_algorithm(self) -> hmac::Algorithm {
        match self {
            Self::Sha256 => hmac::HMAC_SHA256,
            Self::Sha512 => hmac::HMAC_SHA512,
        }
    }

    pub(crate) fn hmac(self, key: &[u8], data: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(self.hmac_algorithm(), key), data).as_ref().to_vec()
    }

    fn digest(self, data: &[u8]) -> Vec<u8> {
        digest::digest(self.hmac_algorithm().digest_algorithm(), data).as_ref().to_vec()
    }
}

/// Derives the salted password sent in AlterUserScramCredentials. It suffices to authenticate, so
/// keep it secret.
pub fn salted_password(
    hash: Hash,
    password: impl AsRef<[u8]>,
    salt: &[u8],
    iterations: u32,
) -> Vec<u8> {
    let algorithm = match hash {
        Hash::Sha256 => pbkdf2::PBKDF2_HMAC_SHA256,
        Hash::Sha512 => pbkdf2::PBKDF2_HMAC_SHA512,
    };
    let iterations = NonZeroU32::new(iterations).unwrap_or(NonZeroU32::MIN);
    let mut salted = vec![0; hash.output_len()];
    pbkdf2::derive(algorithm, iterations, salt, password.as_ref(), &mut salted);
    salted
}

fn client_key(hash: Hash, salted_password: &[u8]) -> Vec<u8> {
    hash.hmac(salted_password, b"Client Key")
}

fn xor(a: &[u8], b: &[u8]) -> Vec<u8> {
    a.iter().zip(b).map(|(a, b)| a ^ b).collect()
}
