//! What a task has made and is not sent yet, with the inputs that it was made of.

use super::guarantee::record;
use crate::{Failure, Input, Output};
use client::ProducerRecord;

/// So many results are sent together: few enough to stay in the processor's cache.
const MAX_RECORDS: usize = 256;
/// The producer takes more only as fast as it sends.
const MAX_BYTES: usize = 16 * 1024 * 1024;

#[derive(Debug, Default)]
pub(super) struct Results {
    pub records: Vec<ProducerRecord>,
    pub causes: Causes,
    /// Of the records and their inputs.
    pub bytes: usize,
    pub failures: Vec<Failure>,
}

/// The inputs of results, each with the number of the result behind its last one.
#[derive(Debug, Default)]
pub(super) struct Causes(Vec<(usize, Input)>);

impl Causes {
    pub(super) fn of(&self, result: usize) -> Option<&Input> {
        let (_, input) = self.0.get(self.0.partition_point(|(end, _)| *end <= result))?;
        Some(input)
    }

    /// Returns them, and leaves room for as many.
    pub(super) fn take(&mut self) -> Causes {
        let room = Causes(Vec::with_capacity(self.0.len().min(MAX_RECORDS)));
        std::mem::replace(self, room)
    }
}

impl Results {
    pub(super) fn add(&mut self, outputs: &mut Vec<Output>, of: Input) {
        if outputs.is_empty() {
            return;
        }
        self.bytes += of.bytes() + outputs.iter().map(Output::bytes).sum::<usize>();
        self.records.extend(outputs.drain(..).map(record));
        self.causes.0.push((self.records.len(), of));
    }

    /// Whether they should be sent before more are added.
    pub(super) fn is_full(&self) -> bool {
        self.records.len() + self.failures.len() >= MAX_RECORDS || self.bytes > MAX_BYTES
    }

    /// Keeps the records for which `keep` returns true.
    pub(super) fn retain(&mut self, mut keep: impl FnMut(&ProducerRecord, &Input) -> bool) {
        let (mut records, mut first) = (std::mem::take(&mut self.records).into_iter(), 0);
        for (end, input) in &mut self.causes.0 {
            let own = records.by_ref().take(*end - first);
            self.records.extend(own.filter(|record| keep(record, input)));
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
