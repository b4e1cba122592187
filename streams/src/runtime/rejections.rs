//! Tracks records whose rejection aborted a transaction. On reprocessing, a rejected result is
//! skipped and a rejected dead letter is written in a reduced form. No I/O.

use crate::Input;
use client::{ProduceError, ProducerRecord, TopicPartition};
use protocol::Str;
use std::collections::{BTreeMap, VecDeque};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// Maximum remembered rejections. The oldest is evicted, and rediscovered if necessary.
const MAX_REJECTIONS: usize = 1_000;

/// A result's topic, and a hash of its timestamp, key and value.
pub(super) type Fingerprint = (Str, u64);

pub(super) fn fingerprint(record: &ProducerRecord) -> Fingerprint {
    let add = |hash: u64, part: Option<&[u8]>| part.map_or(!hash, |p| xxh3_64_with_seed(p, hash));
    let hash = record.timestamp_ms.unwrap_or(-1).cast_unsigned();
    (record.topic.clone(), add(add(hash, record.key.as_deref()), record.value.as_deref()))
}

/// Identifies a record when it is produced again.
#[derive(Debug)]
pub(super) struct SentRecord {
    /// The input, without its key, value and headers.
    of: Input,
    /// `None` for a dead letter.
    result: Option<Fingerprint>,
    /// See [`letter_hash`]. It is 0 for a result.
    letter: u64,
}

/// Distinguishes the dead letters of intermediate results, which have a value but no offset.
fn letter_hash(input: &Input) -> u64 {
    match &input.value {
        Some(value) if input.offset < 0 => xxh3_64(value),
        _ => 0,
    }
}

impl SentRecord {
    pub(super) fn new(result: Option<Fingerprint>, of: &Input) -> SentRecord {
        let topic = of.topic.clone();
        let partition = of.partition;
        let offset = of.offset;
        let letter = if result.is_none() { letter_hash(of) } else { 0 };
        SentRecord { of: Input { topic, partition, offset, ..Input::default() }, result, letter }
    }

    fn partition(&self) -> TopicPartition {
        TopicPartition::new(self.of.topic.clone(), self.of.partition)
    }

    fn is_from(&self, input: &Input) -> bool {
        let of = &self.of;
        (of.offset, of.partition, &of.topic) == (input.offset, input.partition, &input.topic)
    }

    /// Returns whether both have the same input and output topic.
    fn has_same_input_and_topic(&self, other: &SentRecord) -> bool {
        let this_result = self.result.as_ref();
        let other_result = other.result.as_ref();
        self.is_from(&other.of)
            && self.letter == other.letter
            && this_result.map(|result| &result.0) == other_result.map(|result| &result.0)
    }
}

#[derive(Debug)]
struct Rejection {
    sent: SentRecord,
    error: ProduceError,
    /// Whether the record was produced again in the open transaction.
    is_reproduced: bool,
    /// Whether to skip all of the input's results for the topic, because they are nondeterministic.
    skips_all_results: bool,
}

#[derive(Debug, Default)]
pub(super) struct Rejections(VecDeque<Rejection>);

impl Rejections {
    /// Records rejections in the open transaction.
    pub(super) fn record(&mut self, rejected: Vec<(ProduceError, SentRecord)>) {
        let mut new: Vec<Rejection> = Vec::new();
        for (error, sent) in rejected.into_iter().take(MAX_REJECTIONS) {
            if sent.result.is_none()
                && new.iter().any(|existing| existing.sent.has_same_input_and_topic(&sent))
            {
                continue;
            }
            let skips_all_results = self.0.iter().any(|existing| {
                existing.sent.has_same_input_and_topic(&sent) && !existing.is_reproduced
            });
            new.push(Rejection { sent, error, is_reproduced: false, skips_all_results });
        }
        self.0.extend(new);
        self.0.drain(..self.0.len().saturating_sub(MAX_REJECTIONS));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether an input must be reprocessed. Ignores timers, which may never repeat a
    /// result.
    pub(super) fn affects_any_input(&self) -> bool {
        self.0.iter().any(|rejection| !rejection.sent.is_from(&Input::none()))
    }

    pub(super) fn affects(&self, input: &Input) -> bool {
        self.0.iter().any(|rejection| rejection.sent.is_from(input))
    }

    /// Returns the earlier rejection if the result must be skipped.
    pub(super) fn for_result(&mut self, sent: &SentRecord) -> Option<&ProduceError> {
        let mut matching =
            self.0.iter_mut().filter(|rejection| rejection.sent.has_same_input_and_topic(sent));
        let rejection = matching
            .find(|existing| existing.skips_all_results || existing.sent.result == sent.result)?;
        rejection.is_reproduced = true;
        Some(&rejection.error)
    }

    /// Returns the rejection of each attempted form of the input's dead letter.
    pub(super) fn for_dead_letter(&self, input: &Input) -> impl Iterator<Item = &ProduceError> {
        let hash = letter_hash(input);
        let letters = self.0.iter().filter(move |rejection| {
            rejection.sent.result.is_none() && rejection.sent.letter == hash
        });
        letters.filter(|rejection| rejection.sent.is_from(input)).map(|rejection| &rejection.error)
    }

    pub(super) fn on_abort(&mut self) {
        self.0.iter_mut().for_each(|rejection| rejection.is_reproduced = false);
    }

    /// Forgets rejections of input before `processed`, and those of timers once one has recurred.
    pub(super) fn on_commit(&mut self, processed: &BTreeMap<TopicPartition, i64>) {
        let is_any_reproduced = self.0.iter().any(|rejection| rejection.is_reproduced);
        self.0.retain(|Rejection { sent, .. }| {
            processed
                .get(&sent.partition())
                .map_or(!is_any_reproduced, |next| sent.of.offset >= *next)
        });
    }

    /// Forgets rejections of revoked partitions, and those of timers, whose tasks may have moved.
    pub(super) fn retain_assigned(&mut self, partitions: &[TopicPartition]) {
        self.0.retain(|rejection| partitions.contains(&rejection.sent.partition()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sent(offset: i64, value: &'static str) -> SentRecord {
        let input = Input { topic: "in".into(), offset, ..Input::default() };
        SentRecord::new(Some(fingerprint(&ProducerRecord::new("out", value))), &input)
    }

    fn reject(rejections: &mut Rejections, sent: SentRecord) {
        rejections.record(vec![(ProduceError::RecordTooLarge { bytes: 2, limit: 1 }, sent)]);
        rejections.on_abort();
    }

    #[test]
    fn skips_only_rejected_results_until_input_is_committed() {
        let mut rejections = Rejections::default();
        reject(&mut rejections, sent(5, "first"));
        assert!(rejections.for_result(&sent(5, "first")).is_some());
        reject(&mut rejections, sent(5, "second"));
        for (offset, value, is_left_out) in
            [(5, "second", true), (5, "good", false), (6, "first", false)]
        {
            assert_eq!(rejections.for_result(&sent(offset, value)).is_some(), is_left_out);
        }
        for (next, is_kept) in [(5, true), (6, false)] {
            rejections.on_commit(&BTreeMap::from([(TopicPartition::new("in", 0), next)]));
            assert_eq!(rejections.affects(&sent(5, "").of), is_kept);
        }
    }

    #[test]
    fn rejection_survives_restoration_but_not_reassignment() {
        let (mut rejections, [own, other]) =
            (Rejections::default(), [0, 1].map(|number| TopicPartition::new("in", number)));
        reject(&mut rejections, sent(5, "first"));
        rejections.retain_assigned(&[own, other.clone()]);
        rejections.on_commit(&BTreeMap::from([(other.clone(), 9)]));
        assert!(rejections.affects_any_input());
        rejections.retain_assigned(&[other]);
        assert!(rejections.is_empty());
    }

    #[test]
    fn skips_rejected_timer_result_without_counting_it_as_input() {
        let of_timer = || SentRecord::new(sent(0, "first").result, &Input::none());
        let mut rejections = Rejections::default();
        reject(&mut rejections, of_timer());
        rejections.on_commit(&BTreeMap::new());
        assert!(!rejections.affects_any_input());
        assert!(rejections.for_result(&of_timer()).is_some());
    }

    #[test]
    fn skips_nondeterministic_rejected_result_on_third_attempt() {
        let mut rejections = Rejections::default();
        for value in ["first", "second"] {
            assert!(rejections.for_result(&sent(5, value)).is_none());
            reject(&mut rejections, sent(5, value));
        }
        assert!(rejections.for_result(&sent(5, "third")).is_some());
    }

    #[test]
    fn rejected_dead_letter_of_an_intermediate_result_affects_no_other() {
        let input = |value: &'static str| Input { value: Some(value.into()), ..Input::none() };
        let mut rejections = Rejections::default();
        reject(&mut rejections, SentRecord::new(None, &input("large")));
        assert_eq!(rejections.for_dead_letter(&input("large")).count(), 1);
        assert_eq!(rejections.for_dead_letter(&input("small")).count(), 0);
    }
}
