//! Everything that the next record depends on, which is stored as the source offset.

use std::collections::BTreeMap;

use connect_api::{ConnectError, OffsetMap};
use schema_parser::avro::Id;
use serde_json::Value as Json;

pub(crate) const TASK_ID: &str = "task.id";
pub(crate) const GENERATION: &str = "task.generation";
pub(crate) const ITERATION: &str = "current.iteration";
const SEED: &str = "random.seed";
const COUNTER_PREFIX: &str = "counter.";

#[derive(Default)]
pub(crate) struct State {
    /// The number of times that the task has resumed.
    pub(crate) generation: i64,
    /// The number of records so far.
    pub(crate) iteration: i64,
    pub(crate) seed: i64,
    /// The number of values so far of each type with an `iteration` property.
    pub(crate) counters: BTreeMap<Id, i64>,
}

impl State {
    pub(crate) fn from_offset(offset: &OffsetMap) -> Result<Self, ConnectError> {
        let number = |key: &str| offset.get(key).and_then(Json::as_i64);
        let iteration = number(ITERATION).filter(|count| *count >= 0).ok_or_else(|| {
            ConnectError::fatal(format!("an offset needs a non-negative integer in {ITERATION}"))
        })?;
        let counters = offset.keys().filter_map(|key| {
            Some((key.strip_prefix(COUNTER_PREFIX)?.parse().ok()?, number(key)?))
        });
        Ok(Self {
            generation: number(GENERATION).unwrap_or(0),
            iteration,
            seed: number(SEED).unwrap_or(0),
            counters: counters.collect(),
        })
    }

    /// Omits the counters that equal the number of records, as all do outside arrays and unions.
    pub(crate) fn to_offset(&self) -> OffsetMap {
        let fixed = [
            (GENERATION, self.generation.saturating_add(1)),
            (ITERATION, self.iteration),
            (SEED, self.seed),
        ];
        let mut offset = OffsetMap::from_iter(fixed.map(|(key, value)| (key.into(), value.into())));
        for (id, count) in self.counters.iter().filter(|(_, count)| **count != self.iteration) {
            offset.insert(format!("{COUNTER_PREFIX}{id}"), (*count).into());
        }
        offset
    }

    /// Returns a type's position in its sequence, and advances it.
    pub(crate) fn next_index(&mut self, id: Id) -> i64 {
        let counter = self.counters.entry(id).or_default();
        std::mem::replace(counter, counter.saturating_add(1))
    }
}
