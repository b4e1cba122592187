//! [`Bug`]: mistakes on purpose. All are in the simulation's worker or cluster, and none in the product.

use streams::Guarantee::{self, AtLeastOnce, ExactlyOnceV2};

use super::apps::App;
use super::{Moment, Stage};

/// A known way to be wrong, which the checks have to find.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// Results are written outside of the transaction.
    ResultsOutside,
    /// A restoration takes the records of aborted transactions.
    RestoresAborted,
    /// The local stores are written before the transaction has ended.
    StoresBeforeOutcome,
    /// A transaction's offsets do not say which member they are from.
    NoFencing,
    /// A task begins at the group's offsets while an open transaction has others.
    UnstableOffsets,
    /// A commit does not wait for the results.
    ResultsUnflushed,
    /// Readers of a repartition topic do not look at origins.
    OriginsIgnored,
    /// Compaction takes the records of a commit that is unfinished, or of a worker that was
    /// replaced, before the next owner has repaired them.
    CompactsUnfinished,
}

impl Bug {
    /// All of them.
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

    /// Where a fault must meet a worker for the bug to show, if it is only one point. Faults are
    /// drawn there more often.
    pub(super) fn point(self) -> Option<(Stage, Moment)> {
        match self {
            Bug::StoresBeforeOutcome => Some((Stage::CommitTransaction, Moment::Before)),
            Bug::CompactsUnfinished => Some((Stage::Changelogs, Moment::During)),
            _ => None,
        }
    }

    /// Where it does harm.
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
