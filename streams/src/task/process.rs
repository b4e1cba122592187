//! Runs a task's graph for an input record or a timer. Results become records to send, and failures
//! go to their handlers.

use std::collections::BTreeMap;

use protocol::{Str, Uuid};

use super::effects::{Effects, JsonText, TopicFormat};
use super::graph::Graph;
use super::{Failure, Task, origin};
use crate::platform::planted;
use crate::processor::{
    Clock, DropReason, Drops, Forwarded, HeldRecord, ProcessError, ResultBudget, StepFailure,
};
use crate::raw_record::{Input, ORIGIN_HEADER, Output};
use crate::record::{Origin, Record};
use crate::state::Variable;
use crate::store::StoreError;
use crate::store::epochs::UNKNOWN;
use crate::store::meta::{OriginOffset, OriginPartition, Position};
use crate::topology::{CustomPartitioner, ErrorHandler};
use crate::watermark::Stamp;

pub(super) const NO_INPUT: Trigger<'static> = Trigger { input: None, json: None, lineage: None };
/// Maximum failures logged between commits. All failures are counted.
pub(crate) const MAX_LOGGED: usize = 10;
/// Maximum length of a reason in characters, since it may quote a large record.
const MAX_REASON: usize = 1_000;
const REDACTED_CAUSE: &str =
    "set processing.logRecordData to see the cause, which can quote the record";

#[inline]
pub(super) fn fire_timers(
    graph: &mut Graph,
    clock: Clock,
    now_ms: i64,
    effects: &mut Effects<'_>,
) -> Result<(), StoreError> {
    while let Some((node_index, timer)) = effects.timers.take_due(clock, now_ms) {
        graph.run_deferred(effects)?;
        graph.call(node_index, effects, |processor, context| {
            processor.on_timer(context, timer, now_ms)
        })?;
    }
    Ok(())
}

/// The results' source record and the index of the next result.
pub(super) type Lineage = (OriginPartition, OriginOffset);

/// The trigger of a graph run.
#[derive(Clone, Copy)]
pub(super) struct Trigger<'a> {
    /// `None` for a wall-clock timer.
    pub input: Option<&'a Input>,
    pub json: Option<&'a JsonText>,
    /// `None` in a task that is not repeatable.
    pub lineage: Option<Lineage>,
}

/// The topic of the last input, which the next one usually shares.
#[derive(Debug, Default)]
pub(super) struct CurrentTopic {
    name: Str,
    id: Uuid,
    /// Index into the graph's sources.
    source: Option<usize>,
    is_internal: bool,
}

/// A record with more results pending.
#[derive(Debug)]
pub(super) struct Unfinished {
    input: Input,
    lineage: Option<Lineage>,
}

pub(super) fn origin_of(input: Option<&Input>) -> Origin {
    match input {
        Some(Input { topic, partition, offset, .. }) => {
            Origin { topic: topic.clone(), partition: *partition, offset: *offset }
        }
        None => Origin { topic: Str::EMPTY, partition: -1, offset: -1 },
    }
}

impl Failure {
    pub(crate) fn shorten(&mut self) {
        if let Some((end, _)) = self.message.char_indices().nth(MAX_REASON) {
            self.message.truncate(end);
            self.message.push('…');
        }
    }

    /// Logs a skipped record, unless `logged` has reached the limit.
    pub(crate) fn skip(mut self, logged: &mut usize) {
        if *logged < MAX_LOGGED {
            *logged += 1;
            self.shorten();
            tracing::warn!("{self}; it is skipped");
        }
    }
}

impl Effects<'_> {
    pub(super) fn write_partitioned(
        &mut self,
        name: &Str,
        sink: &TopicFormat,
        record: &Record,
        partitioner: &CustomPartitioner,
        drops: &mut Drops,
    ) {
        let partitions = match choose_partitions(partitioner, &sink.topic, record) {
            Ok(Some(partitions)) => partitions,
            Ok(None) => return self.write_to(name, sink, record, None, drops),
            Err(error) => return self.failures.push(StepFailure::new(name, error.to_string())),
        };
        if partitions.is_empty() {
            drops.add(DropReason::NoPartition);
        }
        let earlier_failures = self.failures.len();
        for partition in partitions {
            self.write_to(name, sink, record, Some(partition), drops);
            if self.failures.len() > earlier_failures {
                return;
            }
        }
    }
}

/// Returns the chosen partitions, sorted and deduplicated.
fn choose_partitions(
    partitioner: &CustomPartitioner,
    topic: &Str,
    record: &Record,
) -> Result<Option<Vec<i32>>, ProcessError> {
    let count = partitioner.partitions;
    let chosen = (partitioner.choose)(record, count)?;
    let Some(mut chosen) = chosen else { return Ok(None) };
    if let Some(invalid) = chosen.iter().find(|partition| !(0..count).contains(*partition)) {
        return Err(ProcessError::Record(format!(
            "the partitioner has chosen partition {invalid}, and the topic `{topic}` has {count}"
        )));
    }
    chosen.sort_unstable();
    chosen.dedup();
    Ok(Some(chosen))
}

impl Task {
    /// Processes one record, then fires due stream-time timers. Appends output to `out` and dead
    /// letters to `failures`. Skips a record that the state already includes.
    pub fn process(
        &mut self,
        input: &Input,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        if !self.is_initialized {
            self.init(out, failures)?;
        }
        self.select_topic(&input.topic);
        let CurrentTopic { id: topic_id, source, is_internal, .. } = self.current;
        let stamp = is_internal.then(|| Stamp::of(input)).flatten();
        let is_marker = stamp.is_some_and(|stamp| stamp.is_marker);
        if !self.admit(input, topic_id, stamp)
            || (is_internal && !is_marker && !self.is_new_origin(input))
        {
            if !is_marker && let Some(at) = source {
                let node_index = self.graph.sources[at].node_index;
                self.graph.count_drop(node_index, DropReason::Redelivered);
            }
            return Ok(());
        }
        if let Some(stamp) = stamp {
            self.apply_watermark(input, stamp, out, failures)?;
        }
        if is_marker {
            return Ok(());
        }
        let Some(source_index) = source else { return Ok(()) };
        let source = &self.graph.sources[source_index];
        let node_index = source.node_index;
        self.counters.processed += 1;
        self.event_time.counts.read += u64::from(!is_internal);
        let mut next = Forwarded::new(Record::default());
        let Some(record) = &mut next.record else { return Ok(()) };
        let read_error = source.read(input, record).err().map(|error| error.to_string());
        if read_error.is_some() && source.is_blank_line(input) {
            self.graph.count_drop(node_index, DropReason::Filtered);
            return Ok(());
        }
        if let Some(message) =
            read_error.or_else(|| self.check_timestamp_ahead(record.timestamp_ms))
        {
            let failure =
                Failure { step: self.graph.name(node_index), message, input: input.clone() };
            self.handle_failure(self.handlers.deserialization, failure, failures);
            return Ok(());
        }
        if source.timestamp.is_some() && record.timestamp_ms < 0 {
            self.graph.count_drop(node_index, DropReason::InvalidTimestamp);
            return Ok(());
        }
        self.event_time.audit.observe(input, record, &mut self.stores)?;
        let json = source.json_text(input, &record.value);
        if record.timestamp_ms >= 0 && !self.event_time.loads.is_ahead {
            if !is_internal {
                let before_ms = self.stream_time_ms();
                let at = (source_index, input.offset);
                self.findings.outliers.observe(at, record.timestamp_ms, before_ms);
            }
            self.stores.variables.raise(Variable::STREAM_TIME, record.timestamp_ms);
        }
        let now_ms = self.stream_time_ms();
        let lineage = self.is_repeatable().then(|| {
            let topic = origin::topic_hash(topic_id) ^ self.resets.get(&input.topic).unwrap_or(&0);
            let from = OriginPartition { topic, partition: input.partition };
            (from, OriginOffset { epoch: self.leader_epoch, offset: input.offset, index: 0 })
        });
        let trigger = Trigger { input: Some(input), json: json.as_ref(), lineage };
        self.run(trigger, out, failures, |graph, effects| {
            graph.run(node_index, &mut next, effects)?;
            now_ms.map_or(Ok(()), |now_ms| fire_timers(graph, Clock::StreamTime, now_ms, effects))
        })
    }

    #[inline]
    fn select_topic(&mut self, topic: &Str) {
        if self.current.name != *topic {
            let source = self.graph.sources.iter().position(|source| source.format.topic == *topic);
            self.current = CurrentTopic {
                name: topic.clone(),
                id: self.topic_ids.get(topic).copied().unwrap_or(Uuid::ZERO),
                source,
                is_internal: source.is_some_and(|at| self.graph.sources[at].format.internal),
            };
        }
    }

    /// Sets the task's wall clock and fires due timers.
    pub fn advance_wall_clock(
        &mut self,
        now_ms: i64,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        self.timers.wall_clock_ms = now_ms;
        self.graph.drop_read_values();
        self.init(out, failures)?;
        if self.next_wall_clock_timer_ms().is_none_or(|due_ms| due_ms > now_ms) {
            return Ok(());
        }
        self.is_dirty = true;
        self.run(NO_INPUT, out, failures, |graph, effects| {
            fire_timers(graph, Clock::WallClock, now_ms, effects)
        })
    }

    pub fn next_wall_clock_timer_ms(&self) -> Option<i64> {
        self.timers.next_due_ms(Clock::WallClock)
    }

    /// The highest timestamp that the task has read.
    pub fn stream_time_ms(&self) -> Option<i64> {
        self.stores.variables.get(Variable::STREAM_TIME)
    }

    /// The timestamp that `input` will be processed with; -1 for a record that cannot be read.
    pub fn timestamp_of(&self, input: &Input) -> i64 {
        let mut extracting = self.graph.sources.iter().filter(|source| source.timestamp.is_some());
        let source = extracting.find(|source| source.format.topic == input.topic);
        let timestamp_ms = match source {
            Some(source) => {
                let mut record = Record::default();
                source.read(input, &mut record).map_or(-1, |()| record.timestamp_ms)
            }
            None => input.timestamp_ms,
        };
        if self.check_timestamp_ahead(timestamp_ms).is_some() { -1 } else { timestamp_ms }
    }

    /// Enables [`crate::Topology::with_max_timestamp_ahead_ms`]. Requires a real wall clock.
    pub(crate) fn limit_timestamps(&mut self, max_ahead_ms: i64) {
        self.timers.max_ahead_ms = Some(max_ahead_ms);
    }

    #[inline]
    fn check_timestamp_ahead(&self, timestamp_ms: i64) -> Option<String> {
        self.stores.expire_by_stream_time.then(|| self.timers.check_ahead(timestamp_ms))?
    }

    pub(super) fn init(
        &mut self,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        if std::mem::replace(&mut self.is_initialized, true) {
            return Ok(());
        }
        self.check_layouts()?;
        let before = (out.len(), failures.len());
        self.run(NO_INPUT, out, failures, Graph::init)?;
        self.timers.has_changed = false;
        self.is_dirty |= before != (out.len(), failures.len()) || self.stores.dirty_bytes() > 0;
        Ok(())
    }

    /// Whether [`Task::next_results`] has to be called before the task takes input or commits.
    pub(crate) fn has_more_results(&self) -> bool {
        self.unfinished.is_some()
            || self.cache.has_released()
            || (!self.graph.delayed_watermarks.is_empty() && self.cache.is_empty())
    }

    /// Whether any of its updates can be merged.
    pub(crate) fn can_cache(&self) -> bool {
        self.graph.has_cached_nodes()
    }

    /// Sets the cache size. If enabled, the caller must call [`Task::flush_cache`] before each
    /// commit.
    pub(crate) fn set_cache(&mut self, max_bytes: usize) {
        self.cache.set_max_bytes(max_bytes);
    }

    /// Charges the task's share of polled bytes to its cache.
    pub(crate) fn count_input(&mut self, bytes: usize) {
        self.cache.count_input(bytes);
    }

    /// Releases all cached updates as pending results, and returns whether there were any. They may
    /// cause downstream updates that are cached again.
    pub(crate) fn flush_cache(&mut self) -> bool {
        self.cache.flush();
        self.has_more_results()
    }

    /// Appends the next chunk of pending results and returns its input, or `None` if there are no
    /// more.
    pub(crate) fn next_results(
        &mut self,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<Option<Input>, StoreError> {
        if let Some(Unfinished { input, lineage }) = self.unfinished.take() {
            let trigger = Trigger { input: Some(&input), json: None, lineage };
            self.run(trigger, out, failures, Graph::resume)?;
            return Ok(Some(input));
        }
        if self.cache.is_empty()
            && let Some((node_index, watermark_ms)) = self.graph.delayed_watermarks.pop_first()
        {
            // A foreign-key join addresses its responses to the input's partition.
            let input = Input { partition: self.id.partition, ..Input::none() };
            self.run(
                Trigger { input: Some(&input), ..NO_INPUT },
                out,
                failures,
                |graph, effects| graph.advance_watermark(node_index, watermark_ms, effects),
            )?;
            return Ok(Some(input));
        }
        let Some(mut update) = self.cache.next_released() else { return Ok(None) };
        if let Err(error) = update.finish() {
            let step = self.graph.name(update.node_index);
            self.stop(Failure { step, message: error.to_string(), input: update.input.clone() });
            return Ok(Some(update.input));
        }
        let json = update.json();
        let trigger = Trigger { input: Some(&update.input), json: json.as_ref(), lineage: None };
        self.run(trigger, out, failures, |graph, effects| {
            graph.run(update.node_index, &mut update.change, effects)
        })?;
        Ok(Some(update.input))
    }

    pub(super) fn run(
        &mut self,
        trigger: Trigger<'_>,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
        work: impl FnOnce(&mut Graph, &mut Effects<'_>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        match trigger.input {
            Some(input) if input.topic == self.origin.topic => {
                self.origin.partition = input.partition;
                self.origin.offset = input.offset;
            }
            input => self.origin = self.graph.declared_origin(input),
        }
        let emitted_before = out.len();
        let mut failed = Vec::new();
        let mut effects = Effects {
            origin: &self.origin,
            input: trigger.input,
            arena: &mut self.arena,
            cache: &mut self.cache,
            json: trigger.json,
            stores: &mut self.stores,
            timers: &mut self.timers,
            out,
            lineage: trigger.lineage,
            failures: &mut failed,
            result_budget: ResultBudget::new(self.max_result_bytes),
        };
        work(&mut self.graph, &mut effects)?;
        self.graph.run_deferred(&mut effects)?;
        let lineage = effects.lineage;
        self.counters.emitted += (out.len() - emitted_before) as u64;
        let input = || trigger.input.map_or_else(Input::none, Input::clone);
        if out.len() > emitted_before {
            self.stamp(&mut out[emitted_before..]);
        }
        if failed.is_empty() && !self.graph.is_unfinished() {
            return Ok(());
        }
        // An input counts once, even if it is late for several windows or steps. A step that
        // routes it takes precedence.
        let late_input =
            |failure: &StepFailure| if failure.held.is_none() { failure.late } else { None };
        let mut counted = failed.iter().filter_map(late_input).min();
        for failure in failed {
            if let Some(late) = late_input(&failure)
                && counted.take_if(|counted| *counted == late).is_none()
            {
                continue;
            }
            self.handle_step_failure(failure, input(), out, failures);
        }
        if self.graph.is_unfinished() {
            self.unfinished = Some(Unfinished { input: input(), lineage });
        }
        Ok(())
    }

    /// Returns the failure that stopped the task, if any. Its pending work must then not be
    /// committed.
    pub(crate) fn stopped_by(&self) -> Option<&Failure> {
        self.stopped_by.as_ref()
    }

    /// `input` is the record that the task was processing.
    pub(super) fn handle_step_failure(
        &mut self,
        StepFailure { step, mut message, stops_app, late, held }: StepFailure,
        mut input: Input,
        out: &mut Vec<Output>,
        dead_letters: &mut Vec<Failure>,
    ) {
        if let Some((holder, HeldRecord { key, value, timestamp_ms, headers, origin })) = held {
            message =
                format!("an earlier record that `{holder}` has held back until now: {message}");
            input =
                Input { key: Some(key), value, timestamp_ms, headers: headers.to_vec(), ..input };
            if let Some(Origin { topic, partition, offset }) = origin {
                input = Input { topic, partition, offset, ..input };
            }
        }
        if let Some(late) = late {
            return self.handle_late(&step, late, input, out);
        }
        if stops_app {
            self.graph.count_failure(&step);
            return self.stop(Failure { step, message, input });
        }
        let handler = if self.graph.is_sink(&step) {
            self.handlers.production
        } else {
            self.handlers.processing
        };
        self.handle_failure(handler, Failure { step, message, input }, dead_letters);
    }

    pub(super) fn handle_failure(
        &mut self,
        handler: ErrorHandler,
        mut failure: Failure,
        dead_letters: &mut Vec<Failure>,
    ) {
        self.graph.count_failure(&failure.step);
        if self.redacts_causes && handler != ErrorHandler::DeadLetter {
            REDACTED_CAUSE.clone_into(&mut failure.message);
        }
        match handler {
            ErrorHandler::DeadLetter => dead_letters.push(failure),
            ErrorHandler::Skip => {
                *self.findings.skipped.entry(failure.step.clone()).or_default() += 1;
                failure.skip(&mut self.skips_logged);
            }
            ErrorHandler::Stop => self.stop(failure),
        }
    }

    pub(super) fn stop(&mut self, mut failure: Failure) {
        failure.shorten();
        self.stopped_by.get_or_insert(failure);
    }

    /// Sets the partition counts passed to partitioners. The default is 1.
    pub(crate) fn set_output_partitions(&mut self, partitions: &BTreeMap<Str, i32>) {
        for TopicFormat { topic, custom_partitioner, .. } in self.graph.sinks_mut() {
            if let Some((partitioner, count)) =
                custom_partitioner.as_mut().zip(partitions.get(&*topic))
            {
                partitioner.partitions = *count;
            }
        }
    }

    /// Returns the offset of the first record that the state does not include, if it is known.
    pub fn position(&self, topic: &Str, partition: i32) -> Option<i64> {
        let position = self.progress.positions.get(&(topic.clone(), partition))?;
        (self.topic_ids.get(topic) == Some(&position.topic_id)).then_some(position.next)
    }

    /// Leader epoch of the record before [`Task::position`], if it is known.
    pub(crate) fn epoch(&self, topic: &Str, partition: i32) -> i32 {
        let position = self.progress.positions.get(&(topic.clone(), partition));
        position.map_or(UNKNOWN, |position| position.epoch)
    }

    /// Sets the leader epoch of subsequent input.
    pub(crate) fn set_leader_epoch(&mut self, epoch: Option<i32>) {
        self.leader_epoch = epoch.unwrap_or(UNKNOWN);
    }

    /// Returns the next offset of each partition read. Omits recreated topics and topics that the
    /// task no longer reads.
    pub fn positions(&self) -> impl Iterator<Item = (&Str, i32, i64)> {
        let positions = self.progress.positions.iter();
        positions
            .filter(|((topic, _), _)| self.graph.source(topic).is_some())
            .filter(|((topic, _), position)| self.topic_ids.get(topic) == Some(&position.topic_id))
            .map(|((topic, partition), position)| (topic, *partition, position.next))
    }

    /// Advances the input position. Returns `false` for a duplicate.
    pub(super) fn advance(&mut self, input: &Input, topic_id: Uuid) -> bool {
        let position = Position { topic_id, next: input.offset + 1, epoch: self.leader_epoch };
        let mut positions = self.progress.positions.iter_mut();
        let current = positions.find(|(id, _)| id.0 == input.topic && id.1 == input.partition);
        match current.map(|(_, current)| current) {
            Some(current)
                if current.topic_id == topic_id
                    && current.includes(input.offset, self.leader_epoch) =>
            {
                return false;
            }
            Some(current) => *current = position,
            None => {
                self.progress.positions.insert((input.topic.clone(), input.partition), position);
            }
        }
        self.is_dirty = true;
        true
    }

    /// Whether a record of a repartition topic is the first with its origin in that topic.
    pub(super) fn is_new_origin(&mut self, input: &Input) -> bool {
        planted!(OriginsIgnored, return true);
        let header = input.headers.iter().find(|(name, _)| *name == ORIGIN_HEADER);
        let Some((from, at)) =
            header.and_then(|(_, value)| value.as_deref()).and_then(origin::decode)
        else {
            return true;
        };
        let from = match self.graph.has_several_internal_sources() {
            true => origin::scoped_to(from, &input.topic),
            false => from,
        };
        match self.progress.origins.get_mut(&from) {
            Some(seen) if seen.includes(&at) => return false,
            Some(seen) => *seen = at,
            None => _ = self.progress.origins.insert(from, at),
        }
        true
    }
}
