//! Tracks in-flight results until they are acknowledged or fail.

use super::results::{Causes, Results};
use crate::Input;
use crate::platform::Deliveries;
use crate::store::buffer_bytes;
use client::{ProduceError, ProducerRecord, RecordMetadata};
use std::collections::VecDeque;

/// Maximum in-flight results before waiting for the oldest.
const MAX_RECORDS: usize = 100_000;
const MAX_BYTES: usize = 64 * 1024 * 1024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wait {
    ForAll,
    /// The oldest, if there are too many.
    ForCapacity,
}

/// A failed result: the error, its retained data and its input.
pub(super) type Failed<T> = (ProduceError, T, Input);

/// Consecutive records accepted by the producer, with the index of the first.
pub(super) type AcceptedRun = (usize, Deliveries);

/// Returns where each record was written, or the first error.
pub(super) async fn written(sent: Vec<Deliveries>) -> Result<Vec<RecordMetadata>, ProduceError> {
    let mut written = Vec::with_capacity(sent.iter().map(Deliveries::len).sum());
    for deliveries in sent {
        written.extend(deliveries.written().await?);
    }
    Ok(written)
}

/// Results that were sent together.
#[derive(Debug)]
struct SentBatch<T> {
    runs: Vec<AcceptedRun>,
    kept: Vec<T>,
    causes: Causes,
    bytes: usize,
}

/// Retains a `T` per result for error handling.
#[derive(Debug)]
pub(super) struct Pending<T> {
    parts: VecDeque<SentBatch<T>>,
    records: usize,
    bytes: usize,
}

impl<T: Clone> Pending<T> {
    pub(super) fn new() -> Pending<T> {
        Pending { parts: VecDeque::new(), records: 0, bytes: 0 }
    }

    /// Drains `results`, of which the producer accepted `runs`.
    pub(super) fn push(
        &mut self,
        results: &mut Results,
        runs: Vec<AcceptedRun>,
        keep: impl Fn(ProducerRecord) -> T,
    ) {
        let kept: Vec<T> = results.records.drain(..).map(keep).collect();
        let bytes = std::mem::take(&mut results.bytes);
        self.records += kept.len();
        self.bytes += bytes;
        self.parts.push_back(SentBatch { runs, kept, causes: results.causes.take(), bytes });
    }

    /// Charges for input while any result is pending, because its cause retains a whole fetch
    /// buffer, however few of the buffer's records have results.
    pub(super) fn count_input(&mut self, bytes: usize) {
        if let Some(newest) = self.parts.back_mut() {
            newest.bytes += bytes;
            self.bytes += bytes;
        }
    }

    /// Removes the oldest completed results and returns the failed ones.
    pub(super) async fn take_failed(&mut self, wait: Wait) -> Vec<Failed<T>> {
        let mut failed = Vec::new();
        while let Some(SentBatch { runs, kept, causes, bytes }) = self.parts.front() {
            let is_full = self.records > MAX_RECORDS || self.bytes > buffer_bytes(MAX_BYTES);
            if wait == Wait::ForCapacity && !is_full && !runs.iter().all(|(_, run)| run.is_done()) {
                break;
            }
            for (first, run) in runs {
                failed.extend(run.failures().await.into_iter().filter_map(|(number, error)| {
                    let number = first + number;
                    Some((error, kept.get(number)?.clone(), causes.of(number)?.into_owned()))
                }));
            }
            self.records -= kept.len();
            self.bytes -= bytes;
            self.parts.pop_front();
        }
        failed
    }
}
