//! Delegation tokens, as [`crate::table::Table::Tokens`] has them.

use crate::record::MetadataRecord;

/// Delegation tokens.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TokensImage {}

impl TokensImage {
    /// Takes up a row, or its removal.
    pub(super) fn apply(&mut self, _key: &str, _value: Option<&str>) {}

    pub(super) fn to_records(&self, _records: &mut Vec<MetadataRecord>) {}
}
