//! Runs a task's [`BatchProcessor`], which takes the place of its graph.
//!
//! [`Task::begin_batch`] and [`Task::begin_flush`] start work, and [`Task::next_chunk`] does it.
//! The work must be complete before the task takes other work or commits.

use std::collections::BTreeMap;
use std::sync::Arc;

use protocol::{Str, Uuid};

use super::{Failure, Task};
use crate::batch::{
    BatchCauses, BatchContext, BatchProcessor, Destination, Effects, FailureKind, Progress, StepId,
    Stores, TaskSettings, Writer,
};
use crate::processor::{DropReason, Late, ProcessError};
use crate::raw_record::{Input, Output};
use crate::store::StoreError;
use crate::topology::{Node, NodeId, NodeKind, Subtopology, Topology};

/// The variable that is set once the state can accept no more input.
const INPUT_ENDED: &str = "input-ended";
const INPUT_ENDED_MESSAGE: &str = "an earlier run with --once has closed all windows, so every new \
    row would be late: reset the app, or process the whole input with --ephemeral";

#[derive(Debug)]
pub(super) struct Batches {
    processor: Box<dyn BatchProcessor>,
    part: Subtopology,
    /// One per step of the topology.
    destinations: Vec<Option<Destination>>,
    work: Option<Work>,
}

#[derive(Debug)]
enum Work {
    Process(StepId, Arc<[Input]>),
    Flush,
}

/// Results that are sent together.
#[derive(Debug)]
pub(crate) struct Chunk {
    pub outputs: Vec<Output>,
    pub causes: BatchCauses,
    /// The size of the outputs.
    pub bytes: usize,
}

impl Task {
    /// Creates the task's batch processor, if the topology has them. `partitions` has the count of
    /// each input topic, which defaults to 1.
    pub(crate) fn open_batches(
        &mut self,
        topology: &Topology,
        app: &str,
        partitions: &BTreeMap<Str, i32>,
        now_ms: i64,
    ) {
        let Some(graph) = &topology.batch_graph else { return };
        let Some(part) = topology.subtopologies().get(self.id.subtopology) else { return };
        let task_count = |part| topology.task_count(part, app, partitions).max(1).unsigned_abs();
        let settings = TaskSettings {
            subtopology: self.id.subtopology,
            partition: self.id.partition.unsigned_abs(),
            task_counts: (0..topology.subtopologies().len()).map(task_count).collect(),
            max_record_bytes: topology.max_record_bytes,
            max_ahead_ms: self.timers.max_ahead_ms,
            now_ms,
        };
        let destination = |node: &Node| match &node.kind {
            NodeKind::Sink(sink) => Some(Destination {
                topic: sink.topic.full_name(app),
                is_internal: sink.topic.is_repartition(),
            }),
            NodeKind::Source(_) | NodeKind::Processor(_) => None,
        };
        match graph.supplier.create(&settings) {
            Ok(processor) => {
                let destinations = topology.nodes().iter().map(destination).collect();
                let part = part.clone();
                self.batches = Some(Batches { processor, part, destinations, work: None });
            }
            Err(error) => self.stop_batches(error.to_string()),
        }
    }

    /// Starts to process consecutive records of one partition. Skips those that the state includes.
    pub(crate) fn begin_batch(&mut self, mut records: Vec<Input>) {
        let Some(topic) = records.first().map(|first| first.topic.clone()) else { return };
        let Some(source) = self.graph.source(&topic) else { return };
        let node_index = source.node_index;
        let is_internal = source.format.internal;
        let topic_id = self.topic_ids.get(&topic).copied().unwrap_or(Uuid::ZERO);

        // Offsets ascend, so every record after the first new one is also new.
        let duplicates = records.iter().take_while(|it| !self.admit(it, topic_id, None)).count();
        for _ in records.drain(..duplicates) {
            self.graph.count_drop(node_index, DropReason::Redelivered);
        }
        let Some(last) = records.last() else { return };
        self.advance(last, topic_id);

        let input_ended = self.stores.variables.named(INPUT_ENDED);
        if self.stores.variables.get(input_ended).is_some() {
            return self.stop_batches(INPUT_ENDED_MESSAGE.to_owned());
        }
        self.counters.processed += records.len() as u64;
        if !is_internal {
            self.event_time.counts.read += records.len() as u64;
        }
        if let Some(batches) = &mut self.batches {
            let NodeId(source) = batches.part.nodes[node_index];
            batches.work = Some(Work::Process(StepId(source), records.into()));
        }
    }

    /// Starts a flush if the processor needs one, and returns whether it does.
    pub(crate) fn begin_flush(&mut self, now_ms: i64) -> bool {
        let Some(batches) = &mut self.batches else { return false };
        let needs_flush = batches.processor.needs_flush(now_ms);
        if needs_flush {
            batches.work = Some(Work::Flush);
        }
        needs_flush
    }

    /// Continues the current work until there are enough results to send. Appends dead letters to
    /// `failures`. Returns `None` if no work is left, or if the task has stopped.
    pub(crate) fn next_chunk(
        &mut self,
        now_ms: i64,
        failures: &mut Vec<Failure>,
    ) -> Result<Option<Chunk>, StoreError> {
        let Some(work) = self.batches.as_mut().and_then(|batches| batches.work.take()) else {
            return Ok(None);
        };
        self.timers.wall_clock_ms = now_ms;
        self.init(&mut Vec::new(), failures)?;
        if self.stopped_by.is_some() {
            return Ok(None);
        }
        let records = match &work {
            Work::Process(_, records) => records.clone(),
            Work::Flush => Arc::default(),
        };
        let mut effects = Effects::default();
        match self.run_batches(work, &records, &mut effects) {
            Ok(()) => {}
            Err(ProcessError::Store(error)) => return Err(error),
            Err(ProcessError::Record(message)) => {
                self.stop_batches(message);
                return Ok(None);
            }
        }
        self.is_dirty |= !effects.outputs.is_empty() || !effects.failures.is_empty();
        self.count_effects(&effects);
        self.handle_batch_failures(&mut effects, failures);
        let Effects { outputs, causes, bytes, .. } = effects;
        Ok(Some(Chunk { outputs, causes: BatchCauses::new(records, causes), bytes }))
    }

    /// Calls the processor until `effects` are full, and keeps `work` unless it is complete.
    fn run_batches(
        &mut self,
        work: Work,
        records: &[Input],
        effects: &mut Effects,
    ) -> Result<(), ProcessError> {
        let Some(batches) = &mut self.batches else { return Ok(()) };
        let ids = &batches.part.stores;
        let destinations = &batches.destinations;
        let mut context = BatchContext {
            now_ms: self.timers.wall_clock_ms,
            stores: Stores { stores: &mut self.stores, ids, has_changed: false },
            writer: Writer { records, destinations, arena: &mut self.arena, effects },
        };
        let mut progress = Progress::More;
        while progress == Progress::More && !context.writer.effects.is_full() {
            progress = match &work {
                Work::Process(source, _) => {
                    batches.processor.process(*source, records, &mut context)?
                }
                Work::Flush => batches.processor.flush(&mut context)?,
            };
        }
        self.is_dirty |= context.stores.has_changed;
        batches.work = (progress == Progress::More).then_some(work);
        Ok(())
    }

    fn count_effects(&mut self, effects: &Effects) {
        self.counters.emitted += effects.outputs.len() as u64;
        self.event_time.counts.written += effects.written;
        for &(step, count) in &effects.counts {
            if let Some(node_index) = self.node_index(step) {
                self.graph.count_records(node_index, count);
            }
        }
        for &(step, reason) in &effects.drops {
            if let Some(node_index) = self.node_index(step) {
                self.graph.count_drop(node_index, reason);
            }
        }
        for problem in &effects.problems {
            *self.findings.reported.entry(problem.clone()).or_default() += 1;
        }
    }

    fn handle_batch_failures(&mut self, effects: &mut Effects, dead_letters: &mut Vec<Failure>) {
        let mut late_records = Vec::new();
        for failed in std::mem::take(&mut effects.failures) {
            let node_index = self.node_index(failed.step).unwrap_or_default();
            let step = self.graph.name(node_index);
            let handler = match failed.kind {
                FailureKind::Deserialization => self.handlers.deserialization,
                FailureKind::Processing => self.handlers.processing,
                FailureKind::Production => self.handlers.production,
                FailureKind::Late => {
                    self.graph.count_drop(node_index, DropReason::Late);
                    self.handle_late(&step, Late::Watermark, failed.input, &mut late_records);
                    continue;
                }
            };
            let failure = Failure { step, message: failed.message, input: failed.input };
            self.handle_failure(handler, failure, dead_letters);
        }
        late_records.into_iter().for_each(|record| effects.add_unattributed(record));
    }

    fn node_index(&self, StepId(step): StepId) -> Option<usize> {
        self.batches.as_ref()?.part.nodes.binary_search(&NodeId(step)).ok()
    }

    fn stop_batches(&mut self, message: String) {
        self.stop(Failure { step: self.graph.name(0), message, input: Input::none() });
    }

    /// See [`BatchProcessor::set_idle`].
    pub(crate) fn set_idle_writer(&mut self, receiver: StepId, writer: u32) {
        if let Some(batches) = &mut self.batches
            && let Err(error) = batches.processor.set_idle(receiver, writer)
        {
            self.stop_batches(error.to_string());
        }
    }

    /// See [`BatchProcessor::end_input`].
    pub(super) fn end_batches(&mut self) {
        if self.batches.as_mut().is_some_and(|batches| batches.processor.end_input()) {
            let input_ended = self.stores.variables.named(INPUT_ENDED);
            self.stores.variables.set(input_ended, Some(1));
            self.is_dirty = true;
        }
    }

    pub(crate) fn batch_cached_bytes(&self) -> usize {
        self.batches.as_ref().map_or(0, |batches| batches.processor.cached_bytes())
    }

    pub(crate) fn set_batch_cache_bytes(&mut self, bytes: usize) {
        if let Some(batches) = &mut self.batches {
            batches.processor.set_cache_bytes(bytes);
        }
    }
}
