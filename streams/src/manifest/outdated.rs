//! Finds the stores and outputs that do not match an edited app, and the tasks that compute them.

use super::{Entry, Manifest, StateKind};
use crate::topology::{Provenance, Subtopology, Topic, Topology};
use protocol::Str;
use std::collections::BTreeSet;

/// Something that the app reads, keeps or writes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Target {
    Store(String),
    Input(Topic),
    Output(String),
}

impl Target {
    pub(super) fn state(kind: StateKind, name: &str) -> Target {
        match kind {
            StateKind::Store => Target::Store(name.to_owned()),
            StateKind::RepartitionTopic => Target::Input(Topic::Repartition(Str::copy(name))),
        }
    }

    pub(super) fn is_in(&self, topology: &Topology, part: &Subtopology) -> bool {
        match self {
            Target::Store(name) => part.stores.iter().any(|i| topology.stores[*i].name == *name),
            Target::Input(topic) => part.sources.contains(topic),
            Target::Output(topic) => part.sinks.contains(&Topic::External(topic.into())),
        }
    }
}

/// A reason to rebuild the part of the app that contains `target`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Outdated {
    pub target: Target,
    pub reason: String,
}

impl Manifest {
    /// Returns the tables and outputs that `edited` computes differently, or that have missed input.
    /// `needs_history` selects the outputs of streams that must have the results of earlier input.
    pub(crate) fn outdated(
        &self,
        edited: &Manifest,
        needs_history: impl Fn(&str) -> bool,
    ) -> Vec<Outdated> {
        let mut all = Vec::new();
        for new in edited.entries.iter().filter(|entry| entry.kind == StateKind::Store) {
            if let Some(change) = store_change(self.find(new), new) {
                let reason = format!("the store `{}` {change}", new.name);
                all.push(Outdated { target: Target::Store(new.name.clone()), reason });
            }
        }
        let Some(old_outputs) = &self.outputs else { return all };
        for (topic, new) in edited.written() {
            let change = match old_outputs.get(topic) {
                _ if !new.is_table && !needs_history(topic) => continue,
                Some(Some(old)) if old.hash == new.hash => continue,
                Some(Some(_)) => CHANGED,
                Some(None) => MISSED_INPUT,
                None => NEW,
            };
            let reason = format!("the output `{topic}` {change}");
            all.push(Outdated { target: Target::Output(topic.clone()), reason });
        }
        all
    }

    /// Returns the stores and outputs that are downstream of a repartition topic.
    pub(super) fn downstream(&self, repartition: &str) -> Vec<(Target, &Provenance)> {
        let stores = self.entries.iter().filter_map(|entry| {
            Some((Target::Store(entry.name.clone()), entry.provenance.as_ref()?))
        });
        let outputs = self.written().map(|(topic, of)| (Target::Output(topic.clone()), of));
        stores.chain(outputs).filter(|(_, of)| of.repartitions.contains(repartition)).collect()
    }
}

const NEW: &str = "is new";
const CHANGED: &str = "is computed differently";
const MISSED_INPUT: &str = "lacks the input that was processed without it";

/// The buffer of a stream needs no history, so it can begin empty or outlive its logic.
fn store_change(old: Option<&Entry>, new: &Entry) -> Option<&'static str> {
    if old.is_some_and(|old| old.is_unused) {
        return Some(MISSED_INPUT);
    }
    let table = new.provenance.as_ref().filter(|store| store.is_table)?;
    let Some(old) = old else { return Some(NEW) };
    (old.provenance.as_ref()?.hash != table.hash).then_some(CHANGED)
}

/// Partitions the subtopologies into the groups that must be rebuilt together, because they share a
/// repartition topic or an output that `holds_rows`.
pub(super) fn components(
    topology: &Topology,
    holds_rows: impl Fn(&str) -> bool,
) -> Vec<Vec<&Subtopology>> {
    let mut groups: Vec<(BTreeSet<&Topic>, Vec<&Subtopology>)> = Vec::new();
    for part in topology.subtopologies() {
        let read = part.sources.iter().filter(|topic| topic.is_repartition());
        let written = part.sinks.iter().filter(|topic| match topic {
            Topic::External(name) => holds_rows(name),
            Topic::Repartition(_) => true,
        });
        let mut shared: BTreeSet<&Topic> = read.chain(written).collect();
        let mut parts = vec![part];
        let connected = groups.extract_if(.., |(topics, _)| !topics.is_disjoint(&shared));
        for (topics, others) in connected.collect::<Vec<_>>() {
            shared.extend(topics);
            parts.extend(others);
        }
        groups.push((shared, parts));
    }
    groups.into_iter().map(|(_, parts)| parts).collect()
}
