//! Delegation tokens stored in [`Table::Tokens`] by id, without their HMAC.

use std::collections::BTreeMap;
use std::sync::Arc;

use planted_bugs::planted;
use security::token::DelegationToken;

use crate::record::MetadataRecord;
use crate::table::Table;

/// Delegation tokens.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TokensImage(BTreeMap<Arc<str>, Arc<DelegationToken>>);

impl TokensImage {
    /// Looks up a token, which may have expired.
    pub fn get(&self, id: &str) -> Option<&DelegationToken> {
        self.0.get(id).map(|token| &**token)
    }

    /// Iterates over all tokens and their ids.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &DelegationToken)> {
        self.0.iter().map(|(id, token)| (&**id, &**token))
    }

    pub(super) fn apply(&mut self, key: &str, value: Option<&str>) {
        match value.and_then(Table::read) {
            Some(token) => self.0.insert(key.into(), Arc::new(token)),
            None => self.0.remove(key),
        };
    }

    pub(super) fn to_records(&self, records: &mut Vec<MetadataRecord>) {
        planted!(SnapshotOmitsTokens, return);
        records.extend(self.iter().map(|(id, token)| Table::Tokens.set(id.to_owned(), token)));
    }
}
