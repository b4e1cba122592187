//! Deliberate replication bugs that the simulation must detect.

/// An injected bug. Requires the `planted` feature and must be enabled by a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// A leader commits unreplicated records.
    CommitAlone,
    /// A follower truncates to its high watermark on a leader change, as before KIP-101.
    TruncateToHighWatermark,
    /// Leader epochs in requests and responses are ignored.
    EpochsIgnored,
    /// Every assignment resets follower progress, and followers join only after a delay.
    ProgressWiped,
    /// Follower progress is kept even if another node led in between.
    ProgressKept,
    /// Pending ISR additions do not hold back the high watermark.
    MaximalIsrIgnored,
    /// Pending ISR removals stop holding back the high watermark.
    ShrinkTakenForDecided,
    /// A follower fetches past its flushed offset.
    FetchBeforeFlush,
    /// Followers' broker epochs are ignored (KIP-903).
    BrokerEpochIgnored,
    /// A follower joins the ISR below the high watermark.
    JoinBeforeCaughtUp,
    /// A leader does not check followers for divergence.
    DivergenceIgnored,
    /// A read that begins inside a closed segment is answered from the next one.
    ReadSkipsSegment,
    /// A new leader reports its high watermark immediately (KIP-207).
    EndBeforeKnown,
    /// A leader commits by its local minimum ISR although the ELR is non-empty (KIP-966).
    EligibleIgnored,
    /// A follower never truncates committed records, even after an unclean election.
    KeepsCommitted,
    /// A follower keeps its progress when it fetches out of range with a new broker epoch.
    ProgressOfOldDisk,
}

impl Planted {
    /// All injected bugs.
    pub const ALL: [Planted; 16] = [
        Planted::CommitAlone,
        Planted::TruncateToHighWatermark,
        Planted::EpochsIgnored,
        Planted::ProgressWiped,
        Planted::ProgressKept,
        Planted::MaximalIsrIgnored,
        Planted::ShrinkTakenForDecided,
        Planted::FetchBeforeFlush,
        Planted::BrokerEpochIgnored,
        Planted::JoinBeforeCaughtUp,
        Planted::DivergenceIgnored,
        Planted::ReadSkipsSegment,
        Planted::EndBeforeKnown,
        Planted::EligibleIgnored,
        Planted::KeepsCommitted,
        Planted::ProgressOfOldDisk,
    ];
}

impl crate::Replica {
    /// Sets the bug to inject.
    pub fn plant(&mut self, planted: Option<Planted>) {
        self.planted = planted;
    }

    pub(crate) fn has(&self, planted: Planted) -> bool {
        self.planted == Some(planted)
    }

    /// [`Planted::TruncateToHighWatermark`].
    pub(crate) fn cut_at_high_watermark(&mut self) {
        if self.log.end_offset() > self.high_watermark.offset {
            self.log.prepare_truncation(self.high_watermark.offset);
            // Disk errors are detected elsewhere.
            let _ = self.log.truncate_to(self.high_watermark.offset, 0);
            if self.durable.offset > self.log.end_offset() {
                self.durable = self.log.end();
            }
        }
    }

    /// [`Planted::ReadSkipsSegment`]: where the wrong read begins.
    pub(crate) fn skipped(&self, offset: i64) -> i64 {
        let end = self.log.end().offset;
        let segment = |at| self.log.position_of(at).ok().map(|position| position.segment_base);
        let own = segment(offset);
        if own.is_none() || own == Some(offset) || segment(end) == own {
            return offset;
        }
        (offset..end).find(|at| segment(*at) != own).unwrap_or(offset)
    }
}
