use std::collections::BTreeMap;

use protocol::ErrorCode;
use security::sasl::scram::{Credential, Hash, ITERATIONS};
use thiserror::Error;

use super::{Command, Controller, Decision, Entropy};
use crate::image::CredentialsImage;
use crate::record::MetadataRecord;

/// Maximum users per request and per cluster, to bound the log frame and the image.
const MAX_USERS_PER_REQUEST: usize = 10_000;
const MAX_USERS: usize = 500_000;
/// Maximum length of a name or salt.
const MAX_BYTES: usize = 512;

/// Sets and removes SCRAM credentials (AlterUserScramCredentials), with one result per user.
#[derive(Debug, Clone)]
pub struct AlterCredentials(pub Vec<CredentialChange>);

/// A change to one credential.
#[derive(Debug, Clone)]
pub struct CredentialChange {
    user: String,
    /// Without a credential it is a removal.
    change: Result<(Hash, Option<Credential>), CredentialError>,
}

/// An error altering credentials. Messages match Kafka's where possible, since its tools show them.
#[derive(Debug, Error, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum CredentialError {
    /// The request has several changes for the user.
    #[error("A user credential cannot be altered twice in the same request")]
    Twice,
    /// The mechanism's number is neither 1 nor 2.
    #[error("Unknown SCRAM mechanism")]
    UnknownMechanism,
    #[error("Attempt to delete a user credential that does not exist")]
    NotFound,
    /// The name or the credential is outside a limit.
    #[error("{0}")]
    Unacceptable(&'static str),
}

impl CredentialError {
    /// Returns the Kafka error code.
    pub fn code(self) -> ErrorCode {
        match self {
            Self::Twice => ErrorCode::DUPLICATE_RESOURCE,
            Self::UnknownMechanism => ErrorCode::UNSUPPORTED_SASL_MECHANISM,
            Self::NotFound => ErrorCode::RESOURCE_NOT_FOUND,
            Self::Unacceptable(_) => ErrorCode::UNACCEPTABLE_CREDENTIAL,
        }
    }
}

impl CredentialChange {
    /// Removes the credential for the mechanism with this number.
    pub fn removal(user: &str, mechanism: i8) -> Self {
        Self { user: user.to_owned(), change: hash_of(user, mechanism).map(|hash| (hash, None)) }
    }

    /// Sets a credential. The salted password suffices to authenticate, so it is hashed and
    /// discarded.
    pub fn upsertion(
        user: &str,
        mechanism: i8,
        iterations: i32,
        salt: &[u8],
        salted: &[u8],
    ) -> Self {
        let change = hash_of(user, mechanism).and_then(|hash| {
            let iterations = u32::try_from(iterations).unwrap_or(0);
            require(iterations >= *ITERATIONS.start(), "Too few iterations")?;
            require(iterations <= *ITERATIONS.end(), "Too many iterations")?;
            require((1..=MAX_BYTES).contains(&salt.len()), "The salt must have 1 to 512 bytes")?;
            require(!salted.is_empty(), "The salted password must not be empty")?;
            Ok((hash, Some(Credential::of_salted(hash, salted, salt, iterations))))
        });
        Self { user: user.to_owned(), change }
    }

    fn record(&self, image: &CredentialsImage) -> Result<MetadataRecord, CredentialError> {
        let (hash, credential) = self.change.clone()?;
        if image.get(&self.user, hash).is_none() {
            credential.as_ref().ok_or(CredentialError::NotFound)?;
            require(image.users().len() < MAX_USERS, "The cluster has too many users")?;
        }
        Ok(CredentialsImage::record(&self.user, hash, credential.as_ref()))
    }
}

fn hash_of(user: &str, mechanism: i8) -> Result<Hash, CredentialError> {
    require(!user.is_empty(), "Username must not be empty")?;
    require(user.len() <= MAX_BYTES, "Username must not be longer than 512 bytes")?;
    Hash::of(mechanism).ok_or(CredentialError::UnknownMechanism)
}

fn require(condition: bool, message: &'static str) -> Result<(), CredentialError> {
    condition.then_some(()).ok_or(CredentialError::Unacceptable(message))
}

impl Command for AlterCredentials {
    type Answer = Vec<(String, Result<(), CredentialError>)>;

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let size_check =
            require(self.0.len() <= MAX_USERS_PER_REQUEST, "The request has too many users");
        let mut by_user = BTreeMap::new();
        for change in self.0 {
            let outcome = match by_user.remove(&change.user) {
                Some(Err(first)) => Err(first),
                Some(Ok(_)) => Err(CredentialError::Twice),
                None => size_check.and_then(|()| change.record(controller.image.credentials())),
            };
            by_user.insert(change.user, outcome);
        }
        let mut records = Vec::new();
        let answer = by_user
            .into_iter()
            .map(|(user, outcome)| (user, outcome.map(|record| records.push(record))))
            .collect();
        Decision { records, answer }
    }
}

/// Adds the bootstrap users, once per cluster. Existing credentials are kept.
#[derive(Debug, Clone)]
pub struct AddInitialUsers(pub Vec<(String, Hash, Credential)>);

impl Command for AddInitialUsers {
    type Answer = ();

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<()> {
        let image = controller.image.credentials();
        if image.has_initial_users() {
            return Decision::rejection(());
        }
        let new = self.0.iter().filter(|(user, hash, _)| image.get(user, *hash).is_none());
        let rows = new.map(|(user, hash, credential)| {
            CredentialsImage::record(user, *hash, Some(credential))
        });
        let records = rows.chain([CredentialsImage::initial_users_record()]).collect();
        Decision { records, answer: () }
    }
}
