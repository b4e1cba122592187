//! Collects the batches for one damaged range from other copies of the log. No I/O.
//!
//! An offset and a leader epoch identify a record, so a copy's batch is accepted if it has the epoch
//! that this log expects. That expectation may itself derive from the damaged batches if an epoch
//! begins among them. The copy must then agree on the first batch after the damage, which implies that
//! it agrees on all earlier ones.
//!
//! The archive cannot reach that batch, because uploads stop at damage. Unlike a deposed leader, it has
//! only committed records, so the expected epochs suffice for it if the checkpoint has supplied them.
//!
//! In a compacted log, a damaged range includes the gaps around its batches. Replicas with damage in
//! neighboring batches therefore share a gap, and none can show that it is empty. The remnants of the
//! damaged headers then name the batches to fetch. They count only if a copy confirms each of them.
//!
//! A valid batch between damage and a gap counts as damaged too, because its CRC does not cover its
//! offset. A copy with the same bytes confirms that offset, and thus the history and the gap.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use protocol::records::{Batch, BatchHeader, batches};

use super::Log;
use crate::epochs::{EpochStart, epoch_of};

/// The replacement for a damaged range, or for its first offsets.
#[derive(Debug)]
pub struct Patch {
    pub(super) offsets: Range<i64>,
    pub(super) batches: Vec<Batch>,
    bytes: usize,
    next_offset: i64,
    anchor: Option<i64>,
    epochs: Vec<EpochStart>,
    has_inferred_epochs: bool,
    log_end: i64,
    /// The base offsets and leader epochs in the damaged headers, each with the copy that has confirmed
    /// it. The epoch that the log expects may derive from the damage, so it is not enough.
    pub(super) remnants: BTreeMap<(i64, i32), Option<Batch>>,
    /// The last batch of the range, if only its offset is in doubt.
    pub(super) suspect: Option<Batch>,
}

impl Patch {
    /// `intact_from` is the first offset after the range that is not damaged too.
    pub(super) fn new(log: &Log, offsets: Range<i64>, intact_from: i64) -> Self {
        let epochs = log.epochs.entries().to_vec();
        let begins_epoch =
            epochs.iter().any(|it| (offsets.start..=intact_from).contains(&it.start_offset));
        Self {
            // Deleted records need no copy.
            next_offset: log.start_offset().clamp(offsets.start, offsets.end),
            offsets,
            batches: Vec::new(),
            bytes: 0,
            anchor: (begins_epoch && intact_from < log.end_offset).then_some(intact_from),
            epochs,
            has_inferred_epochs: log.has_inferred_epochs,
            log_end: log.end_offset,
            remnants: BTreeMap::new(),
            suspect: None,
        }
    }

    /// Returns the first offset that is still needed, if any.
    pub fn next_offset(&self) -> Option<i64> {
        (self.next_offset < self.offsets.end).then_some(self.next_offset)
    }

    /// Returns the offset at which a copy must pass [`Patch::matches`] before its batches are added.
    pub fn anchor(&self) -> Option<i64> {
        self.anchor
    }

    /// Returns whether a copy's `records` from the anchor on belong to this log's history.
    pub fn matches(&self, records: Bytes) -> bool {
        let mut headers = batches(records).map_while(Result::ok).map(|batch| *batch.header());
        let first = headers.find(|header| Some(header.next_offset()) > self.anchor);
        first.is_some_and(|header| self.has_expected_epoch(&header))
    }

    /// Adds a copy's `records` from [`Patch::next_offset`] on. Returns whether that has advanced.
    pub fn add(&mut self, records: Bytes) -> bool {
        self.add_batches(records, self.anchor)
    }

    /// Like [`Patch::add`], for a copy that has only committed records and ends before the anchor.
    pub fn add_committed(&mut self, records: Bytes) -> bool {
        !self.has_inferred_epochs && self.add_batches(records, None)
    }

    fn add_batches(&mut self, records: Bytes, matched_anchor: Option<i64>) -> bool {
        let before = self.next_offset;
        for batch in batches(records).map_while(Result::ok) {
            let header = *batch.header();
            if header.next_offset() <= self.next_offset {
                continue;
            }
            let is_same_history = match matched_anchor {
                // The copy may have been truncated since it matched.
                Some(anchor) => {
                    header.base_offset >= anchor
                        || Some(header.partition_leader_epoch) <= epoch_of(&self.epochs, anchor)
                }
                None => self.has_expected_epoch(&header),
            };
            if self.next_offset().is_none() || !is_same_history || batch.verify_crc().is_err() {
                break;
            }
            let start =
                self.batches.last().map_or(self.offsets.start, |it| it.header().next_offset());
            let is_before_end = header.base_offset < self.offsets.end;
            if header.base_offset >= start && header.next_offset() <= self.offsets.end {
                self.bytes += header.size();
                self.batches.push(batch);
            } else if is_before_end && header.record_count > 0 {
                break;
            }
            // Offsets that the copy skips were compacted away.
            self.next_offset = header.next_offset().min(self.offsets.end);
        }
        self.next_offset > before
    }

    /// Returns the offsets for [`Patch::confirm`], which can complete a patch that no copy can continue.
    pub fn unconfirmed(&self) -> Vec<i64> {
        if self.next_offset().is_none() {
            return Vec::new();
        }
        self.remnants
            .iter()
            .filter(|(_, copy)| copy.is_none())
            .map(|((base, _), _)| *base)
            .collect()
    }

    /// Adds the batches of a copy's `records` that the damaged headers name.
    pub fn confirm(&mut self, records: Bytes) {
        for batch in batches(records).map_while(Result::ok) {
            let header = *batch.header();
            if self.has_expected_epoch(&header)
                && header.next_offset() <= self.offsets.end
                && let Some(copy) =
                    self.remnants.get_mut(&(header.base_offset, header.partition_leader_epoch))
                && batch.verify_crc().is_ok()
            {
                *copy = Some(batch);
            }
        }
        if self.remnants.is_empty() || self.remnants.values().any(Option::is_none) {
            return;
        }
        for batch in std::mem::take(&mut self.remnants).into_values().flatten() {
            if batch.header().next_offset() > self.next_offset {
                self.bytes += batch.header().size();
                self.batches.push(batch);
            }
        }
        self.next_offset = self.offsets.end;
    }

    /// Returns the offset for [`Patch::confirm_suspect`], if the range ends with a valid batch.
    #[doc(hidden)]
    pub fn suspect_read_offset(&self) -> Option<i64> {
        Some(self.next_offset()?.min(self.suspect.as_ref()?.header().base_offset))
    }

    /// Completes the patch if one of the copies has the last batch of the range, and none has a batch
    /// in the gap after it. `copies` has the records of each from [`Patch::suspect_read_offset`] on.
    #[doc(hidden)]
    pub fn confirm_suspect(&mut self, copies: &[Bytes]) {
        let Some(suspect) = self.suspect.clone() else { return };
        let header = suspect.header();
        let gap = header.next_offset()..self.offsets.end;
        let parse = |records: &Bytes| batches(records.clone()).map_while(Result::ok);
        // A misdirected write can put an earlier batch at the end of the range.
        let is_in_gap = |batch: &Batch| gap.contains(&batch.header().base_offset);
        let is_gap_disproved = self.batches.iter().any(is_in_gap)
            || copies.iter().flat_map(parse).any(|batch| is_in_gap(&batch));
        if is_gap_disproved || !self.has_expected_epoch(header) || gap.start > gap.end {
            return;
        }
        for records in copies {
            let mut len = 0;
            let has_suspect = parse(records).any(|batch| {
                len += batch.bytes().len();
                batch.bytes() == suspect.bytes()
            });
            if has_suspect {
                // The copy's later batches may belong to another history.
                self.add_batches(records.slice(..len), Some(header.base_offset));
                if self.next_offset >= gap.start {
                    self.next_offset = gap.end;
                }
            }
        }
    }

    /// Returns the size of the collected batches.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns whether applying the patch would shrink the damage.
    pub(super) fn has_effect(&self) -> bool {
        !self.batches.is_empty() || self.next_offset().is_none()
    }

    fn has_expected_epoch(&self, header: &BatchHeader) -> bool {
        let expected = epoch_of(&self.epochs, header.base_offset);
        header.base_offset < self.log_end && expected.unwrap_or(-1) == header.partition_leader_epoch
    }
}
