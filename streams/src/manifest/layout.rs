//! The properties that determine how a store or repartition topic is read.

use super::StateKind;
use crate::store::{RowLayout, StoreDefinition};
use crate::topology::{NodeId, NodeKind, Topic, Topology};
use std::collections::BTreeMap;

/// Named properties, which an edit may only omit. Their texts are persisted and must not change.
pub(super) type Layout = BTreeMap<String, String>;

/// Describes the differences that make `old` data unreadable, if there are any.
pub(super) fn change(old: &Layout, new: &Layout) -> Option<String> {
    let changed = |(property, new_value): (&String, &String)| {
        let old_value = old.get(property).map_or("not chosen", String::as_str);
        (old_value != new_value)
            .then(|| format!("its {property} was {old_value} and is {new_value}"))
    };
    let changes: Vec<String> = new.iter().filter_map(changed).collect();
    (!changes.is_empty()).then(|| changes.join(", "))
}

pub(super) fn layouts(topology: &Topology) -> BTreeMap<(StateKind, String), Layout> {
    let stores = topology.store_definitions().iter().enumerate();
    let mut all: BTreeMap<_, _> = stores
        .map(|(i, store)| {
            ((StateKind::Store, store.name.to_string()), store_properties(topology, i, store))
        })
        .collect();
    for (i, node) in topology.nodes().iter().enumerate() {
        let details = topology.details(NodeId(i));
        // A rerouted source reads a copy of its declared topic, which has no separate layout.
        if let NodeKind::Source(source) = &node.kind
            && let Topic::Repartition(name) = &source.topic
            && details.keys.rerouted_from.is_none()
        {
            let content = match details.fingerprint {
                Some(fingerprint) => format!("the rows of query {fingerprint:016x}"),
                None if source.changes => "changes of a table".to_owned(),
                None => "events".to_owned(),
            };
            let mut layout = Layout::from([
                ("content".into(), content),
                ("key".into(), details.key.to_string()),
                ("value".into(), details.value.to_string()),
            ]);
            layout.extend(
                details.partitions.map(|count| ("number of partitions".into(), count.to_string())),
            );
            all.insert((StateKind::RepartitionTopic, name.to_string()), layout);
        }
    }
    all
}

fn store_properties(topology: &Topology, index: usize, store: &StoreDefinition) -> Layout {
    // A different key format would route keys away from the tasks that hold their rows.
    let store_key = &store.key;
    let partition_key = topology.store_partition_key(index, store.key.clone());
    let key = if partition_key == *store_key {
        store_key.to_string()
    } else {
        format!("{store_key} (partitioned as {partition_key})")
    };
    Layout::from([
        ("content".into(), RowLayout::of(store).to_string()),
        ("key".into(), key),
        ("value".into(), store.value.to_string()),
    ])
}
