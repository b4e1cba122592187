//! A task's unsent results and their inputs.

use super::guarantee::record;
use crate::batch::BatchCauses;
use crate::task::Chunk;
use crate::{Failure, Input, Output};
use client::ProducerRecord;
use std::borrow::Cow;

/// Results per send. Small enough to stay in the CPU cache.
const MAX_RECORDS: usize = 256;
/// Results are sent once they exceed this size, so that the producer can apply backpressure.
const MAX_BYTES: usize = 16 * 1024 * 1024;

/// Converts `outputs` one send at a time, so that a large commit reuses the same memory.
pub(super) fn chunks(
    outputs: impl Iterator<Item = Output>,
) -> impl Iterator<Item = Vec<ProducerRecord>> {
    let mut records = outputs.map(record);
    std::iter::repeat_with(move || records.by_ref().take(MAX_RECORDS).collect::<Vec<_>>())
        .take_while(|chunk| !chunk.is_empty())
}

#[derive(Debug, Default)]
pub(super) struct Results {
    pub records: Vec<ProducerRecord>,
    pub causes: Causes,
    /// Size of the records and their inputs.
    pub bytes: usize,
    pub failures: Vec<Failure>,
}

/// The input of each result.
#[derive(Debug, Default)]
pub(super) struct Causes {
    /// Inputs, each with the exclusive end index of its results.
    inputs: Vec<(usize, Input)>,
    /// Replaces `inputs` for the results of a batch processor.
    batch: Option<BatchCauses>,
}

impl Causes {
    pub(super) fn of(&self, result: usize) -> Option<Cow<'_, Input>> {
        if let Some(batch) = &self.batch {
            return batch.of(result);
        }
        let (_, input) = self.inputs.get(self.inputs.partition_point(|(end, _)| *end <= result))?;
        Some(Cow::Borrowed(input))
    }

    /// Returns whether the results are those of a batch processor.
    pub(super) fn is_batch(&self) -> bool {
        self.batch.is_some()
    }

    /// Takes the inputs, leaving the same capacity.
    pub(super) fn take(&mut self) -> Causes {
        let inputs = Vec::with_capacity(self.inputs.len().min(MAX_RECORDS));
        std::mem::replace(self, Causes { inputs, batch: None })
    }
}

impl Results {
    /// Returns the results of a batch processor. No others may be added to them.
    pub(super) fn of_chunk(chunk: Chunk, failures: Vec<Failure>) -> Results {
        Results {
            records: chunk.outputs.into_iter().map(record).collect(),
            causes: Causes { inputs: Vec::new(), batch: Some(chunk.causes) },
            bytes: chunk.bytes,
            failures,
        }
    }

    #[inline]
    pub(super) fn add(&mut self, outputs: &mut Vec<Output>, input: Input) {
        if outputs.is_empty() {
            return;
        }
        if self.records.capacity() == 0 {
            self.records.reserve(MAX_RECORDS);
        }
        self.bytes += input.bytes() + outputs.iter().map(Output::bytes).sum::<usize>();
        self.records.extend(outputs.drain(..).map(record));
        self.causes.inputs.push((self.records.len(), input));
    }

    /// Whether they should be sent before more are added.
    pub(super) fn is_full(&self) -> bool {
        self.records.len() + self.failures.len() >= MAX_RECORDS || self.bytes > MAX_BYTES
    }

    pub(super) fn retain(&mut self, mut keep: impl FnMut(&ProducerRecord, &Input) -> bool) {
        if let Some(batch) = &mut self.causes.batch {
            return batch.retain(&mut self.records, keep);
        }
        let mut records = std::mem::take(&mut self.records).into_iter();
        let mut first = 0;
        for (end, input) in &mut self.causes.inputs {
            let input_records = records.by_ref().take(*end - first);
            self.records.extend(input_records.filter(|record| keep(record, input)));
            first = std::mem::replace(end, self.records.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_record_keeps_its_input_when_others_are_removed() {
        let mut results = Results::default();
        for (offset, timestamps) in [(0, &[1, 2][..]), (1, &[]), (2, &[3]), (3, &[4, 5])] {
            let output = |timestamp_ms: &i64| Output {
                topic: "out".into(),
                partition: None,
                timestamp_ms: *timestamp_ms,
                key: None,
                value: None,
                headers: Vec::new(),
            };
            let input = Input { offset, ..Input::default() };
            results.add(&mut timestamps.iter().map(output).collect(), input);
        }
        let all = |results: &Results| -> Vec<_> {
            let of = |number| results.causes.of(number).unwrap().offset;
            let numbered = results.records.iter().enumerate();
            numbered.map(|(n, record)| (record.timestamp_ms.unwrap(), of(n))).collect()
        };
        assert_eq!(all(&results), [(1, 0), (2, 0), (3, 2), (4, 3), (5, 3)]);
        results.retain(|record, _| !matches!(record.timestamp_ms, Some(1 | 3)));
        assert_eq!(all(&results), [(2, 0), (4, 3), (5, 3)]);
    }
}
