//! The manifest: a description of an app's state, against which edits are validated. No I/O.
//!
//! It lists each store and repartition topic with its layout and the logic that its rows depend on.
//! `vltava up` and the operator derive it from the running version. Workers keep it in a topic
//! (`runtime::manifest_topic`), so the same check applies to an app that was stopped.

mod conflict;
mod layout;

pub(crate) use conflict::Conflict;

use crate::topology::{StoreLogic, Topology};
use layout::Layout;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Returns the name of the topic with an app's manifest. Tools recognize its suffix as internal.
pub(crate) fn topic_name(application_id: &str) -> String {
    format!("{application_id}-vltava-manifest-changelog")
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
    pub topic_id: Option<String>,
    layout: Layout,
    /// Set for the stores of declared tables and steps.
    logic: Option<StoreLogic>,
    /// Whether a version without this store has updated the tables that it follows.
    is_outdated: bool,
}

impl Entry {
    /// Returns the name of the topic with the data.
    pub(crate) fn topic(&self, application_id: &str) -> String {
        match self.kind {
            StateKind::Store => format!("{application_id}-{}-changelog", self.name),
            StateKind::RepartitionTopic => format!("{application_id}-{}-repartition", self.name),
        }
    }

    /// Returns the names of the tables and steps whose changes the store follows.
    fn upstream(&self) -> impl Iterator<Item = &str> {
        let derivation = self.logic.iter().flat_map(|logic| &logic.upstream);
        derivation.flat_map(|derivation| derivation.steps.keys()).map(String::as_str)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub entries: Vec<Entry>,
}

impl Manifest {
    pub(crate) fn of(topology: &Topology) -> Manifest {
        let entry = |((kind, name), layout): ((StateKind, String), Layout)| {
            let stores = topology.store_logic.as_ref().filter(|_| kind == StateKind::Store);
            let logic = stores.and_then(|stores| stores.get(&name)).cloned();
            Entry { kind, name, topic_id: None, layout, logic, is_outdated: false }
        };
        Manifest { entries: layout::layouts(topology).into_iter().map(entry).collect() }
    }

    /// Returns this manifest's entry for the same state as `other`.
    pub(crate) fn find(&self, other: &Entry) -> Option<&Entry> {
        self.entries.iter().find(|entry| entry.kind == other.kind && entry.name == other.name)
    }

    fn has_state(&self, name: &str) -> bool {
        self.entries.iter().any(|entry| entry.name == name)
    }

    /// Returns the manifest after an edit. It still lists the state that `edited` does not use,
    /// because a later version can inherit it.
    pub(crate) fn apply(&self, mut edited: Manifest) -> Result<Manifest, Conflict> {
        if let Some(conflict) = self.conflicts(&edited).next() {
            return Err(conflict);
        }
        let mut unused = self.entries.clone();
        unused.retain(|entry| edited.find(entry).is_none());
        for entry in &mut unused {
            let misses_changes = entry.upstream().any(|name| edited.has_state(name));
            entry.is_outdated |= misses_changes;
        }
        edited.entries.extend(unused);
        Ok(edited)
    }
}
