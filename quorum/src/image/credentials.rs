//! Salted hashes of users' passwords, as [`crate::table::Table::Credentials`] has them.

use crate::record::MetadataRecord;

/// Salted hashes of users' passwords.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CredentialsImage {}

impl CredentialsImage {
    /// Takes up a row, or its removal.
    pub(super) fn apply(&mut self, _key: &str, _value: Option<&str>) {}

    pub(super) fn to_records(&self, _records: &mut Vec<MetadataRecord>) {}
}
