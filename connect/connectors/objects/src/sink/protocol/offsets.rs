//! Where a task begins, what it claims, and what may be committed to Kafka.

use super::{Claim, Ledger, Phase, Protocol, StagedFile};

impl Protocol {
    /// The files of the ledger that was read have their names.
    pub(super) fn follow_ledger(&mut self) {
        let is_ahead =
            |ledger: &&Ledger| ledger.is_ahead_of(self.topic_id.as_deref(), self.committed);
        if let Some(&Ledger { from, next, .. }) = self.ledger().filter(is_ahead) {
            (self.from, self.start) = (self.committed.or(Some(from)), Some(next));
        }
    }

    /// Where the task begins to read. It is known once the protocol is idle.
    pub(crate) fn start(&self) -> Option<i64> {
        self.start
    }

    /// Whether the store may have records of the offsets at which the task begins.
    pub(crate) fn starts_before_ledger(&self) -> bool {
        self.ledger().is_some_and(|ledger| self.start.unwrap_or(0) < ledger.next)
    }

    /// The claim's pieces are staged, and the dead letters of all records before its end are
    /// written.
    pub(crate) fn claim(&mut self, Claim { first, next, files }: Claim) {
        let from = self.from.map_or(first, |from| from.min(first));
        let ledger = self.next_ledger(from, next, files);
        self.from = Some(from);
        self.phase = if self.has_listed { Phase::Writing(ledger) } else { Phase::Listing(ledger) };
    }

    fn next_ledger(&self, from: i64, next: i64, files: Vec<StagedFile>) -> Ledger {
        let sequence = self.ledger().map_or(0, |ledger| ledger.sequence.wrapping_add(1));
        let (topic_id, is_before_commit) = (self.topic_id.clone(), self.committed.is_none());
        Ledger { writer: self.writer, sequence, topic_id, from, next, is_before_commit, files }
    }

    /// Whether `offset` may be committed: that of the first record which is neither claimed nor
    /// dropped. After `false` there may be a step.
    ///
    /// In two cases a claim without files comes first. A ledger that ends behind the offset is
    /// about other records, which the next task would skip. And without a commit, two tasks have no
    /// other way to agree on `from`.
    pub(crate) fn may_commit(&mut self, offset: i64) -> bool {
        if !self.is_idle() {
            return false;
        }
        if self.from.is_none() || self.ledger().is_some_and(|ledger| offset < ledger.next) {
            self.claim(Claim { first: offset, next: offset, files: Vec::new() });
            return false;
        }
        self.from = self.from.min(Some(offset));
        true
    }

    pub(crate) fn wants_commit(&self) -> bool {
        self.is_superseded() || self.has_uncommitted_claim
    }

    pub(crate) fn committed(&mut self, offset: i64) {
        (self.committed, self.from) = (Some(offset), Some(offset));
        self.has_uncommitted_claim = false;
    }

    /// Releases the partition. Committed claims are cleared, so an offset reset rewrites records.
    pub(crate) fn release(&mut self) {
        let is_outdated = |ledger: &&Ledger| {
            (ledger.from < ledger.next || ledger.is_before_commit)
                && self.committed >= Some(ledger.next)
        };
        self.phase = match self.ledger().filter(is_outdated) {
            Some(&Ledger { next, .. }) if self.is_idle() => {
                Phase::Releasing(self.next_ledger(next, next, Vec::new()))
            }
            _ => Phase::Superseded,
        };
    }
}
