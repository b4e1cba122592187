//! Quotas of clients, as [`crate::table::Table::Quotas`] has them.

use crate::record::MetadataRecord;

/// Quotas of clients.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct QuotasImage {}

impl QuotasImage {
    /// Takes up a row, or its removal.
    pub(super) fn apply(&mut self, _key: &str, _value: Option<&str>) {}

    pub(super) fn to_records(&self, _records: &mut Vec<MetadataRecord>) {}
}
