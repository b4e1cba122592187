//! How a declared app computes each of its stores and outputs from its input.
//!
//! [`crate::manifest`] persists this, and compares it to find what an edit leaves outdated.

use super::{GraphBuilder, NodeId, NodeKind, Topic};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The computation of a store or an output topic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Provenance {
    /// Covers everything that determines the result, and no names other than those of topics.
    pub hash: u64,
    /// The topics of the upstream sources and tables, except global ones.
    pub inputs: BTreeSet<String>,
    /// The names of the upstream repartition topics, without their prefix and suffix.
    pub repartitions: BTreeSet<String>,
    pub is_table: bool,
    /// Whether results can be written after their input record is committed, or for another record.
    pub is_deferred: bool,
    /// The inputs whose superseded records affect the result, so that compaction changes it. Of the
    /// stores and outputs, only tables have them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub history: BTreeSet<String>,
    /// The inputs of a stream whose last record of each key is still a table's current row. Stores
    /// and outputs have none.
    #[serde(skip)]
    pub mirrored: BTreeSet<String>,
}

/// The provenance of a whole app, and its settings for edits. Empty for an app written in Rust.
#[derive(Clone, Debug, Default)]
pub(crate) struct AppProvenance {
    pub stores: BTreeMap<String, Provenance>,
    /// By topic.
    pub outputs: BTreeMap<String, Provenance>,
    /// The fingerprints of the keys of the views that have one, by topic.
    pub view_keys: BTreeMap<String, u64>,
    /// The topics that are read as streams, or as tables whose history affects another table.
    pub streams: BTreeSet<String>,
    /// `processing.backfill`.
    pub backfills: bool,
    /// `processing.stateVersion`.
    pub state_version: i64,
}

impl GraphBuilder {
    /// Returns the names of the repartition topics through which records reach `node`.
    pub(crate) fn repartitions_above(&self, node: NodeId) -> BTreeSet<String> {
        let mut names = BTreeSet::new();
        let mut visited = BTreeSet::from([node]);
        let mut unvisited = vec![node];
        while let Some(id) = unvisited.pop() {
            let read = self.nodes[id.0].source_topic().filter(|topic| topic.is_repartition());
            if let Some(Topic::Repartition(name)) = read {
                names.insert(name.to_string());
            }
            for (index, other) in self.nodes.iter().enumerate() {
                let writes = matches!(&other.kind, NodeKind::Sink(to) if Some(&to.topic) == read);
                if (writes || other.children.contains(&id)) && visited.insert(NodeId(index)) {
                    unvisited.push(NodeId(index));
                }
            }
        }
        names
    }
}
