//! Injected bugs that the checks must detect. They are implemented in the simulated worker and
//! cluster, not in production code.

use streams::Guarantee::{self, AtLeastOnce, ExactlyOnceV2};

use super::apps::App;
use super::{Moment, Stage};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Results are written outside of the transaction.
    ResultsOutside,
    /// Restoration applies records of aborted transactions.
    RestoresAborted,
    /// The local stores are written before the transaction has ended.
    StoresBeforeOutcome,
    /// Transactional offset commits omit the member's identity.
    NoFencing,
    /// A task starts from the group's offsets while an open transaction has pending ones.
    UnstableOffsets,
    /// A commit does not wait for the results.
    ResultsUnflushed,
    /// Readers of a repartition topic ignore origins.
    OriginsIgnored,
    /// Records of an unfinished commit or a replaced worker are compacted before the next owner
    /// repairs them.
    CompactsUnfinished,
}

impl Bug {
    pub const ALL: [Bug; 8] = [
        Bug::ResultsOutside,
        Bug::RestoresAborted,
        Bug::StoresBeforeOutcome,
        Bug::NoFencing,
        Bug::UnstableOffsets,
        Bug::ResultsUnflushed,
        Bug::OriginsIgnored,
        Bug::CompactsUnfinished,
    ];

    /// Returns the fault point that exposes the bug, if there is only one. Faults are biased toward
    /// it.
    pub(super) fn point(self) -> Option<(Stage, Moment)> {
        match self {
            Bug::StoresBeforeOutcome => Some((Stage::CommitTransaction, Moment::Before)),
            Bug::CompactsUnfinished => Some((Stage::Changelogs, Moment::During)),
            _ => None,
        }
    }

    /// Returns the app and guarantee that the bug affects.
    pub(super) fn setting(self) -> (App, Guarantee) {
        match self {
            Bug::ResultsOutside | Bug::NoFencing | Bug::UnstableOffsets => {
                (App::Notes, ExactlyOnceV2)
            }
            Bug::RestoresAborted | Bug::StoresBeforeOutcome => (App::Payments, ExactlyOnceV2),
            Bug::ResultsUnflushed => (App::Notes, AtLeastOnce),
            Bug::OriginsIgnored | Bug::CompactsUnfinished => (App::Words, AtLeastOnce),
        }
    }
}
