//! Deliberate Raft bugs that the simulation must detect.

use super::Raft;

/// An injected bug. Requires the `planted` feature and must be enabled by a test.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// Epoch and vote are forgotten by a restart.
    VoteNotDurable,
    /// A leader commits frames of an older epoch just because a majority has them.
    CommitOfOlderEpoch,
    /// A follower truncates committed frames.
    TruncateCommitted,
    /// An observer's fetches count towards the majority.
    ObserverCounted,
    /// A voter change starts before the previous one is committed.
    VoterChangeUncommitted,
    /// Voters are identified by node id alone.
    DirectoryIgnored,
    /// A leader truncates its log where a follower diverges.
    LeaderTruncates,
    /// A deposed leader completes pending requests as if it still led.
    StaleLeaderAnswers,
    /// A leader answers as soon as its own disk has the records.
    AcknowledgeBeforeMajority,
}

impl Planted {
    /// All injected bugs.
    pub const ALL: [Planted; 9] = [
        Planted::VoteNotDurable,
        Planted::CommitOfOlderEpoch,
        Planted::TruncateCommitted,
        Planted::ObserverCounted,
        Planted::VoterChangeUncommitted,
        Planted::DirectoryIgnored,
        Planted::LeaderTruncates,
        Planted::StaleLeaderAnswers,
        Planted::AcknowledgeBeforeMajority,
    ];
}

impl Raft {
    /// With [`Planted::TruncateCommitted`], lowers the truncation offset into committed data.
    pub(super) fn cut_committed(&mut self, to: u64) -> u64 {
        if !self.is_planted(Planted::TruncateCommitted) {
            return to;
        }
        let below = self.log.boundary(to.min(self.high_watermark).saturating_sub(1));
        let to = below.max(self.log.snapshot().offset);
        self.high_watermark = self.high_watermark.min(to);
        to
    }
}
