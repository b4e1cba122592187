//! A stored row of a partition.

use sql_types::{Datum, Result};

use crate::Batch;
use crate::encoding::{read_integer, read_length, write_integer, write_length};
use crate::state::{Counted, Value};

#[derive(Debug, Default)]
pub(super) struct Member {
    pub input: Counted,
    /// Whether the count has changed since the results were computed.
    pub is_changed: bool,
    /// The emitted results of the copies, in order. Equal neighbors share an item.
    pub results: Vec<Counted>,
}

impl Member {
    pub(super) fn copies(&self) -> u64 {
        self.input.count.max(0).cast_unsigned()
    }

    /// Replaces the results, and emits the changes.
    pub(super) fn set_results(&mut self, results: Vec<Counted>, out: &mut Batch) {
        let mut emit = |results: &[Datum], weight: i64| {
            out.push(self.input.row.iter().chain(results).cloned(), weight);
        };
        let unchanged =
            self.results.iter().zip(&results).take_while(|(old, new)| old == new).count();
        for old in &self.results[unchanged..] {
            emit(&old.row, -old.count);
        }
        for new in &results[unchanged..] {
            emit(&new.row, new.count);
        }
        self.results = results;
        self.is_changed = false;
    }
}

impl Value for Member {
    fn is_empty(&self) -> bool {
        // A deleted row changes its neighbors even if it had no results.
        self.input.is_empty() && self.results.is_empty() && !self.is_changed
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        self.input.encode(bytes);
        write_integer(i64::from(self.is_changed), bytes);
        write_length(self.results.len(), bytes);
        for results in &self.results {
            results.encode(bytes);
        }
    }

    fn decode(bytes: &mut &[u8]) -> Result<Self> {
        let input = Counted::decode(bytes)?;
        let is_changed = read_integer(bytes)? != 0;
        let length = read_length(bytes)?;
        let results = (0..length).map(|_| Counted::decode(bytes)).collect::<Result<_>>()?;
        Ok(Self { input, is_changed, results })
    }

    fn heap_size(&self) -> usize {
        let results = self.results.iter().map(|it| size_of::<Counted>() + it.heap_size());
        self.input.heap_size() + results.sum::<usize>()
    }
}
