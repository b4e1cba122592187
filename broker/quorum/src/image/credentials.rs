//! Salted password hashes stored in [`Table::Credentials`].

use std::collections::BTreeMap;
use std::sync::Arc;

use planted_bugs::planted;
use security::sasl::Mechanism;
use security::sasl::scram::{Credential, Hash};

use crate::record::MetadataRecord;
use crate::table::Table;

/// Key of the row that marks the initial users as added. Other keys are `MECHANISM:USER`.
const INITIAL_USERS: &str = "initial-users";

/// Salted hashes of users' passwords.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CredentialsImage {
    users: BTreeMap<Arc<str>, Arc<BTreeMap<Hash, Credential>>>,
    has_initial_users: bool,
}

impl CredentialsImage {
    /// Returns a user's credential for one mechanism.
    pub fn get(&self, user: &str, hash: Hash) -> Option<&Credential> {
        self.users.get(user)?.get(&hash)
    }

    /// Returns the names of the users that have a credential.
    pub fn users(&self) -> impl ExactSizeIterator<Item = &str> {
        self.users.keys().map(|user| &**user)
    }

    /// Returns whether [`crate::controller::AddInitialUsers`] has run.
    pub fn has_initial_users(&self) -> bool {
        self.has_initial_users
    }

    /// The record that sets or removes a credential.
    pub(crate) fn record(
        user: &str,
        hash: Hash,
        credential: Option<&Credential>,
    ) -> MetadataRecord {
        let key = format!("{}:{user}", hash.mechanism());
        match credential {
            Some(credential) => Table::Credentials.set(key, credential),
            None => Table::Credentials.remove(key),
        }
    }

    pub(crate) fn initial_users_record() -> MetadataRecord {
        Table::Credentials.set(INITIAL_USERS.to_owned(), &true)
    }

    /// Returns whether a record changes a credential of `users`, or the mark of the initial users.
    pub(crate) fn is_local(record: &MetadataRecord, users: &[String]) -> bool {
        let MetadataRecord::Config { resource, key, .. } = record else { return false };
        let user = key.split_once(':').map(|(_, user)| user);
        Table::of(resource) == Some(Table::Credentials)
            && user.is_none_or(|user| users.iter().any(|local| local == user))
    }

    /// Applies a record if it changes credentials.
    pub(crate) fn follow(&mut self, record: &MetadataRecord) {
        if let MetadataRecord::Config { resource, key, value } = record
            && matches!(Table::of(resource), Some(Table::Credentials))
        {
            self.apply(key, value.as_deref());
        }
    }

    pub(super) fn apply(&mut self, key: &str, value: Option<&str>) {
        if key == INITIAL_USERS {
            self.has_initial_users = value.is_some();
        }
        let Some((mechanism, user)) = key.split_once(':') else { return };
        let Some(hash) = Mechanism::named(mechanism).and_then(Mechanism::scram_hash) else {
            return;
        };
        let credentials = Arc::make_mut(self.users.entry(user.into()).or_default());
        match value.and_then(Table::read) {
            Some(credential) => credentials.insert(hash, credential),
            None => credentials.remove(&hash),
        };
        if credentials.is_empty() {
            self.users.remove(user);
        }
    }

    pub(super) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        planted!(SnapshotOmitsCredentials, return);
        records.extend(self.has_initial_users.then(Self::initial_users_record));
        for (user, credentials) in &self.users {
            records.extend(
                credentials
                    .iter()
                    .map(|(hash, credential)| Self::record(user, *hash, Some(credential))),
            );
        }
    }
}
