//! A task's part in event time: watermarks, late records and the end of input.

use super::audit::Audit;
use super::idle::IdleSteps;
use super::initial_load::Loads;
use super::process::{NO_INPUT, Trigger, fire_timers};
use super::{Failure, InputQueues, RecordCounts, Task, origin};
use crate::processor::{Clock, Late};
use crate::raw_record::{Input, ORIGIN_HEADER, Output};
use crate::state::{HashMap, Variable};
use crate::store::StoreError;
use crate::store::meta::Position;
use crate::topology::{Topic, Topology};
use crate::value::logical::KEY_TYPES_HEADER;
use crate::watermark::{Stamp, Stamper, WATERMARK_HEADER};
use protocol::{Str, TopicPartition, Uuid};
use std::collections::BTreeMap;

/// How far a timestamp may be ahead of the wall clock without counting as a future one.
const MAX_CLOCK_SKEW_MS: i64 = 10_000;
/// The variable with the run that has emitted results early at the end of its input. The first record
/// of another run clears it.
const FLUSHED: &str = "flushed-open-results";

/// A repartition topic that is processed in watermark order instead of offset order.
#[derive(Debug)]
struct OrderedInput {
    topic: Str,
    writers: i32,
    /// The position after the highest processed offset.
    highest: Option<Position>,
}

#[derive(Debug, Default)]
pub(super) struct EventTime {
    ordered: Vec<OrderedInput>,
    stampers: Vec<Stamper>,
    repartition_sinks: Vec<Str>,
    /// See [`Topology::tie_ranks`].
    tie_ranks: BTreeMap<Str, usize>,
    /// The variables with each writer's next offset and leader epoch, by topic id and writer.
    positions: HashMap<(u64, i32), [Variable; 2]>,
    late_topic: Option<Str>,
    is_flushed: bool,
    has_input: bool,
    /// Identifies the run of the worker.
    run_id: i64,
    pub counts: RecordCounts,
    pub loads: Loads,
    pub audit: Audit,
    pub idle: Option<IdleSteps>,
}

impl EventTime {
    /// Returns whether repartition records may be written in another order after a crash.
    pub(super) fn reorders_origins(&self) -> bool {
        !self.ordered.is_empty() && !self.repartition_sinks.is_empty()
    }
}

impl Task {
    /// Enables watermarks for the topics in `partitions`, and applies the other time settings.
    pub(crate) fn configure_event_time(
        &mut self,
        topology: &Topology,
        app: &str,
        partitions: &BTreeMap<Str, i32>,
    ) {
        let time = &mut self.event_time;
        let subtopology = self.id.subtopology;
        let Some(part) = topology.subtopologies().get(subtopology) else { return };
        let name = |topic: &Topic| topic.full_name(app);
        time.repartition_sinks =
            part.sinks.iter().filter(|t| t.is_repartition()).map(name).collect();
        time.tie_ranks =
            topology.tie_ranks(part).into_iter().map(|(topic, rank)| (name(topic), rank)).collect();
        time.late_topic = topology.late_record_topic().cloned();
        for link in topology.links_needing_transactions() {
            if link.reader == subtopology && self.id.partition == 0 {
                let topic = name(&link.topic);
                tracing::warn!(%app, %topic,
                    "at_least_once disables watermarks in this topic, so a backlog can make ordered \
                     records late: set processing.guarantee to exactly_once_v2");
            }
        }
        for link in topology.ordered_links() {
            let topic = name(&link.topic);
            let Some(&count) = partitions.get(&topic) else { continue };
            if link.writer == subtopology {
                time.stampers.push(Stamper::new(topic, count, self.id.partition));
            } else if link.reader == subtopology {
                let writers = topology.task_count(link.writer, app, partitions);
                time.ordered.push(OrderedInput { topic, writers, highest: None });
            }
        }
        let idle_timeout_ms =
            if part.stores.is_empty() { None } else { topology.idle_timeout_ms() };
        time.idle = idle_timeout_ms.map(|timeout_ms| IdleSteps::new(part.nodes.len(), timeout_ms));
        self.configure_loads(topology, part, app);
        self.configure_audit(topology, part, app);
    }

    /// Creates the task's queues. Each ordered input may buffer `max_lanes_bytes`.
    pub(crate) fn input_queues(
        &self,
        inputs: Vec<TopicPartition>,
        max_idle_ms: i64,
        max_lanes_bytes: usize,
    ) -> InputQueues {
        let mut queues = InputQueues::new(inputs, max_idle_ms);
        queues.set_tie_ranks(&self.event_time.tie_ranks);
        for OrderedInput { topic, writers, .. } in &self.event_time.ordered {
            queues.split_by_writer(topic, *writers, max_lanes_bytes);
        }
        queues
    }

    /// Advances the positions of the input and its writer. Returns `false` for a duplicate.
    pub(super) fn admit(&mut self, input: &Input, topic_id: Uuid, stamp: Option<Stamp>) -> bool {
        self.event_time.is_flushed = false;
        if !std::mem::replace(&mut self.event_time.has_input, true) {
            self.warn_if_flushed_earlier();
        }
        let position = Position { topic_id, next: input.offset + 1, epoch: self.leader_epoch };
        let Some(ordered) = self.event_time.ordered.iter_mut().find(|o| o.topic == input.topic)
        else {
            // The state may be ahead of its position if the input was ordered before an edit.
            return self.advance(input, topic_id)
                && stamp.is_none_or(|stamp| self.advance_writer(stamp.writer, position));
        };
        if !ordered.highest.is_some_and(|highest| highest.includes(input.offset, position.epoch)) {
            ordered.highest = Some(position);
        }
        self.is_dirty = true;
        self.advance_writer(stamp.map_or(Stamp::UNKNOWN_WRITER, |stamp| stamp.writer), position)
    }

    pub(crate) fn set_run_id(&mut self, run_id: i64) {
        self.event_time.run_id = run_id;
    }

    pub(crate) fn sends_watermarks(&self) -> bool {
        !self.event_time.stampers.is_empty()
    }

    fn warn_if_flushed_earlier(&mut self) {
        let flushed = self.stores.variables.named(FLUSHED);
        if self.stores.variables.get(flushed).is_some_and(|run_id| run_id != self.event_time.run_id)
        {
            self.stores.variables.set(flushed, None);
            tracing::warn!(task = %self.id,
                "an earlier run with --once emitted unfinished results, which new results can overlap; \
                 for one result each, process the whole input with --ephemeral");
        }
    }

    fn advance_writer(&mut self, writer: i32, to: Position) -> bool {
        let topic = origin::topic_hash(to.topic_id);
        let variables = &mut self.stores.variables;
        let [next, epoch] =
            *self.event_time.positions.entry((topic, writer)).or_insert_with(|| {
                ["next", "epoch"].map(|part| variables.named(&format!("{topic:x}/{writer}/{part}")))
            });
        if let Some(next) = variables.get(next)
            && let Some(Ok(epoch)) = variables.get(epoch).map(i32::try_from)
            && (Position { next, epoch, ..to }).includes(to.next - 1, to.epoch)
        {
            return false;
        }
        variables.set(next, Some(to.next));
        variables.set(epoch, Some(to.epoch.into()));
        true
    }

    /// Advances the steps below the source of `input` to its watermark, unless the record's own
    /// timestamp does that.
    pub(super) fn apply_watermark(
        &mut self,
        input: &Input,
        Stamp { watermark_ms, is_marker, is_tentative, .. }: Stamp,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        if is_tentative
            || self.event_time.loads.is_ahead
            || (!is_marker && watermark_ms <= input.timestamp_ms)
            || !self.event_time.ordered.iter().any(|ordered| ordered.topic == input.topic)
        {
            return Ok(());
        }
        let Some(source) = self.graph.source(&input.topic).map(|s| s.node_index) else {
            return Ok(());
        };
        let now_ms = self.stores.variables.raise(Variable::STREAM_TIME, watermark_ms);
        self.run(Trigger { input: Some(input), ..NO_INPUT }, out, failures, |graph, effects| {
            graph.advance_watermark(source, watermark_ms, effects)?;
            fire_timers(graph, Clock::StreamTime, now_ms, effects)
        })
    }

    /// Adds watermarks to new repartition records, and counts the other results.
    pub(super) fn stamp(&mut self, outputs: &mut [Output]) {
        // Without a limit, the task has no real wall clock.
        let ahead_ms = self.timers.max_ahead_ms.map_or([i64::MAX; 2], |ms| [MAX_CLOCK_SKEW_MS, ms]);
        let [present_ms, max_ms] = ahead_ms.map(|ms| self.timers.wall_clock_ms.saturating_add(ms));
        let time = &mut self.event_time;
        for output in outputs {
            match time.stampers.iter_mut().find(|stamper| stamper.topic == output.topic) {
                Some(stamper) => stamper.stamp(output, present_ms, max_ms),
                None if time.repartition_sinks.contains(&output.topic) => {}
                None => time.counts.written += 1,
            }
        }
    }

    /// Appends the watermark markers that belong to the next commit, and sets the position of each
    /// ordered input to its first unprocessed record. Call after flushing the cache.
    pub(crate) fn prepare_commit(&mut self, queues: &InputQueues, out: &mut Vec<Output>) {
        self.event_time.stampers.iter_mut().for_each(|stamper| stamper.broadcast(out));
        for OrderedInput { topic, highest, .. } in &self.event_time.ordered {
            let Some(highest) = *highest else { continue };
            let first = queues.first_offset(&TopicPartition::new(topic.clone(), self.id.partition));
            let position =
                Position { next: highest.next.min(first.unwrap_or(i64::MAX)), ..highest };
            let before =
                self.progress.positions.insert((topic.clone(), self.id.partition), position);
            self.is_dirty |= before != Some(position);
        }
    }

    /// Returns whether the task has emitted all buffered results since its last input.
    pub(crate) fn is_flushed(&self) -> bool {
        self.event_time.is_flushed
    }

    /// Treats the task as flushed until its next input, without ending its time.
    pub(crate) fn skip_flush(&mut self) {
        self.event_time.is_flushed = true;
    }

    /// Emits some of the results that wait for stream time. Call until [`Task::is_flushed`], and
    /// drain [`Task::next_results`] after each call.
    pub(crate) fn flush(
        &mut self,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        self.init(out, failures)?;
        if self.batches.is_some() {
            self.end_batches();
            self.event_time.is_flushed = true;
            return Ok(());
        }
        if self.flush_cache() {
            return Ok(());
        }
        let mut has_released = false;
        // A foreign-key join addresses its responses to the input's partition.
        let input = Input { partition: self.id.partition, ..Input::none() };
        self.run(Trigger { input: Some(&input), ..NO_INPUT }, out, failures, |graph, effects| {
            graph.flush(effects).map(|released| has_released = released)
        })?;
        if has_released {
            let flushed = self.stores.variables.named(FLUSHED);
            self.stores.variables.set(flushed, Some(self.event_time.run_id));
            self.is_dirty = true;
        }
        self.event_time.is_flushed = !has_released;
        Ok(())
    }

    pub(super) fn handle_late(
        &mut self,
        step: &Str,
        late: Late,
        input: Input,
        out: &mut Vec<Output>,
    ) {
        self.findings.add_late(step, late, || self.graph.declared_origin(Some(&input)));
        // A late row is applied, so only events count.
        self.event_time.counts.late += u64::from(late != Late::Row);
        let Input { topic, partition, offset, key, value, mut headers, .. } = input;
        if !late.is_routed() {
            return;
        }
        let Some(late_topic) = self.event_time.late_topic.clone() else {
            return;
        };
        headers.retain(|(name, _)| {
            ![ORIGIN_HEADER, WATERMARK_HEADER, KEY_TYPES_HEADER].contains(&name.as_str())
        });
        let location = [
            ("__streams.late.step", step.to_string()),
            ("__streams.late.topic", topic.to_string()),
            ("__streams.late.partition", partition.to_string()),
            ("__streams.late.offset", offset.to_string()),
            ("__streams.late.timestamp", input.timestamp_ms.to_string()),
        ];
        headers.extend(location.map(|(name, text)| (Str::from_static(name), Some(text.into()))));
        // With its event time, retention could delete the record immediately.
        out.push(Output {
            topic: late_topic,
            partition: None,
            timestamp_ms: -1,
            key,
            value,
            headers,
        });
    }

    /// Returns the counts since the last call.
    pub(crate) fn take_record_counts(&mut self) -> RecordCounts {
        std::mem::take(&mut self.event_time.counts)
    }
}

#[cfg(test)]
mod tests {
    use super::FLUSHED;
    use crate::TestDriver;
    use crate::operators::testing::{pipe, run_with_restarts};

    /// Returns the run that has emitted unfinished results, until the task has warned of it.
    fn flushing_run(driver: &mut TestDriver) -> Option<i64> {
        let variables = &mut driver.task_mut(0).stores.variables;
        let flushed = variables.named(FLUSHED);
        variables.get(flushed)
    }

    /// A task can receive its first record after a flush in the same run, as a foreign-key join does.
    #[test]
    fn warns_of_unfinished_results_only_in_another_run() {
        for (run_id, warns) in [(1, false), (2, true)] {
            let mut driver = run_with_restarts("sort: {grace: 5ms}", &["a=x@10"]);
            driver.task_mut(0).set_run_id(1);
            driver.flush().unwrap();
            assert_eq!(flushing_run(&mut driver), Some(1));
            driver.task_mut(0).set_run_id(run_id);
            pipe(&mut driver, &["a=y@20"]);
            assert_eq!(flushing_run(&mut driver).is_none(), warns, "run {run_id}");
        }
    }
}
