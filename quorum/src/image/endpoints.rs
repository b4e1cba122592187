//! The listeners of brokers, as [`crate::table::Table::Endpoints`] has them.

use crate::record::MetadataRecord;

/// The listeners of brokers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EndpointsImage {}

impl EndpointsImage {
    /// Takes up a row, or its removal.
    pub(super) fn apply(&mut self, _key: &str, _value: Option<&str>) {}

    pub(super) fn to_records(&self, _records: &mut Vec<MetadataRecord>) {}
}
