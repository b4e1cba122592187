//! A position in a sorted multiset, with a copy of the entries around it.
//!
//! Adding or removing a value moves a percentile by at most one rank. The cursor follows it, and
//! needs entries from the store only when the percentile leaves the copy.

use bytes::Bytes;
use protocol::{DecodeError, Decoder, EncodeError, Encoder};
use std::collections::VecDeque;

/// Limits of the copy, which is part of its group's row.
const MAX_ENTRIES: usize = 16;
const MAX_BYTES: usize = 1024;
/// Interpolation reads two neighbors.
const MIN_ENTRIES: usize = 2;
/// The number of entries to pass to [`Cursor::extend`].
pub(super) const REFILL_ENTRIES: usize = MAX_ENTRIES / 2;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Direction {
    Ascending,
    Descending,
}

pub(super) enum Seek {
    Found(Bytes),
    /// The cursor needs the entries beyond this one.
    Beyond(Bytes, Direction),
}

#[derive(Clone, Default)]
pub(super) struct Cursor {
    /// The rank of the first entry.
    start: i64,
    /// Consecutive entries and their numbers of copies. If all are removed, the last stays without
    /// copies to mark the position.
    entries: VecDeque<(Bytes, i64)>,
}

impl Cursor {
    /// Accounts for `copies` more of `entry`, or fewer, in a multiset that had `len` values.
    pub(super) fn add(&mut self, entry: &Bytes, copies: i64, len: i64) {
        match self.entries.binary_search_by(|(other, _)| other.cmp(entry)) {
            Ok(index) => self.entries[index].1 += copies,
            Err(0) if self.start > 0 => self.start += copies,
            // Other entries can lie between the copy and this one.
            Err(index) if index == self.entries.len() && self.end() < len => {}
            Err(index) => self.entries.insert(index, (entry.clone(), copies)),
        }
        self.drop_removed();
        // A merge adds many entries before the next seek trims the copy.
        self.entries.truncate(2 * MAX_ENTRIES);
    }

    /// Returns `None` if no entry was ever added.
    pub(super) fn seek(&mut self, rank: i64) -> Option<Seek> {
        self.trim_around(rank);
        Some(match self.entries.get(self.entries_before(rank)) {
            Some((first, _)) if rank < self.start => {
                Seek::Beyond(first.clone(), Direction::Descending)
            }
            Some((entry, _)) => Seek::Found(entry.clone()),
            None => Seek::Beyond(self.entries.back()?.0.clone(), Direction::Ascending),
        })
    }

    /// Adds the entries that [`Seek::Beyond`] has requested, nearest first.
    pub(super) fn extend(&mut self, direction: Direction, entries: Vec<(Bytes, i64)>) {
        for (entry, copies) in entries {
            match direction {
                Direction::Ascending => self.entries.push_back((entry, copies)),
                Direction::Descending => {
                    self.start -= copies;
                    self.entries.push_front((entry, copies));
                }
            }
        }
        self.drop_removed();
    }

    fn end(&self) -> i64 {
        self.entries.iter().fold(self.start, |end, (_, copies)| end + copies)
    }

    fn entries_before(&self, rank: i64) -> usize {
        let mut end = self.start;
        let before = self.entries.iter().take_while(|(_, copies)| {
            end += copies;
            end <= rank
        });
        before.count()
    }

    fn drop_removed(&mut self) {
        if self.entries.len() > 1 {
            self.entries.retain(|(_, copies)| *copies > 0);
        }
    }

    fn is_too_large(&self) -> bool {
        let bytes: usize = self.entries.iter().map(|(entry, _)| entry.len()).sum();
        self.entries.len() > if bytes > MAX_BYTES { MIN_ENTRIES } else { MAX_ENTRIES }
    }

    fn trim_around(&mut self, rank: i64) {
        while self.is_too_large() {
            if self.entries_before(rank) < self.entries.len() / 2 {
                self.entries.pop_back();
            } else if let Some((_, copies)) = self.entries.pop_front() {
                self.start += copies;
            }
        }
    }

    pub(super) fn encode(&self, out: &mut Encoder) -> Result<(), EncodeError> {
        out.varlong(self.start);
        out.array_len(self.entries.len(), true)?;
        for (entry, copies) in &self.entries {
            out.bytes(entry, true)?;
            out.varlong(*copies);
        }
        Ok(())
    }

    pub(super) fn decode(input: &mut Decoder) -> Result<Cursor, DecodeError> {
        let start = input.varlong()?;
        let entries = input.array(true, 1, |input| Ok((input.bytes(true)?, input.varlong()?)))?;
        Ok(Cursor { start, entries: entries.into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use std::ops::Bound::{Excluded, Unbounded};

    #[test]
    fn follows_a_rank_with_few_refills() {
        const CHANGES: u32 = 2_000;
        for seed in 0..24 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let percent = [0, 50, 95, 100][seed as usize % 4];
            let mut cursor = Cursor::default();
            let mut sorted: Vec<Bytes> = Vec::new();
            let mut counts = BTreeMap::<Bytes, i64>::new();
            let mut refills = 0;
            for change in 0..CHANGES {
                let len = sorted.len();
                let (entry, copies) = if len > 0 && rng.u32(..CHANGES) < change {
                    let index = [rng.usize(..len), (len - 1) * percent / 100][seed as usize / 12];
                    (sorted.remove(index), -1)
                } else {
                    let number = [rng.u32(..200), change, CHANGES - change][seed as usize % 3];
                    let entry = Bytes::copy_from_slice(&number.to_be_bytes());
                    sorted.insert(sorted.partition_point(|other| *other < entry), entry.clone());
                    (entry, 1)
                };
                cursor.add(&entry, copies, len as i64);
                *counts.entry(entry).or_default() += copies;
                let Some(last) = sorted.len().checked_sub(1) else { continue };
                let rank = last * percent / 100;
                if let Some(Seek::Beyond(edge, direction)) = cursor.seek(rank as i64) {
                    let beyond: Vec<_> = match direction {
                        Direction::Ascending => counts.range((Excluded(edge), Unbounded)).collect(),
                        Direction::Descending => counts.range(..edge).rev().collect(),
                    };
                    let beyond =
                        beyond.into_iter().filter(|(_, copies)| **copies > 0).take(REFILL_ENTRIES);
                    cursor.extend(
                        direction,
                        beyond.map(|(entry, copies)| (entry.clone(), *copies)).collect(),
                    );
                    refills += 1;
                }
                assert!(
                    matches!(cursor.seek(rank as i64), Some(Seek::Found(found)) if found == sorted[rank]),
                    "seed {seed}"
                );
                assert!(cursor.entries.len() <= MAX_ENTRIES);
            }
            assert!(refills <= CHANGES as usize / REFILL_ENTRIES, "seed {seed}: {refills}");
        }
    }
}
