//! Runs the fragments of one task.

use std::sync::Arc;

use sql_codec::{Decoded, Record, RowBuffer, Slice, SourceDecoder};
use sql_incremental::{Batch, FragmentId, Instance, Limits, Parallelism, Role, SourceId, Task};
use sql_types::{Datum, Error, Result, Timestamp};
use streams::batch::{
    BatchContext, BatchProcessor, BatchSupplier, FailureKind, Problem, Progress, StepId, Subject,
    TaskSettings, Writer,
};
use streams::{DropReason, Input, ProcessError};

use crate::app::App;
use crate::idle::IdleTimeout;
use crate::outputs::{Sinks, TaskOutputs, describe, fatal};
use crate::stalls::Stalls;
use crate::storage::TaskStorage;

const MICROS_PER_MILLI: i64 = 1_000;

fn timestamp(ms: i64) -> Timestamp {
    Timestamp(ms.saturating_mul(MICROS_PER_MILLI))
}

#[derive(Debug)]
pub(crate) struct Supplier(pub Arc<App>);

impl BatchSupplier for Supplier {
    fn create(&self, task: &TaskSettings) -> Result<Box<dyn BatchProcessor>, ProcessError> {
        Ok(Box::new(Processor::new(self.0.clone(), task).map_err(fatal)?))
    }
}

/// Gives each batch and each flush to the task's fragments in turn.
#[derive(Debug)]
struct Processor {
    app: Arc<App>,
    partition: u32,
    fragments: Vec<RunningFragment>,
    sinks: Sinks,
    /// The index of the fragment that has the current batch or flush.
    current: usize,
    /// The number of inputs that it has taken. A flush counts as one.
    taken: usize,
    /// Whether the task has started, or has had a batch, since the last flush.
    has_input: bool,
}

#[derive(Debug)]
struct RunningFragment {
    instance: Instance,
    source: Option<SourceReader>,
    stalls: Stalls,
}

#[derive(Debug)]
struct SourceReader {
    step: StepId,
    decoder: SourceDecoder,
    rows: Batch,
    /// Whether results can wait for the source's watermark.
    uses_watermark: bool,
    idle_timeout: Option<IdleTimeout>,
}

impl Processor {
    fn new(app: Arc<App>, task: &TaskSettings) -> Result<Self> {
        let task_count = |part: &usize| task.task_counts.get(*part).copied().unwrap_or(0);
        let task_counts: Vec<_> = app.subtopologies.iter().map(task_count).collect();
        let limits = Limits {
            record_bytes: task.max_record_bytes,
            max_ahead_micros: task.max_ahead_ms.map(|ms| ms.saturating_mul(MICROS_PER_MILLI)),
            ..Limits::default()
        };
        let now = timestamp(task.now_ms);
        let mut fragments = Vec::new();
        for (index, fragment) in app.dataflow.fragments.iter().enumerate() {
            if app.subtopologies[index] != task.subtopology {
                continue;
            }
            let id = Task { fragment: FragmentId(index), partition: task.partition };
            let instance = Instance::new(&app.dataflow, id, &task_counts, limits, now)?;
            let source = match fragment.parallelism {
                Parallelism::Source(source) => Some(SourceReader::new(&app, source, now)?),
                Parallelism::Partitioned | Parallelism::Single => None,
            };
            // All tasks of a fragment receive the same watermarks, so only one warns.
            let stalls = match task.partition {
                0 => Stalls::new(&app.dataflow, id.fragment),
                _ => Stalls::default(),
            };
            fragments.push(RunningFragment { instance, source, stalls });
        }
        let sinks = Sinks::new(&app);
        let partition = task.partition;
        Ok(Self { app, partition, fragments, sinks, current: 0, taken: 0, has_input: true })
    }

    /// Does one part of the work on `inputs` records, or on a flush.
    ///
    /// `feed` gives a fragment its inputs from an index on, and returns how many it has taken.
    fn advance(
        &mut self,
        inputs: usize,
        context: &mut BatchContext<'_>,
        feed: impl FnOnce(&App, &mut RunningFragment, usize, &mut Writer<'_>) -> Result<usize>,
    ) -> Result<Progress, ProcessError> {
        if self.sinks.write_copies(&mut context.writer)? {
            return Ok(Progress::More);
        }
        let Some(fragment) = self.fragments.get_mut(self.current) else {
            self.current = 0;
            return Ok(Progress::Done);
        };
        if fragment.instance.is_busy() {
            fragment.run(&self.app, &mut self.sinks, context)?;
        } else if self.taken < inputs {
            fragment.instance.set_clock(timestamp(context.now_ms));
            let taken = feed(&self.app, fragment, self.taken, &mut context.writer);
            self.taken += taken.map_err(fatal)?;
        } else {
            self.current += 1;
            self.taken = 0;
        }
        Ok(Progress::More)
    }

    /// Takes a report that a partition of the topic that `source` reads is idle.
    fn apply_idle_timeout(&mut self, source: StepId, partition: u32) {
        for RunningFragment { instance, source: reader, .. } in &mut self.fragments {
            if partition == self.partition
                && let Some(reader) = reader.as_mut().filter(|reader| reader.step == source)
                && let Some(timeout) = &mut reader.idle_timeout
            {
                // The flush updates the instance's clock for the next report.
                self.has_input = true;
                if let Some(watermark) = timeout.report(instance.clock()) {
                    instance.advance_watermark(watermark);
                }
            }
        }
    }

    fn report_counts(&mut self, writer: &mut Writer<'_>) {
        let instances = self.fragments.iter_mut().map(|fragment| &mut fragment.instance);
        for (node, counts) in instances.flat_map(|instance| instance.take_counts()) {
            let rows = match self.app.roles[node.0] {
                Role::Source(_) | Role::Receiver(_) => counts.output,
                Role::Operator | Role::Sender(_) | Role::Sink(_) => counts.input,
            };
            writer.count(StepId(node.0), rows);
        }
    }
}

impl BatchProcessor for Processor {
    fn process(
        &mut self,
        source: StepId,
        records: &[Input],
        context: &mut BatchContext<'_>,
    ) -> Result<Progress, ProcessError> {
        self.has_input = true;
        self.advance(records.len(), context, |app, fragment, index, writer| {
            if let Some(reader) = &mut fragment.source {
                if let Some(timeout) = &mut reader.idle_timeout {
                    timeout.restart(fragment.instance.clock());
                }
                reader.decode(records, writer)?;
                fragment.instance.push(&mut reader.rows)?;
                return Ok(records.len());
            }
            let value = records[index].value.as_deref().unwrap_or_default();
            fragment.instance.receive(app.exchange(source)?, value)?;
            Ok(1)
        })
    }

    fn needs_flush(&self, now_ms: i64) -> bool {
        let now = timestamp(now_ms);
        let is_due = |it: &RunningFragment| it.instance.needs_flush(now) || it.stalls.is_due(now);
        self.has_input || self.fragments.iter().any(is_due)
    }

    fn flush(&mut self, context: &mut BatchContext<'_>) -> Result<Progress, ProcessError> {
        let now = timestamp(context.now_ms);
        let progress =
            self.advance(1, context, |_, fragment, _, _| fragment.instance.flush(now).map(|()| 1))?;
        if progress == Progress::Done {
            self.has_input = false;
            self.report_counts(&mut context.writer);
            for RunningFragment { instance, stalls, .. } in &mut self.fragments {
                let warnings = stalls.check(&self.app.dataflow, |id| instance.watermark(id), now);
                warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
            }
        }
        Ok(progress)
    }

    fn set_idle(&mut self, receiver: StepId, writer: u32) -> Result<(), ProcessError> {
        if matches!(self.app.roles.get(receiver.0), Some(Role::Source(_))) {
            self.apply_idle_timeout(receiver, writer);
            return Ok(());
        }
        let exchange = self.app.exchange(receiver).map_err(fatal)?;
        let mut fragments = self.fragments.iter_mut();
        fragments.try_for_each(|it| it.instance.set_idle(exchange, writer)).map_err(fatal)
    }

    fn end_input(&mut self) -> bool {
        let mut has_watermark = false;
        for fragment in &mut self.fragments {
            if fragment.source.as_ref().is_some_and(|source| source.uses_watermark) {
                fragment.instance.advance_watermark(Timestamp::INFINITY);
                has_watermark = true;
            }
        }
        has_watermark
    }

    fn cached_bytes(&self) -> usize {
        self.fragments.iter().map(|fragment| fragment.instance.memory_bytes()).sum()
    }

    fn set_cache_bytes(&mut self, bytes: usize) {
        let share = bytes / self.fragments.len().max(1);
        self.fragments.iter_mut().for_each(|fragment| fragment.instance.set_memory_limit(share));
    }
}

impl RunningFragment {
    /// Does a bounded part of the scheduled work.
    fn run(
        &mut self,
        app: &App,
        sinks: &mut Sinks,
        context: &mut BatchContext<'_>,
    ) -> Result<(), ProcessError> {
        let mut storage = TaskStorage::new(&mut context.stores);
        let mut outputs = TaskOutputs { app, sinks, writer: &mut context.writer, error: None };
        let result = self.instance.run(&mut storage, &mut outputs);
        match storage.error.or(outputs.error) {
            Some(error) => Err(error),
            None => result.map(drop).map_err(fatal),
        }
    }
}

impl SourceReader {
    fn new(app: &App, id: SourceId, now: Timestamp) -> Result<Self> {
        let source = &app.dataflow.sources[id.0];
        Ok(Self {
            step: app.step(Role::Source(id))?,
            decoder: app.decoders[id.0].clone(),
            rows: Batch::new(source.columns.len()),
            uses_watermark: source.relation.topic_source()?.watermark.is_some()
                && app.dataflow.uses_watermark(id),
            idle_timeout: IdleTimeout::new(&source.relation, &app.dataflow.zone, now)?,
        })
    }

    /// Appends the rows of `records` to `self.rows`.
    fn decode(&mut self, records: &[Input], writer: &mut Writer<'_>) -> Result<()> {
        for (index, record) in (0..).zip(records) {
            self.rows.set_origin(Some(index));
            match self.decoder.decode(&borrow(record), &mut Rows(&mut self.rows)) {
                Ok(Decoded::Rows) => {}
                Ok(Decoded::Tombstone) => writer.count_drop(self.step, DropReason::NullValue),
                Ok(Decoded::Skipped) => writer.count_drop(self.step, DropReason::Filtered),
                Ok(Decoded::Stop(error)) => return Err(stopped_at(record, &error)),
                Err(error) => {
                    let kind = FailureKind::Deserialization;
                    writer.fail(self.step, kind, Subject::Record(index), describe(&error));
                    if let Some(table) = self.decoder.table_name() {
                        writer.report(Problem::OutdatedRows, table.to_owned());
                    }
                }
            }
        }
        for column in self.decoder.take_missing_columns() {
            writer.report(Problem::MissingColumn, column);
        }
        Ok(())
    }
}

struct Rows<'a>(&'a mut Batch);

impl RowBuffer for Rows<'_> {
    #[inline]
    fn push(&mut self, values: impl Iterator<Item = Datum>, weight: i64) {
        self.0.push(values, weight);
    }
}

#[inline]
fn borrow(input: &Input) -> Record<'_> {
    Record {
        partition: input.partition,
        offset: input.offset,
        timestamp_ms: input.timestamp_ms,
        key: input.key.as_ref().map(Slice::from),
        value: input.value.as_ref().map(Slice::from),
        headers: input.headers.as_slice().into(),
    }
}

fn stopped_at(record: &Input, error: &Error) -> Error {
    let Input { topic, partition, offset, .. } = record;
    let position = format!("offset {offset} of partition {partition} of the topic `{topic}`");
    Error::new(error.state(), format!("cannot read past {position}: {error}"))
}
