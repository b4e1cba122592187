//! The parts of a declared app that the rows of its stores depend on.
//!
//! These types are persisted in the app's manifest. They hold only hashes of the spec, which can
//! contain secrets.

use super::GraphBuilder;
use crate::store::StoreDefinition;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Hashes of definitions, by the name of their field or step.
pub(crate) type Hashes = BTreeMap<String, u64>;

/// The logic that must not change while a store keeps its rows.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StoreLogic {
    /// The fields of the store's step, and of its grouping, that give the rows their meaning.
    pub fields: Hashes,
    /// Set if the store follows the changes of tables.
    pub upstream: Option<Derivation>,
    /// Whether the step subtracts old rows, so that it must have seen every upstream change.
    pub subtracts: bool,
    /// Set for the queue of a timer's `grace`: the store that is incomplete without its records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace_of: Option<String>,
}

/// The steps that compute a table, starting at the stores that are filled from topics or streams.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Derivation {
    /// Covers the steps and their order, but not the names of stateless ones.
    pub hash: u64,
    pub steps: Hashes,
}

impl GraphBuilder {
    /// Returns the stores in the order in which they were added.
    pub(crate) fn added_stores(&self) -> &[StoreDefinition] {
        &self.stores
    }

    /// Returns whether the store `name` holds the rows of a table.
    pub(crate) fn is_table_store(&self, name: &str) -> bool {
        let mut views = self.details.iter().filter_map(|node| node.view.as_ref());
        views.any(|view| view.stores().any(|store| store == name))
    }
}
