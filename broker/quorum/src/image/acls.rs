//! ACLs stored in [`Table::Acls`]. A row's key is the whole ACL as JSON.

use planted_bugs::planted;
use security::acl::{Acl, AclIndex};

use crate::record::MetadataRecord;
use crate::table::Table;

/// Access control lists.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AclsImage {
    index: AclIndex,
}

impl AclsImage {
    /// Returns the index used for authorization and listing.
    pub fn index(&self) -> &AclIndex {
        &self.index
    }

    pub(crate) fn key(acl: &Acl) -> String {
        // Serializing a struct of strings and enums cannot fail.
        serde_json::to_string(acl).unwrap_or_default()
    }

    pub(crate) fn creation(acl: &Acl) -> MetadataRecord {
        Table::Acls.set(Self::key(acl), &true)
    }

    pub(crate) fn deletion(acl: &Acl) -> MetadataRecord {
        Table::Acls.remove(Self::key(acl))
    }

    pub(super) fn apply(&mut self, key: &str, value: Option<&str>) {
        let Some(acl) = Table::read(key) else { return };
        if value.is_some() {
            self.index.insert(&acl);
        } else {
            self.index.remove(&acl);
        }
    }

    pub(super) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        planted!(SnapshotOmitsAcls, return);
        records.extend(self.index.iter().map(Self::creation));
    }
}
