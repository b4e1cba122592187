//! How a task takes input records and the wall clock.

use super::effects::Effects;
use super::graph::Graph;
use super::run::{Cause, NO_INPUT};
use super::{Clock, Failure, Input, Output, Task, Variable, origin};
use crate::processor::Forwarded;
use crate::store::StoreError;
use crate::store::meta::{OriginOffset, OriginPartition};
use protocol::Uuid;

impl Task {
    /// Processes one record, and then calls the timers that stream time has reached. Records to send are appended to `out`, failures
    /// for the dead-letter topic to `failures`; a record that the state includes already is left out.
    pub fn process(
        &mut self,
        input: &Input,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        self.init(out, failures)?;
        let topic_id = self.topic_ids.get(&input.topic).copied().unwrap_or(Uuid::ZERO);
        let is_internal = self.graph.source(&input.topic).is_some_and(|s| s.format.internal);
        if !self.advance(input, topic_id) || (is_internal && !self.is_new_descendant(input)) {
            self.counters.duplicates += 1;
            return Ok(());
        }
        let Some(source) = self.graph.source(&input.topic) else { return Ok(()) };
        let unit = source.unit;
        self.counters.processed += 1;
        let read = source.read(input);
        let refusal = match &read {
            Ok(record) => self.why_too_far_ahead(record.timestamp_ms),
            Err(message) => Some(message.clone()),
        };
        if let Some(message) = refusal {
            let failure = Failure { step: self.graph.name(unit), message, input: input.clone() };
            self.handle(self.handlers.deserialization, failure, failures);
            return Ok(());
        }
        let mut next = Forwarded { record: read.ok(), window: None, child: None, held: None };
        let Some(record) = &next.record else { return Ok(()) };
        if source.timestamp.is_some() && record.timestamp_ms < 0 {
            self.counters.dropped += 1;
            return Ok(());
        }
        let json = source.json_text(input, &record.value);
        if record.timestamp_ms >= 0 {
            self.stores.variables.raise(Variable::STREAM_TIME, record.timestamp_ms);
        }
        let now_ms = self.stream_time_ms();
        let descent = self.is_repeatable().then(|| {
            let from =
                OriginPartition { topic: origin::topic_hash(topic_id), partition: input.partition };
            (from, OriginOffset { epoch: self.leader_epoch, offset: input.offset, index: 0 })
        });
        let cause = Cause { input: Some(input), json: json.as_ref(), descent };
        self.run(cause, out, failures, |graph, effects| {
            graph.run(unit, &mut next, effects)?;
            now_ms.map_or(Ok(()), |now_ms| call_timers(graph, Clock::StreamTime, now_ms, effects))
        })
    }

    /// Sets the task's wall clock, and calls the timers that it has reached.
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
        self.moved = true;
        self.run(NO_INPUT, out, failures, |graph, effects| {
            call_timers(graph, Clock::WallClock, now_ms, effects)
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
        let source = self.graph.source(&input.topic).filter(|source| source.timestamp.is_some());
        let timestamp_ms = match source {
            Some(source) => source.read(input).map_or(-1, |record| record.timestamp_ms),
            None => input.timestamp_ms,
        };
        if self.exceeded_limit_ms(timestamp_ms).is_some() { -1 } else { timestamp_ms }
    }

    /// In a worker, whose wall clock is the real one: see [`crate::Topology::with_max_timestamp_ahead_ms`].
    pub(crate) fn limit_timestamps(&mut self, max_ahead_ms: i64) {
        self.max_timestamp_ahead_ms = Some(max_ahead_ms);
    }

    /// The limit by which a timestamp may be ahead of the wall clock, if this one is further.
    fn exceeded_limit_ms(&self, timestamp_ms: i64) -> Option<i64> {
        let ahead_ms = timestamp_ms.saturating_sub(self.timers.wall_clock_ms);
        self.max_timestamp_ahead_ms.filter(|max_ms| self.stores.go_by_time && ahead_ms > *max_ms)
    }

    fn why_too_far_ahead(&self, timestamp_ms: i64) -> Option<String> {
        let max_ms = self.exceeded_limit_ms(timestamp_ms)?;
        Some(format!(
            "its timestamp: {timestamp_ms} is further ahead of the worker's clock than the {max_ms} ms that \
             processing.maxTimestampAheadMs allows, and would make all other records late"
        ))
    }

    fn init(
        &mut self,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<(), StoreError> {
        if std::mem::replace(&mut self.is_initialised, true) {
            return Ok(());
        }
        self.check_layouts()?;
        let before = (out.len(), failures.len());
        self.run(NO_INPUT, out, failures, Graph::init)?;
        self.timers.has_changed = false;
        self.moved |= before != (out.len(), failures.len()) || self.stores.dirty_bytes() > 0;
        Ok(())
    }
}

fn call_timers(
    graph: &mut Graph,
    clock: Clock,
    now_ms: i64,
    effects: &mut Effects<'_>,
) -> Result<(), StoreError> {
    while let Some((unit, timer)) = effects.timers.take_due(clock, now_ms) {
        graph
            .call(unit, effects, |processor, context| processor.on_timer(context, timer, now_ms))?;
    }
    Ok(())
}
