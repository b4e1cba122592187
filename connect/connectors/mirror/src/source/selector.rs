//! Selects the topics to replicate, and names their target topics. No I/O.

use std::collections::BTreeSet;

use crate::filter::Filter;
use crate::flow::Flow;
use crate::keys::mirror::{SEPARATOR, SOURCE_ALIAS};
use crate::keys::replicator::{NO_OFFSET_TRANSLATION, PLACEHOLDER, TRANSLATOR_TASKS};

/// Consumers write to it so that Confluent's Replicator translates their offsets.
const TIMESTAMPS_TOPIC: &str = "__consumer_timestamps";

#[derive(Clone, Debug)]
pub(super) enum Naming {
    Flow(Flow),
    /// Replicator's `topic.rename.format`.
    Format(String),
}

impl Naming {
    pub(super) fn target_name(&self, topic: &str) -> String {
        match self {
            Naming::Flow(flow) => flow.target_name(topic),
            Naming::Format(format) => format.replace(PLACEHOLDER, topic),
        }
    }

    pub(super) fn flow(&self) -> Option<&Flow> {
        match self {
            Naming::Flow(flow) => Some(flow),
            Naming::Format(_) => None,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct TopicSelector {
    pub(super) filter: Filter,
    /// Whether to replicate heartbeat topics regardless of the filter. This applies only if their
    /// target names get a prefix.
    pub(super) replicates_heartbeats: bool,
    /// Whether Confluent's Replicator would translate offsets with this configuration, as it does
    /// by default.
    pub(super) implies_translation: bool,
}

impl TopicSelector {
    /// Returns the source topics to replicate. If the source and the target are the same cluster,
    /// the target topics are excluded.
    pub(super) fn select(
        &self,
        naming: &Naming,
        topics: &[String],
        is_same_cluster: bool,
    ) -> Vec<String> {
        let mut selected: Vec<String> =
            topics.iter().filter(|topic| self.is_selected(naming, topic)).cloned().collect();
        if is_same_cluster {
            let target_names: BTreeSet<String> =
                topics.iter().map(|topic| naming.target_name(topic)).collect();
            selected.retain(|topic| !target_names.contains(topic));
        }
        selected
    }

    /// Returns a note for each topic that is listed by name but was not selected. Adds another if
    /// consumers appear to rely on Replicator's offset translation.
    pub(super) fn notes(&self, all: &[String], selected: &[String]) -> Vec<String> {
        let listed = self.filter.included.exact.iter().filter(|topic| self.filter.accepts(topic));
        let note = |topic| {
            format!("{topic} is not copied: the source does not show it, or it is internal")
        };
        let expects_translation =
            self.implies_translation && all.iter().any(|topic| topic == TIMESTAMPS_TOPIC);
        let translation = expects_translation.then(|| {
            format!("the source has {TIMESTAMPS_TOPIC}, but {NO_OFFSET_TRANSLATION}. Set {TRANSLATOR_TASKS}=0 if none is needed")
        });
        listed.filter(|topic| !selected.contains(topic)).map(note).chain(translation).collect()
    }

    /// Returns a note for each topic that matches the filter and is prefixed only because it is
    /// named like a heartbeat topic. Such a topic may belong to an application.
    pub(super) fn rename_notes(&self, naming: &Naming, selected: &[String]) -> Vec<String> {
        let Some(flow) = naming.flow() else { return Vec::new() };
        let is_renamed =
            |topic: &&String| flow.renames_as_heartbeats(topic) && self.filter.accepts(topic);
        let note = |topic: &String| {
            format!(
                "{topic} is copied to {}, as MirrorMaker's heartbeats are: exclude it here, and if it is an application's, copy it by \
                 other connectors with an empty {SOURCE_ALIAS} and {SEPARATOR}, which keep its name",
                flow.target_name(topic)
            )
        };
        selected.iter().filter(is_renamed).map(note).collect()
    }

    fn is_selected(&self, naming: &Naming, topic: &str) -> bool {
        if topic.starts_with("__") || topic.starts_with('.') {
            return false;
        }
        let Some(flow) = naming.flow() else { return self.filter.accepts(topic) };
        // Without a prefix, an unlisted heartbeat topic could be replicated into a topic that
        // another connector writes to.
        let is_heartbeats = flow.is_heartbeats(topic) && !flow.keeps_name(topic);
        let is_included =
            (self.replicates_heartbeats && is_heartbeats) || self.filter.accepts(topic);
        is_included && !flow.is_internal(topic) && !flow.is_from_target(topic)
    }
}
