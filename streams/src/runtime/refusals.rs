//! Tracks records whose rejection aborted a transaction. On reprocessing, a rejected result is
//! skipped and a rejected dead letter is written in a reduced form. No I/O.

use crate::Input;
use client::{ProduceError, ProducerRecord, TopicPartition};
use protocol::Str;
use std::collections::{BTreeMap, VecDeque};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Maximum remembered rejections. The oldest is evicted, and rediscovered if necessary.
const MAX_REFUSALS: usize = 1_000;

/// A result's topic, and a hash of its timestamp, key and value.
pub(super) type Fingerprint = (Str, u64);

pub(super) fn fingerprint(record: &ProducerRecord) -> Fingerprint {
    let add = |hash: u64, part: Option<&[u8]>| part.map_or(!hash, |p| xxh3_64_with_seed(p, hash));
    let hash = record.timestamp_ms.unwrap_or(-1).cast_unsigned();
    (record.topic.clone(), add(add(hash, record.key.as_deref()), record.value.as_deref()))
}

/// Identifies a record when it is produced again.
#[derive(Debug)]
pub(super) struct Sent {
    /// The input, without its key, value and headers.
    of: Input,
    /// `None` for a dead letter.
    result: Option<Fingerprint>,
}

impl Sent {
    pub(super) fn new(result: Option<Fingerprint>, of: &Input) -> Sent {
        let (topic, partition, offset) = (of.topic.clone(), of.partition, of.offset);
        Sent { of: Input { topic, partition, offset, ..Input::default() }, result }
    }

    fn partition(&self) -> TopicPartition {
        TopicPartition::new(self.of.topic.clone(), self.of.partition)
    }

    fn is_of(&self, input: &Input) -> bool {
        let of = &self.of;
        (of.offset, of.partition, &of.topic) == (input.offset, input.partition, &input.topic)
    }

    /// Returns whether both have the same input and output topic.
    fn is_like(&self, other: &Sent) -> bool {
        let (own, others) = (self.result.as_ref(), other.result.as_ref());
        self.is_of(&other.of) && own.map(|result| &result.0) == others.map(|result| &result.0)
    }
}

#[derive(Debug)]
struct Refusal {
    sent: Sent,
    error: ProduceError,
    /// Whether the record was produced again in the open transaction.
    is_met: bool,
    /// Whether to skip all of the input's results for the topic, because they are nondeterministic.
    covers_all: bool,
}

#[derive(Debug, Default)]
pub(super) struct Refusals(VecDeque<Refusal>);

impl Refusals {
    /// Records rejections in the open transaction.
    pub(super) fn note(&mut self, refused: Vec<(ProduceError, Sent)>) {
        let mut new: Vec<Refusal> = Vec::new();
        for (error, sent) in refused.into_iter().take(MAX_REFUSALS) {
            if sent.result.is_none() && new.iter().any(|known| known.sent.is_like(&sent)) {
                continue;
            }
            let covers_all = self.0.iter().any(|known| known.sent.is_like(&sent) && !known.is_met);
            new.push(Refusal { sent, error, is_met: false, covers_all });
        }
        self.0.extend(new);
        self.0.drain(..self.0.len().saturating_sub(MAX_REFUSALS));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether an input must be reprocessed. Ignores timers, which may never repeat a
    /// result.
    pub(super) fn concern_any_input(&self) -> bool {
        self.0.iter().any(|refusal| !refusal.sent.is_of(&Input::none()))
    }

    pub(super) fn concern(&self, input: &Input) -> bool {
        self.0.iter().any(|refusal| refusal.sent.is_of(input))
    }

    /// Returns the earlier rejection if the result must be skipped.
    pub(super) fn of_result(&mut self, sent: &Sent) -> Option<&ProduceError> {
        let mut alike = self.0.iter_mut().filter(|refusal| refusal.sent.is_like(sent));
        let refusal = alike.find(|known| known.covers_all || known.sent.result == sent.result)?;
        refusal.is_met = true;
        Some(&refusal.error)
    }

    /// Returns the rejection of each attempted form of the input's dead letter.
    pub(super) fn of_letter(&self, input: &Input) -> impl Iterator<Item = &ProduceError> {
        let letters = self.0.iter().filter(|refusal| refusal.sent.result.is_none());
        letters.filter(|refusal| refusal.sent.is_of(input)).map(|refusal| &refusal.error)
    }

    pub(super) fn aborted(&mut self) {
        self.0.iter_mut().for_each(|refusal| refusal.is_met = false);
    }

    /// Forgets rejections of input before `processed`, and those of timers once one has recurred.
    pub(super) fn committed(&mut self, processed: &BTreeMap<TopicPartition, i64>) {
        let any_met = self.0.iter().any(|refusal| refusal.is_met);
        self.0.retain(|Refusal { sent, .. }| {
            processed.get(&sent.partition()).map_or(!any_met, |next| sent.of.offset >= *next)
        });
    }

    /// Forgets rejections of revoked partitions, and those of timers, whose tasks may have moved.
    pub(super) fn assigned(&mut self, partitions: &[TopicPartition]) {
        self.0.retain(|refusal| partitions.contains(&refusal.sent.partition()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(offset: i64, value: &'static str) -> Sent {
        let input = Input { topic: "in".into(), offset, ..Input::default() };
        Sent::new(Some(fingerprint(&ProducerRecord::new("out", value))), &input)
    }

    fn refuse(refusals: &mut Refusals, sent: Sent) {
        refusals.note(vec![(ProduceError::RecordTooLarge { bytes: 2, limit: 1 }, sent)]);
        refusals.aborted();
    }

    #[test]
    fn skips_only_rejected_results_until_input_is_committed() {
        let mut refusals = Refusals::default();
        refuse(&mut refusals, sent(5, "first"));
        assert!(refusals.of_result(&sent(5, "first")).is_some());
        refuse(&mut refusals, sent(5, "second"));
        for (offset, value, is_left_out) in
            [(5, "second", true), (5, "good", false), (6, "first", false)]
        {
            assert_eq!(refusals.of_result(&sent(offset, value)).is_some(), is_left_out);
        }
        for (next, is_kept) in [(5, true), (6, false)] {
            refusals.committed(&BTreeMap::from([(TopicPartition::new("in", 0), next)]));
            assert_eq!(refusals.concern(&sent(5, "").of), is_kept);
        }
    }

    #[test]
    fn rejection_survives_restoration_but_not_reassignment() {
        let (mut refusals, [own, other]) =
            (Refusals::default(), [0, 1].map(|number| TopicPartition::new("in", number)));
        refuse(&mut refusals, sent(5, "first"));
        refusals.assigned(&[own, other.clone()]);
        refusals.committed(&BTreeMap::from([(other.clone(), 9)]));
        assert!(refusals.concern_any_input());
        refusals.assigned(&[other]);
        assert!(refusals.is_empty());
    }

    #[test]
    fn skips_rejected_timer_result_without_counting_it_as_input() {
        let of_timer = || Sent::new(sent(0, "first").result, &Input::none());
        let mut refusals = Refusals::default();
        refuse(&mut refusals, of_timer());
        refusals.committed(&BTreeMap::new());
        assert!(!refusals.concern_any_input());
        assert!(refusals.of_result(&of_timer()).is_some());
    }

    #[test]
    fn skips_nondeterministic_rejected_result_on_third_attempt() {
        let mut refusals = Refusals::default();
        for value in ["first", "second"] {
            assert!(refusals.of_result(&sent(5, value)).is_none());
            refuse(&mut refusals, sent(5, value));
        }
        assert!(refusals.of_result(&sent(5, "third")).is_some());
    }
}
