//! A partition's committed batches and the leaders that committed them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use protocol::records::{Batch, BatchHeader};

use super::coordinator::Offset;
use super::hosted::Hosted;
use super::keyed::Keyed;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Committed {
    next: i64,
    crc: u32,
    /// Epoch of the first leader that reported it.
    epoch: i32,
    /// Producer id and epoch, and the next sequence.
    producer: Option<((i64, i16), i32)>,
}

#[derive(Debug, Default)]
pub(super) struct History {
    /// By first offset.
    committed: BTreeMap<i64, Committed>,
    pub(super) end: i64,
    /// High watermark by machine and leader epoch.
    marks: BTreeMap<(usize, i32), i64>,
    /// Whether producers use sequence numbers.
    pub(super) has_sequences: bool,
    /// Whether the topic may have been recreated, with transactional producers continuing their
    /// sequences.
    pub(super) is_recreated: bool,
    /// Next sequence number and last batch offset, by producer id and epoch.
    sequences: BTreeMap<(i64, i16), (i32, i64)>,
    /// Acknowledged offset commits, each with a lower bound on its epoch.
    pub(super) offsets: BTreeSet<(Offset, i32)>,
    /// The leader of each epoch.
    pub(super) epochs: BTreeMap<i32, usize>,
    /// Epoch of the last unclean election. Earlier commits may be lost.
    unclean_epoch: i32,
    /// The highest end offset rolled back by an unclean election.
    end_before: i64,
    /// Per-key history of a compacted partition.
    pub(super) keyed: Keyed,
    /// CRCs of batches lost in unclean elections.
    lost: BTreeSet<u32>,
}

impl History {
    /// Returns whether an unclean election may have lost data.
    pub(super) fn has_lost(&self) -> bool {
        self.unclean_epoch > 0
    }

    /// Returns the sequence number following a producer's last committed batch.
    pub(super) fn next_sequence(&self, producer: (i64, i16)) -> Option<i32> {
        self.sequences.get(&producer).map(|(next, _)| *next)
    }

    /// Returns the highest valid high watermark of a follower.
    pub(super) fn believable_end(&self) -> i64 {
        self.end.max(self.end_before)
    }

    /// Records a leader's high watermark and returns the previous one.
    pub(super) fn marked(&mut self, leadership: (usize, i32), mark: i64) -> i64 {
        self.marks.insert(leadership, mark).unwrap_or(0)
    }

    /// Like [`History::commit`], for a compacted partition.
    pub(super) fn commit_keyed(&mut self, batch: &Batch, epoch: i32) -> Result<(), String> {
        if batch.header().base_offset < self.end {
            return self.keyed.has(batch);
        }
        self.commit(batch, epoch, 0)?;
        self.keyed.commit(batch)
    }

    /// Records a batch committed by a leader whose log starts at `start`.
    pub(super) fn commit(&mut self, batch: &Batch, epoch: i32, start: i64) -> Result<(), String> {
        let header = batch.header();
        let base = header.base_offset;
        if epoch < self.unclean_epoch {
            // This leader does not yet know that it was replaced.
            self.lost.insert(header.crc);
            return Ok(());
        }
        if let Some(known) = self.committed.get(&base) {
            if (known.next, known.crc) == (header.next_offset(), header.crc) {
                return Ok(());
            }
            return Err(format!("two batches are committed at {base}"));
        }
        if base != self.end {
            return Err(format!("{base} is committed where {} comes next", self.end));
        }
        self.end = header.next_offset();
        let numbered = header.has_producer() && !header.is_control();
        let producer = numbered.then(|| (id(header), header.last_sequence() + 1));
        let found = Committed { next: self.end, crc: header.crc, epoch, producer };
        self.committed.insert(base, found);
        self.in_order(header, start)
    }

    fn in_order(&mut self, header: &BatchHeader, start: i64) -> Result<(), String> {
        if !header.has_producer() {
            return Ok(());
        }
        let mut later = self.sequences.range((Bound::Excluded(id(header)), Bound::Unbounded));
        if later.next().is_some_and(|((id, _), _)| *id == header.producer_id) {
            let (id, epoch) = (header.producer_id, header.producer_epoch);
            return Err(format!("{epoch} of producer {id} is there after a later epoch"));
        }
        if header.is_control() || !self.has_sequences {
            self.sequences.entry(id(header)).or_insert((0, header.base_offset));
            return Ok(());
        }
        let (base, got) = (header.base_offset, header.base_sequence);
        let known = self.sequences.insert(id(header), (header.last_sequence() + 1, base));
        let (next, last) = known.unwrap_or_default();
        // A replica accepts any sequence from a producer whose records were deleted or lost
        // (KIP-360).
        let continues = self.has_lost() || (self.is_recreated && header.is_transactional());
        let unknown = last < start || (known.is_none() && continues);
        if got == next || unknown {
            return Ok(());
        }
        let kind = if got < next { "twice" } else { "out of order" };
        Err(format!("{got} of producer {} is there {kind} (next is {next})", header.producer_id))
    }

    /// Checks that a batch was committed at `base`, even if an unclean election later lost it.
    pub(super) fn has(&self, base: i64, crc: u32) -> Result<(), &'static str> {
        match self.committed.get(&base) {
            Some(known) if known.crc == crc => Ok(()),
            _ if self.lost.contains(&crc) => Ok(()),
            Some(_) => Err("another's"),
            None => Err("not committed"),
        }
    }

    /// Returns the end offset committed before `epoch`.
    pub(super) fn committed_before(&self, epoch: i32) -> i64 {
        let before = self.committed.values().rev().find(|batch| batch.epoch < epoch);
        before.map_or(0, |batch| batch.next)
    }

    /// Resets the history to the log of an uncleanly elected leader, marking the rest as lost.
    pub(super) fn start_over(&mut self, hosted: &Hosted, unclean_epoch: i32) -> Result<(), String> {
        if unclean_epoch <= self.unclean_epoch {
            return Ok(());
        }
        self.unclean_epoch = unclean_epoch;
        let log = hosted.replica.log();
        let (start, end) = (log.start_offset(), log.end_offset());
        let found = hosted.batches(start, end)?;
        let found: BTreeMap<i64, u32> =
            found.iter().map(|batch| (batch.header().base_offset, batch.header().crc)).collect();
        let missing =
            |of: &(&i64, &Committed)| of.1.next > start && found.get(of.0) != Some(&of.1.crc);
        let Some(at) = self.committed.iter().find(missing).map(|(base, _)| *base) else {
            return Ok(());
        };
        let lost = self.committed.split_off(&at);
        self.lost.extend(lost.values().map(|batch| batch.crc));
        self.end_before = self.believable_end();
        self.end = at;
        self.sequences.clear();
        for (base, batch) in &self.committed {
            if let Some((producer, next)) = batch.producer {
                self.sequences.insert(producer, (next, *base));
            }
        }
        Ok(())
    }

    /// Checks that a log has all records committed before `epoch`.
    pub(super) fn is_in(&self, hosted: &Hosted, epoch: i32) -> Result<(), String> {
        let needed = self.committed_before(epoch);
        let end = hosted.replica.log().end_offset();
        if end < needed {
            return Err(format!("its log ends at {end}, and {needed} was committed"));
        }
        let start = hosted.replica.log().start_offset();
        if hosted.is_compacted {
            return self.keyed.are_in(&hosted.batches(start, end)?, needed);
        }
        // The log may start within a batch.
        let first = self.committed.range(..=start).next_back().map_or(start, |(base, _)| *base);
        let mut expected = self.committed.range(first..needed.max(first));
        if self.committed.get(&first).is_some_and(|batch| batch.next <= start) {
            expected.next();
        }
        for batch in hosted.batches(start, needed)? {
            let header = batch.header();
            match expected.next() {
                Some((base, known)) if *base == header.base_offset && known.crc == header.crc => {}
                Some((base, known)) => {
                    let (found, crc, epoch) =
                        (header.base_offset, header.crc, header.partition_leader_epoch);
                    return Err(format!(
                        "what was committed at {base} is not what is there: {known:?}, but {found} of epoch {epoch} with CRC {crc}"
                    ));
                }
                None => return Ok(()),
            }
        }
        Ok(())
    }
}

fn id(header: &BatchHeader) -> (i64, i16) {
    (header.producer_id, header.producer_epoch)
}
