//! How the files of one Kafka partition get into the store exactly once. It does no I/O.
//!
//! 1. A task stages the bytes of closed files as pieces, under names that no other task uses.
//! 2. It claims their records: it replaces the partition's [`Ledger`], on the condition that it is
//!    still the one that the task has read.
//! 3. It publishes the files under their names, deletes the pieces, and lets the offsets be
//!    committed.
//!
//! The next task publishes the files of the ledger, if that is still to do, and begins behind the
//! claimed records. Nothing depends on two tasks cutting files alike. Of two tasks with the same
//! partition only one can claim; the other one is superseded, and starts again.
//!
//! * `ledger`: what is stored. `steps`: the requests.
//! * `offsets`: where a task begins, what it claims, and what may be committed.

mod ledger;
mod offsets;
#[cfg(test)]
mod simulation;
mod steps;

use object_store::UpdateVersion;

pub(crate) use self::ledger::{Claim, Form, Ledger, StagedFile};
pub(crate) use self::steps::{Outcome, Step};

#[derive(Clone, Debug)]
enum Phase {
    Reading,
    /// With the files of the ledger that was read.
    Recovering,
    Idle,
    Listing(Ledger),
    Writing(Ledger),
    Publishing,
    Deleting,
    /// With a ledger that claims nothing.
    Releasing(Ledger),
    Superseded,
}

/// One task's view of one partition, from `open` to `close`.
#[derive(Clone, Debug)]
pub(crate) struct Protocol {
    writer: u64,
    topic_id: Option<String>,
    phase: Phase,
    stored: Option<(Ledger, UpdateVersion)>,
    /// Pieces that are of no use once the next claim is published.
    waste: Vec<String>,
    has_listed: bool,
    start: Option<i64>,
    /// For the next ledger.
    from: Option<i64>,
    committed: Option<i64>,
    has_uncommitted_claim: bool,
}

impl Protocol {
    /// `writer` is a random number.
    pub(crate) fn new(writer: u64, topic_id: Option<String>, committed: Option<i64>) -> Protocol {
        Protocol {
            writer,
            topic_id,
            phase: Phase::Reading,
            stored: None,
            waste: Vec::new(),
            has_listed: false,
            start: committed,
            from: committed,
            committed,
            has_uncommitted_claim: false,
        }
    }

    pub(crate) fn is_superseded(&self) -> bool {
        matches!(self.phase, Phase::Superseded)
    }

    pub(crate) fn is_idle(&self) -> bool {
        matches!(self.phase, Phase::Idle)
    }

    fn ledger(&self) -> Option<&Ledger> {
        self.stored.as_ref().map(|(ledger, _)| ledger)
    }
}
