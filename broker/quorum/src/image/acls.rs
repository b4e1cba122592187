//! Access control lists, as [`Table::Acls`] has them: the key of a row is the whole ACL in JSON.

use security::acl::{Acl, AclIndex};

use crate::record::MetadataRecord;
use crate::table::Table;

/// Access control lists.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AclsImage {
    index: AclIndex,
}

impl AclsImage {
    /// All of them, for decisions and listings.
    pub fn index(&self) -> &AclIndex {
        &self.index
    }

    /// The key of an ACL's row.
    pub(crate) fn key(acl: &Acl) -> String {
        // An ACL is a plain struct of texts and names, which JSON can always hold.
        serde_json::to_string(acl).unwrap_or_default()
    }

    /// The record that creates an ACL.
    pub(crate) fn creation(acl: &Acl) -> MetadataRecord {
        Table::Acls.set(Self::key(acl), &true)
    }

    /// The record that deletes an ACL.
    pub(crate) fn deletion(acl: &Acl) -> MetadataRecord {
        Table::Acls.remove(Self::key(acl))
    }

    /// Takes up a row, or its removal.
    pub(super) fn apply(&mut self, key: &str, value: Option<&str>) {
        let Some(acl) = Table::read(key) else { return };
        if value.is_some() {
            self.index.insert(&acl);
        } else {
            self.index.remove(&acl);
        }
    }

    pub(super) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        records.extend(self.index.iter().map(Self::creation));
    }
}
