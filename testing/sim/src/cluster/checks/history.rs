//! A partition's committed batches, and the leaders that committed them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::ops::{Bound, Range};

use archive::Entry;
use protocol::records::{Batch, BatchHeader};
use sim_runtime::Process;

use super::contents::Contents;
use super::keyed::Keyed;
use super::standby::Promotion;

/// A producer's id and epoch.
type Producer = (i64, i16);

/// Batches that were read from a replica's log.
pub(super) struct LogContent {
    pub(super) start: i64,
    /// The first offset that is not only in the archive.
    pub(super) local_start: i64,
    pub(super) end: i64,
    pub(super) is_compacted: bool,
    pub(super) batches: Vec<Batch>,
}

#[derive(Debug, Clone, Copy)]
struct Committed {
    next_offset: i64,
    crc: u32,
    /// The epoch of the first leader that committed it.
    epoch: i32,
    /// The producer and its next sequence number.
    sequence: Option<(Producer, i32)>,
}

#[derive(Debug, Default)]
pub(in crate::cluster) struct History {
    /// By base offset.
    committed: BTreeMap<i64, Committed>,
    pub(in crate::cluster) end: i64,
    /// The next sequence number and the offset of the last batch.
    sequences: BTreeMap<Producer, (i32, i64)>,
    /// The process that led each epoch. A restarted broker needs a new epoch.
    leaders: BTreeMap<i32, Process>,
    /// The epochs that began with an unclean election.
    pub(super) unclean_elections: Vec<i32>,
    /// The last such epoch that the history reflects. Earlier commits may be lost.
    unclean_epoch: i32,
    /// The highest end offset that an unclean election has rolled back.
    lost_end: i64,
    /// CRCs of the batches lost in unclean elections.
    lost: BTreeSet<u32>,
    /// The records of a compacted partition.
    pub(in crate::cluster) keyed: Keyed,
    pub(in crate::cluster) contents: Contents,
    /// The highest start offset of any restore point.
    archived_start: i64,
    /// The highest offset that the chunks of any restore point have reached.
    pub(super) archived_end: i64,
    /// The log start offset at the restore point, if the partition is restored.
    pub(super) restored_start: Option<i64>,
    pub(super) promotion: Option<Promotion>,
}

impl History {
    /// Starts the history with the batches of a restore point.
    pub(super) fn restore(
        &mut self,
        entry: &Entry,
        batches: impl Iterator<Item = Batch>,
        is_compacted: bool,
    ) {
        // Each replica of a compacted partition may merge its empty batches differently.
        for batch in batches.filter(|batch| !is_compacted || batch.header().record_count > 0) {
            self.append(&batch, -1);
            self.contents.may_have_gaps |= batch.header().record_count == 0;
            if is_compacted {
                self.keyed.commit(&batch);
            }
        }
        self.end = entry.end;
        self.archived_end = entry.chunks_end;
        self.restored_start = Some(entry.start);
    }

    /// Records the partition's entry in a new restore point.
    pub(super) fn record_point(&mut self, entry: &Entry, first_batch: Option<&BatchHeader>) {
        // An outdated leader may start at offsets that it has offloaded, and that retention has since
        // removed from the archive.
        let is_expired_gap = |header: &BatchHeader| {
            header.record_count == 0 && header.next_offset() <= self.archived_start
        };
        self.contents.may_have_gaps |=
            self.unclean_epoch > 0 && first_batch.is_some_and(is_expired_gap);
        self.archived_start = self.archived_start.max(entry.start);
        self.archived_end = self.archived_end.max(entry.chunks_end);
    }

    /// Returns the highest valid high watermark of a follower.
    pub(in crate::cluster) fn highest_end(&self) -> i64 {
        self.end.max(self.lost_end)
    }

    /// Returns whether a batch was committed at `base`, even if an unclean election later lost it.
    pub(in crate::cluster) fn contains(&self, base: i64, crc: u32) -> bool {
        self.committed.get(&base).is_some_and(|batch| batch.crc == crc) || self.lost.contains(&crc)
    }

    /// Returns the end offset that was committed before `epoch`.
    pub(in crate::cluster) fn end_before(&self, epoch: i32) -> i64 {
        let last = self.committed.values().rfind(|batch| batch.epoch < epoch);
        last.map_or(0, |batch| batch.next_offset)
    }

    /// Records the batches that a leader's high watermark has passed.
    pub(super) fn commit(
        &mut self,
        log: &LogContent,
        range: Range<i64>,
        epoch: i32,
        name: &dyn Display,
    ) {
        let start = log.start;
        assert!(start <= self.highest_end().max(range.end), "{name} starts at uncommitted {start}");
        let is_in_range = |batch: &&Batch| {
            batch.header().next_offset() > range.start && batch.header().base_offset < range.end
        };
        for batch in log.batches.iter().filter(is_in_range) {
            let header = batch.header();
            let base = batch.header().base_offset;
            // After an unclean election, the log can start inside a batch that the history lacks.
            let contains_start =
                self.unclean_epoch > 0 && self.end == start && header.next_offset() > start;
            if epoch < self.unclean_epoch {
                // This leader does not know yet that it was replaced.
                self.lost.insert(header.crc);
                self.lost_end = self.lost_end.max(header.next_offset());
                self.contents.push_lost(batch);
            } else if base >= self.end || (contains_start && !log.is_compacted) {
                assert!(base <= self.end, "{name} commits {base} after a gap at {}", self.end);
                self.append(batch, epoch);
                self.check_sequence(header, log, name);
                if log.is_compacted {
                    self.keyed.commit(batch);
                }
            } else if log.is_compacted {
                self.keyed.check_unchanged(batch, name);
            } else {
                assert!(self.contains(base, header.crc), "{name} commits another batch at {base}");
                self.contents.confirm(batch);
            }
        }
    }

    fn append(&mut self, batch: &Batch, epoch: i32) {
        let header = batch.header();
        self.contents.push(batch.clone());
        self.end = header.next_offset();
        let has_sequence = header.has_producer() && !header.is_control();
        let sequence = has_sequence.then(|| (producer(header), header.last_sequence() + 1));
        let committed = Committed { next_offset: self.end, crc: header.crc, epoch, sequence };
        self.committed.insert(header.base_offset, committed);
    }

    /// Checks that a producer's batches are in order, without gaps or duplicates.
    fn check_sequence(&mut self, header: &BatchHeader, log: &LogContent, name: &dyn Display) {
        if !header.has_producer() {
            return;
        }
        let producer = producer(header);
        let base = header.base_offset;
        let later = self.sequences.range((Bound::Excluded(producer), Bound::Unbounded)).next();
        let is_fenced = later.is_some_and(|((id, _), _)| *id == producer.0);
        assert!(!is_fenced, "{name} commits {base} of {producer:?} after a later epoch");
        // Coordinators write without sequence numbers.
        if header.is_control() || log.is_compacted {
            self.sequences.entry(producer).or_insert((0, base));
            return;
        }
        let known = self.sequences.insert(producer, (header.last_sequence() + 1, base));
        let ((expected, last_offset), actual) = (known.unwrap_or_default(), header.base_sequence);
        // A replica accepts any sequence from a producer whose records are gone (KIP-360).
        let start = if self.contents.may_have_gaps { log.local_start } else { log.start };
        let is_unknown = last_offset < start || (known.is_none() && self.unclean_epoch > 0);
        assert!(
            actual == expected || is_unknown,
            "{name} commits sequence {actual} of {producer:?} at {base}, instead of {expected}"
        );
    }

    /// Checks that a follower has the committed batches below its high watermark.
    pub(super) fn check_follower(&self, log: &LogContent, high_watermark: i64, name: &dyn Display) {
        let is_committed = high_watermark <= self.highest_end();
        assert!(is_committed, "{name} has the uncommitted high watermark {high_watermark}");
        for batch in log.batches.iter().filter(|batch| batch.header().base_offset < high_watermark)
        {
            let base = batch.header().base_offset;
            let crc = batch.header().crc;
            // A late replica can have these. `standby::check_leader` rejects them in a leader.
            let is_deleted = self.promotion.is_some()
                && Some(batch.header().next_offset()) <= self.restored_start;
            if log.is_compacted {
                self.keyed.check_unchanged(batch, name);
            } else if !is_deleted {
                assert!(self.contains(base, crc), "{name} has an uncommitted batch at {base}");
            }
        }
    }

    /// Checks that a new leader has all records that its predecessors have committed.
    pub(super) fn check_new_leader(&mut self, epoch: i32, log: &LogContent, name: &dyn Display) {
        let leader = *self.leaders.entry(epoch).or_insert(Process::current());
        assert_eq!(leader, Process::current(), "{name} is the second leader of epoch {epoch}");
        let unclean = self.unclean_elections.iter().copied().rfind(|unclean| *unclean <= epoch);
        if let Some(unclean) = unclean.filter(|unclean| *unclean > self.unclean_epoch) {
            self.contents.may_have_gaps |= self.unclean_epoch > 0;
            self.unclean_epoch = unclean;
            self.roll_back_to(log);
            if self.contents.may_have_gaps {
                // The leader may have removed records that an earlier election had lost.
                let first = log.batches.first().map(|batch| batch.header().base_offset);
                self.end = self.end.max(first.unwrap_or(log.local_start));
            }
        }
        if epoch < self.unclean_epoch {
            return;
        }
        let needed = self.end_before(epoch);
        assert!(log.end >= needed, "{name} leads with {} of {needed} committed records", log.end);
        if log.is_compacted {
            return self.keyed.check_complete(&log.batches, needed, name);
        }
        let missing = self.first_missing_from(log).filter(|base| *base < needed);
        assert_eq!(missing, None, "{name} leads without a committed batch");
    }

    fn first_missing_from(&self, log: &LogContent) -> Option<i64> {
        let headers = log.batches.iter().map(Batch::header);
        let crcs: BTreeMap<i64, u32> = headers.map(|h| (h.base_offset, h.crc)).collect();
        let mut retained =
            self.committed.iter().filter(|(_, batch)| batch.next_offset > log.local_start);
        retained.find(|(base, batch)| crcs.get(base) != Some(&batch.crc)).map(|(base, _)| *base)
    }

    /// Resets the history to the log of an uncleanly elected leader, and marks the rest as lost.
    fn roll_back_to(&mut self, log: &LogContent) {
        let Some(missing) = self.first_missing_from(log) else { return };
        self.lost.extend(self.committed.split_off(&missing).values().map(|batch| batch.crc));
        self.contents.current.split_off(&missing);
        self.lost_end = self.highest_end();
        self.contents.replaced = missing..self.lost_end.min(log.end);
        // The log may start inside the first missing batch.
        self.end = missing.max(log.start);
        let sequences = self.committed.iter().filter_map(|(base, batch)| {
            batch.sequence.map(|(producer, next)| (producer, (next, *base)))
        });
        self.sequences = sequences.collect();
    }
}

fn producer(header: &BatchHeader) -> Producer {
    (header.producer_id, header.producer_epoch)
}
