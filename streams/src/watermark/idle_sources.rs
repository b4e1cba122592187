//! Detects the idle source partitions of a [`BatchGraph`](crate::batch::BatchGraph).
//!
//! Batch processors merge watermarks themselves, and only need to know which writers not to wait
//! for. A partition is idle if it is committed to its end, and that end has not moved for some
//! time. A task that is slow, restoring or offline has uncommitted input, so it is never treated as
//! idle.
//!
//! While all partitions of a topic are idle, its own tasks are told too, so that they can apply an
//! idle timeout.

use super::Offsets;
use super::monitor::MIN_IDLE_MS;
use crate::batch::{StepId, StepKind};
use crate::topology::{Topic, Topology};
use protocol::{Str, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A task that reads an idle partition, and an exchange that it writes or its own topic.
#[derive(Debug)]
pub(crate) struct IdleSource {
    pub writer: u32,
    pub exchange: Str,
    /// The subtopology and the step that read the exchange.
    pub reader: usize,
    pub receiver: StepId,
    /// The writer's records are all before the exchange's end offsets in this snapshot.
    pub since: Arc<Offsets>,
}

/// An exchange with watermarks, whose writers read `source`, or else `source` itself.
#[derive(Debug)]
struct Link {
    source: Str,
    exchange: Str,
    reader: usize,
    receiver: StepId,
}

#[derive(Debug)]
pub(crate) struct IdleSources {
    links: Vec<Link>,
    /// The first snapshot in which each partition was committed to its current end, and the time of
    /// that snapshot or of the last report.
    caught_up: BTreeMap<TopicPartition, (Arc<Offsets>, i64)>,
    idle_ms: i64,
}

impl IdleSources {
    /// Returns `None` if no batch processor waits for the task of a source.
    pub(crate) fn new(topology: &Topology, app: &str) -> Option<IdleSources> {
        let graph = topology.batch_graph.as_ref()?;
        let mut links = Vec::new();
        for (index, step) in graph.steps.iter().enumerate() {
            if let StepKind::Receiver(exchange) = &step.kind
                && exchange.has_watermarks
                && let Some(sender) = step.inputs.first().and_then(|id| graph.steps.get(id.0))
                && let Some(source) = graph.source_topic(sender.subtopology)
            {
                links.push(Link {
                    source: Str::copy(source),
                    exchange: Topic::Repartition(Str::copy(&exchange.name)).full_name(app),
                    reader: step.subtopology,
                    receiver: StepId(index),
                });
            }
        }
        for (index, step) in graph.steps.iter().enumerate() {
            if let StepKind::Source { topic, .. } = &step.kind
                && links.iter().any(|link| link.source == *topic.name)
            {
                let source = Str::copy(&topic.name);
                let exchange = source.clone();
                links.push(Link {
                    source,
                    exchange,
                    reader: step.subtopology,
                    receiver: StepId(index),
                });
            }
        }
        let idle_ms = topology.max_task_idle_ms().max(MIN_IDLE_MS);
        (!links.is_empty()).then(|| IdleSources { links, caught_up: BTreeMap::new(), idle_ms })
    }

    /// Returns the writers that are idle in the snapshot `offsets`, which was requested at
    /// `requested_ms`. The caller reports them at `now_ms`, which restarts their idle time.
    pub(crate) fn update(
        &mut self,
        offsets: &Arc<Offsets>,
        requested_ms: i64,
        now_ms: i64,
    ) -> Vec<IdleSource> {
        self.caught_up.retain(|id, (since, _)| {
            since.end(id) == offsets.end(id) && offsets.has_reached(offsets, [id])
        });
        let changed = offsets.ends.keys().filter(|id| !self.caught_up.contains_key(id));
        let active_topics: BTreeSet<&Str> = changed.map(|id| &id.topic).collect();
        let mut idle = Vec::new();
        for id in offsets.ends.keys().filter(|id| offsets.has_reached(offsets, [*id])) {
            let first = || (offsets.clone(), requested_ms);
            let (since, since_ms) = self.caught_up.entry(id.clone()).or_insert_with(first);
            if requested_ms.saturating_sub(*since_ms) < self.idle_ms {
                continue;
            }
            *since_ms = now_ms;
            for link in self.links.iter().filter(|link| link.source == id.topic) {
                if link.exchange == link.source && active_topics.contains(&link.source) {
                    continue;
                }
                idle.push(IdleSource {
                    writer: id.partition.unsigned_abs(),
                    exchange: link.exchange.clone(),
                    reader: link.reader,
                    receiver: link.receiver,
                    since: since.clone(),
                });
            }
        }
        idle
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partition_is_idle_only_while_it_is_committed_and_receives_nothing() {
        let link =
            Link { source: "in".into(), exchange: "x".into(), reader: 1, receiver: StepId(2) };
        let mut sources =
            IdleSources { links: vec![link], caught_up: BTreeMap::new(), idle_ms: 200 };
        let at = |offset| [(TopicPartition::new("in", 1), offset)].into();
        for (committed, end, now_ms, is_idle) in [
            (0, 0, 0, false),
            (0, 0, 200, true),
            (0, 5, 400, false),
            (0, 5, 9_000, false),
            (5, 5, 9_100, false),
            (7, 7, 9_400, false),
            (7, 7, 9_600, true),
            (7, 7, 9_700, false),
            (7, 7, 9_800, true),
        ] {
            let offsets = Arc::new(Offsets { committed: at(committed), ends: at(end) });
            let idle = sources.update(&offsets, now_ms, now_ms);
            assert_eq!(!idle.is_empty(), is_idle, "at {now_ms}");
        }
    }

    #[test]
    fn source_task_is_told_only_while_its_whole_topic_is_idle() {
        let link =
            Link { source: "in".into(), exchange: "in".into(), reader: 0, receiver: StepId(0) };
        let mut sources =
            IdleSources { links: vec![link], caught_up: BTreeMap::new(), idle_ms: 200 };
        for (end, now_ms, reports) in [(0, 0, 0), (0, 500, 2), (1, 1_000, 0), (1, 1_500, 2)] {
            let ends = BTreeMap::from([
                (TopicPartition::new("in", 0), 0),
                (TopicPartition::new("in", 1), end),
            ]);
            let offsets = Arc::new(Offsets { committed: ends.clone(), ends });
            assert_eq!(sources.update(&offsets, now_ms, now_ms).len(), reports, "at {now_ms}");
        }
    }
}
