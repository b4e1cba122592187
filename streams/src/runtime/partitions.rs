//! Computes the partition counts of internal topics. No I/O.
//!
//! A subtopology has one task per partition of its largest source. A stateful subtopology's sources
//! must be *co-partitioned*, so that each key reaches its state. A new repartition topic takes the
//! count of its co-partitioned topics, or otherwise of the subtopology that writes it. The count
//! does not grow with a source, since keys must not move.

use crate::topology::{InternalTopic, InternalTopicKind, Subtopology, Topic, Topology};
use protocol::Str;
use std::collections::BTreeMap;

#[derive(Debug, thiserror::Error)]
#[error(
    "the topics {0} are processed together with one state and need the same number of partitions: give them the same number, or \
     repartition a stream before it meets the others. A repartition topic that is in the way needs another name"
)]
pub(super) struct NotCopartitioned(String);

#[derive(Debug)]
pub(super) struct Counts<'a> {
    topology: &'a Topology,
    application_id: &'a str,
    partitions: BTreeMap<Str, i32>,
}

impl<'a> Counts<'a> {
    /// `existing` has the user topics and the internal topics created so far.
    pub(super) fn new(
        topology: &'a Topology,
        application_id: &'a str,
        existing: BTreeMap<Str, i32>,
    ) -> Result<Counts<'a>, NotCopartitioned> {
        let mut counts = Counts { topology, application_id, partitions: existing };
        for part in topology.subtopologies().iter().filter(|part| topology.is_copartitioned(part)) {
            counts.follow_existing(part)?;
        }
        let mut unresolved = topology.internal_topics(application_id);
        unresolved.retain(|t| {
            t.kind == InternalTopicKind::Repartition && !counts.partitions.contains_key(&t.name)
        });
        // Counts only increase, up to an existing count, so this terminates even with cycles.
        while unresolved.iter().filter(|topic| counts.follow_writer(topic)).count() > 0 {}
        Ok(counts)
    }

    pub(super) fn of(&self, topic: &InternalTopic) -> i32 {
        match topic.kind {
            InternalTopicKind::Repartition => self.partitions.get(&topic.name).copied(),
            InternalTopicKind::Changelog => self.tasks(topic.subtopology),
        }
        .unwrap_or(1)
    }

    fn sources(&self, part: &Subtopology) -> Vec<Str> {
        part.sources.iter().map(|topic: &Topic| topic.full_name(self.application_id)).collect()
    }

    fn tasks(&self, subtopology: usize) -> Option<i32> {
        let sources = self.sources(self.topology.subtopologies().get(subtopology)?);
        sources.iter().filter_map(|name| self.partitions.get(name).copied()).max()
    }

    /// Gives all sources of `part` the partition count of the existing ones.
    fn follow_existing(&mut self, part: &Subtopology) -> Result<(), NotCopartitioned> {
        let sources = self.sources(part);
        let existing = |name| Some((name, *self.partitions.get(name)?));
        let existing: Vec<(&Str, i32)> = sources.iter().filter_map(existing).collect();
        let Some(&(_, count)) = existing.first() else { return Ok(()) };
        if existing.iter().any(|(_, other)| *other != count) {
            let descriptions: Vec<String> =
                existing.iter().map(|(name, n)| format!("`{name}` ({n})")).collect();
            return Err(NotCopartitioned(descriptions.join(" and ")));
        }
        self.partitions.extend(sources.into_iter().map(|name| (name, count)));
        Ok(())
    }

    /// Raises a new topic and its co-partitioned topics to the writer's task count. Returns whether
    /// it changed.
    fn follow_writer(&mut self, topic: &InternalTopic) -> bool {
        let Some(count) = self.tasks(topic.subtopology) else { return false };
        if self.partitions.get(&topic.name).is_some_and(|current| *current >= count) {
            return false;
        }
        let parts = self.topology.subtopologies().iter();
        let parts = parts.filter(|part| self.topology.is_copartitioned(part));
        let copartitioned = parts.map(|part| self.sources(part)).find(|s| s.contains(&topic.name));
        let copartitioned = copartitioned.unwrap_or_else(|| vec![topic.name.clone()]);
        self.partitions.extend(copartitioned.into_iter().map(|name| (name, count)));
        true
    }
}

#[cfg(test)]
mod tests;
