//! Restrictions on the primary key of a table.
//!
//! Nothing else can be applied before the changes of a table, because a skipped change would leave
//! the row that it replaces. Even other conditions on the key can differ between equal keys, as
//! `id::text = '1.0'` does for `1.0` and `1.00`.

use std::collections::BTreeMap;
use std::slice;

use sql::execute::Scan;
use sql_expr::Comparison;
use sql_types::Datum;

use super::condition::{Domain, restrict};
use crate::table::encode_key;

/// A filter with more combinations of values is answered by a scan.
const MAX_LOOKUP_KEYS: usize = 10_000;

/// Single values, by their encoding as a key.
#[derive(Debug)]
pub(super) struct Values(pub(super) BTreeMap<Vec<u8>, Datum>);

impl Domain for Values {
    fn compared(comparison: Comparison, value: Datum) -> Option<Self> {
        if comparison != Comparison::Eq {
            return None;
        }
        let mut key = Vec::new();
        encode_key(slice::from_ref(&value), &mut key);
        Some(Self([(key, value)].into()))
    }

    fn union(sets: Vec<Self>) -> Self {
        Self(sets.into_iter().flat_map(|set| set.0).collect())
    }

    fn intersection(mut self, other: Self) -> Self {
        self.0.retain(|key, _| other.0.contains_key(key));
        self
    }
}

/// The possible values of each column of a primary key. `None` allows any value.
#[derive(Debug)]
pub(crate) struct KeyFilter(Vec<Option<Values>>);

impl KeyFilter {
    pub(crate) fn new(scan: &Scan<'_>, key: &[usize]) -> Self {
        Self(key.iter().map(|column| restrict(scan, |other| other == *column)).collect())
    }

    /// Returns whether the filter can match a row with this key. It overwrites `scratch`.
    pub(crate) fn matches(&self, key: &[Datum], scratch: &mut Vec<u8>) -> bool {
        self.0.iter().zip(key).all(|(values, value)| {
            values.as_ref().is_none_or(|values| {
                scratch.clear();
                encode_key(slice::from_ref(value), scratch);
                values.0.contains_key(scratch)
            })
        })
    }

    /// Returns all encoded keys that the filter can match, if there are few.
    pub(crate) fn keys(&self) -> Option<Vec<Vec<u8>>> {
        let mut keys = vec![Vec::new()];
        for values in &self.0 {
            let values = &values.as_ref()?.0;
            if keys.len().saturating_mul(values.len()) > MAX_LOOKUP_KEYS {
                return None;
            }
            let prefixes = std::mem::take(&mut keys);
            for prefix in prefixes {
                keys.extend(values.keys().map(|value| [&prefix[..], value].concat()));
            }
        }
        Some(keys)
    }
}
