//! A partition, as a `read_committed` consumer sees it.

use std::collections::BTreeMap;

use client::ConsumerRecord;
use planted_bugs::planted;

use crate::time::elapsed_ms;

#[derive(Debug, Default)]
pub(crate) struct Log {
    pub start: i64,
    pub end: i64,
    /// Records and their append times. Markers and aborted records only occupy offsets.
    records: BTreeMap<i64, (ConsumerRecord, u64)>,
    /// The offsets of each producer's open transaction.
    open: BTreeMap<u64, Vec<i64>>,
    /// The number of the commit that includes each offset.
    pub commit_numbers: BTreeMap<i64, u64>,
}

impl Log {
    pub(super) fn append(&mut self, record: ConsumerRecord, producer: Option<u64>) {
        if let Some(producer) = producer {
            self.open.entry(producer).or_default().push(self.end);
        }
        self.records.insert(self.end, (record, elapsed_ms()));
        self.end += 1;
    }

    /// `number` counts the transactions that have ended in the cluster.
    pub(super) fn end_transaction(&mut self, producer: u64, commits: bool, number: u64) {
        let Some(offsets) = self.open.remove(&producer) else { return };
        planted!(AbortedVisible, commits => true);
        if commits {
            self.commit_numbers.extend(offsets.into_iter().map(|offset| (offset, number)));
        } else {
            self.records.retain(|offset, _| !offsets.contains(offset));
        }
        self.end += 1;
    }

    pub(crate) fn last_stable(&self) -> i64 {
        self.open.values().map(|offsets| offsets[0]).min().unwrap_or(self.end)
    }

    pub(crate) fn read(&self, offset: i64) -> impl Iterator<Item = &ConsumerRecord> {
        self.records.range(offset..self.last_stable().max(offset)).map(|(_, (record, _))| record)
    }

    /// Removes superseded records, and the tombstones appended before `horizon_ms`.
    pub(super) fn compact(&mut self, horizon_ms: u64) -> usize {
        let latest: BTreeMap<_, _> = self.read(0).map(|of| (of.key.clone(), of.offset)).collect();
        let before = self.records.len();
        let stable = self.last_stable();
        self.records.retain(|offset, (record, appended_ms)| {
            let is_expired = record.value.is_none() && *appended_ms < horizon_ms;
            *offset >= stable || (latest[&record.key] == *offset && !is_expired)
        });
        before - self.records.len()
    }

    /// Deletes the records appended before `horizon_ms`.
    pub(super) fn expire(&mut self, horizon_ms: u64) -> usize {
        let old = self.records.iter().take_while(|(_, (_, appended_ms))| *appended_ms < horizon_ms);
        let offset = old.last().map_or(0, |(offset, _)| offset + 1);
        self.delete_before(offset.min(self.last_stable()))
    }

    pub(crate) fn delete_before(&mut self, offset: i64) -> usize {
        self.start = self.start.max(offset);
        let retained = self.records.split_off(&offset);
        std::mem::replace(&mut self.records, retained).len()
    }
}
