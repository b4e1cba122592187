//! Detects idle writers and the end of input from snapshots of the group's offsets.
//!
//! A timeout cannot distinguish an idle writer from one that is slow, restoring or offline. A probe
//! can: it notes the end offsets of the source topics and waits until they are committed, then
//! repeats this for each repartition topic on the way to the writer. The writer has then sent the
//! results of all records that existed when the probe began.

use crate::topology::{TaskId, Topic, Topology};
use protocol::{Str, TopicPartition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Minimum time by which a producer's write may trail its later writes to other partitions.
pub(super) const MIN_IDLE_MS: i64 = 200;

/// A snapshot of all input partitions of an app.
#[derive(Debug, Default)]
pub(crate) struct Offsets {
    /// The group's next offsets. They must be read before `ends`, so that those include the
    /// results of all committed input.
    pub committed: BTreeMap<TopicPartition, i64>,
    pub ends: BTreeMap<TopicPartition, i64>,
}

impl Offsets {
    pub(crate) fn end(&self, partition: &TopicPartition) -> i64 {
        self.ends.get(partition).copied().unwrap_or(0)
    }

    pub(crate) fn is_caught_up(&self) -> bool {
        self.has_reached(self, self.ends.keys())
    }

    /// Returns whether `partitions` are committed up to their ends in `target`.
    pub(super) fn has_reached<'a>(
        &self,
        target: &Offsets,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> bool {
        let committed = |id| self.committed.get(id).copied().unwrap_or(0);
        partitions.into_iter().all(|id| committed(id) >= target.end(id))
    }
}

/// The result of a probe. A reader that has read `topic` up to its end in `finished` need not hold
/// back the records that existed in `started` for this writer.
#[derive(Debug)]
pub(crate) struct IdleWriter {
    pub topic: Str,
    pub writer: i32,
    pub started: Arc<Offsets>,
    pub finished: Arc<Offsets>,
}

#[derive(Debug)]
pub(super) struct Round {
    started: Arc<Offsets>,
    pub started_ms: i64,
    stage: usize,
    /// The end offsets that the stage must commit. `None` until the idle time has passed.
    target: Option<Arc<Offsets>>,
}

/// Follows the records that exist at one time until a task has processed their results.
#[derive(Debug)]
pub(super) struct Probe {
    /// Groups of partitions in data flow order, ending with the task's inputs.
    stages: Vec<Vec<TopicPartition>>,
    round: Option<Round>,
}

#[derive(Debug)]
struct WriterProbe {
    topic: Str,
    writer: i32,
    /// The subtopologies whose buffered results may still reach the topic at the end of input.
    flushed_first: BTreeSet<usize>,
    probe: Probe,
}

impl Probe {
    pub(super) fn new(
        task: TaskId,
        topology: &Topology,
        app: &str,
        partitions: &BTreeMap<Str, i32>,
    ) -> Probe {
        let feeding =
            |parts: &BTreeSet<usize>| Some(topology.feeding(parts, Topic::is_repartition));
        let inputs = |parts: BTreeSet<usize>| -> Vec<TopicPartition> {
            parts
                .iter()
                .flat_map(|part| topology.input_partitions(*part, app, partitions))
                .collect()
        };
        let layers = std::iter::successors(Some([task.subtopology].into()), feeding);
        let mut stages: Vec<_> =
            layers.take(topology.subtopologies().len() + 1).map(inputs).collect();
        stages[0].retain(|input| input.partition == task.partition);
        stages.reverse();
        Probe { stages, round: None }
    }

    /// Returns the current round if it is complete, and starts the next.
    pub(super) fn advance(
        &mut self,
        now: &Arc<Offsets>,
        now_ms: i64,
        idle_ms: i64,
    ) -> Option<Round> {
        let new_round =
            || Round { started: now.clone(), started_ms: now_ms, stage: 0, target: None };
        let round = self.round.get_or_insert_with(new_round);
        if (0..idle_ms).contains(&(now_ms - round.started_ms)) {
            return None;
        }
        while let Some(partitions) = self.stages.get(round.stage) {
            if !now.has_reached(round.target.get_or_insert_with(|| now.clone()), partitions) {
                return None;
            }
            round.stage += 1;
            round.target = None;
        }
        Some(std::mem::replace(round, new_round()))
    }
}

/// The conditions under which a subtopology receives no more records.
#[derive(Debug)]
struct Completion {
    committed: Vec<TopicPartition>,
    flushed: BTreeSet<usize>,
}

#[derive(Debug)]
pub(crate) struct Monitor {
    probes: Vec<WriterProbe>,
    /// One per subtopology.
    completions: Vec<Completion>,
    idle_ms: i64,
}

impl Monitor {
    pub(crate) fn new(topology: &Topology, app: &str, partitions: &BTreeMap<Str, i32>) -> Monitor {
        let inputs = |parts: &BTreeSet<usize>| -> Vec<TopicPartition> {
            parts
                .iter()
                .flat_map(|part| topology.input_partitions(*part, app, partitions))
                .collect()
        };
        let upstream = |part| topology.upstream(part, |_| true);
        // The members of a cycle must not wait for each other.
        let completion = |part| Completion {
            committed: inputs(&upstream(part)),
            flushed: upstream(part).into_iter().filter(|p| !upstream(*p).contains(&part)).collect(),
        };
        let completions: Vec<_> = (0..topology.subtopologies().len()).map(completion).collect();
        let mut probes = Vec::new();
        for link in topology.ordered_links() {
            for writer in 0..topology.task_count(link.writer, app, partitions) {
                let task = TaskId { subtopology: link.writer, partition: writer };
                let probe = Probe::new(task, topology, app, partitions);
                let flushed_first = &upstream(link.writer) & &completions[link.reader].flushed;
                let topic = link.topic.full_name(app);
                probes.push(WriterProbe { topic, writer, flushed_first, probe });
            }
        }
        Monitor { probes, completions, idle_ms: topology.max_task_idle_ms().max(MIN_IDLE_MS) }
    }

    /// Advances the probes. `unflushed` has the subtopologies that have yet to emit their buffered
    /// results, and is empty unless the input is bounded.
    pub(crate) fn idle_writers(
        &mut self,
        offsets: &Arc<Offsets>,
        now_ms: i64,
        unflushed: &BTreeSet<usize>,
    ) -> Vec<IdleWriter> {
        let probes = self.probes.iter_mut().filter(|p| p.flushed_first.is_disjoint(unflushed));
        let idle = |WriterProbe { topic, writer, probe, .. }: &mut WriterProbe| {
            let Round { started, .. } = probe.advance(offsets, now_ms, self.idle_ms)?;
            Some(IdleWriter {
                topic: topic.clone(),
                writer: *writer,
                started,
                finished: offsets.clone(),
            })
        };
        probes.filter_map(idle).collect()
    }

    /// Returns whether `subtopology` has processed all of a bounded input.
    pub(crate) fn is_complete(
        &self,
        subtopology: usize,
        offsets: &Offsets,
        unflushed: &BTreeSet<usize>,
    ) -> bool {
        self.completions.get(subtopology).is_some_and(|Completion { committed, flushed }| {
            flushed.is_disjoint(unflushed) && offsets.has_reached(offsets, committed)
        })
    }
}
