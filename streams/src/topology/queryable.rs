//! Queryable store declarations.

use super::{NodeKind, Subtopology, Topology};
use crate::store::{StoreDefinition, StoreKind};
use crate::{Format, Type};
use protocol::Str;

#[derive(Clone, Debug)]
pub(crate) struct Queryable {
    pub definition: StoreDefinition,
    /// `None` for a global table.
    pub subtopology: Option<usize>,
    /// Whether a key's stored bytes determine its partition.
    pub is_partitioned_by_key: bool,
}

/// An error declaring a store queryable.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[non_exhaustive]
pub enum NotQueryable {
    #[error("the topology has no store `{0}`")]
    Unknown(String),
    #[error("the store `{0}` keeps several values for one key and window, and cannot be queried")]
    Duplicates(String),
}

impl Topology {
    /// Exposes the store or global table `name` to [`crate::WorkerHandle::query`] and to any client
    /// of a worker's [`crate::query::QueryListener`].
    pub fn with_queryable_store(mut self, name: &str) -> Result<Topology, NotQueryable> {
        let store = self.find_store(name).ok_or_else(|| NotQueryable::Unknown(name.to_owned()))?;
        if let StoreKind::Window { duplicates: true, .. } = store.definition.kind {
            return Err(NotQueryable::Duplicates(name.to_owned()));
        }
        self.queryable.insert(Str::copy(name), store);
        Ok(self)
    }

    /// The stores and global tables that were declared queryable, by name.
    pub fn queryable_stores(&self) -> impl Iterator<Item = &StoreDefinition> {
        self.queryable.values().map(|store| &store.definition)
    }

    fn find_store(&self, name: &str) -> Option<Queryable> {
        if let Some(table) = self.globals.tables.iter().find(|table| table.name == *name) {
            let (key, value) = table.formats.clone();
            let definition = StoreDefinition::key_value(name, key, value);
            return Some(Queryable { definition, subtopology: None, is_partitioned_by_key: false });
        }
        let mut stores = self.store_definitions().iter().enumerate();
        let (index, definition) = stores.find(|(_, store)| store.name == *name)?;
        let subtopology = self.subtopologies.iter().position(|s| s.stores.contains(&index))?;
        let is_partitioned_by_key =
            self.partitions_by(self.subtopologies.get(subtopology)?, &definition.key);
        Some(Queryable {
            definition: definition.clone(),
            subtopology: Some(subtopology),
            is_partitioned_by_key,
        })
    }

    /// Returns whether all inputs of `part` use this key format. Windowed keys may be partitioned
    /// with or without the window, and JSON keys by different text than the store holds.
    fn partitions_by(&self, part: &Subtopology, key: &Format) -> bool {
        let mut sources =
            part.nodes.iter().filter(|id| matches!(self.node(**id).kind, NodeKind::Source(_)));
        !matches!(key.type_of(), Type::Map(_) | Type::Dyn)
            && sources.all(|id| self.details(*id).key == *key)
    }
}

#[cfg(test)]
mod tests {
    use crate::{Serde, StreamsBuilder};

    #[test]
    fn queries_all_partitions_if_topic_key_format_differs() {
        for (in_topic, is_partitioned_by_key) in [(Serde::String, true), (Serde::Json, false)] {
            let builder = StreamsBuilder::new();
            builder
                .stream_with::<String, String>("in", in_topic.into(), Serde::String.into())
                .to_table("t");
            let store = builder.build().unwrap().find_store("t").unwrap();
            assert_eq!(store.is_partitioned_by_key, is_partitioned_by_key);
        }
    }
}
