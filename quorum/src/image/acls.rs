//! Access control lists, as [`crate::table::Table::Acls`] has them.

use crate::record::MetadataRecord;

/// Access control lists.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AclsImage {}

impl AclsImage {
    /// Takes up a row, or its removal.
    pub(super) fn apply(&mut self, _key: &str, _value: Option<&str>) {}

    pub(super) fn to_records(&self, _records: &mut Vec<MetadataRecord>) {}
}
