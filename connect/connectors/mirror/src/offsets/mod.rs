//! Maps source offsets to target offsets.
//!
//! ```text
//! acknowledgements ─▶ tracker ──────────▶ writer ─▶ topic of offset syncs ─▶ log ─▶ runs ─▶ translated offsets
//!                  └▶ gaps ▶ inspector ─▶ mark ─┘
//! ```
//!
//! An offset sync of Kafka's MirrorMaker maps one source offset to one target offset. This
//! connector's syncs map the last record of a *run* of contiguous records, and store the run's
//! length in a header. Any offset inside a run is therefore translated exactly.
//!
//! A *foreign write marker* records that other producers have written to a target partition. It is
//! written before any sync that would move a group past their records.

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzzing;
mod gaps;
mod history;
mod inspector;
mod log;
mod mark;
#[cfg(test)]
mod model;
mod producer;
mod runs;
#[cfg(test)]
mod tests;
mod tracker;
mod writer;

use protocol::Uuid;

pub(crate) use inspector::ReplicatedPartition;
pub(crate) use log::{SyncLog, Syncs};
pub(crate) use mark::ForeignWriteMarker;
pub(crate) use producer::write_claims;
pub(crate) use runs::{Direction, Runs, Translated};
pub(crate) use writer::SyncWriter;

/// A sequence of records whose offsets are contiguous on both the source and the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Run {
    /// The source offset of the first record.
    pub(crate) source: i64,
    /// The target offset of the first record.
    pub(crate) target: i64,
    pub(crate) length: i64,
}

impl Run {
    pub(crate) fn source_end(self) -> i64 {
        self.source + self.length
    }

    pub(crate) fn target_end(self) -> i64 {
        self.target + self.length
    }

    fn is_continued_by(self, next: Run) -> bool {
        (self.source_end(), self.target_end()) == (next.source, next.target)
    }
}

/// The ids of the source and target topics, which reveal a recreated topic. An unknown id is zero.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TopicIds {
    pub(crate) source: Uuid,
    pub(crate) target: Uuid,
}

impl TopicIds {
    pub(crate) fn differ_from(self, other: TopicIds) -> bool {
        is_other_topic(self.source, other.source) || is_other_topic(self.target, other.target)
    }
}

pub(crate) fn is_other_topic(a: Uuid, b: Uuid) -> bool {
    !a.is_zero() && !b.is_zero() && a != b
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetSync {
    pub(crate) run: Run,
    pub(crate) ids: TopicIds,
}
