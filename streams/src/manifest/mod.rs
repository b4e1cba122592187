//! The manifest: a description of an app's state and outputs, with which edits are compared. No I/O.
//!
//! It lists each store, repartition topic and output with the logic that its rows depend on.
//! Workers keep it in a topic (`runtime::manifest_topic`). `edit` decides whether a new version
//! keeps the state, rebuilds it or is rejected. See `docs/decisions/0021-rebuild-after-edits.md`.
//!
//! * `layout`, `conflict`: state that an edit cannot keep.
//! * `outdated`: state and outputs that differ from the edited app's results.
//! * `rebuild`: the plan that workers follow; `retraction`: its last step.

mod conflict;
mod edit;
mod layout;
mod outdated;
mod rebuild;
mod retraction;
#[cfg(test)]
mod tests;

pub(crate) use conflict::Conflict;
pub(crate) use edit::{Contents, Edit, Observed, Rejection, Scope};
pub(crate) use rebuild::{Rebuild, TopicOffsets};
pub(crate) use retraction::{Correction, KeyLayouts, OutputRows, Shard};

use crate::topology::{Provenance, StoreLogic, Topic, Topology};
use layout::Layout;
use outdated::Target;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

const TOPIC_SUFFIX: &str = "-vltava-manifest-changelog";

/// Returns the name of the topic with an app's manifest. Tools recognize its suffix as internal.
pub(crate) fn topic_name(application_id: &str) -> String {
    format!("{application_id}{TOPIC_SUFFIX}")
}

/// Returns the id of the app whose manifest is in `topic`.
pub(crate) fn owner(topic: &str) -> Option<&str> {
    topic.strip_suffix(TOPIC_SUFFIX)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum StateKind {
    Store,
    RepartitionTopic,
}

impl fmt::Display for StateKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            StateKind::Store => "store",
            StateKind::RepartitionTopic => "repartition topic",
        })
    }
}

/// A store or repartition topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Entry {
    pub kind: StateKind,
    pub name: String,
    /// Identifies the topic with the data. A reset deletes that topic, which voids the entry.
    /// `None` until a worker has created it.
    pub topic_id: Option<String>,
    layout: Layout,
    /// Set for the stores of declared tables and steps.
    logic: Option<StoreLogic>,
    /// Whether a version without this store has updated the tables that it follows.
    is_outdated: bool,
    /// Set for stores, except by release 0.3.
    provenance: Option<Provenance>,
    /// The inputs of a store's task, whose positions are in its changelog. Release 0.3 omits them.
    #[serde(default)]
    task_inputs: BTreeSet<String>,
    /// Whether the current version lacks this state.
    #[serde(default)]
    pub is_unused: bool,
}

impl Entry {
    /// Returns the name of the topic with the data.
    pub(crate) fn topic(&self, application_id: &str) -> String {
        match self.kind {
            StateKind::Store => format!("{application_id}-{}-changelog", self.name),
            StateKind::RepartitionTopic => format!("{application_id}-{}-repartition", self.name),
        }
    }

    /// Returns the name of the topic through which a repartition topic can be rerouted.
    fn route(&self, application_id: &str) -> Option<String> {
        let route = Topic::Repartition((&self.name).into()).rerouted().full_name(application_id);
        (self.kind == StateKind::RepartitionTopic).then(|| route.into())
    }

    /// Returns the names of the tables and steps whose changes the store follows.
    fn upstream(&self) -> impl Iterator<Item = &str> {
        let derivation = self.logic.iter().flat_map(|logic| &logic.upstream);
        derivation.flat_map(|derivation| derivation.steps.keys()).map(String::as_str)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Manifest {
    pub entries: Vec<Entry>,
    /// Every topic that a version has written, with its provenance if the current one does. Release
    /// 0.3 omits this and the following fields.
    outputs: Option<BTreeMap<String, Option<Provenance>>>,
    /// The offsets from which each input has been read.
    #[serde(default)]
    first_offsets: BTreeMap<String, TopicOffsets>,
    /// Whether the app was reset, and no worker has started since.
    #[serde(default)]
    is_reset: bool,
    /// The offsets from which inputs without positions were read after the last reset. Unlike
    /// `first_offsets`, they ignore the earlier rows that a reset leaves in the outputs.
    #[serde(default)]
    reset_offsets: BTreeMap<String, TopicOffsets>,
    /// The outputs that had rows before the app wrote them. Only a forced rebuild retracts in them.
    #[serde(default)]
    shared_outputs: BTreeSet<String>,
    /// The topic ids of a SQL app's updating views, and of the inputs of those and of its stores.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    view_topic_ids: BTreeMap<String, String>,
    /// The topic ids of the current version's outputs that are views or hold rows.
    #[serde(default)]
    table_ids: BTreeMap<String, String>,
    /// The partition counts of the topics of updating SQL views, by topic id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub view_partitions: BTreeMap<String, i32>,
    /// The last key of each SQL view that a version has written, by topic.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    view_keys: BTreeMap<String, ViewKey>,
    /// The highest `processing.stateVersion` so far.
    #[serde(default)]
    state_version: i64,
    /// The id of the last rebuild, which workers commit with their offsets.
    pub rebuild_id: Option<u64>,
    /// That rebuild, until it is complete.
    pub rebuild: Option<Rebuild>,
}

/// The key of the records in a view's topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct ViewKey {
    fingerprint: u64,
    /// `None` if the topic did not exist yet.
    topic_id: Option<String>,
    /// Whether a rebuild writes tombstones for the keys that it does not write again.
    holds_rows: bool,
}

impl Manifest {
    pub(crate) fn of(topology: &Topology) -> Manifest {
        let entry = |((kind, name), layout): ((StateKind, String), Layout)| {
            let stores =
                if kind == StateKind::Store { topology.store_logic.as_ref() } else { None };
            let logic = stores.and_then(|stores| stores.get(&name)).cloned();
            let provenance = logic.as_ref().and(topology.provenance.stores.get(&name)).cloned();
            let task_inputs = match kind {
                StateKind::Store => task_inputs(topology, &name),
                StateKind::RepartitionTopic => BTreeSet::new(),
            };
            Entry {
                kind,
                name,
                topic_id: None,
                layout,
                logic,
                is_outdated: false,
                provenance,
                task_inputs,
                is_unused: false,
            }
        };
        let outputs = topology.provenance.outputs.clone().into_iter();
        Manifest {
            entries: layout::layouts(topology).into_iter().map(entry).collect(),
            outputs: Some(outputs.map(|(topic, output)| (topic, Some(output))).collect()),
            state_version: topology.provenance.state_version,
            ..Manifest::default()
        }
    }

    /// Returns the outputs of the current version.
    pub(crate) fn written(&self) -> impl Iterator<Item = (&String, &Provenance)> {
        self.outputs.iter().flatten().filter_map(|(topic, output)| Some((topic, output.as_ref()?)))
    }

    /// Returns whether the output `topic` was recreated between the two manifests.
    pub(crate) fn has_other_topic_id(&self, other: &Manifest, topic: &str) -> bool {
        let ids = self.table_ids.get(topic).zip(other.table_ids.get(topic));
        ids.is_some_and(|(id, other_id)| id != other_id)
    }

    /// Returns the inputs of the current version's stores and outputs.
    pub(crate) fn inputs(&self) -> impl Iterator<Item = &String> {
        let used = self.entries.iter().filter(|entry| !entry.is_unused);
        let stores = used.filter_map(|entry| entry.provenance.as_ref());
        stores.chain(self.written().map(|(_, output)| output)).flat_map(|of| &of.inputs)
    }

    /// Returns the manifest after a reset, or `None` if workers cannot mistake it for expired offsets.
    pub(crate) fn after_reset(self) -> Option<Manifest> {
        if self.first_offsets.is_empty() {
            return None;
        }
        Some(Manifest { is_reset: true, ..self })
    }

    /// Completes any reset. `starts` are the log start offsets of the inputs without positions.
    pub(crate) fn complete_reset(&mut self, starts: BTreeMap<String, TopicOffsets>) {
        if std::mem::take(&mut self.is_reset) {
            self.reset_offsets = starts;
        }
    }

    pub(crate) fn raises_state_version(&self, edited: &Manifest) -> bool {
        edited.state_version > self.state_version
    }

    /// Returns this manifest's entry for the same state as `other`.
    pub(crate) fn find(&self, other: &Entry) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.kind == other.kind && entry.name == other.name)
    }

    fn has_state(&self, name: &str) -> bool {
        self.entries.iter().any(|entry| entry.name == name)
    }

    /// Returns the manifest after an edit. It still lists the state and outputs that `edited` does
    /// not use, because a later version can inherit them.
    pub(crate) fn merge(&self, mut edited: Manifest) -> Manifest {
        let mut unused = self.entries.clone();
        unused.retain(|entry| edited.find(entry).is_none());
        for entry in &mut unused {
            let misses_changes = entry.upstream().any(|name| edited.has_state(name));
            entry.is_outdated |= misses_changes;
            entry.is_unused = true;
        }
        for entry in &mut edited.entries {
            entry.topic_id = self.find(entry).and_then(|kept| kept.topic_id.clone());
        }
        edited.entries.extend(unused);
        for (topic, _) in self.outputs.iter().flatten() {
            edited.outputs.get_or_insert_default().entry(topic.clone()).or_default();
        }
        Manifest {
            entries: edited.entries,
            outputs: edited.outputs,
            state_version: edited.state_version.max(self.state_version),
            ..self.clone()
        }
    }
}

/// Returns the inputs of the task that has `store`. Rerouted ones count too, so that all sessions of
/// a version have the same manifest.
fn task_inputs(topology: &Topology, store: &str) -> BTreeSet<String> {
    let store = Target::Store(store.to_owned());
    let parts = topology.subtopologies().iter().filter(|part| store.is_in(topology, part));
    let sources: BTreeSet<&Topic> = parts.flat_map(|part| &part.sources).collect();
    let mut inputs = topology.source_topics();
    inputs.retain(|name| {
        let input = Topic::External(name.clone());
        sources.contains(&input) || sources.contains(&input.rerouted())
    });
    inputs.into_iter().map(String::from).collect()
}
