//! One run of a task's graph, for a record or a timer: its results become records to send, and its failures go to their handlers.

use super::effects::{Effects, JsonText};
use super::graph::Graph;
use super::{Failure, Input, Output, Room, Task};
use crate::record::Origin;
use crate::store::StoreError;
use crate::store::meta::{OriginOffset, OriginPartition};
use protocol::Str;

/// The input record that results descend from, and the number of the next one.
pub(super) type Descent = (OriginPartition, OriginOffset);

/// What a graph is run for.
#[derive(Clone, Copy)]
pub(super) struct Cause<'a> {
    /// `None` for the wall clock.
    pub input: Option<&'a Input>,
    pub json: Option<&'a JsonText>,
    /// `None` in a task that is not repeatable.
    pub descent: Option<Descent>,
}

pub(super) const NO_INPUT: Cause<'static> = Cause { input: None, json: None, descent: None };

/// A record of which a step has more results to forward.
#[derive(Debug)]
pub(super) struct Unfinished {
    input: Input,
    descent: Option<Descent>,
}

impl Task {
    /// Whether [`Task::next_results`] has to be called before the task takes input or commits.
    pub(crate) fn has_more_results(&self) -> bool {
        self.unfinished.is_some() || self.cache.has_released()
    }

    /// Whether any of its updates can be merged.
    pub(crate) fn can_cache(&self) -> bool {
        self.graph.has_cached_units()
    }

    /// Whoever turns the cache on has to call [`Task::flush_cache`] before each commit.
    pub(crate) fn set_cache(&mut self, max_bytes: usize) {
        self.cache.set_max_bytes(max_bytes);
    }

    /// Adds the task's share of what its worker has read to the size of its cache.
    pub(crate) fn count_input(&mut self, bytes: usize) {
        self.cache.count_input(bytes);
    }

    /// Makes all updates that the cache holds the task's next results, and returns whether there are any. They may lead to updates of
    /// further tables, which the cache holds again.
    pub(crate) fn flush_cache(&mut self) -> bool {
        self.cache.flush();
        self.has_more_results()
    }

    /// Appends the next piece of the results that wait, and returns the record that has caused it; `None` when there is no more.
    pub(crate) fn next_results(
        &mut self,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
    ) -> Result<Option<Input>, StoreError> {
        if let Some(Unfinished { input, descent }) = self.unfinished.take() {
            let cause = Cause { input: Some(&input), json: None, descent };
            self.run(cause, out, failures, Graph::resume)?;
            return Ok(Some(input));
        }
        let Some(mut update) = self.cache.next_released() else { return Ok(None) };
        let json = update.json();
        let cause = Cause { input: Some(&update.input), json: json.as_ref(), descent: None };
        self.run(cause, out, failures, |graph, effects| {
            graph.run(update.unit, &mut update.change, effects)
        })?;
        Ok(Some(update.input))
    }

    pub(super) fn run(
        &mut self,
        cause: Cause<'_>,
        out: &mut Vec<Output>,
        failures: &mut Vec<Failure>,
        work: impl FnOnce(&mut Graph, &mut Effects<'_>) -> Result<(), StoreError>,
    ) -> Result<(), StoreError> {
        let origin = origin_of(cause.input);
        let (emitted_before, mut failed) = (out.len(), Vec::new());
        let mut effects = Effects {
            origin: &origin,
            input: cause.input,
            cache: &mut self.cache,
            json: cause.json,
            stores: &mut self.stores,
            timers: &mut self.timers,
            out,
            descent: cause.descent,
            failures: &mut failed,
            dropped: &mut self.counters.dropped,
            room: Room::new(self.max_result_bytes),
        };
        work(&mut self.graph, &mut effects)?;
        let descent = effects.descent;
        self.counters.emitted += (out.len() - emitted_before) as u64;
        let input = || cause.input.map_or_else(Input::none, Input::clone);
        for failure in failed {
            self.handle_step_failure(failure, input(), failures);
        }
        if self.graph.is_unfinished() {
            self.unfinished = Some(Unfinished { input: input(), descent });
        }
        Ok(())
    }
}

pub(super) fn origin_of(input: Option<&Input>) -> Origin {
    match input {
        Some(Input { topic, partition, offset, .. }) => {
            Origin { topic: topic.clone(), partition: *partition, offset: *offset }
        }
        None => Origin { topic: Str::EMPTY, partition: -1, offset: -1 },
    }
}
