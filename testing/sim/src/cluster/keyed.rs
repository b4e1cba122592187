//! The committed history of a compacted partition. Compaction must retain each key's latest record.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use groups::record;
use protocol::records::{Batch, TransactionMarker};

use super::coordinator::{Offset, offset_in};

/// A record's key and value.
type Said = (Option<Bytes>, Option<Bytes>);

/// A record's key and offset.
pub(super) type Place = (Bytes, i64);

#[derive(Debug, Default)]
pub(super) struct Keyed {
    records: BTreeMap<i64, Said>,
    newest: BTreeMap<Option<Bytes>, i64>,
    /// The first record of each offset that groups have committed.
    places: BTreeMap<Offset, Place>,
    /// Offsets of records in open or aborted transactions, by producer.
    undecided: BTreeMap<i64, Vec<i64>>,
    aborted: BTreeSet<i64>,
}

impl Keyed {
    pub(super) fn commit(&mut self, batch: &Batch) -> Result<(), String> {
        let header = batch.header();
        if let Some(marker) = TransactionMarker::of(batch) {
            self.end(header.producer_id, marker.is_commit);
        }
        for (offset, said) in said(batch)? {
            if let Some(key) = &said.0
                && let Ok(entry) = record::decode(key, said.1.as_ref(), offset)
                && let Some(of_group) = offset_in(&entry)
            {
                self.places.entry(of_group).or_insert_with(|| (key.clone(), offset));
            }
            if header.is_transactional() {
                self.undecided.entry(header.producer_id).or_default().push(offset);
            } else {
                self.newest.insert(said.0.clone(), offset);
            }
            self.records.insert(offset, said);
        }
        Ok(())
    }

    /// Returns the first record that committed a group's offset.
    pub(super) fn place(&self, offset: &Offset) -> Option<&Place> {
        self.places.get(offset)
    }

    fn end(&mut self, producer_id: i64, is_commit: bool) {
        for offset in self.undecided.remove(&producer_id).unwrap_or_default() {
            let Some((key, _)) = self.records.get(&offset).filter(|_| is_commit) else {
                self.aborted.insert(offset);
                continue;
            };
            let newest = self.newest.entry(key.clone()).or_insert(offset);
            *newest = offset.max(*newest);
        }
    }

    fn counts(&self, offset: i64) -> bool {
        let mut undecided = self.undecided.values().flatten();
        !self.aborted.contains(&offset) && undecided.all(|of| *of != offset)
    }

    /// Checks that a batch's remaining records match the committed ones.
    pub(super) fn has(&self, batch: &Batch) -> Result<(), String> {
        for (offset, said) in said(batch)? {
            if self.records.get(&offset) != Some(&said) {
                return Err(format!("the record at {offset} is not what was committed there"));
            }
        }
        Ok(())
    }

    /// Checks that the batches keep each key's latest record before `mark`. Compaction considers
    /// only committed records, since later ones may be lost.
    pub(super) fn are_kept(&self, batches: &[Batch], mark: i64) -> Result<(), String> {
        let mut found = BTreeSet::new();
        for batch in batches {
            found.extend(said(batch)?.into_iter().map(|(offset, _)| offset));
        }
        let newest = self.newest.values().filter(|newest| **newest < mark);
        match newest.copied().find(|newest| !found.contains(newest)) {
            None => Ok(()),
            Some(newest) => {
                Err(format!("{newest} is the newest of its key, and is compacted away"))
            }
        }
    }

    /// Checks that the batches hold each key's newest record before `needed`, or a later one.
    pub(super) fn are_in(&self, batches: &[Batch], needed: i64) -> Result<(), String> {
        let mut found = BTreeMap::new();
        for batch in batches {
            let counts = said(batch)?.into_iter().filter(|(offset, _)| self.counts(*offset));
            found.extend(counts.map(|(offset, said)| (said.0, offset)));
        }
        for (key, newest) in self.newest.iter().filter(|(_, newest)| **newest < needed) {
            if found.get(key).is_none_or(|found| found < newest) {
                let found = found.get(key);
                return Err(format!("{newest} is the newest of its key, and there is {found:?}"));
            }
        }
        Ok(())
    }
}

/// Skips markers, which have no user keys and follow other rules.
fn said(batch: &Batch) -> Result<Vec<(i64, Said)>, String> {
    if batch.header().is_control() {
        return Ok(Vec::new());
    }
    let records = batch.records().map_err(|error| error.to_string())?;
    let said = records.map(|record| record.map(|of| (of.offset, (of.key, of.value))));
    said.collect::<Result<_, _>>().map_err(|error| error.to_string())
}
