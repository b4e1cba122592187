//! Verifies a segment's batches in order, and locates damage.
//!
//! A batch's CRC covers neither its base offset, its length nor its leader epoch:
//!
//! - A wrong length fails the CRC, because it changes the covered bytes.
//! - A wrong base offset overlaps the previous batch, the next one or the next segment. Only between
//!   the gaps of a compacted log can it go unnoticed.
//! - A wrong epoch contradicts the log's leader epochs. If adjacent batches agree with each other
//!   instead, the leader epoch checkpoint is at fault.
//!
//! After a bad batch, the verifier searches for the next intact one. A misdirected write can leave
//! valid batches from elsewhere, so that batch must either continue the bad one's offsets or begin a
//! long run of intact batches.

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;
use planted_bugs::planted;
use protocol::records::{BATCH_OVERHEAD, BatchHeader, RecordsError, TransactionMarker};

use super::error::ReadError;
use super::integrity::{Damage, Defect, Integrity};
use super::segment::Segment;
use super::walk::{Source, Walk, WalkError};
use crate::DiskError;

/// The length of a run of intact batches that ends a damaged range.
const CONFIRMING_BYTES: u64 = 64 * 1024;
/// Bytes per read in the search for an intact batch.
const SEARCH_CHUNK_BYTES: usize = 64 * 1024;
/// The number of index entries that are tried before a walk starts at the segment's first batch.
const MAX_INDEX_ATTEMPTS: usize = 16;
/// The position of a header's last offset delta.
const LAST_OFFSET_DELTA_AT: u64 = 23;
/// The most offsets that a segment can have, which bounds one whose end is unknown.
pub(super) const MAX_SEGMENT_OFFSETS: i64 = 1 << 31;
/// The epoch of a batch from before leader epochs existed.
const NO_EPOCH: i32 = -1;

#[derive(Debug)]
pub(super) enum Item {
    /// An intact batch and its position.
    Batch(u64, BatchHeader),
    Damage(Damage),
}

/// A position between batches.
#[derive(Debug, Clone, Copy)]
struct Cursor {
    position: u64,
    /// The lowest base offset that the next batch may have.
    next_offset: i64,
    /// The epoch of the previous batch, if it contradicts the log's leader epochs.
    disputed_epoch: Option<i32>,
}

impl Cursor {
    fn new(position: u64, next_offset: i64) -> Self {
        Self { position, next_offset, disputed_epoch: None }
    }
}

enum Checked {
    /// The batch, and the cursor after it.
    Intact(BatchHeader, Cursor),
    /// `suspect` is the position of the last batch that may be at fault.
    Bad { reason: RecordsError, suspect: u64 },
}

/// A walk that records its results in the segment's [`Integrity`].
#[derive(Debug)]
pub(super) struct Verifier<'a> {
    segment: &'a Segment,
    walk: Walk<'a>,
    expected: Integrity,
    /// The known damage that is still ahead.
    known: VecDeque<Damage>,
    cursor: Cursor,
    /// The start of the intact batches before the cursor. `None` if the walk bypasses the page cache.
    intact_from: Option<u64>,
    skips_trusted: bool,
    /// An offset at which some batch is known to end.
    boundary: i64,
    /// Whether the walk has passed a gap in the offsets, as only a compacted log has them.
    has_passed_gap: bool,
}

impl<'a> Verifier<'a> {
    /// Starts at the segment's first batch.
    pub(super) fn new(segment: &'a Segment) -> Self {
        let mut verifier = Self::reading(segment, segment.file());
        verifier.intact_from = Some(0);
        verifier
    }

    /// Like [`Verifier::new`], but reads another view of the file, and so makes no bytes trusted.
    pub(super) fn reading(segment: &'a Segment, source: &'a dyn Source) -> Self {
        let expected = segment.integrity().clone();
        Self {
            segment,
            walk: Walk::new(source, 0, expected.len),
            known: expected.damage.iter().cloned().collect(),
            expected,
            cursor: Cursor::new(0, segment.base_offset()),
            intact_from: None,
            skips_trusted: false,
            boundary: i64::MIN,
            has_passed_gap: false,
        }
    }

    /// Omits the CRC of trusted batches.
    pub(super) fn skipping_trusted(mut self) -> Self {
        self.skips_trusted = true;
        self
    }

    /// Checks the last batch's offsets, which no later batch confirms, against a recovery point.
    pub(super) fn with_boundary(mut self, offset: i64) -> Self {
        self.boundary = offset;
        self
    }

    /// Skips to an indexed batch before `offset`. The index is only a hint.
    pub(super) fn near(mut self, offset: i64) -> Result<Self, DiskError> {
        let mut before = offset;
        for _ in 0..MAX_INDEX_ATTEMPTS {
            let Some((indexed, position)) = self.segment.entry_before(before)? else { break };
            let reaches = |it: &&Damage| it.offsets.start <= offset && it.bytes.end > position;
            if let Some(damage) = self.known.iter().find(reaches) {
                let start = Cursor::new(damage.bytes.start, damage.offsets.start);
                self.skip_to(start, start.position);
                break;
            }
            if let Checked::Intact(header, next) = self.check(Cursor { position, ..self.cursor })?
                && header.last_offset() <= indexed
            {
                // Kafka may index a later offset, which does not confirm this batch's own.
                let is_confirmed = header.last_offset() == indexed;
                self.skip_to(next, if is_confirmed { position } else { next.position });
                break;
            }
            before = indexed.min(before - 1);
        }
        Ok(self)
    }

    fn skip_to(&mut self, cursor: Cursor, intact_from: u64) {
        self.cursor = cursor;
        self.intact_from = self.intact_from.map(|_| intact_from);
        self.known.retain(|damage| damage.bytes.start >= cursor.position);
    }

    pub(super) fn position(&self) -> u64 {
        self.cursor.position
    }

    /// Returns the offset after the last item.
    pub(super) fn next_offset(&self) -> i64 {
        self.cursor.next_offset
    }

    pub(super) fn next(&mut self) -> Result<Option<Item>, DiskError> {
        let Cursor { position, next_offset, .. } = self.cursor;
        if self.known.front().is_some_and(|damage| damage.bytes.start <= position) {
            return Ok(self.known.pop_front().map(|damage| self.pass(damage)));
        }
        if position >= self.expected.len {
            return Ok(None);
        }
        match self.check_next()? {
            Checked::Intact(header, next) => {
                if next.disputed_epoch.is_some() {
                    self.report_defect(Defect::LeaderEpochs);
                }
                self.cursor = next;
                Ok(Some(Item::Batch(position, header)))
            }
            Checked::Bad { reason, suspect } => {
                let end = self.end_of_damage(suspect)?;
                let path = self.segment.path().to_owned();
                let offsets = next_offset..end.next_offset;
                let bytes = position..end.position;
                let damage = Damage { path, offsets, bytes, reason };
                self.record(|integrity| integrity.add_damage(damage.clone()));
                Ok(Some(self.pass(damage)))
            }
        }
    }

    /// Returns the next batch, or an error for damage that has `from` or later offsets.
    pub(super) fn next_batch(
        &mut self,
        from: i64,
    ) -> Result<Option<(u64, BatchHeader)>, ReadError> {
        match self.next_from(from)? {
            Some(Item::Batch(position, header)) => Ok(Some((position, header))),
            Some(Item::Damage(damage)) => Err(damage.into()),
            None => Ok(None),
        }
    }

    /// Returns the next item that has `from` or later offsets.
    pub(super) fn next_from(&mut self, from: i64) -> Result<Option<Item>, DiskError> {
        loop {
            let item = self.next()?;
            if item.is_none() || self.cursor.next_offset > from {
                return Ok(item);
            }
        }
    }

    /// Verifies the batches that begin before `end`. Returns the start of any damage, or else `end`.
    pub(super) fn intact_until(&mut self, end: u64) -> Result<u64, DiskError> {
        while self.cursor.position < end {
            match self.next()? {
                Some(Item::Batch(..)) => {}
                Some(Item::Damage(damage)) => return Ok(damage.bytes.start),
                None => break,
            }
        }
        Ok(end)
    }

    /// Returns the bytes of an intact batch.
    pub(super) fn read(&mut self, position: u64, header: &BatchHeader) -> Result<Bytes, ReadError> {
        let bytes = self.walk.copy(position, header.size());
        bytes.map_err(|error| error.in_segment(self.segment, position))
    }

    /// Returns the marker in an intact batch, if it is one.
    pub(super) fn marker(
        &mut self,
        position: u64,
        header: &BatchHeader,
    ) -> Result<Option<TransactionMarker>, ReadError> {
        self.walk.seek(position);
        self.walk.marker(header).map_err(|error| error.in_segment(self.segment, position))
    }

    pub(super) fn report_defect(&self, defect: Defect) {
        self.record(|integrity| integrity.add_defect(defect));
    }

    /// Searches `damage` for an intact batch that begins with its first offset.
    pub(super) fn find_within(
        &mut self,
        damage: &Damage,
    ) -> Result<Option<(u64, BatchHeader)>, DiskError> {
        let first = damage.offsets.start;
        let found = self.find_batch(damage.bytes.clone(), &(first..first + 1))?;
        Ok(found.filter(|(position, header)| {
            let end = position + header.size() as u64;
            // Damaged offsets must keep some bytes, or they would look like a gap after a restart.
            let is_last = end == damage.bytes.end && header.next_offset() == damage.offsets.end;
            (is_last || (end < damage.bytes.end && header.next_offset() <= damage.offsets.end))
                && self.expected.epoch_of(first) == Some(header.partition_leader_epoch)
        }))
    }

    /// Searches `damage` for a batch with a valid CRC that ends with its last byte.
    pub(super) fn find_last(&mut self, damage: &Damage) -> Result<Option<Bytes>, ReadError> {
        let mut from = damage.bytes.start;
        while let Some((position, header)) =
            self.find_batch(from..damage.bytes.end, &damage.offsets)?
        {
            from = position + header.size() as u64;
            if from == damage.bytes.end {
                return self.read(position, &header).map(Some);
            }
        }
        Ok(None)
    }

    fn record(&self, update: impl FnOnce(&mut Integrity)) {
        let integrity = &mut *self.segment.integrity();
        if integrity.truncations == self.expected.truncations {
            update(integrity);
        }
    }

    fn record_intact(&self) {
        if let Some(start) = self.intact_from {
            self.record(|integrity| integrity.trust(start..self.cursor.position));
        }
    }

    fn pass(&mut self, damage: Damage) -> Item {
        self.record_intact();
        let end = Cursor::new(damage.bytes.end, damage.offsets.end);
        self.skip_to(end, end.position);
        self.known.retain(|it| it.bytes.end > end.position || it.offsets.end > end.next_offset);
        Item::Damage(damage)
    }

    /// Checks the batch at the cursor. A misdirected write of later batches looks like a gap, so the
    /// first gap of a walk is examined further.
    fn check_next(&mut self) -> Result<Checked, DiskError> {
        let checked = self.check(self.cursor)?;
        if let Checked::Intact(header, next) = &checked
            && header.base_offset > self.cursor.next_offset
            && !self.has_passed_gap
        {
            planted!(HeadersUnchecked, return Ok(checked));
            if let Some(position) = self.find_skipped(*next)? {
                let reason = RecordsError::Header("batches with lower offsets follow it");
                return Ok(Checked::Bad { reason, suspect: position - 1 });
            }
            self.has_passed_gap = true;
        }
        Ok(checked)
    }

    /// Follows the headers from `run`. If they soon end in damage, returns the position of a batch after
    /// that whose offsets they have already passed.
    fn find_skipped(&mut self, mut run: Cursor) -> Result<Option<u64>, DiskError> {
        let goal = self.expected.len.min(run.position + CONFIRMING_BYTES);
        // The last header may be misplaced without the rest of its batch, so its length proves nothing.
        let mut last = run;
        while run.position < goal {
            match self.header_at(run.position)? {
                Some(header) if header.base_offset >= run.next_offset => {
                    last = run;
                    run = Cursor::new(run.position + header.size() as u64, header.next_offset());
                }
                _ => {
                    let bytes = last.position..run.position + CONFIRMING_BYTES;
                    let passed = self.cursor.next_offset..last.next_offset;
                    return Ok(self.find_batch(bytes, &passed)?.map(|(position, _)| position));
                }
            }
        }
        Ok(None)
    }

    /// Checks the batch at `at` and compares it with its neighbors.
    fn check(&mut self, at: Cursor) -> Result<Checked, DiskError> {
        let bad = |reason, suspect| Ok(Checked::Bad { reason, suspect });
        let header = match self.check_alone(at.position, at.next_offset)? {
            Ok(header) => header,
            Err(reason) => return bad(reason, at.position),
        };
        let end = at.position + header.size() as u64;
        let epoch = header.partition_leader_epoch;
        let mut next = Cursor::new(end, header.next_offset());
        planted!(HeadersUnchecked, return Ok(Checked::Intact(header, next)));
        if header.base_offset > at.next_offset {
            let reason = RecordsError::Header("its offsets overlap those of the next batch");
            let skips_boundary = (at.next_offset + 1..next.next_offset).contains(&self.boundary);
            if end == self.expected.len && skips_boundary {
                return bad(reason, at.position);
            }
            if let Some(successor) = self.header_at(end)?
                && (at.next_offset..next.next_offset).contains(&successor.base_offset)
            {
                let count = next.next_offset - header.base_offset;
                if successor.base_offset == at.next_offset + count {
                    return bad(reason, at.position);
                }
                // A partial repair leaves the damaged original after its replacement.
                if self.check_alone(end, at.next_offset)?.is_ok() {
                    return bad(reason, end);
                }
            }
        }
        let expected = self.expected.epoch_of(header.base_offset);
        if expected == Some(epoch) || epoch == NO_EPOCH {
            return Ok(Checked::Intact(header, next));
        }
        let successor = self.header_at(end)?.filter(|it| it.base_offset >= next.next_offset);
        let successor =
            successor.map(|it| (it.partition_leader_epoch, self.expected.epoch_of(it.base_offset)));
        if expected.is_none() {
            if matches!(successor, Some((later, None)) if later < epoch) {
                return bad(RecordsError::Header("leader epochs go backwards"), end);
            }
        } else if at.disputed_epoch == Some(epoch)
            || successor.is_some_and(|(later, known)| later == epoch && known != Some(epoch))
        {
            next.disputed_epoch = Some(epoch);
        } else {
            return bad(RecordsError::Header("its leader epoch is not the log's"), at.position);
        }
        Ok(Checked::Intact(header, next))
    }

    fn check_alone(
        &mut self,
        position: u64,
        min_offset: i64,
    ) -> Result<Result<BatchHeader, RecordsError>, DiskError> {
        self.walk.seek(position);
        let checked = self.walk.peek().and_then(|header| {
            let bad = |reason| WalkError::Bad(RecordsError::Header(reason));
            let header = header.ok_or(bad("it is past the end of the file"))?;
            if header.base_offset < min_offset {
                return Err(bad("offsets go backwards"));
            }
            if header.next_offset() > self.expected.end_offset {
                return Err(bad("its offsets are past the end of the segment"));
            }
            planted!(TailCrcUnchecked, return Ok(header));
            let bytes = position..position + header.size() as u64;
            if !(self.skips_trusted && self.expected.is_trusted(&bytes)) {
                self.walk.verify_crc(&header)?;
            }
            Ok(header)
        });
        match checked {
            Ok(header) => Ok(Ok(header)),
            Err(WalkError::Bad(reason)) => Ok(Err(reason)),
            Err(WalkError::Disk(error)) => Err(error),
        }
    }

    pub(super) fn header_at(&mut self, position: u64) -> Result<Option<BatchHeader>, DiskError> {
        self.walk.seek(position);
        match self.walk.peek() {
            Err(WalkError::Disk(error)) => Err(error),
            header => Ok(header.ok().flatten()),
        }
    }

    /// Returns the first intact batch after the position `suspect`, or else the segment's end.
    fn end_of_damage(&mut self, suspect: u64) -> Result<Cursor, DiskError> {
        let Cursor { position: start, next_offset: first, .. } = self.cursor;
        let mut delta = [0; 4];
        self.walk.source().fill_at(&mut delta, start + LAST_OFFSET_DELTA_AT)?;
        let continuation = first.saturating_add(i64::from(i32::from_be_bytes(delta)) + 1);
        // In a compacted log, gaps hide the continuation. The bad batch's header may still be right.
        let header = self.header_at(start)?;
        let offsets = first..self.expected.end_offset;
        let mut from = suspect + 1;
        let mut fallback = Cursor::new(self.expected.len, self.expected.end_offset);
        while let Some((position, found)) = self.find_batch(from..self.expected.len, &offsets)? {
            let next_offset = found.base_offset;
            let candidate = Cursor::new(position, next_offset);
            let is_continuation = next_offset == continuation;
            let is_successor = header.is_some_and(|header| {
                position == start + header.size() as u64 && next_offset >= header.next_offset()
            });
            let is_certain =
                is_continuation || (is_successor && self.find_skipped(candidate)?.is_none());
            let needed = if is_certain { 1 } else { CONFIRMING_BYTES };
            let goal = self.expected.len.min(position + needed);
            let mut run = candidate;
            while let Checked::Intact(_, next) = self.check(run)? {
                if next.position >= goal {
                    return if is_certain { Ok(candidate) } else { self.confirm(candidate) };
                }
                if next.next_offset == self.boundary && self.boundary < offsets.end {
                    // After the recovery point, a torn write may end the run.
                    fallback = self.confirm(candidate)?;
                }
                run = next;
            }
            from = run.position + 1;
        }
        Ok(fallback)
    }

    /// Returns `first`, the first batch after damage, unless a gap follows it. The damage may then have
    /// lowered its base offset, and ends only after it.
    fn confirm(&mut self, first: Cursor) -> Result<Cursor, DiskError> {
        let Some(header) = self.header_at(first.position)? else { return Ok(first) };
        let position = first.position + header.size() as u64;
        let end = Some(self.expected.end_offset)
            .filter(|end| end - self.segment.base_offset() < MAX_SEGMENT_OFFSETS);
        let next = self.header_at(position)?.map(|next| next.base_offset);
        Ok(match next.or(end).filter(|next| *next > header.next_offset()) {
            Some(next_offset) => Cursor::new(position, next_offset),
            None => first,
        })
    }

    /// Returns the first batch with a valid CRC that begins within `positions` and `offsets`.
    fn find_batch(
        &mut self,
        positions: Range<u64>,
        offsets: &Range<i64>,
    ) -> Result<Option<(u64, BatchHeader)>, DiskError> {
        let mut chunk = vec![0; SEARCH_CHUNK_BYTES];
        let mut from = positions.start;
        while from < positions.end {
            let filled = self.walk.source().fill_at(&mut chunk, from)?;
            if filled < BATCH_OVERHEAD {
                break;
            }
            for (bytes, position) in
                chunk[..filled].windows(BATCH_OVERHEAD).zip(from..positions.end)
            {
                if let Ok(header) = BatchHeader::parse(bytes)
                    && offsets.contains(&header.base_offset)
                    && self.check_alone(position, offsets.start)?.is_ok()
                {
                    return Ok(Some((position, header)));
                }
            }
            from += (filled - BATCH_OVERHEAD + 1) as u64;
        }
        Ok(None)
    }
}

impl Drop for Verifier<'_> {
    fn drop(&mut self) {
        self.record_intact();
    }
}
