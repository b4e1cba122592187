//! Offset translation for one partition. No I/O.

use super::history::History;
use super::{OffsetSync, TopicIds};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    SourceToTarget,
    TargetToSource,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Translated {
    pub(crate) offset: i64,
    /// Maximum number of records that a group rereads.
    pub(crate) max_rereads: i64,
}

/// The runs of one partition. The two histories differ only where source offsets were replicated
/// more than once.
#[derive(Clone, Debug, Default)]
pub(crate) struct Runs {
    pub(crate) ids: TopicIds,
    /// The history for translating to the target. It omits a run that ends before an earlier run on
    /// the source. Later records precede such a run on the target, and they may never be replicated
    /// again: the run may come from a zombie task, or the source may fail first.
    to_target: History,
    /// The history for translating to the source. Each run replaces those that it overlaps, because
    /// a truncated source has different records at those offsets.
    to_source: History,
}

impl Runs {
    pub(crate) fn add(&mut self, OffsetSync { run, ids }: OffsetSync) {
        if self.ids.differ_from(ids) {
            *self = Runs::default();
        }
        self.ids = ids;
        // Kafka's syncs have no topic ids, so a rewind can mean a recreated topic.
        if ids.target.is_zero() || run.source_end() >= self.to_target.source_end() {
            self.to_target.add(run);
        }
        self.to_source.add(run);
    }

    pub(super) fn last(&self) -> Option<OffsetSync> {
        self.to_source.last().map(|run| OffsetSync { run, ids: self.ids })
    }

    /// Translates a committed offset. Returns `None` if it precedes all runs.
    pub(crate) fn translate(&self, offset: i64, direction: Direction) -> Option<Translated> {
        let by_latest_run = self.to_source.translate(offset, direction);
        if direction == Direction::TargetToSource {
            return by_latest_run;
        }
        let Translated { offset, max_rereads } = self.to_target.translate(offset, direction)?;
        let duplicates = by_latest_run.map_or(0, |last| (last.offset - offset).max(0));
        Some(Translated { offset, max_rereads: max_rereads.saturating_add(duplicates) })
    }
}
